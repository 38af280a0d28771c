package dev.mosey.node.store.disk;

import static dev.mosey.node.store.StoreFixtures.ALPHA;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.store.ChildJvm;
import dev.mosey.node.store.NodeStore;
import dev.mosey.node.store.StoreFixtures;
import dev.mosey.protocol.id.NodeName;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DataDirectoryTest {
  private static final StoreSettings.Space SPACE = new StoreSettings.Space(1 << 20, 0, 0, 0);

  @TempDir Path parent;

  private DataDirectory open() {
    return DataDirectory.open(parent.resolve("data"), ALPHA, SPACE, new Random(1));
  }

  @Test
  void generatesStoreIdOnceAndIncrementsSessionOnEachStart() {
    String storeId;
    try (DataDirectory directory = open()) {
      storeId = directory.identity().storeId();
      assertThat(storeId).matches("[0-9a-f]{16}");
      assertThat(directory.identity().session()).isEqualTo(1);
      assertThat(directory.identity().isRestored()).isFalse();
    }
    for (int start = 2; start <= 4; start++) {
      try (DataDirectory reopened = open()) {
        assertThat(reopened.identity().storeId()).isEqualTo(storeId);
        assertThat(reopened.identity().session()).isEqualTo(start);
      }
    }
  }

  @Test
  void sessionIncreasesWhenDirectoryIsReplacedAndPutBack() {
    long lostSession = startSession("lost", 1_000);
    assertThat(startSession("lost", 1_000))
        .as("two starts within one second")
        .isEqualTo(lostSession + 1);
    long replacementSession = startSession("empty", 1_010);
    assertThat(replacementSession).isGreaterThan(lostSession + 1);
    assertThat(startSession("lost", 1_020)).isGreaterThan(replacementSession);
  }

  private long startSession(String directory, long epochSeconds) {
    try (NodeStore store =
        NodeStore.open(
            parent.resolve(directory),
            ALPHA,
            StoreFixtures.smallSettings(),
            Optional.empty(),
            Instant.ofEpochSecond(epochSeconds),
            new Random(1))) {
      return store.directory().identity().session();
    }
  }

  @Test
  void fenceSurvivesRestartButDiffersForCopy() throws Exception {
    String fence;
    try (DataDirectory directory = open()) {
      fence = directory.fenceId();
      assertThat(directory.isNew()).isTrue();
    }
    try (DataDirectory reopened = open()) {
      assertThat(reopened.fenceId()).isEqualTo(fence);
      assertThat(reopened.isNew()).isFalse();
    }
    Path copyPath = Files.createDirectory(parent.resolve("copy"));
    Files.copy(parent.resolve("data/identity"), copyPath.resolve("identity"));
    try (DataDirectory copy = DataDirectory.open(copyPath, ALPHA, SPACE, new Random(1))) {
      assertThat(fence).startsWith(copy.identity().storeId() + "-");
      assertThat(copy.fenceId()).isNotEqualTo(fence);
    }
  }

  @Test
  void rejectsSecondOpenInSameProcessWithoutReleasingLock() throws Exception {
    try (DataDirectory directory = open()) {
      for (int attempt = 0; attempt < 2; attempt++) {
        assertThatThrownBy(this::open)
            .isInstanceOf(StoreException.class)
            .hasMessage(
                "data directory %s is in use by process %d",
                directory.path(), ProcessHandle.current().pid());
      }
      Path link = Files.createSymbolicLink(parent.resolve("link"), directory.path());
      assertThatThrownBy(() -> DataDirectory.open(link, ALPHA, SPACE, new Random(1)))
          .hasMessageContaining("is in use by process");
      ChildJvm child = ChildJvm.start(LockMain.class, directory.path().toString());
      assertThat(child.readLine())
          .isEqualTo(
              "IN_USE data directory %s is in use by process %d"
                  .formatted(directory.path(), ProcessHandle.current().pid()));
      child.closeStdinAndWait();
    }
    open().close();
  }

  @Test
  void releasesLockWhenProcessDies() throws Exception {
    Path path = parent.resolve("data");
    ChildJvm child = ChildJvm.start(LockMain.class, path.toString());
    assertThat(child.readLine()).isEqualTo("OPEN");
    assertThatThrownBy(this::open)
        .hasMessage("data directory %s is in use by process %d", path, child.pid());
    child.kill();
    open().close();
  }

  /** Opens the data directory, prints the result, and waits until stdin is closed. */
  static final class LockMain {
    private LockMain() {}

    public static void main(String[] arguments) throws IOException {
      try {
        DataDirectory.open(Path.of(arguments[0]), ALPHA, SPACE, new Random(1));
        System.out.println("OPEN");
      } catch (StoreException e) {
        System.out.println(e.kind() + " " + e.getMessage());
      }
      System.in.read();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"nfs", "nfs4", "cifs", "smb3", "fuse.sshfs", "9p", "ceph", "glusterfs"})
  void rejectsNetworkFileSystem(String type) {
    assertThatThrownBy(() ->
            DataDirectory.open(parent.resolve("data"), ALPHA, SPACE, new Random(1), path -> type))
        .isInstanceOf(StoreException.class)
        .hasMessageContaining("is on a network file system (" + type + ")");
    assertThat(parent.resolve("data/identity")).doesNotExist();
  }

  @Test
  void rejectsDirectoryOfAnotherNode() {
    open().close();
    assertThatThrownBy(() ->
            DataDirectory.open(parent.resolve("data"), NodeName.of("beta"), SPACE, new Random(1)))
        .hasMessageContaining("belongs to node alpha, not to beta");
  }

  @Test
  void reportsCorruptOrMissingIdentity() throws IOException {
    open().close();
    Path identity = parent.resolve("data/identity");
    StoreFixtures.flipBit(identity, 50);
    assertThatThrownBy(this::open).hasMessageContaining("corrupt record in " + identity);
    Files.delete(identity);
    Files.createDirectory(parent.resolve("data/books"));
    assertThatThrownBy(this::open).hasMessageContaining("missing although job records exist");
    // A failed open must release the lock.
    Files.delete(parent.resolve("data/books"));
    open().close();
  }

  @Test
  void createsOwnerOnlyDirectoryWithBallast() throws IOException {
    try (DataDirectory directory = open()) {
      assertThat(Files.getPosixFilePermissions(directory.path()))
          .allMatch(permission -> permission.name().startsWith("OWNER"));
      assertThat(directory.path().resolve("ballast")).hasSize(1 << 20);
    }
  }

  @Test
  void opensOnNetworkFileSystemOnlyWhereItHasRunBefore() throws IOException {
    open().close();
    DataDirectory.open(parent.resolve("data"), ALPHA, SPACE, new Random(1), path -> "nfs4").close();
    Path moved = Files.move(parent.resolve("data"), parent.resolve("moved"));
    assertThatThrownBy(() -> DataDirectory.open(moved, ALPHA, SPACE, new Random(1), path -> "nfs4"))
        .hasMessageContaining("network file system");
  }
}
