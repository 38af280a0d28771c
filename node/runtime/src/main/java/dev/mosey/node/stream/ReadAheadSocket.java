package dev.mosey.node.stream;

import java.io.BufferedInputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.Socket;

/**
 * A socket to put TLS on, which takes all that has come in one go. The JDK's TLS asks the socket
 * twice for each record of 16 KiB, and gives its reader one record at a time.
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

  /** What comes over this TLS socket on top of it, as many records at a time as are there. */
  InputStream buffered(Socket secure) throws IOException {
    InputStream below = getInputStream();
    InputStream eager =
        new FilterInputStream(secure.getInputStream()) {
          @Override
          public int available() throws IOException {
            // Of a record that has begun to come the rest is on its way.
            int ready = super.available();
            return ready > 0 ? ready : below.available();
          }
        };
    return new BufferedInputStream(eager, BUFFER_BYTES);
  }
}
