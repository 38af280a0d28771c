package dev.mosey.protocol.attach;

import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;

/**
 * One frame of the two streams between an attached program and its client: kind (8 bits), a number
 * (64 bits, big-endian), how many bytes follow (32 bits), the bytes. Offsets count from the
 * beginning of the program; what arrives twice after a reconnection is told by them.
 *
 * @param kind one of the constants; a reader passes over kinds that it does not know
 * @param number an offset, or what the kind says
 * @param bytes may be empty
 */
public record AttachFrame(int kind, long number, byte[] bytes) {
  /** Both ways: still there. */
  public static final int ALIVE = 0;

  /** To the client: standard output from the offset on. */
  public static final int STDOUT = 1;

  /** To the client: standard error from the offset on. */
  public static final int STDERR = 2;

  /** To the client: the program has taken its standard input up to the offset. */
  public static final int INPUT_TAKEN = 3;

  /** To the client: it has ended, and all output was sent; the bytes are its exit as JSON. */
  public static final int EXIT = 4;

  /**
   * To the client, first of all: how much standard input was ever received; -1 = the program reads
   * the client's own.
   */
  public static final int INPUT_AT = 5;

  /**
   * To the client: its streams are a terminal, so the client's own is to be at its disposal. The
   * number says how often the program has stopped.
   */
  public static final int TERMINAL = 6;

  /** To the client: the program has stopped, by Ctrl-Z or by itself; how often it has by now. */
  public static final int STOPPED = 7;

  /** To the program: standard input from the offset on. */
  public static final int STDIN = 16;

  /** To the program: standard input ends at the offset. */
  public static final int STDIN_END = 17;

  /** To the program: the signal with this number. */
  public static final int SIGNAL = 18;

  /** To the program's host: the client has standard output up to the offset. */
  public static final int STDOUT_TAKEN = 19;

  /** To the program's host: the client has standard error up to the offset. */
  public static final int STDERR_TAKEN = 20;

  /** To the program's host: it goes on should the client leave. */
  public static final int DETACH = 21;

  /** To the program's host: it ends should the client leave. */
  public static final int STAY = 22;

  /** To the program: the client's terminal has this size, rows (upper 16 bits) and columns. */
  public static final int WINDOW = 23;

  /** To the program: nobody reads its standard output (1) or standard error (2) any more. */
  public static final int UNREAD = 24;

  /** Most bytes of one frame. */
  public static final int BYTES_MAX = 64 * 1024;

  /** So much input may be under way without an answer. */
  public static final int INPUT_WINDOW_BYTES = 1 << 20;

  private static final byte[] NOTHING = {};

  /** A frame without bytes. */
  public static AttachFrame of(int kind, long number) {
    return new AttachFrame(kind, number, NOTHING);
  }

  /** Writes a frame of a part of an array in one write. */
  public static void write(
      OutputStream to, int kind, long number, byte[] bytes, int from, int count)
      throws IOException {
    new FrameBatch().add(kind, number, bytes, from, count).writeTo(to);
  }

  /** Writes it in one write. */
  public void writeTo(OutputStream to) throws IOException {
    write(to, kind, number, bytes, 0, bytes.length);
  }

  /**
   * Reads the next frame, or null where the stream ends between two.
   *
   * @throws IOException also for what is no frame
   */
  public static AttachFrame read(DataInputStream from) throws IOException {
    int kind = from.read();
    if (kind < 0) {
      return null;
    }
    long number = from.readLong();
    int count = from.readInt();
    if (count < 0 || count > BYTES_MAX) {
      throw new IOException("invalid frame length in the mosrun stream: " + count);
    }
    if (count == 0) {
      return new AttachFrame(kind, number, NOTHING);
    }
    byte[] bytes = new byte[count];
    from.readFully(bytes); // and not readNBytes, which reads in pieces of 16 KiB
    return new AttachFrame(kind, number, bytes);
  }
}
