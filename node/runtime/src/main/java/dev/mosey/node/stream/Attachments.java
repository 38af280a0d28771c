package dev.mosey.node.stream;

import dev.mosey.protocol.attach.AttachFrame;
import dev.mosey.protocol.id.ProcessId;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;

/** The registry of the attached programs that run on this node. */
public final class Attachments {
  private final Attachment.Times times;
  private final int windowBytes;
  private final Map<ProcessId, Attachment> all = new HashMap<>();

  /** The stream states from the previous daemon whose workloads have not been adopted yet. */
  private final Map<ProcessId, StreamHandoverState> left = new HashMap<>();

  /** Creates an empty registry. */
  public Attachments(StreamSettings.Attached settings) {
    this(Attachment.Times.of(settings), settings.windowBytes());
  }

  /** Creates a registry with the streams that the previous daemon handed over. */
  public Attachments(StreamSettings.Attached settings, List<StreamHandoverState> before) {
    this(settings);
    for (StreamHandoverState each : before) {
      left.put(each.id(), each);
      if (each.exit() != null) {
        adopt(each.id(), readsItself -> new ExitedProgram(each));
      }
    }
  }

  Attachments(Attachment.Times times, int windowBytes) {
    this.times = times;
    this.windowBytes = windowBytes;
  }

  /** Returns the maximum unacknowledged output of a program, for stdout and stderr combined. */
  public int windowBytes() {
    return windowBytes;
  }

  /** Registers a newly started program, and wakes the clients waiting for it. */
  public Attachment open(ProcessId id, Attachment.Program program) {
    return add(id, program, null);
  }

  private synchronized Attachment add(
      ProcessId id, Attachment.Program program, StreamHandoverState from) {
    Attachment[] holder = new Attachment[1];
    holder[0] = new Attachment(program, times, () -> forget(id, holder));
    // Restore the state before publishing the attachment.
    if (from != null) {
      holder[0].goOn(from);
    }
    all.put(id, holder[0]);
    notifyAll();
    return holder[0].begin();
  }

  /**
   * Reconnects a program from the previous daemon to its streams.
   *
   * @param program creates the program, given whether it reads its client's stdin directly
   * @return null if the program's streams were not handed over
   */
  public synchronized Attachment adopt(
      ProcessId id, Function<Boolean, Attachment.Program> program) {
    StreamHandoverState from = left.remove(id);
    return from == null ? null : add(id, program.apply(from.readsItself()), from);
  }

  /** Registers a program restored from a checkpoint, with the stream state from its image. */
  public synchronized Attachment bring(StreamHandoverState from, Attachment.Program program) {
    return add(from.id(), program, from);
  }

  /** Disconnects all clients and returns the stream states for the next daemon. */
  public List<StreamHandoverState> leave() {
    Map<ProcessId, Attachment> present;
    synchronized (this) {
      present = Map.copyOf(all);
    }
    List<StreamHandoverState> each = new ArrayList<>();
    present.forEach((id, attachment) -> each.add(attachment.leave(id)));
    each.removeIf(Objects::isNull);
    return each;
  }

  private synchronized void forget(ProcessId id, Attachment[] which) {
    all.remove(id, which[0]);
  }

  /**
   * Waits for a task's attachment to be registered.
   *
   * @return null on timeout
   */
  synchronized Attachment await(ProcessId id, long millis) throws InterruptedException {
    long until = System.nanoTime() + millis * 1_000_000;
    while (!all.containsKey(id)) {
      long left = (until - System.nanoTime()) / 1_000_000;
      if (left <= 0) {
        return null;
      }
      wait(left);
    }
    return all.get(id);
  }

  /**
   * Sends a program's output to its client until the program exits or the client disconnects.
   *
   * @param stdout the stdout bytes that the client already has
   * @param stderr the stderr bytes that the client already has
   * @return false if the program is not on this node
   */
  public boolean output(ProcessId id, long waitMillis, long stdout, long stderr, OutputStream to)
      throws IOException, InterruptedException {
    Attachment attachment = await(id, waitMillis);
    if (attachment == null) {
      return false;
    }
    attachment.follow(stdout, stderr, to);
    return true;
  }

  /**
   * Forwards a client's input to a program until the client disconnects.
   *
   * @return false if the program is not on this node
   */
  public boolean input(ProcessId id, long waitMillis, InputStream from)
      throws IOException, InterruptedException {
    Attachment attachment = await(id, waitMillis);
    if (attachment == null) {
      return false;
    }
    feed(attachment, from);
    return true;
  }

  /** Passes the client's frames to the attachment until the client disconnects. */
  static void feed(Attachment attachment, InputStream from) throws IOException {
    attachment.come();
    try {
      DataInputStream frames = new DataInputStream(from);
      for (AttachFrame frame = AttachFrame.read(frames);
          frame != null;
          frame = AttachFrame.read(frames)) {
        attachment.take(frame);
      }
    } finally {
      attachment.gone();
    }
  }
}
