package dev.mosey.node.stream;

import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;

/**
 * Lets one connection carry several streams in turn. Each write is preceded by its length (32
 * bits), and the length 0 ends a stream.
 */
final class DelimitedStreams {
  private DelimitedStreams() {}

  /** Writes one stream. */
  static final class Sender extends OutputStream {
    private final OutputStream out;
    private ByteBuffer buffer = ByteBuffer.allocate(0);

    Sender(OutputStream out) {
      this.out = out;
    }

    @Override
    public void write(int b) throws IOException {
      write(new byte[] {(byte) b});
    }

    @Override
    public void write(byte[] bytes, int offset, int count) throws IOException {
      if (count == 0) {
        return;
      }
      if (buffer.capacity() < Integer.BYTES + count) {
        buffer = ByteBuffer.allocate(Integer.BYTES + count);
      }
      buffer.clear().putInt(count).put(bytes, offset, count);
      out.write(buffer.array(), 0, buffer.position());
    }

    /** Ends the stream and leaves the connection open. */
    void finish() throws IOException {
      out.write(new byte[Integer.BYTES]);
    }
  }

  /** Reads one stream, and fails if the connection ends first. */
  static final class Receiver extends InputStream {
    private final DataInputStream in;
    private int remaining;
    private boolean isAtEnd;

    Receiver(InputStream in) {
      this.in = new DataInputStream(in);
    }

    @Override
    public int read() throws IOException {
      byte[] single = new byte[1];
      return read(single) < 0 ? -1 : Byte.toUnsignedInt(single[0]);
    }

    @Override
    public int read(byte[] bytes, int offset, int count) throws IOException {
      if (remaining == 0 && !isAtEnd) {
        remaining = in.readInt();
        isAtEnd = remaining <= 0;
      }
      if (isAtEnd) {
        return -1;
      }
      // The rest of the sender's write is in transit, and a relay should pass it on in one piece.
      int received = Math.min(count, remaining);
      in.readFully(bytes, offset, received);
      remaining -= received;
      return received;
    }
  }
}
