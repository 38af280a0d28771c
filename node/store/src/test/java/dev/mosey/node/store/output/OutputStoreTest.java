package dev.mosey.node.store.output;

import static dev.mosey.node.store.StoreFixtures.processId;
import static dev.mosey.node.store.StoreFixtures.settings;
import static dev.mosey.node.store.output.OutputStore.STDERR;
import static dev.mosey.node.store.output.OutputStore.STDOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.mosey.node.store.RecordingDisk;
import dev.mosey.node.store.StoreFixtures;
import dev.mosey.node.store.disk.Disk;
import dev.mosey.node.store.disk.DiskSpaceMonitor;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.output.OutputStore.Cut;
import dev.mosey.node.store.output.OutputStore.WriteResult;
import dev.mosey.protocol.id.ProcessId;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class OutputStoreTest {
  private static final ProcessId PROCESS_ID = processId(17);

  @TempDir Path directory;
  private final RecordingDisk disk = new RecordingDisk();

  private SegmentOutputStore open(String... configLines) {
    return SegmentOutputStore.open(
        disk,
        directory.resolve("output"),
        settings(configLines).output(),
        DiskSpaceMonitor.unlimited());
  }

  private static WriteResult append(OutputStore store, int incarnation, long offset, String text) {
    return store.append(
        PROCESS_ID, incarnation, STDOUT, offset, text.getBytes(StandardCharsets.US_ASCII));
  }

  private static String text(OutputStore.Chunk chunk) {
    return new String(chunk.bytes(), StandardCharsets.US_ASCII);
  }

  private static String readAll(OutputStore store) {
    return text(store.read(PROCESS_ID, STDOUT, 0, 1 << 20));
  }

  private static String readAttempt(OutputStore store, int attempt) {
    return text(store.readAttempt(PROCESS_ID, attempt, STDOUT, 0, 1 << 20));
  }

  @Test
  void storesEveryByteOnceAndInOrder() {
    try (SegmentOutputStore store = open()) {
      assertThat(append(store, 1, 0, "one ")).isEqualTo(WriteResult.STORED);
      assertThat(append(store, 1, 4, "two ")).isEqualTo(WriteResult.STORED);
      assertThat(append(store, 1, 4, "two ")).isEqualTo(WriteResult.DUPLICATE);
      assertThat(append(store, 1, 2, "e two th")).isEqualTo(WriteResult.STORED);
      assertThat(append(store, 1, 20, "later")).isEqualTo(WriteResult.GAP);
      assertThat(append(store, 2, 10, "ree")).isEqualTo(WriteResult.STORED);
      assertThat(append(store, 1, 13, " old")).isEqualTo(WriteResult.STALE);
      assertThat(readAll(store)).isEqualTo("one two three");
      assertThat(store.read(PROCESS_ID, STDERR, 0, 10).bytes()).isEmpty();
      assertThat(text(store.read(PROCESS_ID, STDOUT, 5, 4))).isEqualTo("wo t");
      assertThat(store.read(PROCESS_ID, STDOUT, 99, 4).from()).isEqualTo(13);
    }
    try (SegmentOutputStore store = open()) {
      assertThat(readAll(store)).isEqualTo("one two three");
      assertThat(store.state(PROCESS_ID, STDOUT).incarnation()).isEqualTo(2);
    }
  }

  @Test
  void truncationKeepsEarlierAttemptReadable() {
    try (SegmentOutputStore store = open()) {
      append(store, 1, 0, "begin ");
      append(store, 1, 6, "first try");
      assertThat(store.cut(PROCESS_ID, STDOUT, 8, 2)).isEqualTo(WriteResult.STORED);
      assertThat(store.cut(PROCESS_ID, STDOUT, 8, 2)).isEqualTo(WriteResult.DUPLICATE);
      assertThat(append(store, 1, 8, "late")).isEqualTo(WriteResult.STALE);
      assertThat(readAll(store)).isEqualTo("begin fi");
      append(store, 2, 8, "nally");
      assertThat(store.cut(PROCESS_ID, STDOUT, 8, 2)).isEqualTo(WriteResult.DUPLICATE);
      assertThat(store.cut(PROCESS_ID, STDOUT, 3, 2)).isEqualTo(WriteResult.STALE);
      assertThat(store.cut(PROCESS_ID, STDOUT, 99, 3)).isEqualTo(WriteResult.GAP);
      store.cut(PROCESS_ID, STDOUT, 0, 4);
      append(store, 4, 0, "again");
    }
    for (SegmentOutputStore store : List.of(open(), open())) {
      assertThat(readAll(store)).isEqualTo("again");
      assertThat(readAttempt(store, 1)).isEqualTo("begin first try");
      assertThat(readAttempt(store, 2)).isEqualTo("begin finally");
      assertThat(readAttempt(store, 3)).isEqualTo("begin finally");
      assertThat(store.state(PROCESS_ID, STDOUT).cuts())
          .containsExactly(new Cut(8, 15, 2), new Cut(0, 13, 4));
      store.close();
    }
  }

  @Test
  void followerResumesFromTruncationOffset() {
    try (SegmentOutputStore store = open("output.cut-max = 10")) {
      append(store, 1, 0, "one two ");
      store.cut(PROCESS_ID, STDOUT, 8, 2);
      append(store, 2, 8, "three");
      assertThat(text(follow(store, 8, 1))).as("a migration truncates nothing").isEqualTo("three");
      store.cut(PROCESS_ID, STDOUT, 4, 3);
      append(store, 3, 4, "drei");
      store.cut(PROCESS_ID, STDOUT, 8, 4);
      append(store, 4, 8, " four five");
    }
    for (int round = 0; round < 2; round++) {
      try (SegmentOutputStore store = open("output.cut-max = 10")) {
        OutputStore.Chunk chunk = follow(store, 13, 2);
        assertThat(text(chunk)).isEqualTo("drei four five");
        assertThat(chunk.from()).isEqualTo(4);
        assertThat(chunk.incarnation()).isEqualTo(4 + round);
        assertThat(text(follow(store, 8, 1))).isEqualTo("drei four five");
        assertThat(text(follow(store, 2, 1))).isEqualTo("e drei four five");
        assertThat(text(follow(store, 8, 3)))
            .as("the follower has already seen the truncation of attempt 3")
            .isEqualTo(" four five");
        assertThat(store.follow(PROCESS_ID, 2, STDOUT, 8, 1, 99).from())
            .as("offset within attempt 2")
            .isEqualTo(8);
        store.cut(PROCESS_ID, STDOUT, 18, 5);
      }
    }
  }

  private static OutputStore.Chunk follow(OutputStore store, long from, int seenIncarnation) {
    return store.follow(PROCESS_ID, Integer.MAX_VALUE, STDOUT, from, seenIncarnation, 1 << 20);
  }

  @Test
  void marksStreamAsTruncatedAtSizeLimit() {
    for (int round = 0; round < 2; round++) {
      try (SegmentOutputStore store = open("output.stream-max = 10")) {
        if (round == 0) {
          append(store, 1, 0, "12345678");
          assertThat(append(store, 1, 8, "abcdef")).isEqualTo(WriteResult.TRUNCATED);
        }
        assertThat(append(store, 1, 14, "more")).isEqualTo(WriteResult.TRUNCATED);
        assertThat(append(store, 1, 4, "56")).isEqualTo(WriteResult.DUPLICATE);
        assertThat(readAll(store)).isEqualTo("12345678ab");
        assertThat(store.read(PROCESS_ID, STDOUT, 0, 5).truncated()).isTrue();
        assertThat(store.state(PROCESS_ID, STDOUT).truncated()).isTrue();
      }
    }
    try (SegmentOutputStore store = open("output.stream-max = 10")) {
      store.cut(PROCESS_ID, STDOUT, 2, 2);
      assertThat(store.state(PROCESS_ID, STDOUT).truncated()).isFalse();
      assertThat(append(store, 2, 2, "new")).isEqualTo(WriteResult.STORED);
      assertThat(store.readAttempt(PROCESS_ID, 1, STDOUT, 0, 99).truncated()).isTrue();
    }
  }

  @Test
  void limitsOutputRetainedFromEarlierAttempts() {
    try (SegmentOutputStore store = open("output.cut-max = 20")) {
      for (int attempt = 1; attempt <= 5; attempt++) {
        store.cut(PROCESS_ID, STDOUT, 0, attempt * 2);
        append(store, attempt * 2, 0, "attempt %d!".formatted(attempt));
      }
      assertThat(readAttempt(store, 2)).isEmpty();
      assertThat(readAttempt(store, 6)).isEqualTo("attempt 3!");
      assertThat(readAttempt(store, 8)).isEqualTo("attempt 4!");
      assertThat(readAll(store)).isEqualTo("attempt 5!");
    }
  }

  @Test
  void limitsTotalStoreSize() {
    try (SegmentOutputStore store = open("output.bytes-max = 2000", "output.segment = 1024")) {
      byte[] line = new byte[500];
      long offset = 0;
      while (store.append(PROCESS_ID, 1, STDOUT, offset, line) == WriteResult.STORED) {
        offset += line.length;
      }
      assertThat(offset).isBetween(1500L, 2500L);
      assertThat(store.state(PROCESS_ID, STDOUT).truncated()).isTrue();
      assertThat(store.bytes()).isLessThan(2700);
    }
  }

  @Test
  void syncMakesAllEarlierWritesDurable() {
    try (SegmentOutputStore store = open("output.segment = 1024")) {
      disk.operations.clear();
      for (int i = 0; i < 10; i++) {
        store.append(processId(i + 1), 1, STDOUT, 0, new byte[300]);
      }
      assertThat(disk.count("sync")).isZero();
      store.sync();
      List<String> writeOperations =
          disk.operations.stream()
              .filter(operation -> operation.startsWith("write "))
              .distinct()
              .toList();
      assertThat(writeOperations).hasSizeGreaterThan(2);
      for (String line : writeOperations) {
        String name = line.substring("write ".length());
        assertThat(disk.operations.lastIndexOf(line))
            .isLessThan(disk.operations.lastIndexOf("sync " + name));
      }
      assertThat(disk.operations).contains("sync-directory output");
      long operationsBefore = disk.operations.size();
      store.sync();
      assertThat(disk.operations).hasSize((int) operationsBefore);
    }
  }

  @Test
  void rejectsWritesAfterFailedSync() {
    SegmentOutputStore store = open();
    append(store, 1, 0, "text");
    disk.failAt = disk.operations.size() + 1;
    assertThatThrownBy(store::sync).isInstanceOf(StoreException.class);
    disk.failAt = 0;
    long operationsBefore = disk.operations.size();
    assertThatThrownBy(store::sync).hasMessageContaining("stopped accepting writes after an error");
    assertThatThrownBy(() -> append(store, 1, 4, "more"))
        .hasMessageContaining("stopped accepting writes after an error");
    assertThat(disk.operations).hasSize((int) operationsBefore);
    store.close();
  }

  @Test
  void resumesAfterFullDiskWithoutDataLoss() {
    try (SegmentOutputStore store = open()) {
      append(store, 1, 0, "before ");
      disk.failAt = disk.operations.size() + 1;
      disk.failureMessage = "No space left on device";
      assertThatThrownBy(() -> append(store, 1, 7, "full"))
          .isInstanceOf(StoreException.class)
          .hasMessageStartingWith("disk full");
      disk.failAt = 0;
      append(store, 1, 7, "after");
      store.sync();
    }
    try (SegmentOutputStore store = open()) {
      assertThat(readAll(store)).isEqualTo("before after");
    }
  }

  /** An interrupt closes a Java file channel for every thread that uses it. */
  @Test
  void survivesThreadInterrupts() throws Exception {
    try (SegmentOutputStore store =
        SegmentOutputStore.open(
            Disk.real(),
            directory.resolve("output"),
            settings("output.segment = 4096").output(),
            DiskSpaceMonitor.unlimited())) {
      AtomicReference<Throwable> failure = new AtomicReference<>();
      Thread worker =
          Thread.ofPlatform()
              .start(() -> {
                try {
                  for (int i = 0; i < 300; i++) {
                    store.append(PROCESS_ID, 1, STDOUT, i * 100L, new byte[100]);
                    store.sync();
                    store.read(PROCESS_ID, STDOUT, 0, 10_000);
                  }
                } catch (RuntimeException e) {
                  failure.set(e);
                }
              });
      while (worker.isAlive()) {
        worker.interrupt();
      }
      assertThat(failure.get()).isNull();
      assertThat(store.state(PROCESS_ID, STDOUT).size()).isEqualTo(30_000);
      store.append(PROCESS_ID, 1, STDOUT, 30_000, new byte[1]);
      store.sync();
    }
  }

  @Test
  void deletionFreesSpaceAndSurvivesReopen() {
    try (SegmentOutputStore store = open("output.segment = 4096")) {
      for (int job = 1; job <= 100; job++) {
        store.append(processId(job), 1, STDOUT, 0, new byte[200]);
      }
      store.append(PROCESS_ID, 2, STDERR, 0, "kept".getBytes(StandardCharsets.US_ASCII));
      store.sync();
      long bytesBefore = store.bytes();
      for (int job = 1; job <= 100; job++) {
        if (job % 10 != 7) {
          store.delete(List.of(processId(job)));
        }
      }
      store.sync();
      assertThat(store.compact()).isPositive();
      assertThat(store.bytes()).isLessThan(bytesBefore / 2);
      assertThat(store.processes()).hasSize(10);
      assertThat(store.read(processId(27), STDOUT, 0, 999).bytes()).hasSize(200);
    }
    try (SegmentOutputStore store = open("output.segment = 4096")) {
      assertThat(store.processes())
          .hasSize(10)
          .contains(PROCESS_ID, processId(97))
          .doesNotContain(processId(1));
      assertThat(store.read(processId(97), STDOUT, 0, 999).bytes()).hasSize(200);
      assertThat(text(store.read(PROCESS_ID, STDERR, 0, 99))).isEqualTo("kept");
    }
  }

  @Test
  void compactionKeepsTombstoneWhileOlderSegmentHoldsData() {
    try (SegmentOutputStore store = open("output.segment = 2048")) {
      for (int job = 1; job <= 60; job++) {
        store.append(processId(job), 1, STDOUT, 0, new byte[100]);
      }
      store.delete(List.of(processId(1)));
      for (int job = 20; job <= 60; job++) {
        store.delete(List.of(processId(job)));
      }
      store.append(PROCESS_ID, 1, STDERR, 0, new byte[2000]);
      store.append(PROCESS_ID, 1, STDERR, 2000, new byte[2000]);
      store.sync();
      assertThat(store.compact()).isPositive();
      assertThat(directory.resolve("output/00000001.segment")).exists();
    }
    try (SegmentOutputStore store = open("output.segment = 2048")) {
      assertThat(store.processes()).hasSize(18).doesNotContain(processId(1));
    }
  }

  @Test
  void ignoresDuplicateSegmentLeftByCrash() throws IOException {
    Path crashedDirectory = directory.resolve("crashed");
    try (SegmentOutputStore store = open("output.segment = 1024")) {
      for (int job = 1; job <= 20; job++) {
        store.append(processId(job), 1, STDOUT, 0, new byte[] {(byte) job});
      }
      store.sync();
      StoreFixtures.copyTree(directory.resolve("output"), crashedDirectory);
      for (int job = 2; job <= 20; job++) {
        store.delete(List.of(processId(job)));
      }
      store.sync();
      store.compact();
    }
    // Simulate a crash before the deletion of the compacted segment reached the disk.
    Files.copy(
        crashedDirectory.resolve("00000001.segment"), directory.resolve("output/00000001.segment"));
    try (SegmentOutputStore store = open("output.segment = 1024")) {
      assertThat(store.read(processId(1), STDOUT, 0, 99).bytes()).containsExactly(1);
      assertThat(store.append(processId(1), 1, STDOUT, 1, new byte[] {9}))
          .isEqualTo(WriteResult.STORED);
      assertThat(store.read(processId(1), STDOUT, 0, 99).bytes()).containsExactly(1, 9);
      store.sync();
      store.compact();
      assertThat(store.read(processId(1), STDOUT, 0, 99).bytes()).containsExactly(1, 9);
    }
  }

  @Test
  void detectsEveryFlippedByteInActiveSegmentOnOpen() throws IOException {
    try (SegmentOutputStore store = open()) {
      append(store, 1, 0, "some output of a process");
      append(store, 1, 24, "and its last line");
    }
    Path segment = directory.resolve("output/00000001.segment");
    long size = Files.size(segment);
    for (long offset = 0; offset < size; offset++) {
      StoreFixtures.flipBit(segment, offset);
      assertThat(catchThrowable(this::open))
          .as("byte %d", offset)
          .isInstanceOf(StoreException.class)
          .hasMessageStartingWith("corrupt record in " + segment + ": invalid ");
      StoreFixtures.flipBit(segment, offset);
    }
    open().close();
  }

  @Test
  void detectsFlippedByteInSealedSegmentOnRead() throws IOException {
    try (SegmentOutputStore store = open("output.segment = 1024")) {
      for (int job = 1; job <= 30; job++) {
        store.append(processId(job), 1, STDOUT, 0, new byte[100]);
      }
      store.sync();
    }
    assertThat(directory.resolve("output/00000001.index")).exists();
    StoreFixtures.flipBit(directory.resolve("output/00000001.segment"), 12 + 36 + 17 + 50);
    try (SegmentOutputStore store = open("output.segment = 1024")) {
      assertThatThrownBy(() -> store.read(processId(1), STDOUT, 0, 10))
          .isInstanceOf(StoreException.class)
          .hasMessageContaining("00000001.segment: invalid checksum at byte 12");
      assertThat(store.read(processId(2), STDOUT, 0, 999).bytes()).hasSize(100);
    }
  }

  @Test
  void rebuildsCorruptIndexFromSegment() throws IOException {
    try (SegmentOutputStore store = open("output.segment = 1024")) {
      for (int job = 1; job <= 30; job++) {
        store.append(processId(job), 1, STDOUT, 0, new byte[100]);
      }
      store.sync();
    }
    StoreFixtures.flipBit(directory.resolve("output/00000001.index"), 70);
    Files.delete(directory.resolve("output/00000002.index"));
    try (SegmentOutputStore store = open("output.segment = 1024")) {
      assertThat(store.processes()).hasSize(30);
    }
    Path segment = directory.resolve("output/00000001.segment");
    Files.write(segment, Arrays.copyOf(Files.readAllBytes(segment), 900));
    assertThatThrownBy(() -> open("output.segment = 1024"))
        .hasMessageContaining("corrupt record in " + segment);
  }

  @Test
  void truncatesAndOverwritesTornTail() throws IOException {
    try (SegmentOutputStore store = open()) {
      append(store, 1, 0, "kept ");
      append(store, 1, 5, "torn in the middle");
    }
    Path segment = directory.resolve("output/00000001.segment");
    byte[] intactBytes = Files.readAllBytes(segment);
    int secondRecordOffset = intactBytes.length - 18 - 17 - 36;
    for (int length = secondRecordOffset; length < intactBytes.length - 1; length++) {
      // The file is either truncated, or zero-filled to its full length or beyond.
      for (int size : new int[] {length, intactBytes.length, intactBytes.length + 5000}) {
        Files.write(segment, Arrays.copyOf(Arrays.copyOf(intactBytes, length), size));
        try (SegmentOutputStore store = open()) {
          assertThat(readAll(store)).as("length %d of %d", length, size).isEqualTo("kept ");
          append(store, 1, 5, "new");
          store.sync();
          assertThat(readAll(store)).isEqualTo("kept new");
        }
      }
    }
  }
}
