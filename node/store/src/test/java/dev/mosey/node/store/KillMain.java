package dev.mosey.node.store;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.mosey.node.store.output.OutputStore;
import dev.mosey.node.store.table.Commit;
import dev.mosey.node.store.table.Commit.Family;
import dev.mosey.node.store.table.RowKeys;
import dev.mosey.node.store.table.Spool;
import dev.mosey.protocol.id.ProcessId;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.time.Instant;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;

/**
 * The child process of {@link KillTest}. Opens a node's stores and verifies their contents, then
 * writes to all of them until it is killed.
 *
 * <p>Prints {@code have KIND NUMBER} for the recovered data, then {@code ready}, then {@code KIND
 * NUMBER} for each acknowledged write. On a gap or corrupt data, prints {@code wrong ...} and
 * exits.
 */
final class KillMain {
  static final int WRITERS = 4;

  /** The number of events retained per writer, which keeps verification fast. */
  private static final int RETAINED_EVENTS = 50;

  private static final FileOutputStream OUT = new FileOutputStream(FileDescriptor.out);

  private KillMain() {}

  public static void main(String[] arguments) throws Exception {
    NodeStore store =
        NodeStore.open(
            Path.of(arguments[0]),
            StoreFixtures.ALPHA,
            StoreFixtures.smallSettings(),
            Optional.empty(),
            Instant.EPOCH,
            new Random(1));
    long[] nextNumbers = new long[WRITERS];
    for (int writer = 0; writer < WRITERS; writer++) {
      nextNumbers[writer] = checkEvents(store, writer) + 1;
    }
    checkOutput(store);
    checkBlob(store, arguments[1]);
    List<Spool.Entry> spoolEntries = store.spool().pending(StoreFixtures.ALPHA, 0, 1_000_000);
    printLine("have spool " + (spoolEntries.isEmpty() ? 0 : spoolEntries.getLast().number()));
    store
        .spool()
        .acknowledge(
            spoolEntries.stream()
                .map(Spool.Entry::number)
                .limit(Math.max(0, spoolEntries.size() - 2))
                .toList());
    printLine("ready");
    for (int writer = 0; writer < WRITERS; writer++) {
      int writerIndex = writer;
      startThread(() -> writeEvents(store, writerIndex, nextNumbers[writerIndex]));
    }
    startThread(() -> writeOutput(store));
    startThread(() -> putBlobs(store));
    startThread(() -> writeSpool(store));
  }

  private interface ThrowingRunnable {
    void run() throws Exception;
  }

  private static void startThread(ThrowingRunnable task) {
    Thread.ofPlatform()
        .start(() -> {
          try {
            task.run();
          } catch (Exception e) {
            printLine("wrong " + e);
            Runtime.getRuntime().halt(1);
          }
        });
  }

  /** Prints a line with one unbuffered write, so that the parent can read it even after a kill. */
  private static void printLine(String line) {
    try {
      OUT.write((line + "\n").getBytes(US_ASCII));
    } catch (IOException e) {
      throw new IllegalStateException(e);
    }
  }

  private static void fail(String message) {
    printLine("wrong " + message);
    Runtime.getRuntime().halt(1);
  }

  private static byte[] content(int writer, long number) {
    String text = "<" + writer + ":" + number + ">";
    return text.repeat(200 / text.length()).getBytes(US_ASCII);
  }

  private static long checkEvents(NodeStore store, int writer) {
    byte[] prefix = RowKeys.prefix("writer-" + writer);
    long[] lastNumber = new long[] {-1};
    store
        .books()
        .scan(
            Family.EVENTS,
            prefix,
            RowKeys.upperBound(prefix),
            (key, value) -> {
              long number = RowKeys.number(key);
              if (lastNumber[0] >= 0 && number != lastNumber[0] + 1) {
                fail("gap before event " + number);
              }
              if (!Arrays.equals(value, content(writer, number))) {
                fail("event " + number);
              }
              lastNumber[0] = number;
              return true;
            });
    long highestNumber = Math.max(0, lastNumber[0]);
    printLine("have event" + writer + " " + highestNumber);
    if (highestNumber > RETAINED_EVENTS) {
      store
          .books()
          .commit(
              new Commit()
                  .deleteRange(
                      Family.EVENTS,
                      prefix,
                      RowKeys.numbered(prefix, highestNumber - RETAINED_EVENTS)))
          .join();
    }
    return highestNumber;
  }

  private static void writeEvents(NodeStore store, int writer, long from) {
    byte[] prefix = RowKeys.prefix("writer-" + writer);
    for (long number = from; ; number++) {
      Commit commit =
          new Commit()
              .put(Family.EVENTS, RowKeys.numbered(prefix, number), content(writer, number));
      store.books().commit(commit).join();
      printLine("event" + writer + " " + number);
    }
  }

  /** Verifies and deletes the previous run's output. Each run writes under a different task ID. */
  private static void checkOutput(NodeStore store) {
    long session = store.directory().identity().session();
    ProcessId previousTask = StoreFixtures.processId(Math.max(1, session - 1));
    long size = store.output().state(previousTask, OutputStore.STDOUT).size();
    for (long offset = 0; offset < size; ) {
      OutputStore.Chunk chunk =
          store.output().read(previousTask, OutputStore.STDOUT, offset, 1 << 16);
      for (byte value : chunk.bytes()) {
        if (value != (byte) offset++) {
          fail("output at " + (offset - 1));
        }
      }
    }
    printLine("have output " + size);
    store.output().delete(LongStream.range(1, session).mapToObj(StoreFixtures::processId).toList());
    store.output().compact();
  }

  private static void writeOutput(NodeStore store) {
    ProcessId processId = StoreFixtures.processId(store.directory().identity().session());
    Random random = new Random(processId.job());
    for (long offset = 0; ; ) {
      byte[] bytes = new byte[1 + random.nextInt(300)];
      for (int i = 0; i < bytes.length; i++) {
        bytes[i] = (byte) (offset + i);
      }
      store.output().append(processId, 1, OutputStore.STDOUT, offset, bytes);
      offset += bytes.length;
      store.output().sync();
      printLine("output " + offset);
    }
  }

  private static byte[] blob(long session, long number) {
    return ("blob " + number + " of " + session).getBytes(US_ASCII);
  }

  private static void checkBlob(NodeStore store, String lastAcknowledged) {
    long session = store.directory().identity().session() - 1;
    long number = Long.parseLong(lastAcknowledged);
    long lastVerified = 0;
    try {
      for (long blobNumber = Math.max(1, number - 3); blobNumber <= number; blobNumber++) {
        store.blobs().verify(sha256(blob(session, blobNumber)));
        lastVerified = blobNumber;
      }
    } catch (Exception e) {
      fail("blob " + number + ": " + e);
    }
    printLine("have blob " + lastVerified);
    store.blobs().sweep(Set.of(), store.blobs().generation());
  }

  private static String sha256(byte[] bytes) throws GeneralSecurityException {
    byte[] digest = MessageDigest.getInstance("SHA-256").digest(bytes);
    return HexFormat.of().formatHex(digest);
  }

  private static void putBlobs(NodeStore store) {
    for (long number = 1; ; number++) {
      store.blobs().put(blob(store.directory().identity().session(), number));
      printLine("blob " + number);
    }
  }

  private static void writeSpool(NodeStore store) {
    while (true) {
      CompletableFuture<Long> future =
          store
              .spool()
              .add(
                  StoreFixtures.ALPHA,
                  StoreFixtures.processId(1),
                  1,
                  Spool.Kind.OUTPUT,
                  new byte[100],
                  null);
      long number = future.join();
      printLine("spool " + number);
      if (number % 10 == 0) {
        store.spool().acknowledge(List.of(number - 5)).join();
      }
    }
  }
}
