package dev.mosey.node.stream;

import java.io.BufferedInputStream;
import java.io.FilterInputStream;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.ref.WeakReference;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;

/**
 * Wraps a connected socket for use under TLS, and transfers several records per system call. The
 * JDK alone writes once and reads twice per 16 KiB record. A connection has no buffers until it
 * carries bulk data. Only the methods that TLS calls are delegated.
 */
final class BatchingSocket extends Socket {
  private static final int RECORD_BYTES = 16 * 1024;

  /** The JDK transfers at most this much per system call. */
  private static final int BUFFER_BYTES = 128 * 1024;

  private final Socket socket;
  private final RecordInput recordInput;
  private final RecordOutput recordOutput;

  BatchingSocket(Socket socket) throws IOException {
    this.socket = socket;
    this.recordInput = new RecordInput(socket.getInputStream());
    this.recordOutput = new RecordOutput(socket.getOutputStream());
  }

  /** Returns the input of the TLS socket above this one. A read returns all buffered records. */
  InputStream inputOf(Socket tlsSocket) throws IOException {
    InputStream tlsInput =
        new FilterInputStream(tlsSocket.getInputStream()) {
          @Override
          public int available() throws IOException {
            int decryptedBytes = super.available();
            return decryptedBytes > 0 ? decryptedBytes : recordInput.bulkBytes();
          }
        };
    return new BufferedInputStream(tlsInput, BlobServer.LINE_BYTES_MAX);
  }

  /** Returns the output of the TLS socket above this one. Writes need no flush. */
  OutputStream outputOf(Socket tlsSocket) throws IOException {
    return new FilterOutputStream(tlsSocket.getOutputStream()) {
      @Override
      public void write(byte[] bytes, int offset, int count) throws IOException {
        if (count > RECORD_BYTES) {
          recordOutput.beginBatch();
        }
        try {
          out.write(bytes, offset, count);
        } finally {
          recordOutput.endBatch();
        }
      }
    };
  }

  /** Reads ahead from the first large record on. */
  private static final class RecordInput extends InputStream {
    private final InputStream in;
    private ByteBuffer buffer = ByteBuffer.allocate(0);

    RecordInput(InputStream in) {
      this.in = in;
    }

    /** Ignores a short remainder, which may be a control record that no data follows. */
    int bulkBytes() {
      return buffer.remaining() >= RECORD_BYTES ? buffer.remaining() : 0;
    }

    @Override
    public int available() throws IOException {
      return buffer.remaining() + in.available();
    }

    @Override
    public int read() throws IOException {
      byte[] single = new byte[1];
      return read(single) < 0 ? -1 : Byte.toUnsignedInt(single[0]);
    }

    @Override
    public int read(byte[] bytes, int offset, int count) throws IOException {
      if (buffer.capacity() == 0) {
        if (count < RECORD_BYTES / 2) {
          return in.read(bytes, offset, count);
        }
        buffer = ByteBuffer.allocate(BUFFER_BYTES).limit(0);
      }
      if (!buffer.hasRemaining() && count > 0) {
        int received = in.read(buffer.array());
        if (received < 0) {
          return -1;
        }
        buffer.clear().limit(received);
      }
      int copied = Math.min(count, buffer.remaining());
      buffer.get(bytes, offset, copied);
      return copied;
    }
  }

  /** Collects the records of one large write. TLS also writes from the reading thread. */
  private static final class RecordOutput extends OutputStream {
    private final OutputStream out;

    /** Weak, so that an idle connection keeps no buffer. */
    private WeakReference<ByteBuffer> spare = new WeakReference<>(null);

    /** Null outside a large write. */
    private ByteBuffer batch;

    RecordOutput(OutputStream out) {
      this.out = out;
    }

    synchronized void beginBatch() {
      batch = spare.get();
      if (batch == null) {
        batch = ByteBuffer.allocate(BUFFER_BYTES);
        spare = new WeakReference<>(batch);
      }
    }

    synchronized void endBatch() throws IOException {
      if (batch != null) {
        ByteBuffer last = batch;
        batch = null;
        send(last);
      }
    }

    private void send(ByteBuffer records) throws IOException {
      int count = records.position();
      records.clear();
      int offset = records.arrayOffset();
      out.write(records.array(), offset, count);
    }

    @Override
    public void write(int b) throws IOException {
      write(new byte[] {(byte) b});
    }

    @Override
    public synchronized void write(byte[] bytes, int offset, int count) throws IOException {
      if (batch == null) {
        out.write(bytes, offset, count);
        return;
      }
      if (count > batch.remaining()) {
        send(batch);
      }
      batch.put(bytes, offset, count);
    }
  }

  @Override
  public InputStream getInputStream() {
    return recordInput;
  }

  @Override
  public OutputStream getOutputStream() {
    return recordOutput;
  }

  @Override
  public boolean isConnected() {
    return socket.isConnected();
  }

  @Override
  public boolean isClosed() {
    return socket.isClosed();
  }

  @Override
  public boolean isInputShutdown() {
    return socket.isInputShutdown();
  }

  @Override
  public boolean isOutputShutdown() {
    return socket.isOutputShutdown();
  }

  @Override
  public InetAddress getInetAddress() {
    return socket.getInetAddress();
  }

  @Override
  public int getPort() {
    return socket.getPort();
  }

  @Override
  public int getSoLinger() throws SocketException {
    return socket.getSoLinger();
  }

  @Override
  public int getSoTimeout() throws SocketException {
    return socket.getSoTimeout();
  }

  @Override
  public void setReceiveBufferSize(int bytes) throws SocketException {
    socket.setReceiveBufferSize(bytes);
  }

  @Override
  public void setSendBufferSize(int bytes) throws SocketException {
    socket.setSendBufferSize(bytes);
  }

  @Override
  public void setSoTimeout(int millis) throws SocketException {
    socket.setSoTimeout(millis);
  }

  @Override
  public void shutdownInput() throws IOException {
    socket.shutdownInput();
  }

  @Override
  public void shutdownOutput() throws IOException {
    socket.shutdownOutput();
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
