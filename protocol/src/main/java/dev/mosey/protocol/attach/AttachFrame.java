package dev.mosey.protocol.attach;

import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;

/**
 * A frame exchanged between an attached program and its client. It consists of the kind (8 bits), a
 * number (64 bits, big-endian), the payload length (32 bits) and the payload. Offsets count from
 * the start of the program, so that receivers can discard duplicates after reconnecting.
 *
 * @param kind one of the constants; readers ignore unknown kinds
 * @param number a stream offset, or another value defined by the kind
 * @param bytes the payload, which may be empty
 */
public record AttachFrame(int kind, long number, byte[] bytes) {
  /** In both directions: a keep-alive. */
  public static final int ALIVE = 0;

  /** To the client: stdout data starting at the offset. */
  public static final int STDOUT = 1;

  /** To the client: stderr data starting at the offset. */
  public static final int STDERR = 2;

  /** To the client: the program has consumed stdin up to the offset. */
  public static final int INPUT_TAKEN = 3;

  /**
   * To the client: the program has exited and all output has been sent. The payload is the exit as
   * JSON.
   */
  public static final int EXIT = 4;

  /**
   * To the client, as the first frame: the total stdin bytes received, or -1 if the program reads
   * the client's stdin directly.
   */
  public static final int INPUT_AT = 5;

  /**
   * To the client: the program runs on a pseudo-terminal, so the client should give it control of
   * the local terminal. The number counts the program's stops so far.
   */
  public static final int TERMINAL = 6;

  /**
   * To the client: the program was stopped by Ctrl-Z or stopped itself. The number counts its stops
   * so far.
   */
  public static final int STOPPED = 7;

  /** To the client: the program blocks once this many bytes of output are unacknowledged. */
  public static final int OUTPUT_WINDOW = 8;

  /**
   * To the client: the {@link #signalId} of the last signal that the host has accepted, or 0. A
   * host that supports this sends it before a connection's first {@link #INPUT_TAKEN}.
   */
  public static final int SIGNAL_TAKEN = 9;

  /** To the program: stdin data starting at the offset. */
  public static final int STDIN = 16;

  /** To the program: stdin reaches EOF at the offset. */
  public static final int STDIN_END = 17;

  /** To the program: the signal with this number. The optional payload is its {@link #signalId}. */
  public static final int SIGNAL = 18;

  /** To the host: acknowledges stdout up to the offset. */
  public static final int STDOUT_TAKEN = 19;

  /** To the host: acknowledges stderr up to the offset. */
  public static final int STDERR_TAKEN = 20;

  /** To the host: keep the program running if the client disconnects. */
  public static final int DETACH = 21;

  /** To the host: terminate the program if the client disconnects. */
  public static final int STAY = 22;

  /**
   * To the program: the client's terminal size, as rows (upper 16 bits) and columns (lower 16
   * bits).
   */
  public static final int WINDOW = 23;

  /** To the program: the reader of stdout (1) or stderr (2) has closed its end. */
  public static final int UNREAD = 24;

  /** In a {@link WindowedTunnel}: the sender has no more data. */
  public static final int HALF_CLOSED = 25;

  /** The maximum payload size. */
  public static final int BYTES_MAX = 64 * 1024;

  /** The amount of unacknowledged input at which older clients pause. */
  public static final int INPUT_WINDOW_BYTES = 1 << 20;

  /** The maximum amount of unacknowledged input that hosts of all versions accept. */
  public static final int INPUT_BYTES_MAX = 2 * INPUT_WINDOW_BYTES;

  private static final byte[] EMPTY_PAYLOAD = {};

  /** Creates a frame without a payload. */
  public static AttachFrame of(int kind, long number) {
    return new AttachFrame(kind, number, EMPTY_PAYLOAD);
  }

  /** Creates a {@link #SIGNAL} frame that can be resent without being delivered twice. */
  public static AttachFrame signal(int number, long id) {
    return new AttachFrame(SIGNAL, number, ByteBuffer.allocate(Long.BYTES).putLong(id).array());
  }

  /**
   * Returns a signal's ID, or 0 if it has none. The upper half identifies the client, and the lower
   * half counts its signals.
   */
  public long signalId() {
    return bytes.length == Long.BYTES ? ByteBuffer.wrap(bytes).getLong() : 0;
  }

  /** True if this signal has the given ID, or is an earlier signal of the same client. */
  public boolean isSignalUpTo(long id) {
    return id != 0 && signalId() >> Integer.SIZE == id >> Integer.SIZE && signalId() <= id;
  }

  /** Sends a slice of an array as one frame, in a single write. */
  public static void write(
      OutputStream out, int kind, long number, byte[] bytes, int offset, int count)
      throws IOException {
    new FrameBatch().add(kind, number, bytes, offset, count).writeTo(out);
  }

  /** Sends this frame in a single write. */
  public void writeTo(OutputStream out) throws IOException {
    write(out, kind, number, bytes, 0, bytes.length);
  }

  /**
   * Reads the next frame, or returns null if the stream ends at a frame boundary.
   *
   * @throws IOException if reading fails or the frame is malformed
   */
  public static AttachFrame read(DataInputStream in) throws IOException {
    int kind = in.read();
    if (kind < 0) {
      return null;
    }
    long number = in.readLong();
    int count = in.readInt();
    if (count < 0 || count > BYTES_MAX) {
      throw new IOException("invalid frame length in the mosrun stream: " + count);
    }
    if (count == 0) {
      return new AttachFrame(kind, number, EMPTY_PAYLOAD);
    }
    byte[] bytes = new byte[count];
    in.readFully(bytes); // readNBytes would read in chunks of 16 KiB.
    return new AttachFrame(kind, number, bytes);
  }
}
