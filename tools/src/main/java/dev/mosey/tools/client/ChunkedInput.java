package dev.mosey.tools.client;

import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;

/**
 * Decodes an HTTP response body with chunked transfer encoding. Closing the stream closes the
 * connection.
 */
final class ChunkedInput extends InputStream {
  private static final int SIZE_DIGITS_MOST = 8;

  private final InputStream in;
  private final HttpConnection connection;
  private int left;
  private boolean begun;
  private boolean ended;

  ChunkedInput(InputStream in, HttpConnection connection) {
    this.in = in;
    this.connection = connection;
  }

  @Override
  public int read() throws IOException {
    byte[] one = new byte[1];
    return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
  }

  @Override
  public int read(byte[] bytes, int from, int count) throws IOException {
    if (left == 0 && !ended) {
      next();
    }
    if (ended) {
      return -1;
    }
    int got = in.read(bytes, from, Math.min(count, left));
    if (got < 0) {
      throw new EOFException("the response was truncated");
    }
    left -= got;
    return got;
  }

  private void next() throws IOException {
    if (begun && !line().isEmpty()) {
      throw new IOException("not a valid HTTP response");
    }
    begun = true;
    String size = line().split(";", 2)[0].trim();
    try {
      if (size.length() > SIZE_DIGITS_MOST) {
        throw new NumberFormatException(size);
      }
      left = Integer.parseInt(size, 16);
    } catch (NumberFormatException malformed) {
      throw new IOException("not a valid HTTP response", malformed);
    }
    ended = left == 0;
  }

  private String line() throws IOException {
    byte[] line = new byte[80];
    int length = 0;
    for (int b = in.read(); b != '\n'; b = in.read()) {
      if (b < 0 || length == line.length) {
        throw new EOFException("the response was truncated");
      }
      line[length++] = (byte) b;
    }
    return new String(line, 0, length, StandardCharsets.US_ASCII).trim();
  }

  @Override
  public void close() {
    connection.close();
  }
}
