package dev.mosey.node.host.state;

import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.json.JsonMapper;
import dev.mosey.node.host.workload.ErrorMessages;
import dev.mosey.node.store.disk.AtomicFile;
import dev.mosey.node.store.disk.BackgroundWriter;
import dev.mosey.node.store.table.Spool;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.GuestBuilder;
import dev.mosey.policy.lease.Lease;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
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
  private static final int PAGE_SIZE = 256;

  private final Spool spool;
  private final BackgroundWriter booksWriter;
  private final JsonMapper json;
  private final Map<NodeName, BooksId> books = new TreeMap<>();
  private final Map<Long, CompletableFuture<?>> pendingWrites = new ConcurrentHashMap<>();
  private final AtomicLong writeCounter = new AtomicLong();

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
   * @param spec identifies the job and its user while the home is unreachable; absent in records of
   *     older versions
   */
  private record StoredGuest(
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
      Cause cause,
      JobSpec spec) {}

  /**
   * Loads the stored job record IDs.
   *
   * @param file holds the job record IDs
   * @param json the mapper for protocol records
   */
  public DurableHostStateStore(Spool spool, AtomicFile file, JsonMapper json) {
    this.spool = spool;
    this.booksWriter = new BackgroundWriter(file, "books-not-written");
    this.json = json;
    file.readText()
        .ifPresent(text -> {
          try {
            for (BooksId booksId : json.readValue(text, new TypeReference<List<BooksId>>() {})) {
              books.put(booksId.home(), booksId);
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
  public synchronized CompletableFuture<Void> saveBooks(BooksId booksId) {
    books.put(booksId.home(), booksId);
    try {
      return booksWriter.write(json.writeValueAsString(List.copyOf(books.values())));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public List<Guest> spooledGuests() {
    Map<String, Guest> latestByAttempt = new TreeMap<>();
    for (Spool.Entry entry : allEntries()) {
      if (entry.kind() == Spool.Kind.OUTPUT) {
        continue;
      }
      latestByAttempt.put(entry.processId() + "-" + entry.incarnation(), decode(entry.content()));
    }
    return List.copyOf(latestByAttempt.values());
  }

  private List<Spool.Entry> allEntries() {
    List<Spool.Entry> entries = new ArrayList<>();
    for (NodeName home : spool.homes()) {
      long lastNumber = 0;
      for (List<Spool.Entry> page = spool.pending(home, 0, PAGE_SIZE);
          !page.isEmpty();
          page = spool.pending(home, lastNumber, PAGE_SIZE)) {
        entries.addAll(page);
        lastNumber = page.getLast().number();
      }
    }
    return entries;
  }

  @Override
  public List<Output> output(ProcessId id, int incarnation) {
    List<Output> chunks =
        allEntries().stream()
            .filter(entry -> entry.kind() == Spool.Kind.OUTPUT)
            .filter(entry -> entry.processId().equals(id) && entry.incarnation() == incarnation)
            .map(DurableHostStateStore::decodeOutput)
            .sorted(Comparator.comparingInt(Output::stream).thenComparingLong(Output::offset))
            .toList();
    return withoutOverlaps(chunks);
  }

  /** A guest is spooled again, with all unacknowledged output, whenever its state changes. */
  private static List<Output> withoutOverlaps(List<Output> chunks) {
    List<Output> result = new ArrayList<>();
    long[] ends = {0, 0};
    for (Output chunk : chunks) {
      int length = chunk.bytes().length;
      int repeated = Math.clamp(ends[chunk.stream() - 1] - chunk.offset(), 0, length);
      if (repeated < length) {
        result.add(
            new Output(
                chunk.id(),
                chunk.incarnation(),
                chunk.stream(),
                chunk.offset() + repeated,
                Arrays.copyOfRange(chunk.bytes(), repeated, length)));
        ends[chunk.stream() - 1] = chunk.offset() + length;
      }
    }
    return result;
  }

  private static Output decodeOutput(Spool.Entry entry) {
    ByteBuffer content = ByteBuffer.wrap(entry.content());
    int stream = content.get();
    long offset = content.getLong();
    byte[] bytes = new byte[content.remaining()];
    content.get(bytes);
    return new Output(entry.processId(), entry.incarnation(), stream, offset, bytes);
  }

  @Override
  public CompletableFuture<Void> spool(Guest guest, List<Output> output) {
    ProcessId id = guest.id();
    int incarnation = guest.incarnation();
    for (Output chunk : output) {
      byte[] content =
          ByteBuffer.allocate(1 + Long.BYTES + chunk.bytes().length)
              .put((byte) chunk.stream())
              .putLong(chunk.offset())
              .put(chunk.bytes())
              .array();
      trackWrite(spool.add(id.home(), id, incarnation, Spool.Kind.OUTPUT, content, null), id);
    }
    Blob blob = guest.image() == null ? null : guest.image().blob();
    Spool.Kind kind = guest.exit() != null ? Spool.Kind.EXIT : Spool.Kind.CHECKPOINT;
    CompletableFuture<Long> write =
        spool.add(id.home(), id, incarnation, kind, encode(guest), blob);
    trackWrite(write, id);
    return write.thenApply(_ -> null);
  }

  /** Serializes a guest. Later versions must be able to read this format. */
  byte[] encode(Guest guest) {
    try {
      return json.writeValueAsBytes(
          new StoredGuest(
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
              Reason.causeOf(guest.why()),
              guest.spec()));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Deserializes a guest. Fields that only a running guest needs are left empty. */
  Guest decode(byte[] content) {
    StoredGuest record;
    try {
      record = json.readValue(content, StoredGuest.class);
    } catch (IOException e) {
      throw new UncheckedIOException("cannot parse a task record in the host's spool", e);
    }
    boolean hasExited = record.exit() != null;
    Guest.Phase phase =
        !hasExited
            ? Guest.Phase.LEFT
            : record.outputTaken() ? Guest.Phase.ENDED : Guest.Phase.DRAINING;
    return GuestBuilder.builder()
        .phase(phase)
        .lease(Lease.NONE)
        .imageReady(true)
        .why(Reason.of(record.cause(), record.why()))
        .id(record.id())
        .incarnation(record.incarnation())
        .spec(record.spec())
        .image(record.image())
        .ends(record.ends())
        .exit(record.exit())
        .outputTaken(record.outputTaken())
        .arrivedAtMillis(record.arrivedAtMillis())
        .startedAtMillis(record.startedAtMillis())
        .endedAtMillis(record.endedAtMillis())
        .cpuMillis(record.cpuMillis())
        .progress(record.progress())
        .cutOff(record.cutOff())
        .frozen(record.frozen())
        .build();
  }

  @Override
  public void drop(ProcessId id, int incarnation) {
    // The spool is almost always empty, which saves a write.
    if (spool.size() == 0) {
      return;
    }
    trackWrite(spool.acknowledge(id, incarnation), id);
  }

  private void trackWrite(CompletableFuture<?> write, ProcessId id) {
    long number = writeCounter.incrementAndGet();
    pendingWrites.put(number, write);
    write.whenComplete((ignored, failure) -> {
      pendingWrites.remove(number);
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
  public CompletableFuture<Void> flush() {
    List<CompletableFuture<?>> writes = new ArrayList<>(pendingWrites.values());
    writes.add(booksWriter.flush());
    return CompletableFuture.allOf(writes.toArray(CompletableFuture[]::new));
  }
}
