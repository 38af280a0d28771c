package dev.mosey.node.host;

import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.json.JsonMapper;
import dev.mosey.node.store.AtomicFile;
import dev.mosey.node.store.Spool;
import dev.mosey.node.store.StoreException;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.lease.Lease;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Persists host state on the node's disk: finished guests in the spool, and the homes' job record
 * IDs in a file.
 */
public final class DurableHostStateStore implements HostStateStore {
  private static final Logger LOG = LoggerFactory.getLogger(DurableHostStateStore.class);
  private static final int PAGE = 256;

  private final Spool spool;
  private final AtomicFile file;
  private final JsonMapper json;
  private final Map<NodeName, BooksId> books = new TreeMap<>();
  private final Map<Long, CompletableFuture<?>> underWay = new ConcurrentHashMap<>();
  private final AtomicLong writes = new AtomicLong();
  private boolean booksUnwritten;

  /**
   * The stored form of a guest.
   *
   * @param image the latest image, or null
   * @param ends the end offsets of the output streams
   * @param exit the exit status, or null if the guest left without finishing
   * @param why a one-line reason, or null
   * @param outputTaken true if the home has acknowledged all output
   * @param cutOff true if the lease expired while the host was awake
   * @param cause the code for {@code why}; absent in records of older versions
   */
  private record Kept(
      ProcessId id,
      int incarnation,
      Image image,
      OutputEnds ends,
      Exit exit,
      String why,
      boolean outputTaken,
      long arrivedAtMillis,
      long startedAtMillis,
      long endedAtMillis,
      long cpuMillis,
      String progress,
      boolean cutOff,
      FrozenBy frozen,
      Cause cause) {}

  /**
   * Loads the stored job record IDs.
   *
   * @param file holds the job record IDs
   * @param json the mapper for protocol records
   */
  public DurableHostStateStore(Spool spool, AtomicFile file, JsonMapper json) {
    this.spool = spool;
    this.file = file;
    this.json = json;
    file.readText()
        .ifPresent(
            text -> {
              try {
                for (BooksId each : json.readValue(text, new TypeReference<List<BooksId>>() {})) {
                  books.put(each.home(), each);
                }
              } catch (IOException e) {
                throw new UncheckedIOException(
                    "cannot parse "
                        + file.path()
                        + ": expected a list of the job record IDs of home nodes",
                    e);
              }
            });
  }

  @Override
  public synchronized Collection<BooksId> books() {
    return List.copyOf(books.values());
  }

  @Override
  public synchronized void remember(BooksId newer) {
    books.put(newer.home(), newer);
    writeBooks();
  }

  /** If the disk is full, the IDs stay in memory and the write is retried later. */
  private synchronized void writeBooks() {
    try {
      file.writeText(json.writeValueAsString(List.copyOf(books.values())));
      booksUnwritten = false;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (StoreException refused) {
      booksUnwritten = true;
      LOG.warn("event=books-not-written reason=\"{}\"", refused.getMessage());
    }
  }

  private synchronized void writeBooksIfNeeded() {
    if (booksUnwritten) {
      writeBooks();
    }
  }

  @Override
  public List<Guest> spooled() {
    Map<String, Guest> newest = new TreeMap<>();
    for (Spool.Entry entry : all()) {
      if (entry.kind() == Spool.Kind.OUTPUT) {
        continue;
      }
      newest.put(entry.process() + "-" + entry.incarnation(), guest(entry.content()));
    }
    return List.copyOf(newest.values());
  }

  private List<Spool.Entry> all() {
    List<Spool.Entry> entries = new ArrayList<>();
    for (NodeName home : spool.homes()) {
      long after = 0;
      for (List<Spool.Entry> page = spool.pending(home, 0, PAGE);
          !page.isEmpty();
          page = spool.pending(home, after, PAGE)) {
        entries.addAll(page);
        after = page.getLast().number();
      }
    }
    return entries;
  }

  @Override
  public List<Output> output(ProcessId id, int incarnation) {
    return all().stream()
        .filter(each -> each.kind() == Spool.Kind.OUTPUT)
        .filter(each -> each.process().equals(id) && each.incarnation() == incarnation)
        .map(DurableHostStateStore::output)
        .sorted(Comparator.comparingInt(Output::stream).thenComparingLong(Output::offset))
        .toList();
  }

  private static Output output(Spool.Entry entry) {
    ByteBuffer content = ByteBuffer.wrap(entry.content());
    int stream = content.get();
    long offset = content.getLong();
    byte[] bytes = new byte[content.remaining()];
    content.get(bytes);
    return new Output(entry.process(), entry.incarnation(), stream, offset, bytes);
  }

  @Override
  public void keep(Guest guest, List<Output> output) {
    writeBooksIfNeeded();
    ProcessId id = guest.id();
    int incarnation = guest.incarnation();
    for (Output chunk : output) {
      byte[] content =
          ByteBuffer.allocate(1 + Long.BYTES + chunk.bytes().length)
              .put((byte) chunk.stream())
              .putLong(chunk.offset())
              .put(chunk.bytes())
              .array();
      run(spool.add(id.home(), id, incarnation, Spool.Kind.OUTPUT, content, null), id);
    }
    Blob blob = guest.image() == null ? null : guest.image().blob();
    Spool.Kind kind = guest.exit() != null ? Spool.Kind.EXIT : Spool.Kind.CHECKPOINT;
    run(spool.add(id.home(), id, incarnation, kind, content(guest), blob), id);
  }

  /** Serializes a guest. Later versions must be able to read this format. */
  byte[] content(Guest guest) {
    try {
      return json.writeValueAsBytes(
          new Kept(
              guest.id(),
              guest.incarnation(),
              guest.image(),
              guest.ends(),
              guest.exit(),
              Reason.textOf(guest.why()),
              guest.outputTaken(),
              guest.arrivedAtMillis(),
              guest.startedAtMillis(),
              guest.endedAtMillis(),
              guest.cpuMillis(),
              guest.progress(),
              guest.cutOff(),
              guest.frozen(),
              Reason.causeOf(guest.why())));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Deserializes a guest. Fields that only a running guest needs are left empty. */
  Guest guest(byte[] content) {
    Kept kept;
    try {
      kept = json.readValue(content, Kept.class);
    } catch (IOException e) {
      throw new UncheckedIOException("cannot parse a task record in the host's spool", e);
    }
    boolean ended = kept.exit() != null;
    Guest.Phase phase =
        !ended ? Guest.Phase.LEFT : kept.outputTaken() ? Guest.Phase.ENDED : Guest.Phase.DRAINING;
    return new Guest(
        kept.id(),
        kept.incarnation(),
        null,
        phase,
        false,
        Lease.NONE,
        null,
        true,
        null,
        0,
        null,
        kept.image(),
        kept.ends(),
        kept.exit(),
        kept.outputTaken(),
        null,
        Reason.of(kept.cause(), kept.why()),
        null,
        kept.arrivedAtMillis(),
        kept.startedAtMillis(),
        kept.endedAtMillis(),
        kept.cpuMillis(),
        0,
        kept.progress(),
        0,
        kept.cutOff(),
        kept.frozen(),
        Map.of(),
        0,
        null);
  }

  @Override
  public void drop(ProcessId id, int incarnation) {
    // The spool is almost always empty, which saves a write.
    if (spool.size() == 0) {
      return;
    }
    run(spool.acknowledge(id, incarnation), id);
  }

  private void run(CompletableFuture<?> write, ProcessId id) {
    long number = writes.incrementAndGet();
    underWay.put(number, write);
    write.whenComplete(
        (done, failure) -> {
          underWay.remove(number);
          if (failure != null) {
            LOG.warn("event=not-spooled id={} reason=\"{}\"", id, ErrorMessages.of(failure));
          }
        });
  }

  @Override
  public Set<String> blobs() {
    return spool.blobs().stream().map(Blob::sha256).collect(Collectors.toSet());
  }

  @Override
  public void flush() {
    writeBooksIfNeeded();
    for (CompletableFuture<?> write : List.copyOf(underWay.values())) {
      write.exceptionally(failed -> null).join();
    }
  }
}
