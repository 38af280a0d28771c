package dev.mosey.node.files.daemon;

import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.user.Account;
import dev.mosey.node.user.Users;
import java.io.Closeable;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.UserPrincipal;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import jdk.net.ExtendedSocketOptions;

/** The daemon's end of a connection from a helper. In a shared cluster any user can open one. */
final class HelperConnection implements AutoCloseable {
  private static final int RELAY_BYTES = 256 << 10;
  private static final int BATCH_BYTES = 4 << 10;

  private final SocketChannel channel;
  private final BlockingQueue<ByteBuffer> unsent = new LinkedBlockingQueue<>();
  private final ExecutorService writer =
      Executors.newSingleThreadExecutor(Thread.ofVirtual().name("files-control").factory());

  HelperConnection(SocketChannel channel) {
    this.channel = channel;
  }

  /** Returns whether the peer runs as this user. A null account stands for the daemon's user. */
  boolean isFrom(Account account) throws IOException {
    UserPrincipal expected =
        account == null
            ? Files.getOwner(Path.of("/proc/self"))
            : FileSystems.getDefault()
                .getUserPrincipalLookupService()
                .lookupPrincipalByName(Integer.toUnsignedString(account.uid()));
    return expected.equals(channel.getOption(ExtendedSocketOptions.SO_PEERCRED).user());
  }

  /** Reads the next frame without reading ahead. */
  Frame read() throws IOException {
    int length = fill(ByteBuffer.allocate(Frame.HEADER_BYTES)).getInt(0);
    return new Frame(fill(ByteBuffer.allocate(checkLength(length))).array());
  }

  private static int checkLength(int length) throws IOException {
    if (length < 0 || length > Frame.BYTES_MAX) {
      throw new IOException("invalid frame length " + length);
    }
    return length;
  }

  private ByteBuffer fill(ByteBuffer buffer) throws IOException {
    while (buffer.hasRemaining()) {
      if (channel.read(buffer) < 0) {
        throw new EOFException("the file helper process closed the connection");
      }
    }
    return buffer;
  }

  /** Sends a frame in the background, after the earlier ones. A failure closes the connection. */
  void send(Frame frame) {
    ByteBuffer bytes = ByteBuffer.allocate(Frame.HEADER_BYTES + frame.size());
    bytes.putInt(frame.size()).putLong(0).put(frame.writtenBytes()).flip();
    unsent.add(bytes);
    writer.execute(this::writeUnsent);
  }

  /** Frames that have accumulated share one write, and so wake the helper once. */
  private void writeUnsent() {
    List<ByteBuffer> frames = new ArrayList<>();
    unsent.drainTo(frames);
    ByteBuffer[] buffers = frames.toArray(ByteBuffer[]::new);
    try {
      while (buffers.length > 0 && buffers[buffers.length - 1].hasRemaining()) {
        channel.write(buffers);
      }
    } catch (IOException e) {
      close();
    }
  }

  /** Closes the connection after the frames that were sent so far. */
  void closeAfterSending() {
    writer.execute(this::close);
  }

  private void write(ByteBuffer bytes) throws IOException {
    while (bytes.hasRemaining()) {
      channel.write(bytes);
    }
  }

  /**
   * Copies between the helper and another node until either side closes. Platform threads do the
   * work, because waking a virtual thread adds to every round trip.
   */
  void relay(InputStream in, OutputStream out, Closeable remote) throws InterruptedException {
    List<Thread> threads =
        List.of(
            startCopyThread("files-in", () -> copyFrames(new DataInputStream(in)), remote),
            startCopyThread("files-out", () -> copyBytes(out), remote));
    for (Thread thread : threads) {
      thread.join();
    }
  }

  private Thread startCopyThread(String name, Users.FileAction copy, Closeable remote) {
    return Thread.ofPlatform()
        .daemon()
        .name(name)
        .start(() -> {
          // The helper's side closes first, because closing TLS waits for a blocked write.
          try (remote;
              this) {
            copy.execute();
          } catch (IOException closed) {
            // The mount connects again and continues after the last frame that arrived.
          }
        });
  }

  /**
   * TLS delivers 16 KiB at a time. Whole frames, and all that have arrived together, wake the
   * helper less often.
   */
  private void copyFrames(DataInputStream in) throws IOException {
    byte[] frames = new byte[BATCH_BYTES + Frame.HEADER_BYTES];
    int end = 0;
    while (true) {
      in.readFully(frames, end, Frame.HEADER_BYTES);
      int length = checkLength(ByteBuffer.wrap(frames).getInt(end));
      end += Frame.HEADER_BYTES + length;
      frames = frames.length < end ? Arrays.copyOf(frames, end) : frames;
      in.readFully(frames, end - length, length);
      if (end > BATCH_BYTES || in.available() == 0) {
        write(ByteBuffer.wrap(frames, 0, end));
        end = 0;
      }
    }
  }

  private void copyBytes(OutputStream out) throws IOException {
    ByteBuffer buffer = ByteBuffer.allocate(RELAY_BYTES);
    while (channel.read(buffer.clear()) >= 0) {
      out.write(buffer.array(), 0, buffer.position());
      out.flush();
    }
  }

  @Override
  public void close() {
    try {
      channel.close();
    } catch (IOException alreadyBroken) {
      // The connection is discarded either way.
    }
  }
}
