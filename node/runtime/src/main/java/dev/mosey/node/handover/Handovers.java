package dev.mosey.node.handover;

import dev.mosey.node.files.copy.CopyEvent;
import dev.mosey.node.files.copy.CopyException;
import dev.mosey.node.files.copy.CopyRequest;
import dev.mosey.node.files.copy.CopyRequest.Extent;
import dev.mosey.node.files.copy.Selection;
import dev.mosey.node.files.daemon.CopyChannel;
import dev.mosey.node.files.daemon.CopyHelpers;
import dev.mosey.node.files.daemon.HostMounts;
import dev.mosey.node.store.disk.JsonFile;
import dev.mosey.node.stream.BlobConnectionPool.Duplex;
import dev.mosey.node.stream.BlobServer;
import dev.mosey.policy.files.Need;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.UnaryOperator;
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
  public record Received(long files, List<String> notes, boolean isComplete) {}

  /** A file or tree that an upload would copy. */
  public record Planned(String path, long bytes, long files) {}

  private final NodeName self;
  private final UserTrash trash;
  private final Set<String> waitingSupplies = ConcurrentHashMap.newKeySet();
  private final Path grantsDirectory;
  private final CopyHelpers helpers;
  private final HostMounts.Streams streams;
  private final Map<String, ReentrantLock> locks = new ConcurrentHashMap<>();
  private final Map<String, CompletableFuture<Boolean>> waitingReturns = new ConcurrentHashMap<>();

  public Handovers(
      NodeName self,
      Path grantsDirectory,
      CopyHelpers helpers,
      UserTrash trash,
      HostMounts.Streams streams) {
    this.trash = trash;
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

  /** Deletes the files that returns replaced long ago. */
  public void expireTrash(Instant now) {
    Stream.of(Objects.requireNonNullElse(grantsDirectory.toFile().list(), new String[0]))
        .filter(name -> name.matches(".+-[0-9a-f]{32}"))
        .flatMap(name -> new JsonFile<>(grantsDirectory.resolve(name), Grant.class).read().stream())
        .map(Grant::user)
        .distinct()
        .forEach(user -> trash.expire(user, now));
  }

  /** Returns the ID that each home has for the user's copy of this machine's files. */
  public String copyOf(String user) {
    return CopyCall.idOf(self, user);
  }

  /** True if the user has ever handed files over to that home. */
  public boolean hasUsed(NodeName home, String user) {
    return Files.exists(grantsDirectory.resolve(keyOf(home, CopyCall.idOf(self, user))));
  }

  /** Brings the copy up to date for a job. */
  public Stored upload(String user, Handover handover, Transfer transfer) throws IOException {
    NodeName home = handover.home();
    Selection selection = handover.selection();
    String copy = CopyCall.idOf(self, user);
    Lock lock = lockOf(home, copy);
    lock.lock();
    try {
      JsonFile<Grant> file = grantFile(home, copy);
      // The home may ask for a return as soon as it has the files, even if this node has crashed.
      Files.createDirectories(grantsDirectory);
      file.write(grantFor(home, user, selection));
      transfer.begin("copying your files to " + home);
      List<CopyEvent> events;
      try {
        events = upload(copy, handover, fullExtent(handover), transfer);
      } catch (CopyException e) {
        if (!handover.canFetch()) {
          throw e;
        }
        // What the job only may need must not keep it from running.
        events = upload(copy, handover, Extent.ROOTS, transfer);
        update(home, copy, grant -> grant.withNeeds(List.of()));
      }
      CopyEvent stored = CopyEvents.first(events, CopyEvent.Kind.STORED).orElseThrow();
      if (Boolean.parseBoolean(stored.text(1))) {
        update(home, copy, grant -> grant.restartedWith(selection));
      }
      return new Stored(stored.text(0), stored.text(2), notesIn(events));
    } finally {
      lock.unlock();
    }
  }

  private List<CopyEvent> upload(String copy, Handover handover, Extent extent, Transfer transfer)
      throws IOException {
    NodeName home = handover.home();
    Grant grant = requireGrant(home, copy);
    CopyCall.Kind kind = extent == Extent.RELEASED ? CopyCall.Kind.UPLOAD : CopyCall.Kind.SYNC;
    return run(
        home,
        new CopyCall(kind, copy, self, grant.user()),
        taskOf(grant, handover, extent),
        transfer);
  }

  private static Extent fullExtent(Handover handover) {
    return handover.canFetch() ? Extent.PREFETCH : Extent.RELEASED;
  }

  private static CopyRequest.Upload taskOf(Grant grant, Handover handover, Extent extent) {
    List<Need> needs = new ArrayList<>(handover.needs());
    needs.addAll(grant.recentNeeds(System.currentTimeMillis()));
    return new CopyRequest.Upload(handover.selection(), extent, needs, grant.scope());
  }

  private Grant grantFor(NodeName home, String user, Selection selection) {
    return grantFile(home, CopyCall.idOf(self, user))
        .read()
        .map(old -> old.plus(selection))
        .orElseGet(() -> Grant.of(user, selection));
  }

  /** The caller holds the copy's lock. */
  private void update(NodeName home, String copy, UnaryOperator<Grant> change) {
    JsonFile<Grant> file = grantFile(home, copy);
    file.read()
        .ifPresent(old ->
            Optional.of(change.apply(old))
                .filter(grant -> !grant.equals(old))
                .ifPresent(file::write));
  }

  /** Lists what {@link #upload} would copy, with the entries of the working directory. */
  public List<Planned> preview(String user, Handover handover, String workingDirectory)
      throws IOException {
    NodeName home = handover.home();
    Grant grant = grantFor(home, user, handover.selection());
    CopyRequest.Task task =
        new CopyRequest.Preview(taskOf(grant, handover, fullExtent(handover)), workingDirectory);
    String directory = helpers.provideDirectory(RESULTS_DIRECTORY, CopyCall.idOf(self, user), user);
    return CopyEvents.items(helpers.runAlone(user, new CopyRequest(home.value(), directory, task)))
        .map(item -> new Planned(item.text(0), item.number(1), item.number(2)))
        .toList();
  }

  /** Starts to send what the home's tasks are waiting for, unless that is about to begin. */
  public void onFilesNeeded(NodeName home, String copy) throws CopyException {
    requireGrant(home, copy);
    if (waitingSupplies.add(keyOf(home, copy))) {
      Thread.ofVirtual().name("copy-supply").start(() -> supply(home, copy));
    }
  }

  private void supply(NodeName home, String copy) {
    Lock lock = lockOf(home, copy);
    lock.lock();
    try {
      waitingSupplies.remove(keyOf(home, copy));
      Grant grant = requireGrant(home, copy);
      run(
          home,
          new CopyCall(CopyCall.Kind.SUPPLY, copy, self, grant.user()),
          new CopyRequest.Supply(grant.limits()),
          Transfer.unattended());
      LOG.info("event=files-supplied home={}", home);
    } catch (IOException e) {
      LOG.info("event=files-not-supplied home={} reason=\"{}\"", home, e.getMessage());
    } finally {
      lock.unlock();
    }
  }

  private ReentrantLock lockOf(NodeName home, String copy) {
    return locks.computeIfAbsent(keyOf(home, copy), _ -> new ReentrantLock());
  }

  /** Takes all results that the home has now. */
  public Received collect(NodeName home, String copy, Transfer transfer) throws IOException {
    Lock lock = lockOf(home, copy);
    lock.lock();
    try {
      Grant grant = requireGrant(home, copy);
      transfer.begin("fetching results from " + home);
      return received(
          run(
              home,
              new CopyCall(CopyCall.Kind.COLLECT, copy, self, grant.user()),
              new CopyRequest.Collect(
                  grant.scope(),
                  grant.hidden(),
                  trash.directoryOf(grant.user()),
                  helpers.trashBytes()),
              transfer));
    } finally {
      lock.unlock();
    }
  }

  private Grant requireGrant(NodeName home, String copy) throws CopyException {
    return grantFile(home, copy)
        .read()
        .orElseThrow(() ->
            new CopyException(
                self + " has no record of the files that it handed over",
                "save the results with 'mosq results ID --to DIR'"));
  }

  /** Starts to collect, unless that is under way. */
  public void onResultsReady(NodeName home, String copy) throws CopyException {
    if (lockOf(home, copy).isLocked()) {
      return;
    }
    requireGrant(home, copy);
    collectSoon(home, copy);
  }

  /** Returns whether a return that begins after this call has succeeded. Does not block. */
  public CompletableFuture<Boolean> collectSoon(NodeName home, String copy) {
    return waitingReturns
        .computeIfAbsent(
            keyOf(home, copy),
            _ ->
                CompletableFuture.supplyAsync(
                    () -> collectInBackground(home, copy),
                    task -> Thread.ofVirtual().name("copy-return").start(task)))
        .copy();
  }

  private boolean collectInBackground(NodeName home, String copy) {
    Lock lock = lockOf(home, copy);
    lock.lock();
    try {
      waitingReturns.remove(keyOf(home, copy));
      Received received = collect(home, copy, Transfer.unattended());
      if (received.files() > 0) {
        LOG.info("event=results-returned home={} files={}", home, received.files());
      }
      return received.isComplete();
    } catch (IOException e) {
      LOG.warn("event=results-not-returned home={} reason=\"{}\"", home, e.getMessage());
      return false;
    } finally {
      lock.unlock();
    }
  }

  /** Saves the results that the origin does not have yet. */
  public Received fetch(
      NodeName home, String copy, String user, CopyRequest.Fetch task, Transfer transfer)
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
        CopyEvents.first(events, CopyEvent.Kind.CHANGED).orElseThrow().number(0),
        notesIn(events),
        CopyEvents.first(events, CopyEvent.Kind.PROBLEM).isEmpty());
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
            } else if (event.kind() == CopyEvent.Kind.ACCEPTED) {
              update(home, call.copy(), grant -> grant.accepting(event.raw()));
            } else if (event.kind() == CopyEvent.Kind.SUPPLIED) {
              update(
                  home,
                  call.copy(),
                  grant -> grant.withNeeds(event.raw(), System.currentTimeMillis()));
            } else {
              events.add(event);
            }
          },
          () -> {});
    }
    return CopyEvents.requireSuccess(events);
  }
}
