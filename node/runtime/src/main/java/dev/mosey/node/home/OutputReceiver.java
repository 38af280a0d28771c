package dev.mosey.node.home;

import dev.mosey.node.cluster.Transport;
import dev.mosey.node.store.OutputStore;
import dev.mosey.node.store.StoreException;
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
 * <p>Only one attempt of a task may write at a time. {@link #begins} sets that attempt and its
 * offsets; call it after the placement is journaled and before the host is notified. Thread-safe.
 */
final class OutputReceiver implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(OutputReceiver.class);
  private static final int GROUP_MAX = 1024;
  private static final int HOLE_BYTES = 32_768;

  private sealed interface Work {
    record Chunk(NodeName from, Output output) implements Work {}

    record Begin(ProcessId id, int incarnation, long stdout, long stderr) implements Work {}

    record End(ProcessId id) implements Work {}

    record Look(ProcessId id) implements Work {}

    record Stop() implements Work {}
  }

  private record Stream(NodeName host, ProcessId id, int incarnation, int stream) {}

  private record Durable(long stdout, long stderr) {
    Durable with(int stream, long size) {
      return stream == OutputStore.STDOUT ? new Durable(size, stderr) : new Durable(stdout, size);
    }
  }

  /** Receives notifications from the writer thread. */
  interface Listener {
    /** Called after a sync with the tasks whose durable output size has been updated. */
    void synced(Set<ProcessId> processes);

    /** Called once if the store becomes unwritable. */
    void broken(StoreException why);
  }

  private final OutputStore store;
  private final Transport post;
  private final long pendingBytesMax;
  private final Listener listener;
  private final BlockingQueue<Work> queue = new LinkedBlockingQueue<>();
  private final AtomicLong pendingBytes = new AtomicLong();

  /**
   * The attempt that may write, per task. Only the home actor updates it, before notifying the
   * host.
   */
  private final Map<ProcessId, Integer> incarnations = new ConcurrentHashMap<>();

  private volatile boolean knowsAll;
  private final Map<ProcessId, Durable> durable = new ConcurrentHashMap<>();
  private final Thread thread;

  /** The tasks for which a lookup of the stored output size is queued. */
  private final Set<ProcessId> asked = ConcurrentHashMap.newKeySet();

  /** Truncations that were postponed because the disk is full. Writer thread only. */
  private final Map<ProcessId, Work.Begin> owed = new HashMap<>();

  /**
   * The offset of the last chunk that started beyond the end of each stream. Writer thread only.
   */
  private final Map<Stream, Long> beyond = new HashMap<>();

  private boolean warnedFull;

  OutputReceiver(OutputStore store, Transport post, long pendingBytesMax, Listener listener) {
    this.store = store;
    this.post = post;
    this.pendingBytesMax = pendingBytesMax;
    this.listener = listener;
    this.thread = Thread.ofPlatform().name("mosey-output").daemon().unstarted(this::run);
  }

  /** Syncs output that a previous session may have left unsynced, then starts the writer thread. */
  void start() {
    store.sync();
    thread.start();
  }

  /**
   * Queues a chunk from a host. If the queue is full, the chunk is dropped and the host retransmits
   * it.
   */
  void take(NodeName from, Output output) {
    int bytes = output.bytes().length;
    if (pendingBytes.addAndGet(bytes) > pendingBytesMax) {
      pendingBytes.addAndGet(-bytes);
      return;
    }
    queue.add(new Work.Chunk(from, output));
  }

  /** Makes this attempt the task's writer, and truncates the streams to the given offsets. */
  void begins(ProcessId id, int incarnation, long stdout, long stderr) {
    incarnations.put(id, incarnation);
    queue.add(new Work.Begin(id, incarnation, stdout, stderr));
  }

  /**
   * Signals that {@link #begins} has been called for every task that may write. Output of other
   * tasks is no longer awaited.
   */
  void knowsAll() {
    knowsAll = true;
  }

  /** Stops accepting output of a task whose exit has been journaled. */
  void ended(ProcessId id) {
    incarnations.remove(id);
    queue.add(new Work.End(id));
  }

  /**
   * True if both streams are durable up to the given offsets, or never will be because a stream is
   * full or the attempt may no longer write. Never blocks: on a cache miss, the writer thread looks
   * up the sizes and notifies the listener.
   */
  boolean has(ProcessId id, int incarnation, OutputEnds ends) {
    Integer writes = incarnations.get(id);
    if (writes == null ? knowsAll : incarnation < writes) {
      return true;
    }
    if (ends.stdout() <= 0 && ends.stderr() <= 0) {
      return true;
    }
    Durable known = durable.get(id);
    if (known == null && asked.add(id)) {
      queue.add(new Work.Look(id));
    }
    return known != null && ends.stdout() <= known.stdout && ends.stderr() <= known.stderr;
  }

  private void run() {
    List<Work> group = new ArrayList<>();
    boolean running = true;
    while (running) {
      group.clear();
      try {
        group.add(queue.take());
      } catch (InterruptedException stopped) {
        return;
      }
      queue.drainTo(group, GROUP_MAX);
      running = group.stream().noneMatch(Work.Stop.class::isInstance);
      try {
        write(group);
      } catch (StoreException failed) {
        LOG.error("event=output-broken why=\"{}\"", failed.getMessage(), failed);
        listener.broken(failed);
        return;
      }
    }
  }

  private void warnFull(StoreException full) {
    if (!warnedFull) {
      LOG.warn("event=output-waits why=\"{}\"", full.getMessage());
    }
    warnedFull = true;
  }

  private void write(List<Work> group) {
    Map<Stream, OutputTaken> answers = new LinkedHashMap<>();
    Set<ProcessId> looked = new HashSet<>();
    for (Work work : group) {
      switch (work) {
        case Work.Chunk chunk -> {
          pendingBytes.addAndGet(-chunk.output.bytes().length);
          OutputTaken answer = append(chunk.from, chunk.output);
          if (answer != null) {
            Output output = chunk.output;
            answers.put(
                new Stream(chunk.from, output.id(), output.incarnation(), output.stream()), answer);
          }
        }
        case Work.Begin begin -> tryBegin(begin);
        case Work.End end -> {
          owed.remove(end.id);
          beyond.keySet().removeIf(stream -> stream.id.equals(end.id));
          durable.remove(end.id);
        }
        case Work.Look(var id) -> {
          durable.computeIfAbsent(id, this::durableNow);
          asked.remove(id);
          looked.add(id);
        }
        case Work.Stop stop -> {
          // The run loop exits after this group.
        }
      }
    }
    store.sync();
    answer(answers);
    if (!looked.isEmpty()) {
      listener.synced(looked);
    }
  }

  private void answer(Map<Stream, OutputTaken> answers) {
    Set<ProcessId> grown = new HashSet<>();
    answers.forEach(
        (stream, answer) -> {
          if (answer.refused() == null) {
            grown.add(answer.id());
            durable.compute(
                answer.id(),
                (id, old) ->
                    (old == null ? durableNow(id) : old).with(answer.stream(), answer.upTo()));
          }
          post.send(stream.host, answer);
        });
    if (!grown.isEmpty()) {
      warnedFull = false;
      listener.synced(grown);
    }
  }

  private Durable durableNow(ProcessId id) {
    return new Durable(sizeOf(id, OutputStore.STDOUT), sizeOf(id, OutputStore.STDERR));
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
  private OutputTaken append(NodeName from, Output chunk) {
    Integer current = incarnations.get(chunk.id());
    if (current == null || chunk.incarnation() < current) {
      return taken(
          chunk, 0, current == null ? "the task has finished" : "superseded by a later attempt");
    }
    if (chunk.incarnation() > current) {
      return null;
    }
    durable.computeIfAbsent(chunk.id(), this::durableNow);
    OutputStore.Answer answer;
    try {
      Work.Begin cut = owed.get(chunk.id());
      if (cut != null) {
        begin(cut);
      }
      answer = store(chunk, chunk.offset(), chunk.bytes());
      if (answer == OutputStore.Answer.GAP && isFirstLeft(from, chunk)) {
        leaveAHole(chunk);
        answer = store(chunk, chunk.offset(), chunk.bytes());
      }
    } catch (StoreException full) {
      if (full.kind() != StoreException.Kind.FULL) {
        throw full;
      }
      warnFull(full);
      return null;
    }
    long end = chunk.offset() + chunk.bytes().length;
    return switch (answer) {
      case STORED, DUPLICATE, GAP ->
          taken(chunk, store.state(chunk.id(), chunk.stream()).size(), null);
      case TRUNCATED -> taken(chunk, end, null);
      case STALE -> taken(chunk, 0, "superseded by a later attempt");
    };
  }

  private OutputStore.Answer store(Output chunk, long offset, byte[] bytes) {
    return store.append(chunk.id(), chunk.incarnation(), chunk.stream(), offset, bytes);
  }

  /**
   * True if the same out-of-order chunk arrived twice in a row. Hosts retransmit only their oldest
   * unacknowledged chunk, so the host has no earlier data.
   */
  private boolean isFirstLeft(NodeName from, Output chunk) {
    Stream stream = new Stream(from, chunk.id(), chunk.incarnation(), chunk.stream());
    if (Objects.equals(beyond.put(stream, chunk.offset()), chunk.offset())) {
      beyond.remove(stream);
      return true;
    }
    return false;
  }

  /**
   * Fills the gap before the chunk with zeros, so that later output can be stored. A gap means that
   * acknowledged output was lost, for example by a restore from a backup.
   */
  private void leaveAHole(Output chunk) {
    long size = store.state(chunk.id(), chunk.stream()).size();
    LOG.warn(
        "event=output-lost id={} stream={} from={} to={}",
        chunk.id(),
        chunk.stream(),
        size,
        chunk.offset());
    OutputStore.Answer answer = OutputStore.Answer.STORED;
    while (size < chunk.offset() && answer == OutputStore.Answer.STORED) {
      int length = (int) Math.min(HOLE_BYTES, chunk.offset() - size);
      answer = store(chunk, size, new byte[length]);
      size += length;
    }
  }

  private static OutputTaken taken(Output chunk, long upTo, String refused) {
    return new OutputTaken(chunk.id(), chunk.incarnation(), chunk.stream(), upTo, refused);
  }

  private void tryBegin(Work.Begin begin) {
    owed.put(begin.id, begin);
    try {
      begin(begin);
    } catch (StoreException full) {
      if (full.kind() != StoreException.Kind.FULL) {
        throw full;
      }
      warnFull(full);
    }
  }

  private void begin(Work.Begin begin) {
    cut(begin, OutputStore.STDOUT, begin.stdout);
    cut(begin, OutputStore.STDERR, begin.stderr);
    owed.remove(begin.id);
  }

  /**
   * Truncates a stream for a new attempt. This is needed even if no bytes are removed, because it
   * fences off earlier attempts.
   */
  private void cut(Work.Begin begin, int stream, long offset) {
    OutputStore.StreamState state = store.state(begin.id, stream);
    if (state.incarnation() == 0 || state.incarnation() >= begin.incarnation) {
      return;
    }
    store.cut(begin.id, stream, Math.min(offset, state.size()), begin.incarnation);
    durable.computeIfPresent(
        begin.id, (id, known) -> known.with(stream, Math.min(offset, state.size())));
  }

  /** Writes the queued chunks and stops the writer thread. */
  @Override
  public void close() {
    queue.add(new Work.Stop());
    try {
      thread.join();
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
    }
  }
}
