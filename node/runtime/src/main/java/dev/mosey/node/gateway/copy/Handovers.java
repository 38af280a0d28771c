package dev.mosey.node.gateway.copy;

import dev.mosey.node.files.copy.CopyEvent;
import dev.mosey.node.files.copy.CopyException;
import dev.mosey.node.files.copy.CopyRequest;
import dev.mosey.node.files.copy.Selection;
import dev.mosey.node.files.daemon.CopyChannel;
import dev.mosey.node.files.daemon.CopyHelpers;
import dev.mosey.node.files.daemon.HostMounts;
import dev.mosey.node.store.disk.JsonFile;
import dev.mosey.node.stream.BlobConnectionPool.Duplex;
import dev.mosey.node.stream.BlobServer;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Sends this machine's files to other homes, and takes their results. The methods block. */
public final class Handovers {
  private static final Logger LOG = LoggerFactory.getLogger(Handovers.class);

  /** Holds the results that are on their way. The number is the format's version. */
  private static final String RESULTS_DIRECTORY = "results-1";

  /**
   * A complete upload.
   *
   * @param view the file on the home that describes it
   */
  public record Stored(String view, String summary, List<String> notes) {}

  /** The files that a transfer has written or deleted, and its notes. */
  record Received(long files, List<String> notes) {}

  /** The paths in which one home may change this machine's files. Only this node decides that. */
  record Grant(String user, List<String> roots, List<String> hidden) {
    Grant plus(Grant other) {
      return new Grant(
          user,
          Stream.concat(roots.stream(), other.roots.stream()).distinct().toList(),
          other.hidden.stream().filter(hidden::contains).toList());
    }
  }

  private final NodeName self;
  private final Path grantsDirectory;
  private final CopyHelpers helpers;
  private final HostMounts.Streams streams;
  private final Map<String, ReentrantLock> locks = new ConcurrentHashMap<>();
  private final Set<String> backgroundReturns = ConcurrentHashMap.newKeySet();

  Handovers(NodeName self, Path grantsDirectory, CopyHelpers helpers, HostMounts.Streams streams) {
    this.self = self;
    this.grantsDirectory = grantsDirectory;
    this.helpers = helpers;
    this.streams = streams;
  }

  private static String keyOf(NodeName home, String copy) {
    return home + "-" + copy;
  }

  private JsonFile<Grant> grantFile(NodeName home, String copy) {
    return new JsonFile<>(grantsDirectory.resolve(keyOf(home, copy)), Grant.class);
  }

  /** True if the user has ever handed files over to that home. */
  public boolean hasUsed(NodeName home, String user) {
    return Files.exists(grantsDirectory.resolve(keyOf(home, CopyCall.idOf(self, user))));
  }

  public Stored upload(NodeName home, String user, Selection selection, Transfer transfer)
      throws IOException {
    String copy = CopyCall.idOf(self, user);
    Lock lock = lockOf(home, copy);
    lock.lock();
    try {
      Grant grant = new Grant(user, selection.roots(), selection.hidden());
      JsonFile<Grant> file = grantFile(home, copy);
      // The home may ask for a return as soon as it has the files, even if this node has crashed.
      Files.createDirectories(grantsDirectory);
      file.write(file.read().map(old -> old.plus(grant)).orElse(grant));
      transfer.begin("copying your files to " + home);
      List<CopyEvent> events =
          run(
              home,
              new CopyCall(CopyCall.Kind.UPLOAD, copy, self, user),
              new CopyRequest.Upload(selection),
              transfer);
      CopyEvent stored = first(events, CopyEvent.Kind.STORED).orElseThrow();
      if (Boolean.parseBoolean(stored.text(1))) {
        file.write(grant); // The home was idle, and has dropped the other paths.
      }
      return new Stored(stored.text(0), stored.text(2), notesIn(events));
    } finally {
      lock.unlock();
    }
  }

  private ReentrantLock lockOf(NodeName home, String copy) {
    return locks.computeIfAbsent(keyOf(home, copy), _ -> new ReentrantLock());
  }

  /** Takes all results that the home has now. */
  Received collect(NodeName home, String copy, Transfer transfer) throws IOException {
    Lock lock = lockOf(home, copy);
    lock.lock();
    try {
      Grant grant = requireGrant(home, copy);
      transfer.begin("fetching results from " + home);
      return received(
          run(
              home,
              new CopyCall(CopyCall.Kind.COLLECT, copy, self, grant.user()),
              new CopyRequest.Collect(Selection.ofResults(grant.roots(), grant.hidden())),
              transfer));
    } finally {
      lock.unlock();
    }
  }

  private Grant requireGrant(NodeName home, String copy) throws CopyException {
    return grantFile(home, copy)
        .read()
        .orElseThrow(
            () ->
                new CopyException(
                    self + " has no record of the files that it handed over",
                    "save the results with 'mosq results ID --to DIR'"));
  }

  /** Starts to collect, unless that is under way. */
  void onResultsReady(NodeName home, String copy) throws CopyException {
    if (lockOf(home, copy).isLocked()) {
      return;
    }
    requireGrant(home, copy);
    if (backgroundReturns.add(keyOf(home, copy))) {
      Thread.ofVirtual().name("copy-return").start(() -> collectInBackground(home, copy));
    }
  }

  private void collectInBackground(NodeName home, String copy) {
    try {
      long files = collect(home, copy, Transfer.unattended()).files();
      if (files > 0) {
        LOG.info("event=results-returned home={} files={}", home, files);
      }
    } catch (IOException e) {
      LOG.warn("event=results-not-returned home={} reason=\"{}\"", home, e.getMessage());
    } finally {
      backgroundReturns.remove(keyOf(home, copy));
    }
  }

  /** Saves the results that the origin does not have yet. */
  Received fetch(NodeName home, String copy, String user, CopyRequest.Fetch task, Transfer transfer)
      throws IOException {
    Lock lock = lockOf(home, copy);
    lock.lock();
    try {
      transfer.begin("fetching results from " + home);
      return received(
          run(home, new CopyCall(CopyCall.Kind.FETCH, copy, self, user), task, transfer));
    } finally {
      lock.unlock();
    }
  }

  private static Received received(List<CopyEvent> events) {
    return new Received(
        first(events, CopyEvent.Kind.CHANGED).orElseThrow().number(0), notesIn(events));
  }

  private static Optional<CopyEvent> first(List<CopyEvent> events, CopyEvent.Kind kind) {
    return events.stream().filter(event -> event.kind() == kind).findFirst();
  }

  private static List<String> notesIn(List<CopyEvent> events) {
    return events.stream()
        .filter(event -> event.kind() == CopyEvent.Kind.NOTE)
        .map(event -> event.text(0))
        .toList();
  }

  /** Returns the helper's events if it has succeeded. */
  private List<CopyEvent> run(
      NodeName home, CopyCall call, CopyRequest.Task task, Transfer transfer) throws IOException {
    String directory =
        helpers.provideDirectory(RESULTS_DIRECTORY, keyOf(home, call.copy()), call.user());
    List<CopyEvent> events = new CopyOnWriteArrayList<>();
    Duplex connection = streams.open(home, BlobServer.COPY);
    if (connection == null) {
      throw new CopyException(home + " cannot store copies of files", "choose another --home");
    }
    try (CopyChannel channel =
        new CopyChannel(
            connection.in(), connection.out(), connection::close, transfer::isAbandoned)) {
      channel.send(Json.bytes(call));
      helpers.run(
          call.user(),
          new CopyRequest(home.value(), directory, task),
          channel,
          event -> {
            if (event.kind() == CopyEvent.Kind.PROGRESS) {
              transfer.setBytes(event.number(0), event.number(1));
            } else {
              events.add(event);
            }
          },
          () -> {});
    }
    Optional<CopyEvent> failure = first(events, CopyEvent.Kind.FAILED);
    if (failure.isPresent()) {
      throw new CopyException(failure.get().text(0), failure.get().text(1));
    }
    if (first(events, CopyEvent.Kind.DONE).isEmpty()) {
      throw new IOException("the transfer was interrupted");
    }
    return events;
  }
}
