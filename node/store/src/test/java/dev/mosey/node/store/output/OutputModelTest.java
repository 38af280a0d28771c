package dev.mosey.node.store.output;

import static dev.mosey.node.store.StoreFixtures.processId;
import static dev.mosey.node.store.StoreFixtures.settings;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.store.RecordingDisk;
import dev.mosey.node.store.StoreFixtures;
import dev.mosey.node.store.disk.DiskSpaceMonitor;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.output.OutputStore.WriteResult;
import dev.mosey.protocol.id.ProcessId;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;

/**
 * Compares the output store with a model that keeps each stream as a byte array, with one copy per
 * attempt. Covers appends, retransmissions, truncations, deletions, compactions, restarts and power
 * loss.
 */
class OutputModelTest {
  private static final int STREAM_MAX = 60;

  /** One operation. The kind determines which of the other components are used. */
  record Step(Kind kind, int job, int stream, int incarnation, int offset, int length) {}

  enum Kind {
    APPEND,
    APPEND_AT_END,
    CUT,
    DELETE,
    SYNC,
    COMPACT,
    REOPEN,
    LOSE_POWER
  }

  /** The expected state of one stream. */
  static final class ModelStream {
    byte[] bytes = {};
    int incarnation;
    boolean isTruncated;
    final TreeMap<Integer, byte[]> attempts = new TreeMap<>();

    ModelStream copy() {
      ModelStream copy = new ModelStream();
      copy.bytes = bytes;
      copy.incarnation = incarnation;
      copy.isTruncated = isTruncated;
      copy.attempts.putAll(attempts);
      return copy;
    }

    WriteResult append(int writerIncarnation, int offset, byte[] data) {
      if (writerIncarnation < incarnation) {
        return WriteResult.STALE;
      }
      if (offset + data.length <= bytes.length) {
        return WriteResult.DUPLICATE;
      }
      if (isTruncated) {
        return WriteResult.TRUNCATED;
      }
      if (offset > bytes.length) {
        return WriteResult.GAP;
      }
      int requestedEnd = offset + data.length;
      int end = Math.min(requestedEnd, STREAM_MAX);
      int oldLength = bytes.length;
      byte[] newBytes = Arrays.copyOf(bytes, Math.max(end, oldLength));
      for (int position = oldLength; position < end; position++) {
        newBytes[position] = data[position - offset];
      }
      bytes = newBytes;
      incarnation = writerIncarnation;
      isTruncated = end < requestedEnd;
      attempts.put(writerIncarnation, bytes);
      return isTruncated ? WriteResult.TRUNCATED : WriteResult.STORED;
    }

    WriteResult cut(int writerIncarnation, int offset) {
      if (writerIncarnation <= incarnation) {
        return writerIncarnation == incarnation ? null : WriteResult.STALE;
      }
      if (offset > bytes.length) {
        return WriteResult.GAP;
      }
      bytes = Arrays.copyOf(bytes, offset);
      incarnation = writerIncarnation;
      isTruncated = false;
      attempts.put(writerIncarnation, bytes);
      return WriteResult.STORED;
    }
  }

  record Key(int job, int stream) {}

  private final RecordingDisk disk = new RecordingDisk();
  private Path directory;
  private SegmentOutputStore store;
  private Map<Key, ModelStream> model;
  private Map<Key, ModelStream> durableModel;

  private SegmentOutputStore open() {
    return SegmentOutputStore.open(
        disk,
        directory,
        settings("output { segment = 1024, stream-max = " + STREAM_MAX + ", compact-below = 0.9 }")
            .output(),
        DiskSpaceMonitor.unlimited());
  }

  @Property(seed = "1", tries = 150)
  void matchesModel(@ForAll("steps") List<Step> steps) throws IOException {
    directory = Files.createTempDirectory("mosey-output").resolve("output");
    model = new HashMap<>();
    durableModel = new HashMap<>();
    store = open();
    try {
      for (Step step : steps) {
        apply(step);
        assertMatchesModel();
      }
    } finally {
      store.close();
      StoreFixtures.deleteTree(directory.getParent());
    }
  }

  private ModelStream modelOf(Step step) {
    return model.computeIfAbsent(new Key(step.job, step.stream), key -> new ModelStream());
  }

  private void apply(Step step) throws IOException {
    ProcessId processId = processId(step.job);
    switch (step.kind) {
      case APPEND, APPEND_AT_END -> {
        ModelStream expected = modelOf(step);
        boolean atEnd = step.kind == Kind.APPEND_AT_END;
        int offset = atEnd ? expected.bytes.length : step.offset;
        int writerIncarnation = atEnd ? Math.max(1, expected.incarnation) : step.incarnation;
        byte[] data = new byte[step.length];
        // Each attempt writes different bytes, so that mixing up attempts is detected.
        for (int i = 0; i < data.length; i++) {
          data[i] = (byte) (31 * (offset + i) + writerIncarnation);
        }
        assertThat(store.append(processId, writerIncarnation, step.stream, offset, data))
            .isEqualTo(expected.append(writerIncarnation, offset, data));
      }
      case CUT -> {
        WriteResult result = store.cut(processId, step.stream, step.offset, step.incarnation);
        WriteResult expected = modelOf(step).cut(step.incarnation, step.offset);
        if (expected == null) {
          assertThat(result).isIn(WriteResult.STALE, WriteResult.DUPLICATE);
        } else {
          assertThat(result).isEqualTo(expected);
        }
      }
      case DELETE -> {
        // Task IDs are never reused, so delete only an ID that no other step writes to.
        ProcessId deletedTask = processId(9);
        store.append(deletedTask, 1, 1, 0, new byte[] {1});
        store.delete(List.of(deletedTask));
      }
      case SYNC -> {
        store.sync();
        markDurable();
      }
      case COMPACT -> {
        store.sync();
        markDurable();
        store.compact();
      }
      case REOPEN -> {
        store.close();
        markDurable();
        store = open();
      }
      case LOSE_POWER -> losePower();
    }
  }

  private void markDurable() {
    durableModel = new HashMap<>();
    model.forEach((key, stream) -> durableModel.put(key, stream.copy()));
  }

  /** Simulates a power loss, which discards all unsynced data. */
  private void losePower() throws IOException {
    disk.losePower(0);
    disk.failAt = 1;
    try {
      store.close();
    } catch (StoreException expected) {
      assertThat(expected).isNotNull();
    }
    disk.failAt = 0;
    store = open();
    model = new HashMap<>();
    durableModel.forEach((key, stream) -> model.put(key, stream.copy()));
  }

  private void assertMatchesModel() {
    for (Map.Entry<Key, ModelStream> entry : model.entrySet()) {
      ProcessId processId = processId(entry.getKey().job);
      int stream = entry.getKey().stream;
      ModelStream expected = entry.getValue();
      OutputStore.StreamState state = store.state(processId, stream);
      assertThat(state.size()).isEqualTo(expected.bytes.length);
      assertThat(state.incarnation()).isEqualTo(expected.incarnation);
      assertThat(state.truncated()).isEqualTo(expected.isTruncated);
      assertThat(read(processId, Integer.MAX_VALUE, stream)).isEqualTo(expected.bytes);
      expected.attempts.forEach((attempt, bytes) ->
          assertThat(read(processId, attempt, stream)).as("attempt %d", attempt).isEqualTo(bytes));
    }
    assertThat(store.processes()).doesNotContain(processId(9));
  }

  /** Reads a whole stream in seven-byte chunks, to exercise chunk boundaries. */
  private byte[] read(ProcessId processId, int attempt, int stream) {
    List<Byte> content = new ArrayList<>();
    while (true) {
      OutputStore.Chunk chunk = store.readAttempt(processId, attempt, stream, content.size(), 7);
      assertThat(chunk.from()).isEqualTo(content.size());
      for (byte value : chunk.bytes()) {
        content.add(value);
      }
      if (chunk.bytes().length == 0) {
        break;
      }
    }
    byte[] bytes = new byte[content.size()];
    for (int i = 0; i < bytes.length; i++) {
      bytes[i] = content.get(i);
    }
    return bytes;
  }

  @Provide
  Arbitrary<List<Step>> steps() {
    Arbitrary<Kind> kinds =
        Arbitraries.frequency(
            net.jqwik.api.Tuple.of(6, Kind.APPEND),
            net.jqwik.api.Tuple.of(12, Kind.APPEND_AT_END),
            net.jqwik.api.Tuple.of(4, Kind.CUT),
            net.jqwik.api.Tuple.of(2, Kind.DELETE),
            net.jqwik.api.Tuple.of(3, Kind.SYNC),
            net.jqwik.api.Tuple.of(2, Kind.COMPACT),
            net.jqwik.api.Tuple.of(1, Kind.REOPEN),
            net.jqwik.api.Tuple.of(1, Kind.LOSE_POWER));
    return Combinators.combine(
            kinds,
            Arbitraries.integers().between(1, 3),
            Arbitraries.integers().between(1, 2),
            Arbitraries.integers().between(1, 6),
            Arbitraries.integers().between(0, 40),
            Arbitraries.integers().between(0, 25))
        .as(Step::new)
        .list()
        .ofMinSize(5)
        .ofMaxSize(80);
  }
}
