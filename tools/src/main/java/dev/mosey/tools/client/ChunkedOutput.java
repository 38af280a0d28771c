package dev.mosey.tools.client;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;

/**
 * Encodes an HTTP request body with chunked transfer encoding, using one write per chunk. Closing
 * the stream completes the body and releases the connection.
 */
public final class ChunkedOutput extends OutputStream {
  private final OutputStream out;
  private final HttpConnection connection;
  private byte[] chunk = new byte[0];
  private boolean closed;

  /** True once another command may be using the connection. */
  private volatile boolean isReleased;

  ChunkedOutput(OutputStream out, HttpConnection connection) {
    this.out = out;
    this.connection = connection;
  }

  @Override
  public void write(int b) throws IOException {
    write(new byte[] {(byte) b}, 0, 1);
  }

  @Override
  public void write(byte[] bytes, int offset, int count) throws IOException {
    if (closed) {
      throw new IOException("the request body is already complete");
    }
    if (count == 0) {
      return;
    }
    byte[] sizeLine = (Integer.toHexString(count) + "\r\n").getBytes(StandardCharsets.US_ASCII);
    int length = sizeLine.length + count + 2;
    if (chunk.length < length) {
      chunk = new byte[length];
    }
    System.arraycopy(sizeLine, 0, chunk, 0, sizeLine.length);
    System.arraycopy(bytes, offset, chunk, sizeLine.length, count);
    chunk[length - 2] = '\r';
    chunk[length - 1] = '\n';
    out.write(chunk, 0, length);
  }

  @Override
  public void flush() throws IOException {
    out.flush();
  }

  /** Closes the connection immediately, even during a write. */
  public void abort() throws IOException {
    if (!isReleased) {
      connection.abort();
    }
  }

  @Override
  public void close() throws IOException {
    if (closed) {
      return;
    }
    closed = true;
    try {
      out.write("0\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
      out.flush();
    } catch (IOException e) {
      connection.close();
      throw e;
    }
    isReleased = true;
    connection.finishRequestStream();
  }
}
