package dev.mosey.node.stream;

import dev.mosey.node.cluster.ClusterKey;
import dev.mosey.node.store.blob.BlobStore;
import java.io.BufferedOutputStream;
import java.io.Closeable;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves this node's blobs and the streams of its attached programs (see {@link Attachments}) to
 * other nodes.
 *
 * <p>The request {@code GET SHA256 OFFSET} is answered with {@code OK BYTES} and the blob from that
 * offset, or with {@code NO REASON}. The request {@code DIFFERENCES SHA256 BASE BASE-BYTES} is
 * answered with {@code OK BYTES}, giving the blob's length, and the {@link BlockDelta}. Clients
 * verify the data themselves. Only peers with the cluster key pass the TLS handshake.
 */
public final class BlobServer implements AutoCloseable {
  /** The maximum length of a request or reply line. */
  static final int LINE_BYTES_MAX = 256;

  private static final Logger LOG = LoggerFactory.getLogger(BlobServer.class);
  private static final Pattern GET_REQUEST = Pattern.compile("GET ([0-9a-f]{64}) ([0-9]{1,18})");
  private static final Pattern DELTA_REQUEST =
      Pattern.compile("DIFFERENCES ([0-9a-f]{64}) ([0-9a-f]{64}) ([0-9]{1,18})");
  private static final int CHUNK_BYTES = 64 * 1024;

  private static final long ACCEPT_RETRY_NANOS = 100_000_000;

  /** Large enough for all hosts to connect at once, as when an array starts. */
  private static final int BACKLOG = 1024;

  private final Supplier<SSLContext> sslContext;
  private final BlobStore blobs;
  private final StreamSettings settings;
  private ServerSocket serverSocket;
  private final Semaphore requestPermits;
  private final Set<Socket> openSockets = ConcurrentHashMap.newKeySet();
  private final Attachments attachments;
  private volatile boolean closed;
  private final Map<String, Service> services = new ConcurrentHashMap<>();

  /** Takes over a connection after its first line, until the connection ends. */
  public interface Service {
    /** Answers the line with {@code OK} or {@code NO}, and serves the peer. */
    void serve(String line, InputStream in, OutputStream out, Closeable connection)
        throws IOException, InterruptedException;
  }

  /** The first word of a request for a job's files. */
  public static final String FILES = "FILES ";

  /** The first word of a request for a snapshot of installed software. */
  public static final String SNAPSHOT = "SNAPSHOT ";

  /** The line that opens a transfer to or from the copy of a user's files. */
  public static final String COPY = "COPY ";

  /** The first word of a request to start tasks of a job step. */
  public static final String STEP = "STEP ";

  /** The first word of a request to receive the memory of a migrating task. */
  public static final String MEMORY = "MEMORY ";

  private BlobServer(
      Supplier<SSLContext> sslContext,
      BlobStore blobs,
      StreamSettings settings,
      Attachments attachments) {
    this.sslContext = sslContext;
    this.blobs = blobs;
    this.settings = settings;
    this.attachments = attachments;
    this.requestPermits = new Semaphore(settings.connectionsMax());
  }

  /**
   * Creates a server without a port of its own, which receives connections through {@link #serve}.
   */
  public static BlobServer create(
      Supplier<SSLContext> sslContext,
      BlobStore blobs,
      StreamSettings settings,
      Attachments attachments) {
    return new BlobServer(sslContext, blobs, settings, attachments);
  }

  /**
   * Creates a server that listens on its own port.
   *
   * @param address the address to bind; port 0 selects a free port
   * @param sslContext supplies the TLS context with the cluster key for each connection
   * @param attachments the attached programs of this node
   * @throws UncheckedIOException if the address cannot be bound
   */
  public static BlobServer start(
      InetSocketAddress address,
      Supplier<SSLContext> sslContext,
      BlobStore blobs,
      StreamSettings settings,
      Attachments attachments) {
    BlobServer server = create(sslContext, blobs, settings, attachments);
    server.listen(address);
    return server;
  }

  /**
   * Starts listening on a dedicated port, unless already listening.
   *
   * @return the bound address
   * @throws UncheckedIOException if the address cannot be bound
   */
  public synchronized InetSocketAddress listen(InetSocketAddress address) {
    if (serverSocket != null) {
      return address();
    }
    try {
      ServerSocket socket = new ServerSocket();
      socket.setReuseAddress(true);
      socket.bind(address, BACKLOG);
      serverSocket = socket;
      Thread.ofVirtual().name("blob-server").start(() -> acceptLoop(socket));
      return address();
    } catch (IOException e) {
      throw new UncheckedIOException(
          "cannot listen for file transfers on " + address + ": " + e.getMessage(), e);
    }
  }

  /** Passes connections that begin with {@link #FILES} to a service. */
  public void serveFiles(Service service) {
    services.put(FILES, service);
  }

  /** Passes connections that begin with {@link #SNAPSHOT} to a service. */
  public void serveSnapshots(Service service) {
    services.put(SNAPSHOT, service);
  }

  /** Passes connections that begin with {@link #COPY} to a service. */
  public void serveCopies(Service service) {
    services.put(COPY, service);
  }

  /** Passes connections that begin with {@link #STEP} to a service. */
  public void serveSteps(Service service) {
    services.put(STEP, service);
  }

  /** Passes connections that begin with {@link #MEMORY} to a service. */
  public void serveMemory(Service service) {
    services.put(MEMORY, service);
  }

  public Attachments attachments() {
    return attachments;
  }

  /** Returns the bound address. */
  public synchronized InetSocketAddress address() {
    return (InetSocketAddress) serverSocket.getLocalSocketAddress();
  }

  private void acceptLoop(ServerSocket serverSocket) {
    while (!closed) {
      try {
        serve(serverSocket.accept());
      } catch (IOException e) {
        if (!closed) {
          LOG.warn("event=blob-accept-failed reason=\"{}\"", e.getMessage());
        }
        // Avoid spinning when file descriptors are exhausted.
        LockSupport.parkNanos(ACCEPT_RETRY_NANOS);
      }
    }
    closeQuietly(serverSocket);
  }

  private Socket wrapInTls(Socket tcpSocket) throws IOException {
    SSLSocket socket =
        (SSLSocket) sslContext.get().getSocketFactory().createSocket(tcpSocket, null, true);
    socket.setSSLParameters(ClusterKey.configureServer(socket.getSSLParameters()));
    return socket;
  }

  /** Serves a connection on a new virtual thread. */
  public void serve(Socket socket) {
    openSockets.add(socket);
    Thread.ofVirtual().name("blob-connection").start(() -> handleConnection(socket));
  }

  private void handleConnection(Socket tcpSocket) {
    try (tcpSocket;
        BatchingSocket transport = new BatchingSocket(tcpSocket);
        Socket socket = wrapInTls(transport)) {
      tcpSocket.setTcpNoDelay(true);
      socket.setSoTimeout((int) settings.idleTimeout().toMillis());
      InputStream in = transport.inputOf(socket);
      OutputStream out = transport.outputOf(socket);
      for (String line = readLine(in); line != null; line = readLine(in)) {
        if (line.startsWith(AttachedStreams.COMMAND)) {
          socket.setSoTimeout(BlobConnectionPool.DUPLEX_TIMEOUT_MILLIS);
          AttachedStreams.serve(attachments, line, in, out);
          return;
        }
        Service service = services.get(line.substring(0, line.indexOf(' ') + 1));
        if (service != null) {
          socket.setSoTimeout(BlobConnectionPool.DUPLEX_TIMEOUT_MILLIS);
          service.serve(line, in, out, tcpSocket);
          return;
        }
        // A permit covers one request, because hundreds of hosts keep idle connections.
        requestPermits.acquire();
        try {
          if (!handleRequest(line, out)) {
            return;
          }
        } finally {
          requestPermits.release();
        }
      }
    } catch (IOException e) {
      // Expected after an idle timeout, a disconnect, or a client without the cluster key.
      LOG.debug("event=blob-connection-ended reason=\"{}\"", e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      openSockets.remove(tcpSocket);
    }
  }

  /** Serves one request, and returns true if the connection can be reused. */
  private boolean handleRequest(String line, OutputStream out) throws IOException {
    Matcher deltaRequest = DELTA_REQUEST.matcher(line);
    if (deltaRequest.matches()) {
      return sendDelta(
          deltaRequest.group(1), deltaRequest.group(2), Long.parseLong(deltaRequest.group(3)), out);
    }
    Matcher request = GET_REQUEST.matcher(line);
    if (!request.matches()) {
      send(out, "NO malformed request");
      return false;
    }
    String sha256 = request.group(1);
    long offset = Long.parseLong(request.group(2));
    try (FileChannel file = blobs.read(sha256)) {
      if (file == null) {
        send(out, "NO not found");
        return true;
      }
      long remainingBytes = file.size() - offset;
      if (remainingBytes < 0) {
        send(out, "NO the file has only " + file.size() + " bytes");
        return true;
      }
      send(out, "OK " + remainingBytes);
      ByteBuffer chunk = ByteBuffer.allocate(CHUNK_BYTES);
      for (long position = offset; remainingBytes > 0; ) {
        chunk.clear();
        int count = file.read(chunk, position);
        if (count < 0) {
          return false;
        } // An early EOF means that the blob was deleted and truncated; the client retries.
        out.write(chunk.array(), 0, (int) Math.min(count, remainingBytes));
        position += count;
        remainingBytes -= count;
      }
      out.flush();
      return true;
    }
  }

  private boolean sendDelta(String sha256, String baseSha256, long baseBytes, OutputStream out)
      throws IOException {
    try (FileChannel file = blobs.read(sha256);
        FileChannel baseFile = blobs.read(baseSha256)) {
      if (file == null) {
        send(out, "NO not found");
        return true;
      }
      send(out, "OK " + file.size());
      DataOutputStream buffered =
          new DataOutputStream(new BufferedOutputStream(out, 4 * CHUNK_BYTES));
      long changedBytes = BlockDelta.write(file, baseFile, baseBytes, buffered);
      buffered.flush();
      LOG.debug("event=differences-sent bytes={} of={}", changedBytes, file.size());
      return true;
    }
  }

  static void send(OutputStream out, String line) throws IOException {
    out.write((line + "\n").getBytes(StandardCharsets.US_ASCII));
    out.flush();
  }

  /** Reads a line without its terminator, or returns null at EOF. */
  static String readLine(InputStream in) throws IOException {
    StringBuilder line = new StringBuilder();
    for (int next = in.read(); next != '\n'; next = in.read()) {
      if (next < 0) {
        return null;
      }
      if (line.length() == LINE_BYTES_MAX) {
        throw new IOException("a protocol line is longer than " + LINE_BYTES_MAX + " bytes");
      }
      line.append((char) next);
    }
    return line.toString();
  }

  private static void closeQuietly(AutoCloseable closeable) {
    try {
      closeable.close();
    } catch (Exception e) {
      LOG.debug("event=blob-close-failed reason=\"{}\"", e.getMessage());
    }
  }

  @Override
  public synchronized void close() {
    closed = true;
    if (serverSocket != null) {
      closeQuietly(serverSocket);
    }
    openSockets.forEach(BlobServer::closeQuietly);
  }
}
