package dev.mosey.tools.run;

import dev.mosey.protocol.attach.AttachFrame;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.concurrent.Executor;

/**
 * Writes a relayed output stream so that other writers of the same pipe or file cannot split its
 * lines. The host does not know where the program's writes ended, so newlines stand in for that.
 *
 * <p>A frame ends within one of the program's writes only if the frame or the host's output window
 * was full. Only then does an incomplete line wait for its rest, so prompts are not delayed.
 */
final class LineWriter {
  /** The largest write to a pipe that Linux keeps in one piece. */
  static final int PIPE_BUF = 4096;

  private final PrintStream out;
  private final int writeBytesMax;
  private final Executor timeout;
  private final ByteArrayOutputStream incompleteLine = new ByteArrayOutputStream();
  private long totalBytes;

  /** The value of {@link #totalBytes} when the program last paused within a line. */
  private long bytesAtPause;

  private boolean isTimeoutPending;

  /**
   * Wraps a stream, which other instances may share.
   *
   * @param writeBytesMax the largest write that the destination keeps in one piece
   * @param timeout runs a task after the time for which an incomplete line may wait
   */
  LineWriter(PrintStream out, int writeBytesMax, Executor timeout) {
    this.out = out;
    this.writeBytesMax = writeBytesMax;
    this.timeout = timeout;
  }

  /** Writes a frame's payload from this index on. */
  synchronized void write(byte[] bytes, int start, long windowBytes) {
    totalBytes += bytes.length - start;
    if (isBinary(bytes, start)) {
      flush();
      writePiece(bytes, start, bytes.length);
      return;
    }
    boolean mayBeCut =
        bytes.length == AttachFrame.BYTES_MAX || totalBytes - bytesAtPause >= windowBytes / 4;
    for (int position = start; position < bytes.length; ) {
      int end = pieceEnd(bytes, position);
      boolean waitsForRest =
          mayBeCut && bytes[end - 1] != '\n' && incompleteLine.size() + end - position < PIPE_BUF;
      if (waitsForRest) {
        incompleteLine.write(bytes, position, end - position);
        startTimeout();
      } else if (incompleteLine.size() > 0) {
        incompleteLine.write(bytes, position, end - position);
        flush();
      } else {
        writePiece(bytes, position, end);
      }
      position = end;
    }
  }

  private static boolean isBinary(byte[] bytes, int start) {
    for (int i = start; i < Math.min(bytes.length, start + PIPE_BUF); i++) {
      if (bytes[i] == 0) {
        return true;
      }
    }
    return false;
  }

  /** Returns the end of the last line that fits into one write, or else of the first line. */
  private int pieceEnd(byte[] bytes, int start) {
    int limit = Math.min(bytes.length, start + writeBytesMax - incompleteLine.size());
    for (int end = limit; end > start; end--) {
      if (bytes[end - 1] == '\n') {
        return end;
      }
    }
    int end = limit;
    while (end < bytes.length && bytes[end - 1] != '\n') {
      end++;
    }
    return end;
  }

  private void startTimeout() {
    if (!isTimeoutPending) {
      isTimeoutPending = true;
      long lineOffset = totalBytes - incompleteLine.size();
      timeout.execute(() -> onTimeout(lineOffset));
    }
  }

  private synchronized void onTimeout(long lineOffset) {
    isTimeoutPending = false;
    if (lineOffset == totalBytes - incompleteLine.size()) {
      bytesAtPause = totalBytes;
      flush();
    } else if (incompleteLine.size() > 0) {
      startTimeout();
    }
  }

  /** Writes a line that is waiting for its rest. */
  synchronized void flush() {
    if (incompleteLine.size() > 0) {
      writePiece(incompleteLine.toByteArray(), 0, incompleteLine.size());
      incompleteLine.reset();
    }
  }

  private void writePiece(byte[] bytes, int start, int end) {
    synchronized (out) {
      out.write(bytes, start, end - start);
      out.flush();
    }
  }
}
