package dev.mosey.node.stream;

import java.io.BufferedInputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.Socket;

/**
 * A buffered socket to place under TLS. The JDK's TLS implementation reads the socket twice per 16
 * KiB record and returns one record at a time; this class batches both.
 */
final class ReadAheadSocket extends Socket {
  private static final int BUFFER_BYTES = 64 * 1024;

  private InputStream in;

  @Override
  public synchronized InputStream getInputStream() throws IOException {
    if (in == null) {
      in = new BufferedInputStream(super.getInputStream(), BUFFER_BYTES);
    }
    return in;
  }

  /**
   * Returns a stream that reads all available records at once from the TLS socket layered on this
   * one.
   */
  InputStream buffered(Socket tlsSocket) throws IOException {
    InputStream rawInput = getInputStream();
    InputStream tlsInput =
        new FilterInputStream(tlsSocket.getInputStream()) {
          @Override
          public int available() throws IOException {
            // A partly received record counts as available, since the rest is already in transit.
            int decryptedBytes = super.available();
            return decryptedBytes > 0 ? decryptedBytes : rawInput.available();
          }
        };
    return new BufferedInputStream(tlsInput, BUFFER_BYTES);
  }
}
