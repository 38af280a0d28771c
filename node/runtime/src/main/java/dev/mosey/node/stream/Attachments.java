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

/** The attached programs that run on this node. */
public final class Attachments {
  private final Attachment.Times times;
  private final int windowBytes;
  private final Map<ProcessId, Attachment> all = new HashMap<>();

  /** Of programs that run on, until their bodies are here. */
  private final Map<ProcessId, StreamHandoverState> left = new HashMap<>();

  /** None yet. */
  public Attachments(StreamSettings.Attached settings) {
    this(Attachment.Times.of(settings), settings.windowBytes());
  }

  /** Those that the daemon before this one has left. */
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

  /** So much output of both streams together a program may write before its client has it. */
  public int windowBytes() {
    return windowBytes;
  }

  /** A program has started; whoever waits for it goes on. */
  public Attachment open(ProcessId id, Attachment.Program program) {
    return add(id, program, null);
  }

  private synchronized Attachment add(
      ProcessId id, Attachment.Program program, StreamHandoverState from) {
    Attachment[] holder = new Attachment[1];
    holder[0] = new Attachment(program, times, () -> forget(id, holder));
    // Before anybody can find it.
    if (from != null) {
      holder[0].goOn(from);
    }
    all.put(id, holder[0]);
    notifyAll();
    return holder[0].begin();
  }

  /**
   * A program that the daemon before this one has left goes on with its streams.
   *
   * @param program made of whether its standard input is its client's own
   * @return null when its streams were not left
   */
  public synchronized Attachment adopt(
      ProcessId id, Function<Boolean, Attachment.Program> program) {
    StreamHandoverState from = left.remove(id);
    return from == null ? null : add(id, program.apply(from.readsItself()), from);
  }

  /**
   * A program that another node has left goes on here with its streams.
   *
   * @param program it runs
   */
  public synchronized Attachment bring(StreamHandoverState from, Attachment.Program program) {
    return add(from.id(), program, from);
  }

  /** Sends all clients away, and says what the next daemon needs to go on with them. */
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
   * Whose program runs here, or will within that time.
   *
   * @return null when it does not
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
   * Sends the output of a program to its client, until it has ended or the client is gone.
   *
   * @param stdout how much of it the client has
   * @param stderr how much of it the client has
   * @return whether the program is here at all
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
   * Gives a program what its client sends, until that leaves.
   *
   * @return whether the program is here at all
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

  /** Until the client leaves. */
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
