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
  private static final int SIZE_DIGITS_MAX = 8;

  private final InputStream in;
  private final HttpConnection connection;
  private int chunkRemaining;
  private boolean hasStarted;
  private boolean isAtEnd;

  ChunkedInput(InputStream in, HttpConnection connection) {
    this.in = in;
    this.connection = connection;
  }

  @Override
  public int read() throws IOException {
    byte[] singleByte = new byte[1];
    return read(singleByte, 0, 1) < 0 ? -1 : singleByte[0] & 0xff;
  }

  @Override
  public int read(byte[] bytes, int offset, int count) throws IOException {
    if (chunkRemaining == 0 && !isAtEnd) {
      readChunkHeader();
    }
    if (isAtEnd) {
      return -1;
    }
    int bytesRead = in.read(bytes, offset, Math.min(count, chunkRemaining));
    if (bytesRead < 0) {
      throw new EOFException("the response was truncated");
    }
    chunkRemaining -= bytesRead;
    return bytesRead;
  }

  private void readChunkHeader() throws IOException {
    if (hasStarted && !readLine().isEmpty()) {
      throw new IOException("not a valid HTTP response");
    }
    hasStarted = true;
    String size = readLine().split(";", 2)[0].trim();
    try {
      if (size.length() > SIZE_DIGITS_MAX) {
        throw new NumberFormatException(size);
      }
      chunkRemaining = Integer.parseInt(size, 16);
    } catch (NumberFormatException e) {
      throw new IOException("not a valid HTTP response", e);
    }
    isAtEnd = chunkRemaining == 0;
  }

  private String readLine() throws IOException {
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
