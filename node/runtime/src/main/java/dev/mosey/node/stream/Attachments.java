package dev.mosey.node.stream;

import dev.mosey.protocol.attach.AttachFrame;
import dev.mosey.protocol.id.NodeName;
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
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;

/** The registry of the attached programs that run on this node. */
public final class Attachments {
  private final Attachment.Timeouts timeouts;
  private final int windowBytes;
  private final Map<ProcessId, Attachment> attachments = new HashMap<>();

  /** The stream states from the previous daemon whose workloads have not been adopted yet. */
  private final Map<ProcessId, StreamHandoverState> inheritedStates = new HashMap<>();

  private final Set<NodeName> unreachableNodes = ConcurrentHashMap.newKeySet();

  /** Creates an empty registry. */
  public Attachments(StreamSettings.Attached settings) {
    this(Attachment.Timeouts.of(settings), settings.windowBytes());
  }

  /** Creates a registry with the streams that the previous daemon handed over. */
  public Attachments(StreamSettings.Attached settings, List<StreamHandoverState> states) {
    this(settings);
    for (StreamHandoverState state : states) {
      inheritedStates.put(state.id(), state);
      if (state.exit() != null) {
        adopt(state.id(), hasDirectStdin -> new ExitedProgram(state));
      }
    }
  }

  Attachments(Attachment.Timeouts timeouts, int windowBytes) {
    this.timeouts = timeouts;
    this.windowBytes = windowBytes;
  }

  /** Returns the maximum unacknowledged output of a program, for stdout and stderr combined. */
  public int windowBytes() {
    return windowBytes;
  }

  /** Records a node's reachability. The programs of an unreachable home wait for their clients. */
  public void setReachable(NodeName node, boolean isReachable) {
    if (isReachable) {
      unreachableNodes.remove(node);
    } else {
      unreachableNodes.add(node);
    }
  }

  /** False while the node is known to be unreachable. */
  public boolean isReachable(NodeName node) {
    return !unreachableNodes.contains(node);
  }

  /** Registers a newly started program, and wakes the clients waiting for it. */
  public Attachment open(ProcessId id, Attachment.Program program) {
    return add(id, program, null);
  }

  private synchronized Attachment add(
      ProcessId id, Attachment.Program program, StreamHandoverState state) {
    Attachment[] holder = new Attachment[1];
    holder[0] =
        new Attachment(
            program,
            timeouts,
            windowBytes,
            () -> unregister(id, holder),
            () -> unreachableNodes.contains(id.home()));
    // Restore the state before publishing the attachment.
    if (state != null) {
      holder[0].restore(state);
    }
    attachments.put(id, holder[0]);
    notifyAll();
    return holder[0].start();
  }

  /**
   * Reconnects a program from the previous daemon to its streams.
   *
   * @param programFactory creates the program, given whether it reads its client's stdin directly
   * @return null if the program's streams were not handed over
   */
  public synchronized Attachment adopt(
      ProcessId id, Function<Boolean, Attachment.Program> programFactory) {
    StreamHandoverState state = inheritedStates.remove(id);
    return state == null ? null : add(id, programFactory.apply(state.readsItself()), state);
  }

  /** Registers a program restored from a checkpoint, with the stream state from its image. */
  public synchronized Attachment restore(StreamHandoverState state, Attachment.Program program) {
    return add(state.id(), program, state);
  }

  /** Disconnects all clients and returns the stream states for the next daemon. */
  public List<StreamHandoverState> handOver() {
    Map<ProcessId, Attachment> snapshot;
    synchronized (this) {
      snapshot = Map.copyOf(attachments);
    }
    List<StreamHandoverState> states = new ArrayList<>();
    snapshot.forEach((id, attachment) -> states.add(attachment.handOver(id)));
    states.removeIf(Objects::isNull);
    return states;
  }

  private synchronized void unregister(ProcessId id, Attachment[] holder) {
    attachments.remove(id, holder[0]);
  }

  /**
   * Waits for a task's attachment to be registered.
   *
   * @return null on timeout
   */
  synchronized Attachment await(ProcessId id, long millis) throws InterruptedException {
    long deadlineNanos = System.nanoTime() + millis * 1_000_000;
    while (!attachments.containsKey(id)) {
      long remainingMillis = (deadlineNanos - System.nanoTime()) / 1_000_000;
      if (remainingMillis <= 0) {
        return null;
      }
      wait(remainingMillis);
    }
    return attachments.get(id);
  }

  /**
   * Sends a program's output to its client until the program exits or the client disconnects.
   *
   * @param stdoutOffset the stdout bytes that the client already has
   * @param stderrOffset the stderr bytes that the client already has
   * @return false if the program is not on this node
   */
  public boolean streamOutput(
      ProcessId id, long waitMillis, long stdoutOffset, long stderrOffset, OutputStream out)
      throws IOException, InterruptedException {
    Attachment attachment = await(id, waitMillis);
    if (attachment == null) {
      return false;
    }
    attachment.streamOutput(stdoutOffset, stderrOffset, out);
    return true;
  }

  /**
   * Forwards a client's input to a program until the client disconnects.
   *
   * @return false if the program is not on this node
   */
  public boolean streamInput(ProcessId id, long waitMillis, InputStream in)
      throws IOException, InterruptedException {
    Attachment attachment = await(id, waitMillis);
    if (attachment == null) {
      return false;
    }
    forwardFrames(attachment, in);
    return true;
  }

  /** Passes the client's frames to the attachment until the client disconnects. */
  static void forwardFrames(Attachment attachment, InputStream in) throws IOException {
    attachment.onClientConnected();
    try {
      DataInputStream frames = new DataInputStream(in);
      Pump.run(() -> {
        AttachFrame frame = AttachFrame.read(frames);
        if (frame == null) {
          return Pump.END;
        }
        attachment.handleFrame(frame);
        return frame.bytes().length;
      });
    } finally {
      attachment.onClientDisconnected();
    }
  }
}
