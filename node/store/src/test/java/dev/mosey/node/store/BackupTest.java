package dev.mosey.node.store;

import static dev.mosey.node.store.StoreFixtures.ALPHA;
import static dev.mosey.node.store.StoreFixtures.NOW;
import static dev.mosey.node.store.StoreFixtures.open;
import static dev.mosey.node.store.StoreFixtures.processId;
import static dev.mosey.node.store.StoreFixtures.restore;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.store.disk.AtomicFile;
import dev.mosey.node.store.disk.DataDirectoryIdentity;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.output.OutputStore;
import dev.mosey.node.store.table.Commit;
import dev.mosey.node.store.table.Commit.Family;
import dev.mosey.node.store.table.RowKeys;
import dev.mosey.protocol.job.Blob;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BackupTest {
  private static final byte[] KEY = RowKeys.prefix("value");

  @TempDir Path directory;

  private Path dataDirectory() {
    return directory.resolve("data");
  }

  private Path backupDirectory() {
    return directory.resolve("backup");
  }

  private static void write(NodeStore store, String text) {
    byte[] bytes = text.getBytes(StandardCharsets.US_ASCII);
    store.blobs().put(bytes);
    long endOffset = store.output().state(processId(1), OutputStore.STDOUT).size();
    store.output().append(processId(1), 1, OutputStore.STDOUT, endOffset, bytes);
    store.output().sync();
    store.books().commit(new Commit().put(Family.META, KEY, bytes)).join();
    store.history().put(List.of(), store.history().position() + 1, true).join();
  }

  private static String readValue(NodeStore store) {
    return new String(store.books().get(Family.META, KEY).orElseThrow(), StandardCharsets.US_ASCII);
  }

  private static String readOutput(NodeStore store) {
    OutputStore.Chunk chunk = store.output().read(processId(1), OutputStore.STDOUT, 0, 1000);
    return new String(chunk.bytes(), StandardCharsets.US_ASCII);
  }

  private void backUpBetweenWrites() {
    try (NodeStore store = open(dataDirectory())) {
      write(store, "one");
      write(store, "two");
      Backup.create(store, backupDirectory());
      write(store, "three");
      assertThat(store.blobs().list()).hasSize(3);
    }
  }

  @Test
  void restoresBackupAndKeepsReplacedData() {
    backUpBetweenWrites();
    try (NodeStore store = restore(dataDirectory(), backupDirectory(), NOW)) {
      assertThat(readValue(store)).isEqualTo("two");
      assertThat(readOutput(store)).isEqualTo("onetwo");
      assertThat(store.blobs().list()).hasSize(2);
      assertThat(store.history().position()).isEqualTo(2);
      write(store, "four");
    }
    assertThat(dataDirectory().resolve("replaced-" + NOW.getEpochSecond() + "/books"))
        .isDirectory();
    try (NodeStore store = open(dataDirectory())) {
      assertThat(readValue(store)).isEqualTo("four");
    }
  }

  @Test
  void identityStaysMarkedAsRestoredUntilEpochIsRaised() {
    backUpBetweenWrites();
    String storeId;
    try (NodeStore store = restore(dataDirectory(), backupDirectory(), NOW)) {
      storeId = store.directory().identity().storeId();
      assertThat(store.directory().identity().restoredAt()).contains(NOW);
    }
    try (NodeStore store = open(dataDirectory())) {
      DataDirectoryIdentity identity = store.directory().identity();
      assertThat(identity.isRestored())
          .as("still marked after a crash before the epoch is raised")
          .isTrue();
      assertThat(identity.storeId()).isEqualTo(storeId);
      // The node may have restarted many times on the lost directory after the backup was taken.
      assertThat(identity.session()).isGreaterThan(NOW.getEpochSecond());
      store.directory().clearRestored();
      assertThat(store.directory().identity().isRestored()).isFalse();
    }
    try (NodeStore store = open(dataDirectory())) {
      assertThat(store.directory().identity().isRestored()).isFalse();
    }
    try (NodeStore store = restore(dataDirectory(), backupDirectory(), NOW)) {
      assertThat(store.directory().identity().restoredAt().orElseThrow())
          .as("a second restore at the same time gets another epoch")
          .isAfter(NOW);
    }
  }

  @Test
  void restoresIntoCorruptOrEmptyDirectory() throws IOException {
    backUpBetweenWrites();
    try (DirectoryStream<Path> files =
        Files.newDirectoryStream(dataDirectory().resolve("books"), "CURRENT")) {
      for (Path file : files) {
        StoreFixtures.flipBit(file, 0);
      }
    }
    assertThatThrownBy(() -> open(dataDirectory()))
        .isInstanceOf(StoreException.class)
        .satisfies(e -> assertThat(((StoreException) e).hint()).contains("--restore-from"));
    restore(dataDirectory(), backupDirectory(), NOW).close();
    try (NodeStore restoredStore = restore(directory.resolve("new/data"), backupDirectory(), NOW)) {
      assertThat(readValue(restoredStore)).isEqualTo("two");
    }
  }

  @Test
  void corruptOrMissingBackupChangesNothing() throws IOException {
    backUpBetweenWrites();
    assertThatThrownBy(() -> restore(dataDirectory(), directory.resolve("none"), NOW))
        .hasMessageContaining("no backup in " + directory.resolve("none"));
    Path segment;
    try (Stream<Path> files = Files.list(backupDirectory().resolve("output"))) {
      segment = files.findFirst().orElseThrow();
    }
    StoreFixtures.flipBit(segment, 20);
    assertThatThrownBy(() -> restore(dataDirectory(), backupDirectory(), NOW))
        .hasMessage(
            "the backup %s is corrupt: missing or modified file %s", backupDirectory(), segment);
    Files.delete(segment);
    assertThatThrownBy(() -> restore(dataDirectory(), backupDirectory(), NOW))
        .hasMessageContaining("is corrupt");
    try (NodeStore store = open(dataDirectory())) {
      assertThat(readValue(store)).isEqualTo("three");
      assertThat(store.directory().identity().isRestored()).isFalse();
    }
  }

  @Test
  void rejectsExistingTarget() {
    try (NodeStore store = open(dataDirectory())) {
      write(store, "one");
      Backup.create(store, backupDirectory());
      assertThatThrownBy(() -> Backup.create(store, backupDirectory()))
          .hasMessageContaining("cannot write the backup " + backupDirectory());
    }
  }

  /** The JDK's message for this error is only the path. */
  @Test
  void explainsADeniedTarget() {
    IOException denied = new AccessDeniedException("/backups");
    assertThat(StoreException.io("write the backup", Path.of("/backups/monday"), denied))
        .hasMessageEndingWith("permission denied for /backups");
  }

  @Test
  void completesInterruptedRestoreOnNextStart() throws IOException {
    backUpBetweenWrites();
    List<String> stores = List.of("books", "blobs", "output");
    for (int movedCount = 0; movedCount <= 3; movedCount++) {
      Path crashedDirectory = directory.resolve("crashed" + movedCount);
      StoreFixtures.copyTree(dataDirectory(), crashedDirectory);
      StoreFixtures.copyTree(backupDirectory(), crashedDirectory.resolve("incoming"));
      AtomicFile identity = new AtomicFile(backupDirectory().resolve("identity"));
      DataDirectoryIdentity restoredIdentity =
          DataDirectoryIdentity.parse(identity.readText().orElseThrow(), "identity")
              .withRestoredAt(NOW);
      new AtomicFile(crashedDirectory.resolve("restore")).writeText(restoredIdentity.toText());
      Path replacedDirectory = crashedDirectory.resolve("replaced-" + NOW.getEpochSecond());
      Files.createDirectories(replacedDirectory);
      for (String store : stores.subList(0, movedCount)) {
        Files.move(crashedDirectory.resolve(store), replacedDirectory.resolve(store));
        Files.move(
            crashedDirectory.resolve("incoming").resolve(store), crashedDirectory.resolve(store));
      }
      // Crash between two renames: the old directory has been moved away, and the new one is not in
      // place yet.
      if (movedCount < 3) {
        Files.move(
            crashedDirectory.resolve(stores.get(movedCount)),
            replacedDirectory.resolve(stores.get(movedCount)));
      }
      try (NodeStore store = open(crashedDirectory)) {
        assertThat(readValue(store)).as("after %d moves", movedCount).isEqualTo("two");
        assertThat(readOutput(store)).isEqualTo("onetwo");
        assertThat(store.directory().identity().isRestored()).isTrue();
      }
      assertThat(crashedDirectory.resolve("restore")).doesNotExist();
      assertThat(crashedDirectory.resolve("incoming")).doesNotExist();
    }
  }

  @Test
  void backupDuringWritesContainsAllReferencedData() throws Exception {
    AtomicBoolean shouldStop = new AtomicBoolean();
    try (NodeStore store = open(dataDirectory(), "output.segment = 10000")) {
      Thread writer =
          Thread.ofPlatform()
              .start(() -> {
                for (long i = 1; !shouldStop.get(); i++) {
                  byte[] bytes = ByteBuffer.allocate(100).putLong(i).array();
                  store.blobs().put(bytes);
                  store.output().append(processId(1), 1, 1, (i - 1) * 100, bytes);
                  store.output().sync();
                  store.books().commit(new Commit().put(Family.META, KEY, bytes)).join();
                }
              });
      while (store.blobs().list().size() < 20) {
        LockSupport.parkNanos(1_000_000);
      }
      Backup.create(store, backupDirectory());
      shouldStop.set(true);
      writer.join();
    }
    try (NodeStore store = restore(directory.resolve("other"), backupDirectory(), NOW)) {
      long committedCount =
          ByteBuffer.wrap(store.books().get(Family.META, KEY).orElseThrow()).getLong();
      assertThat(committedCount).isGreaterThanOrEqualTo(19);
      assertThat(store.output().state(processId(1), 1).size())
          .isGreaterThanOrEqualTo(committedCount * 100);
      assertThat(store.blobs().list().size()).isGreaterThanOrEqualTo((int) committedCount);
      for (Blob blob : store.blobs().list()) {
        store.blobs().verify(blob.sha256());
      }
      assertThat(store.directory().identity().name()).isEqualTo(ALPHA);
    }
  }
}
