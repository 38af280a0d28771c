package dev.mosey.node.files.wire;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

/**
 * Delivers frames exactly once and in order over a series of connections. Each side keeps what it
 * has sent until the other acknowledges it, and a new connection continues after the last frame
 * that arrived. The class does no I/O.
 */
public final class ReliableStream {
  private static final int ACKNOWLEDGE_BYTES = 1 << 20;

  /** The current connection. */
  public interface Connection {
    /** Sends a frame along with the number of frames that this side has received. */
    void queue(Frame frame, long acknowledgedCount);
  }

  private final Deque<Frame> unacknowledged = new ArrayDeque<>();
  private Connection connection;
  private long acknowledgedCount;
  private long receivedCount;
  private long bytesSinceAcknowledgement;

  /** Returns how many frames have arrived, for the handshake of a new connection. */
  public long receivedCount() {
    return receivedCount;
  }

  /** Resumes on a new connection, after the number of frames that the peer has received. */
  public void resume(Connection newConnection, long peerReceived) {
    discardThrough(peerReceived);
    connection = newConnection;
    unacknowledged.forEach(this::transmit);
  }

  /** Returns the sent frames that the peer may not have received. */
  public List<Frame> unacknowledged() {
    return List.copyOf(unacknowledged);
  }

  /** Keeps further frames for the next connection. */
  public void disconnect() {
    connection = null;
  }

  /** Sends a frame, which must not be empty and must not change afterwards. */
  public void send(Frame frame) {
    unacknowledged.add(frame);
    transmit(frame);
  }

  /** Sends a bare acknowledgement, which also keeps an idle connection alive. */
  public void acknowledge() {
    transmit(new Frame(0));
  }

  /** Counts a frame that has arrived. Returns false for a bare acknowledgement. */
  public boolean accept(Frame frame, long peerReceived) {
    discardThrough(peerReceived);
    if (!frame.hasMore()) {
      return false;
    }
    receivedCount++;
    bytesSinceAcknowledgement += frame.remainingBytes().remaining();
    if (bytesSinceAcknowledgement >= ACKNOWLEDGE_BYTES) {
      acknowledge();
    }
    return true;
  }

  private void transmit(Frame frame) {
    if (connection != null) {
      bytesSinceAcknowledgement = 0;
      connection.queue(frame, receivedCount);
    }
  }

  private void discardThrough(long count) {
    for (; acknowledgedCount < count; acknowledgedCount++) {
      unacknowledged.remove();
    }
  }
}
