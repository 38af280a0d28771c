package dev.mosey.node.store.table;

import static dev.mosey.node.store.StoreFixtures.processId;
import static dev.mosey.node.store.StoreFixtures.settings;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.store.disk.DiskSpaceMonitor;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.node.store.rocks.RocksStore;
import dev.mosey.node.store.table.Spool.Entry;
import dev.mosey.node.store.table.Spool.Kind;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SpoolTest {
  private static final NodeName BETA = NodeName.of("beta");
  private static final NodeName GAMMA = NodeName.of("gamma");
  private static final Blob BLOB = new Blob("ab".repeat(32), 123_456);

  @TempDir Path directory;
  private RocksStore store;

  @BeforeEach
  void open() {
    store =
        RocksStore.open(
            directory.resolve("books"), settings().books(), DiskSpaceMonitor.unlimited(), false);
  }

  @AfterEach
  void close() {
    store.close();
  }

  private Spool openSpool(long bytesMax) {
    return new Spool(store, new StoreSettings.SpoolLimits(bytesMax));
  }

  private static long add(Spool spool, NodeName home, long job, Kind kind, int bytes) {
    return spool.add(home, processId(job), 1, kind, new byte[bytes], null).join();
  }

  @Test
  void returnsEntriesInOrderAcrossRestart() {
    Spool spool = openSpool(1000);
    long firstNumber = add(spool, BETA, 1, Kind.OUTPUT, 10);
    add(spool, GAMMA, 5, Kind.OUTPUT, 10);
    long secondNumber =
        spool.add(BETA, processId(1), 3, Kind.CHECKPOINT, new byte[] {1, 2}, BLOB).join();
    long thirdNumber = add(spool, BETA, 1, Kind.EXIT, 0);
    for (Spool instance : List.of(spool, openSpool(1000))) {
      assertThat(instance.pending(BETA, 0, 10))
          .extracting(Entry::number)
          .containsExactly(firstNumber, secondNumber, thirdNumber);
      assertThat(instance.pending(BETA, firstNumber, 1))
          .extracting(Entry::number)
          .containsExactly(secondNumber);
      Entry checkpoint = instance.pending(BETA, firstNumber, 1).getFirst();
      assertThat(checkpoint.processId()).isEqualTo(processId(1));
      assertThat(checkpoint.incarnation()).isEqualTo(3);
      assertThat(checkpoint.kind()).isEqualTo(Kind.CHECKPOINT);
      assertThat(checkpoint.content()).containsExactly(1, 2);
      assertThat(checkpoint.blob()).isEqualTo(BLOB);
      assertThat(instance.blobs()).containsExactly(BLOB);
      assertThat(instance.homes()).containsExactly(BETA, GAMMA);
      assertThat(instance.bytes()).isEqualTo(22);
    }
    assertThat(add(openSpool(1000), BETA, 2, Kind.EXIT, 0)).isGreaterThan(thirdNumber);
  }

  @Test
  void removesAcknowledgedEntries() {
    Spool spool = openSpool(1000);
    long firstNumber = add(spool, BETA, 1, Kind.OUTPUT, 10);
    add(spool, BETA, 2, Kind.OUTPUT, 10);
    spool.add(BETA, processId(2), 4, Kind.OUTPUT, new byte[10], null).join();
    spool.acknowledge(List.of(firstNumber, 99L)).join();
    assertThat(spool.size()).isEqualTo(2);
    spool.acknowledge(processId(2), 3).join();
    assertThat(openSpool(1000).pending(BETA, 0, 10))
        .extracting(Entry::incarnation)
        .containsExactly(4);
    assertThat(spool.bytes()).isEqualTo(10);
  }

  @Test
  void fullSpoolRejectsOutputButAcceptsExit() {
    Spool spool = openSpool(100);
    add(spool, BETA, 1, Kind.OUTPUT, 95);
    assertThatThrownBy(() -> add(spool, BETA, 1, Kind.OUTPUT, 6))
        .hasCauseInstanceOf(StoreException.class)
        .hasMessageContaining(
            "the spool is full: 95 of 100 bytes are awaiting delivery to home nodes");
    add(spool, BETA, 1, Kind.EXIT, 15);
    assertThatThrownBy(() -> add(spool, BETA, 1, Kind.EXIT, 1))
        .hasMessageContaining("the spool is full");
    assertThat(openSpool(100).bytes()).isEqualTo(110);
  }

  @Test
  void failedWriteLeavesNoPendingEntry() {
    Spool spool = openSpool(1000);
    store.close();
    assertThatThrownBy(() -> add(spool, BETA, 1, Kind.EXIT, 5)).isNotNull();
    assertThat(spool.size()).isZero();
    assertThat(spool.bytes()).isZero();
    open();
  }
}
