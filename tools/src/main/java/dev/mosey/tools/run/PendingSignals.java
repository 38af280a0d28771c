package dev.mosey.tools.run;

import dev.mosey.protocol.attach.AttachFrame;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ThreadLocalRandom;

/**
 * The signals that the program's host has not acknowledged. The lock of {@link InputSender} guards
 * adding and sending; acknowledgements need no lock.
 */
final class PendingSignals {
  private final Queue<AttachFrame> frames = new ConcurrentLinkedQueue<>();
  private long lastId = ThreadLocalRandom.current().nextLong(1, Integer.MAX_VALUE) << Integer.SIZE;
  private long lastSentId;
  private volatile boolean isHostOlder;

  /** Queues a signal, and returns its frame. */
  AttachFrame add(int number) {
    AttachFrame frame = AttachFrame.signal(number, ++lastId);
    frames.add(frame);
    return frame;
  }

  void markSent() {
    lastSentId = lastId;
  }

  void acknowledge(long id) {
    frames.removeIf(frame -> frame.isSignalUpTo(id));
  }

  /** An older host acknowledges nothing, and would deliver a repeated signal twice. */
  void setHostOlder(boolean isOlder) {
    isHostOlder = isOlder;
  }

  /** Returns the frames to send on a new connection. */
  List<AttachFrame> toResend() {
    if (isHostOlder) {
      acknowledge(lastSentId);
    }
    return List.copyOf(frames);
  }
}
