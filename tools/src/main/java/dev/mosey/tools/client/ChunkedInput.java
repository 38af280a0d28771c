package dev.mosey.tools.client;

import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;

/**
 * Decodes an HTTP response body with chunked transfer encoding. Closing the stream releases the
 * connection.
 */
final class ChunkedInput extends InputStream {
  private static final int SIZE_DIGITS_MAX = 8;

  private enum State {
    BEFORE_FIRST_CHUNK,
    /** A line break separates the current chunk from the next header. */
    IN_CHUNK,
    /** The empty chunk that terminates the body has been read. */
    AT_END
  }

  private final InputStream in;
  private final HttpConnection connection;
  private int chunkRemaining;
  private boolean isClosed;
  private State state = State.BEFORE_FIRST_CHUNK;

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
    if (chunkRemaining == 0 && state != State.AT_END) {
      readChunkHeader();
    }
    if (state == State.AT_END) {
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
    if (state == State.IN_CHUNK && !readLine().isEmpty()) {
      throw new IOException("not a valid HTTP response");
    }
    state = State.IN_CHUNK;
    String size = readLine().split(";", 2)[0].trim();
    try {
      if (size.length() > SIZE_DIGITS_MAX) {
        throw new NumberFormatException(size);
      }
      chunkRemaining = Integer.parseInt(size, 16);
    } catch (NumberFormatException e) {
      throw new IOException("not a valid HTTP response", e);
    }
    if (chunkRemaining == 0) {
      state = State.AT_END;
    }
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
    if (!isClosed) {
      isClosed = true;
      connection.finishResponseStream(this);
    }
  }
}
