package dev.mosey.node.store;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.mosey.node.store.output.OutputStore;
import dev.mosey.node.store.table.Commit;
import dev.mosey.node.store.table.RowKeys;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Random;

/**
 * The child process of {@link SyncOrderTest}. Writes records with unique markers to every store,
 * and prints a line for each acknowledgement.
 */
final class SyncOrderMain {
  static final int RECORDS = 100;
  private static final FileOutputStream OUT = new FileOutputStream(FileDescriptor.out);

  private SyncOrderMain() {}

  /**
   * Returns a record with two copies of the marker, far enough apart that a log block boundary can
   * split only one.
   */
  private static byte[] markedRecord(String kind, int number) {
    String marker = "<" + kind + ":" + number + ">";
    return (marker + ".".repeat(100) + marker).getBytes(US_ASCII);
  }

  private static void printAck(String kind, int number) throws IOException {
    OUT.write(("ack <" + kind + ":" + number + ">\n").getBytes(US_ASCII));
  }

  public static void main(String[] arguments) throws IOException {
    try (NodeStore store =
        NodeStore.open(
            Path.of(arguments[0]),
            StoreFixtures.ALPHA,
            StoreFixtures.smallSettings(),
            Optional.empty(),
            StoreFixtures.NOW,
            new Random(1))) {
      byte[] prefix = RowKeys.prefix("home-alpha");
      long offset = 0;
      for (int number = 1; number <= RECORDS; number++) {
        byte[] key = RowKeys.numbered(prefix, number);
        byte[] event = markedRecord("event", number);
        store.books().commit(new Commit().put(Commit.Family.EVENTS, key, event)).join();
        printAck("event", number);
        byte[] output = markedRecord("output", number);
        store.output().append(StoreFixtures.processId(1), 1, OutputStore.STDOUT, offset, output);
        offset += output.length;
        store.output().sync();
        printAck("output", number);
        if (number % 10 != 0) {
          continue;
        }
        store.blobs().put(markedRecord("blob", number));
        printAck("blob", number);
        store.directory().file("small").write(markedRecord("file", number));
        printAck("file", number);
      }
    }
  }
}
