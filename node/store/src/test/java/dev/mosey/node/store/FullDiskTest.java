package dev.mosey.node.store;

import static dev.mosey.node.store.StoreFixtures.ALPHA;
import static dev.mosey.node.store.StoreFixtures.NOW;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.typesafe.config.ConfigFactory;
import dev.mosey.node.store.disk.DiskSpaceMonitor;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.node.store.table.Commit;
import dev.mosey.node.store.table.Commit.Family;
import dev.mosey.node.store.table.RowKeys;
import dev.mosey.testkit.Await;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the store on a real full disk: a small tmpfs, which requires root to mount. */
class FullDiskTest {
  private static final long MEBIBYTE = 1 << 20;
  private static final byte[] PREFIX = RowKeys.prefix("home-alpha");

  @TempDir Path directory;
  private Path mountPoint;
  private boolean isMounted;
  private long acknowledgedCount;

  @BeforeEach
  void mount() throws Exception {
    mountPoint = Files.createDirectory(directory.resolve("disk"));
    isMounted = run("mount", "-t", "tmpfs", "-o", "size=64m", "mosey-test", mountPoint.toString());
    assumeTrue(isMounted, "needs root, to mount a small tmpfs");
  }

  @AfterEach
  void unmount() {
    if (isMounted) {
      // Another test's child process may keep the disk busy briefly. A leaked file fails this wait.
      Await.until(
          Duration.ofSeconds(30),
          "the disk to unmount",
          () -> run("umount", mountPoint.toString()));
    }
  }

  private static boolean run(String... command) {
    try {
      return new ProcessBuilder(command)
              .redirectError(ProcessBuilder.Redirect.DISCARD)
              .start()
              .onExit()
              .join()
              .exitValue()
          == 0;
    } catch (IOException e) {
      return false;
    }
  }

  private NodeStore open(String spaceConfig) {
    String text = "mosd.store { books.memtable = 1 MiB, space { " + spaceConfig + " } }";
    return NodeStore.open(
        mountPoint.resolve("data"),
        ALPHA,
        StoreSettings.from(ConfigFactory.parseString(text)),
        Optional.empty(),
        NOW,
        new Random(1));
  }

  /** Fills the disk until at most {@code freeBytes} bytes remain. */
  private void fillDiskLeaving(long freeBytes) throws IOException {
    byte[] chunk = new byte[4096];
    try (OutputStream out = Files.newOutputStream(mountPoint.resolve("filler"))) {
      while (mountPoint.toFile().getUsableSpace() > freeBytes) {
        out.write(chunk);
      }
    } catch (IOException e) {
      assertThat(freeBytes).isZero();
    }
  }

  /**
   * Truncates the filler. Deleting it would free nothing while a child process of another test
   * still has this JVM's descriptors, as it does until it executes its program.
   */
  private void freeDisk() throws IOException {
    Files.write(mountPoint.resolve("filler"), new byte[0]);
  }

  private void commit(NodeStore store) {
    byte[] value = new byte[1000];
    new Random(acknowledgedCount + 1).nextBytes(value);
    byte[] key = RowKeys.numbered(PREFIX, acknowledgedCount + 1);
    store.books().commit(new Commit().put(Family.EVENTS, key, value)).join();
    acknowledgedCount++;
  }

  private static List<Long> readEventNumbers(NodeStore store) {
    List<Long> numbers = new ArrayList<>();
    store
        .books()
        .scan(
            Family.EVENTS,
            PREFIX,
            RowKeys.upperBound(PREFIX),
            (key, value) -> {
              byte[] expected = new byte[1000];
              new Random(RowKeys.number(key)).nextBytes(expected);
              assertThat(value).isEqualTo(expected);
              return numbers.add(RowKeys.number(key));
            });
    return numbers;
  }

  @Test
  void degradesInStagesAsDiskFillsAndRecoversWhenSpaceIsFreed() throws IOException {
    String spaceConfig = "ballast = 8 MiB, reserve = 12 MiB, critical = 6 MiB, floor = 2 MiB";
    try (NodeStore store = open(spaceConfig)) {
      for (int i = 0; i < 100; i++) {
        commit(store);
      }
      assertThat(store.directory().space().admitsNewWork()).isTrue();

      fillDiskLeaving(5 * MEBIBYTE);
      // A write reuses a reading of the free space that is less than 50 ms old.
      Await.until(
          Duration.ofSeconds(30),
          "a write to notice the lack of space",
          () -> {
            commit(store);
            return !store.directory().space().hadSpaceForNewWork();
          });
      for (int i = 0; i < 100; i++) {
        commit(store);
      }
      assertThat(store.directory().space().level()).isEqualTo(DiskSpaceMonitor.Level.CRITICAL);
      assertThat(mountPoint.resolve("data/ballast")).hasSize(8 * MEBIBYTE);
      assertThatThrownBy(() -> store.blobs().put(new byte[10]))
          .isInstanceOf(StoreException.class)
          .hasMessageStartingWith("disk full: cannot write to " + mountPoint.resolve("data/blobs"));

      // Another program takes all the space that the ballast frees, several times.
      for (int i = 0; i < 3; i++) {
        fillDiskLeaving(0);
        commit(store);
      }

      fillDiskLeaving(0);
      assertThatThrownBy(() -> commit(store))
          .isInstanceOf(CompletionException.class)
          .hasMessageContaining("disk full: suspended writes to");
      assertThat(store.books().fatalError()).isNotDone();

      freeDisk();
      for (int i = 0; i < 100; i++) {
        commit(store);
      }
      assertThat(store.directory().space().admitsNewWork()).isTrue();
      assertThat(mountPoint.resolve("data/ballast")).hasSize(8 * MEBIBYTE);
    }
    try (NodeStore store = open(spaceConfig)) {
      assertThat(readEventNumbers(store)).hasSize(Math.toIntExact(acknowledgedCount));
    }
  }

  @Test
  void outOfSpaceErrorStopsStoreWithoutLosingAcknowledgedWrites() throws IOException {
    String noReserveConfig = "ballast = 0, reserve = 0, critical = 0, floor = 0";
    try (NodeStore store = open(noReserveConfig)) {
      for (int i = 0; i < 100; i++) {
        commit(store);
      }
      fillDiskLeaving(0);
      assertThatThrownBy(
              () -> {
                for (int i = 0; i < 100_000; i++) {
                  commit(store);
                }
              })
          .isInstanceOf(CompletionException.class)
          .hasMessageContaining("disk full: cannot write to " + mountPoint.resolve("data/books"));
      assertThat(store.books().fatalError().join().hint()).contains("free some space");
      assertThatThrownBy(() -> commit(store))
          .hasMessageContaining("stopped accepting writes after an error: disk full");
      freeDisk();
      assertThatThrownBy(() -> commit(store))
          .hasMessageContaining("stopped accepting writes after an error: disk full");
    }
    try (NodeStore store = open(noReserveConfig)) {
      List<Long> eventNumbers = readEventNumbers(store);
      assertThat(eventNumbers.size()).isGreaterThanOrEqualTo((int) acknowledgedCount);
      acknowledgedCount = eventNumbers.size();
      commit(store);
    }
  }
}
