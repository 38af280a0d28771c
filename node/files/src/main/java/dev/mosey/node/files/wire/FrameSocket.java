package dev.mosey.node.files.wire;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.linux.Libc;
import dev.mosey.linux.NativeBuffer;
import dev.mosey.linux.Poller;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Deque;

/** A helper's non-blocking connection to its daemon. Not thread-safe. */
public final class FrameSocket implements AutoCloseable {
  private static final int AF_UNIX = 1;
  private static final int SOCK_STREAM = 1;
  private static final int SOL_SOCKET = 1;
  private static final int SO_SNDBUF = 7;
  private static final int ADDRESS_BYTES = 110;
  private static final int SMALL_BYTES = 16 << 10;
  private static final int STAGING_BYTES = 512 << 10;

  /** Receives incoming frames. */
  public interface Receiver {
    /** The frame is empty if the peer sent only an acknowledgement. */
    void onFrame(Frame frame, long acknowledged);
  }

  private final int descriptor;
  private final Deque<ByteBuffer> outgoing = new ArrayDeque<>();
  private NativeBuffer input = new NativeBuffer(SMALL_BYTES);
  private NativeBuffer output = new NativeBuffer(SMALL_BYTES);
  private int inputEnd;
  private int outputStart;
  private int outputEnd;
  private boolean isClosed;

  private FrameSocket(int descriptor) {
    this.descriptor = descriptor;
  }

  /** Connects to the daemon and sends a hello. Returns null if no daemon listens. */
  public static FrameSocket connect(Frame hello) {
    int type = SOCK_STREAM | Flags.O_CLOEXEC | Flags.O_NONBLOCK;
    FrameSocket socket = new FrameSocket((int) Libc.SOCKET.call(AF_UNIX, type, 0));
    NativeBuffer scratch = socket.output;
    scratch.bytes().putInt(0, STAGING_BYTES);
    Libc.SETSOCKOPT.tryCall(socket.descriptor, SOL_SOCKET, SO_SNDBUF, scratch.address(), 4);
    scratch.bytes().putShort((short) AF_UNIX);
    scratch.bytes().put(Control.SOCKET.getBytes(StandardCharsets.US_ASCII));
    if (Libc.CONNECT.tryCall(socket.descriptor, scratch.address(), ADDRESS_BYTES) < 0) {
      socket.close();
      return null;
    }
    socket.send(hello);
    return socket;
  }

  /** Tells a poller what this socket waits for. A null or closed socket clears the slot. */
  public static void register(FrameSocket socket, Poller poller, int slot) {
    boolean isOpen = isOpen(socket);
    poller.set(slot, isOpen ? socket.descriptor : -1, isOpen && socket.hasUnsent());
  }

  /** Returns whether the socket exists and has not been closed by either side. */
  public static boolean isOpen(FrameSocket socket) {
    return socket != null && !socket.isClosed;
  }

  /** Queues a frame and starts sending it. */
  public void send(Frame frame) {
    queue(frame, 0);
    flush();
  }

  /** Queues a frame for the next {@link #flush}. */
  public void queue(Frame frame, long acknowledged) {
    ByteBuffer header = ByteBuffer.allocate(Frame.HEADER_BYTES);
    outgoing.add(header.putInt(frame.size()).putLong(acknowledged).flip());
    outgoing.add(frame.writtenBytes());
  }

  private boolean hasUnsent() {
    return outputStart < outputEnd || !outgoing.isEmpty();
  }

  /** Writes as much as the socket takes. */
  public void flush() {
    while (!isClosed && hasUnsent()) {
      if (outputStart == outputEnd) {
        stage();
      }
      long count =
          Libc.WRITE.tryCall(descriptor, output.address() + outputStart, outputEnd - outputStart);
      if (count == -Errno.EAGAIN) {
        return;
      }
      if (count < 0) {
        close();
      } else {
        outputStart += (int) count;
      }
    }
  }

  private void stage() {
    if (outputEnd == SMALL_BYTES && output.bytes().capacity() == SMALL_BYTES) {
      output = new NativeBuffer(STAGING_BYTES);
    }
    ByteBuffer staging = output.bytes().clear();
    while (!outgoing.isEmpty() && staging.hasRemaining()) {
      ByteBuffer next = outgoing.peek();
      int count = Math.min(next.remaining(), staging.remaining());
      staging.put(next.slice(next.position(), count));
      if (!next.position(next.position() + count).hasRemaining()) {
        outgoing.poll();
      }
    }
    outputStart = 0;
    outputEnd = staging.position();
  }

  /** Reads once from the socket and passes on every complete frame. */
  public void receive(Receiver receiver) {
    if (isClosed) {
      return;
    }
    long freeBytes = (long) input.bytes().capacity() - inputEnd;
    long count = Libc.READ.tryCall(descriptor, input.address() + inputEnd, freeBytes);
    if (count <= 0) {
      if (count != -Errno.EAGAIN) {
        close();
      }
      return;
    }
    inputEnd += (int) count;
    ByteBuffer bytes = input.bytes().clear().order(ByteOrder.BIG_ENDIAN);
    int start = 0;
    while (!isClosed && inputEnd - start >= Frame.HEADER_BYTES) {
      int length = bytes.getInt(start);
      if (length < 0 || length > Frame.BYTES_MAX) {
        close();
        return;
      }
      if (inputEnd - start < Frame.HEADER_BYTES + length) {
        break;
      }
      Frame frame = new Frame(input.copy(start + Frame.HEADER_BYTES, length));
      receiver.onFrame(frame, bytes.getLong(start + Integer.BYTES));
      start += Frame.HEADER_BYTES + length;
    }
    compactInput(start);
  }

  private void compactInput(int start) {
    ByteBuffer oldBuffer = input.bytes();
    inputEnd -= start;
    boolean isFull = inputEnd == oldBuffer.capacity();
    if (isFull) {
      input = new NativeBuffer(Frame.HEADER_BYTES + Frame.BYTES_MAX);
    }
    if (isFull || start > 0) {
      input.bytes().put(0, oldBuffer, start, inputEnd);
    }
  }

  @Override
  public void close() {
    if (!isClosed) {
      isClosed = true;
      Libc.CLOSE.tryCall(descriptor);
    }
  }
}
