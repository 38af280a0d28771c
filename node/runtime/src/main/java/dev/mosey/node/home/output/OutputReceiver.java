package dev.mosey.node.home.output;

import dev.mosey.node.cluster.Transport;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.output.OutputStore;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.OutputTaken;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Receives task output from hosts. One thread writes all queued chunks, syncs once, and only then
 * acknowledges them. Hosts retransmit unacknowledged chunks, so any chunk can be dropped safely.
 *
 * <p>Only one attempt of a task may write at a time. {@link #onTaskStarted} sets that attempt and
 * its offsets; call it after the placement is journaled and before the host is notified.
 * Thread-safe.
 */
public final class OutputReceiver implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(OutputReceiver.class);
  private static final int GROUP_MAX = 1024;
  private static final int ZERO_FILL_BYTES = 32_768;

  private sealed interface Work {
    record Chunk(NodeName host, Output output) implements Work {}

    record Begin(ProcessId id, int incarnation, long stdout, long stderr) implements Work {}

    record End(ProcessId id) implements Work {}

    record LoadSizes(ProcessId id) implements Work {}

    record Stop() implements Work {}
  }

  private record StreamKey(NodeName host, ProcessId id, int incarnation, int stream) {}

  private record DurableSizes(long stdout, long stderr) {
    DurableSizes with(int stream, long size) {
      return stream == OutputStore.STDOUT
          ? new DurableSizes(size, stderr)
          : new DurableSizes(stdout, size);
    }
  }

  /** Receives notifications from the writer thread. */
  public interface Listener {
    /** Called after a sync with the tasks whose durable output size has been updated. */
    void onSynced(Set<ProcessId> processIds);

    /** Called once if the store becomes unwritable. */
    void onFatalError(StoreException cause);
  }

  private final OutputStore store;
  private final Transport transport;
  private final long pendingBytesMax;
  private final Listener listener;
  private final BlockingQueue<Work> queue = new LinkedBlockingQueue<>();
  private final AtomicLong pendingBytes = new AtomicLong();

  /**
   * The attempt that may write, per task. Only the home actor updates it, before notifying the
   * host.
   */
  private final Map<ProcessId, Integer> incarnations = new ConcurrentHashMap<>();

  private volatile boolean isRecoveryComplete;
  private final Map<ProcessId, DurableSizes> durableSizes = new ConcurrentHashMap<>();
  private final Thread thread;

  /** The tasks for which a lookup of the stored output size is queued. */
  private final Set<ProcessId> pendingLookups = ConcurrentHashMap.newKeySet();

  /** Truncations that were postponed because the disk is full. Writer thread only. */
  private final Map<ProcessId, Work.Begin> pendingTruncations = new HashMap<>();

  /**
   * The offset of the last chunk that started beyond the end of each stream. Writer thread only.
   */
  private final Map<StreamKey, Long> lastGapOffsets = new HashMap<>();

  private boolean hasWarnedDiskFull;

  public OutputReceiver(
      OutputStore store, Transport transport, long pendingBytesMax, Listener listener) {
    this.store = store;
    this.transport = transport;
    this.pendingBytesMax = pendingBytesMax;
    this.listener = listener;
    this.thread = Thread.ofPlatform().name("mosey-output").daemon().unstarted(this::run);
  }

  /** Syncs output that a previous session may have left unsynced, then starts the writer thread. */
  public void start() {
    store.sync();
    thread.start();
  }

  /**
   * Queues a chunk from a host. If the queue is full, the chunk is dropped and the host retransmits
   * it.
   */
  public void receive(NodeName host, Output output) {
    int bytes = output.bytes().length;
    if (pendingBytes.addAndGet(bytes) > pendingBytesMax) {
      pendingBytes.addAndGet(-bytes);
      return;
    }
    queue.add(new Work.Chunk(host, output));
  }

  /** Makes this attempt the task's writer, and truncates the streams to the given offsets. */
  public void onTaskStarted(ProcessId id, int incarnation, long stdout, long stderr) {
    incarnations.put(id, incarnation);
    queue.add(new Work.Begin(id, incarnation, stdout, stderr));
  }

  /**
   * Signals that {@link #onTaskStarted} has been called for every task that may write. Output of
   * other tasks is no longer awaited.
   */
  public void onRecoveryComplete() {
    isRecoveryComplete = true;
  }

  /** Stops accepting output of a task whose exit has been journaled. */
  public void onTaskFinished(ProcessId id) {
    incarnations.remove(id);
    queue.add(new Work.End(id));
  }

  /**
   * True if both streams are durable up to the given offsets, or never will be because a stream is
   * full or the attempt may no longer write. Never blocks: on a cache miss, the writer thread looks
   * up the sizes and notifies the listener.
   */
  public boolean isDurable(ProcessId id, int incarnation, OutputEnds endOffsets) {
    Integer currentIncarnation = incarnations.get(id);
    if (currentIncarnation == null ? isRecoveryComplete : incarnation < currentIncarnation) {
      return true;
    }
    if (endOffsets.stdout() <= 0 && endOffsets.stderr() <= 0) {
      return true;
    }
    DurableSizes sizes = durableSizes.get(id);
    if (sizes == null && pendingLookups.add(id)) {
      queue.add(new Work.LoadSizes(id));
    }
    return sizes != null
        && endOffsets.stdout() <= sizes.stdout
        && endOffsets.stderr() <= sizes.stderr;
  }

  private void run() {
    List<Work> group = new ArrayList<>();
    boolean running = true;
    while (running) {
      group.clear();
      try {
        group.add(queue.take());
      } catch (InterruptedException e) {
        return;
      }
      queue.drainTo(group, GROUP_MAX);
      running = group.stream().noneMatch(Work.Stop.class::isInstance);
      try {
        write(group);
      } catch (StoreException e) {
        LOG.error("event=output-broken why=\"{}\"", e.getMessage(), e);
        listener.onFatalError(e);
        return;
      }
    }
  }

  private void warnDiskFull(StoreException e) {
    if (!hasWarnedDiskFull) {
      LOG.warn("event=output-waits why=\"{}\"", e.getMessage());
    }
    hasWarnedDiskFull = true;
  }

  private void write(List<Work> group) {
    Map<StreamKey, OutputTaken> acks = new LinkedHashMap<>();
    Set<ProcessId> loadedTasks = new HashSet<>();
    for (Work work : group) {
      switch (work) {
        case Work.Chunk chunk -> {
          pendingBytes.addAndGet(-chunk.output.bytes().length);
          OutputTaken ack = append(chunk.host, chunk.output);
          if (ack != null) {
            Output output = chunk.output;
            acks.put(
                new StreamKey(chunk.host, output.id(), output.incarnation(), output.stream()), ack);
          }
        }
        case Work.Begin begin -> tryBeginAttempt(begin);
        case Work.End end -> {
          pendingTruncations.remove(end.id);
          lastGapOffsets.keySet().removeIf(stream -> stream.id.equals(end.id));
          durableSizes.remove(end.id);
        }
        case Work.LoadSizes(var id) -> {
          durableSizes.computeIfAbsent(id, this::loadDurableSizes);
          pendingLookups.remove(id);
          loadedTasks.add(id);
        }
        case Work.Stop stop -> {
          // The run loop exits after this group.
        }
      }
    }
    store.sync();
    sendAcks(acks);
    if (!loadedTasks.isEmpty()) {
      listener.onSynced(loadedTasks);
    }
  }

  private void sendAcks(Map<StreamKey, OutputTaken> acks) {
    Set<ProcessId> updatedTasks = new HashSet<>();
    acks.forEach((stream, ack) -> {
      if (ack.refused() == null) {
        updatedTasks.add(ack.id());
        durableSizes.compute(
            ack.id(),
            (id, previous) ->
                (previous == null ? loadDurableSizes(id) : previous)
                    .with(ack.stream(), ack.upTo()));
      }
      transport.send(stream.host, ack);
    });
    if (!updatedTasks.isEmpty()) {
      hasWarnedDiskFull = false;
      listener.onSynced(updatedTasks);
    }
  }

  private DurableSizes loadDurableSizes(ProcessId id) {
    return new DurableSizes(sizeOf(id, OutputStore.STDOUT), sizeOf(id, OutputStore.STDERR));
  }

  /** Returns the stored size, or the maximum value for a full stream, which will never grow. */
  private long sizeOf(ProcessId id, int stream) {
    OutputStore.StreamState state = store.state(id, stream);
    return state.truncated() ? Long.MAX_VALUE : state.size();
  }

  /**
   * Stores a chunk. Returns the acknowledgement to send after the sync, or null to make the host
   * retransmit.
   */
  private OutputTaken append(NodeName host, Output chunk) {
    Integer currentIncarnation = incarnations.get(chunk.id());
    if (currentIncarnation == null || chunk.incarnation() < currentIncarnation) {
      return newAck(
          chunk,
          0,
          currentIncarnation == null ? "the task has finished" : "superseded by a later attempt");
    }
    if (chunk.incarnation() > currentIncarnation) {
      return null;
    }
    durableSizes.computeIfAbsent(chunk.id(), this::loadDurableSizes);
    OutputStore.WriteResult result;
    try {
      Work.Begin truncation = pendingTruncations.get(chunk.id());
      if (truncation != null) {
        beginAttempt(truncation);
      }
      result = store(chunk, chunk.offset(), chunk.bytes());
      if (result == OutputStore.WriteResult.GAP && isOldestUnacknowledged(host, chunk)) {
        fillGap(chunk);
        result = store(chunk, chunk.offset(), chunk.bytes());
      }
    } catch (StoreException e) {
      if (e.kind() != StoreException.Kind.FULL) {
        throw e;
      }
      warnDiskFull(e);
      return null;
    }
    long end = chunk.offset() + chunk.bytes().length;
    return switch (result) {
      case STORED, DUPLICATE, GAP ->
          newAck(chunk, store.state(chunk.id(), chunk.stream()).size(), /* refusalReason= */ null);
      case TRUNCATED -> newAck(chunk, end, /* refusalReason= */ null);
      case STALE -> newAck(chunk, 0, "superseded by a later attempt");
    };
  }

  private OutputStore.WriteResult store(Output chunk, long offset, byte[] bytes) {
    return store.append(chunk.id(), chunk.incarnation(), chunk.stream(), offset, bytes);
  }

  /**
   * True if the same out-of-order chunk arrived twice in a row. Hosts retransmit only their oldest
   * unacknowledged chunk, so the host has no earlier data.
   */
  private boolean isOldestUnacknowledged(NodeName host, Output chunk) {
    StreamKey stream = new StreamKey(host, chunk.id(), chunk.incarnation(), chunk.stream());
    if (Objects.equals(lastGapOffsets.put(stream, chunk.offset()), chunk.offset())) {
      lastGapOffsets.remove(stream);
      return true;
    }
    return false;
  }

  /**
   * Fills the gap before the chunk with zeros, so that later output can be stored. A gap means that
   * acknowledged output was lost, for example by a restore from a backup.
   */
  private void fillGap(Output chunk) {
    long size = store.state(chunk.id(), chunk.stream()).size();
    LOG.warn(
        "event=output-lost id={} stream={} from={} to={}",
        chunk.id(),
        chunk.stream(),
        size,
        chunk.offset());
    OutputStore.WriteResult result = OutputStore.WriteResult.STORED;
    while (size < chunk.offset() && result == OutputStore.WriteResult.STORED) {
      int length = (int) Math.min(ZERO_FILL_BYTES, chunk.offset() - size);
      result = store(chunk, size, new byte[length]);
      size += length;
    }
  }

  private static OutputTaken newAck(Output chunk, long endOffset, String refusalReason) {
    return new OutputTaken(
        chunk.id(), chunk.incarnation(), chunk.stream(), endOffset, refusalReason);
  }

  private void tryBeginAttempt(Work.Begin begin) {
    pendingTruncations.put(begin.id, begin);
    try {
      beginAttempt(begin);
    } catch (StoreException e) {
      if (e.kind() != StoreException.Kind.FULL) {
        throw e;
      }
      warnDiskFull(e);
    }
  }

  private void beginAttempt(Work.Begin begin) {
    truncate(begin, OutputStore.STDOUT, begin.stdout);
    truncate(begin, OutputStore.STDERR, begin.stderr);
    pendingTruncations.remove(begin.id);
  }

  /**
   * Truncates a stream for a new attempt. This is needed even if no bytes are removed, because it
   * fences off earlier attempts.
   */
  private void truncate(Work.Begin begin, int stream, long offset) {
    OutputStore.StreamState state = store.state(begin.id, stream);
    if (state.incarnation() == 0 || state.incarnation() >= begin.incarnation) {
      return;
    }
    store.cut(begin.id, stream, Math.min(offset, state.size()), begin.incarnation);
    durableSizes.computeIfPresent(
        begin.id, (id, sizes) -> sizes.with(stream, Math.min(offset, state.size())));
  }

  /** Writes the queued chunks and stops the writer thread. */
  @Override
  public void close() {
    queue.add(new Work.Stop());
    try {
      thread.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
