package dev.mosey.node.files.daemon;

import java.io.Closeable;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import net.jpountz.lz4.LZ4Compressor;
import net.jpountz.lz4.LZ4Exception;
import net.jpountz.lz4.LZ4Factory;
import org.jspecify.annotations.NullMarked;

/**
 * Carries the bytes of two copy helpers between their daemons, in blocks that are compressed with
 * LZ4. Empty blocks keep the connection alive while a helper scans or flushes a disk.
 */
@NullMarked
public final class CopyChannel implements Closeable {
  private static final int BLOCK_BYTES = 256 << 10;
  private static final int HEADER_BYTES = 2 * Integer.BYTES;
  private static final int END = -1;
  private static final Duration KEEPALIVE_INTERVAL = Duration.ofSeconds(2);

  private final LZ4Compressor compressor = LZ4Factory.fastestInstance().fastCompressor();
  private final DataInputStream in;
  private final OutputStream out;
  private final Closeable connection;
  private final CountDownLatch closed = new CountDownLatch(1);
  private final byte[] outgoing =
      new byte[HEADER_BYTES + compressor.maxCompressedLength(BLOCK_BYTES)];
  private final byte[] compressed = new byte[compressor.maxCompressedLength(BLOCK_BYTES)];
  private final byte[] incoming = new byte[BLOCK_BYTES];

  /** Closes the connection when nobody wants the transfer any more. */
  public CopyChannel(
      InputStream in, OutputStream out, Closeable connection, BooleanSupplier isAbandoned) {
    this.in = new DataInputStream(in);
    this.out = out;
    this.connection = connection;
    Thread.ofPlatform().daemon().name("copy-keepalive").start(() -> keepAlive(isAbandoned));
  }

  private void keepAlive(BooleanSupplier isAbandoned) {
    try {
      while (!closed.await(KEEPALIVE_INTERVAL.toMillis(), TimeUnit.MILLISECONDS)
          && !isAbandoned.getAsBoolean()) {
        send(incoming, 0);
      }
    } catch (IOException | InterruptedException broken) {
      // Closing it tells the other threads.
    }
    close();
  }

  /** Sends one block. */
  public void send(byte[] bytes) throws IOException {
    send(bytes, bytes.length);
  }

  private synchronized void send(byte[] bytes, int length) throws IOException {
    int size = length <= 0 ? 0 : compressor.compress(bytes, 0, length, outgoing, HEADER_BYTES);
    ByteBuffer.wrap(outgoing).putInt(length).putInt(size);
    out.write(outgoing, 0, HEADER_BYTES + size);
    out.flush();
  }

  /** Returns the next block. */
  public byte[] receive() throws IOException {
    int length = receiveBlock();
    if (length == END) {
      throw new IOException("the other node ended the transfer");
    }
    return Arrays.copyOf(incoming, length);
  }

  private int receiveBlock() throws IOException {
    while (true) {
      int length = in.readInt();
      int size = in.readInt();
      if (length == END) {
        return END;
      }
      if (size < 0 || size > compressed.length) {
        throw new IOException("invalid block in a transfer of files");
      }
      if (length > 0) {
        in.readFully(compressed, 0, size);
        try {
          return LZ4Factory.fastestInstance()
              .safeDecompressor()
              .decompress(compressed, 0, size, incoming, 0);
        } catch (LZ4Exception e) {
          throw new IOException("invalid block in a transfer of files", e);
        }
      }
    }
  }

  /** Sends a helper's output until it ends. A broken connection closes that stream. */
  void sendAll(InputStream helper) {
    byte[] block = new byte[BLOCK_BYTES];
    try (helper) {
      for (int length = helper.read(block); length > 0; length = helper.read(block)) {
        while (length < block.length && helper.available() > 0) {
          length += helper.read(block, length, block.length - length);
        }
        send(block, length);
      }
    } catch (IOException broken) {
      close();
    }
  }

  /** Passes the peer's bytes on. It reads to the end even if the helper has exited early. */
  void receiveAll(OutputStream helper) {
    try (helper) {
      boolean isOpen = true;
      for (int length = receiveBlock(); length != END; length = receiveBlock()) {
        isOpen = isOpen && tryWrite(helper, length);
      }
    } catch (IOException broken) {
      close();
    }
  }

  private boolean tryWrite(OutputStream helper, int length) {
    try {
      helper.write(incoming, 0, length);
      helper.flush();
      return true;
    } catch (IOException exited) {
      return false;
    }
  }

  /** Tells the peer that nothing follows. */
  void sendEnd() {
    try {
      send(incoming, END);
    } catch (IOException broken) {
      close();
    }
  }

  /** Ends a transfer for which no helper was started, once the peer has read everything. */
  public void finish() {
    sendEnd();
    receiveAll(OutputStream.nullOutputStream());
  }

  @Override
  public void close() {
    closed.countDown();
    try {
      connection.close();
    } catch (IOException e) {
      // The connection is discarded anyway.
    }
  }
}
