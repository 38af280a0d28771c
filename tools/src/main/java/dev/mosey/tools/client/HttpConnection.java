package dev.mosey.tools.client;

import dev.mosey.protocol.id.UserName;
import dev.mosey.protocol.option.TimeFactor;
import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.time.Duration;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import javax.net.ssl.SSLSocketFactory;

/**
 * An HTTP/1.1 connection to a node that handles one request at a time. It uses sockets directly
 * because loading {@code java.net.http} takes longer than a whole command should.
 */
final class HttpConnection implements AutoCloseable {
  private static final int CONNECT_TIMEOUT_MILLIS = TimeFactor.scale(2_000);
  private static final int HANDSHAKE_TIMEOUT_MILLIS = TimeFactor.scale(10_000);
  private static final int STREAM_END_TIMEOUT_MILLIS = TimeFactor.scale(10_000);
  private static final int LINE_BYTES_MAX = 16 * 1024;
  private static final int CHUNK_BYTES = 1 << 16;

  /**
   * Tells the node which user's jobs the "mine" filter selects, even if another user runs the node.
   */
  private static final String USER = UserName.ofThisProcess();

  private final Endpoint endpoint;
  private final SocketChannel channel;
  private final Socket socket;
  private final InputStream in;
  private final OutputStream out;
  private boolean reusable = true;

  /** The token of the current streaming request, under which the connection is pooled. */
  private String streamToken;

  private HttpConnection(Endpoint endpoint, SocketChannel channel, Socket socket)
      throws IOException {
    this.endpoint = endpoint;
    this.channel = channel;
    this.socket = socket;
    this.in = new BufferedInputStream(socket.getInputStream(), 1 << 16);
    this.out = socket.getOutputStream();
  }

  /**
   * Connects to an endpoint.
   *
   * @param socketFactory the socket factory, used only for HTTPS
   * @throws IOException if connecting fails, in which case nothing has been sent
   */
  static HttpConnection open(Endpoint endpoint, SSLSocketFactory socketFactory) throws IOException {
    SocketChannel channel = SocketChannel.open();
    Socket socket = channel.socket();
    try {
      socket.connect(
          new InetSocketAddress(resolve(endpoint.host()), endpoint.port()), CONNECT_TIMEOUT_MILLIS);
      socket.setTcpNoDelay(true);
      if (endpoint.secure()) {
        socket = socketFactory.createSocket(socket, endpoint.host(), endpoint.port(), true);
      }
      return new HttpConnection(endpoint, channel, socket);
    } catch (IOException e) {
      channel.close();
      throw e;
    }
  }

  /** Bypasses the resolver for loopback, which is by far the most common address. */
  private static InetAddress resolve(String host) throws UnknownHostException {
    if (host.equals("127.0.0.1") || host.equals("localhost")) {
      return InetAddress.getByAddress(host, new byte[] {127, 0, 0, 1});
    }
    return InetAddress.getByName(host);
  }

  Endpoint endpoint() {
    return endpoint;
  }

  /** True if the connection can carry another request. */
  boolean isReusable() {
    return reusable;
  }

  /** Checks that the node has not closed the connection. An idle connection has nothing to read. */
  boolean isOpen() {
    try {
      channel.configureBlocking(false);
      try {
        reusable &= channel.read(ByteBuffer.allocate(1)) == 0;
      } finally {
        channel.configureBlocking(true); // Closing a TLS socket writes to it.
      }
    } catch (IOException e) {
      reusable = false;
    }
    return reusable;
  }

  /**
   * Sends a request and waits for the response.
   *
   * @param token the bearer token, or null
   * @param timeout the timeout for each read
   * @throws IOException if the exchange fails, in which case the request may have been executed
   */
  Response exchange(Request request, String token, Duration timeout) throws IOException {
    reusable = false;
    socket.setSoTimeout(Math.toIntExact(timeout.plus(request.extraTimeout()).toMillis()));
    out.write(formatHead(request, token).getBytes(StandardCharsets.UTF_8));
    if (request.body() != null) {
      out.write(request.body());
    }
    if (request.trailingFile() != null) {
      Files.copy(request.trailingFile(), out);
      out.write('}');
    }
    out.flush();
    Response response;
    try {
      response = readResponse(request.method());
    } catch (NumberFormatException e) {
      throw new IOException("not a valid HTTP response", e);
    }
    reusable = !"close".equalsIgnoreCase(response.header("connection"));
    return response;
  }

  /**
   * Sends a request body from a stream and waits for the response. A node may reject the request
   * before it has read the whole body.
   *
   * @param length the body length declared in the request headers
   * @throws IOException if the exchange fails or the stream cannot be read
   */
  Response upload(Request request, String token, Duration timeout, InputStream body, long length)
      throws IOException {
    reusable = false;
    socket.setSoTimeout(Math.toIntExact(timeout.plus(request.extraTimeout()).toMillis()));
    out.write(formatHead(request, token).getBytes(StandardCharsets.UTF_8));
    byte[] chunk = new byte[CHUNK_BYTES];
    IOException writeFailure = null;
    for (long remaining = length; remaining > 0 && writeFailure == null; ) {
      int count = body.read(chunk, 0, (int) Math.min(remaining, chunk.length));
      if (count < 0) {
        throw new EOFException("the file shrank during the upload");
      }
      remaining -= count;
      try {
        out.write(chunk, 0, count);
      } catch (IOException e) {
        writeFailure = e;
      }
    }
    try {
      return readResponse(request.method());
    } catch (IOException e) {
      throw writeFailure == null ? e : writeFailure;
    }
  }

  /**
   * Sends a request and returns its streaming response.
   *
   * @param idleTimeout how long the stream may be idle before the connection is considered broken
   * @throws dev.mosey.protocol.option.Failure if the node returns an error
   */
  InputStream openResponseStream(Request request, String token, Duration idleTimeout)
      throws IOException {
    reusable = false;
    socket.setSoTimeout(Math.toIntExact(idleTimeout.toMillis()));
    out.write(formatHead(request, token).getBytes(StandardCharsets.UTF_8));
    out.flush();
    Map<String, String> headers = new HashMap<>();
    int status = readStatusAndHeaders(headers);
    boolean isChunked = "chunked".equalsIgnoreCase(headers.get("transfer-encoding"));
    if (status != 200 || !isChunked) {
      throw new Response(endpoint, status, headers, readBody(request.method(), status, headers))
          .failure();
    }
    streamToken = token;
    return new ChunkedInput(in, this);
  }

  /** Starts a request with a streaming body. The response is discarded. */
  ChunkedOutput openRequestStream(Request request, String token) throws IOException {
    reusable = false;
    socket.setSoTimeout(HANDSHAKE_TIMEOUT_MILLIS); // With TLS, the first write also reads.
    Request chunkedRequest = request.with("Transfer-Encoding", "chunked");
    out.write(formatHead(chunkedRequest, token).getBytes(StandardCharsets.UTF_8));
    out.flush();
    streamToken = token;
    return new ChunkedOutput(out, this);
  }

  /** Pools the connection if the response ends at the current position, and closes it otherwise. */
  void finishResponseStream(InputStream body) {
    releaseIf(() -> body.read() < 0 && readLine().isEmpty());
  }

  /** Pools the connection if the node accepts the completed body, and closes it otherwise. */
  void finishRequestStream() {
    releaseIf(() -> {
      Response response = readResponse("POST");
      return response.isOk() && !"close".equalsIgnoreCase(response.header("connection"));
    });
  }

  /** Reads the end of the exchange in the background, so that the command need not wait. */
  private void releaseIf(Callable<Boolean> endsCleanly) {
    Thread.startVirtualThread(() -> {
      try {
        socket.setSoTimeout(STREAM_END_TIMEOUT_MILLIS);
        reusable = endsCleanly.call();
        ConnectionPool.SHARED.release(this, streamToken);
      } catch (Exception e) {
        close();
      }
    });
  }

  private String formatHead(Request request, String token) throws IOException {
    StringBuilder head = new StringBuilder(256);
    head.append(request.method())
        .append(' ')
        .append(request.target())
        .append(" HTTP/1.1\r\nHost: ");
    head.append(endpoint.authority()).append("\r\nAccept: */*\r\n");
    if (USER.matches("[!-~]{1,64}")) {
      head.append("Mosey-User: ").append(USER).append("\r\n");
    }
    if (token != null) {
      head.append("Authorization: Bearer ").append(token).append("\r\n");
    }
    for (Map.Entry<String, String> header : request.headers().entrySet()) {
      head.append(header.getKey()).append(": ").append(header.getValue()).append("\r\n");
    }
    if (request.body() != null) {
      long fileBytes = request.trailingFile() == null ? 0 : Files.size(request.trailingFile()) + 1;
      head.append("Content-Length: ").append(request.body().length + fileBytes).append("\r\n");
    }
    return head.append("\r\n").toString();
  }

  private Response readResponse(String method) throws IOException {
    Map<String, String> headers = new HashMap<>();
    int status = readStatusAndHeaders(headers);
    return new Response(endpoint, status, headers, readBody(method, status, headers));
  }

  private int readStatusAndHeaders(Map<String, String> headers) throws IOException {
    String statusLine = readLine();
    int space = statusLine.indexOf(' ');
    int status;
    try {
      status =
          Integer.parseInt(
              statusLine.substring(space + 1, Math.min(statusLine.length(), space + 4)));
    } catch (IndexOutOfBoundsException | NumberFormatException e) {
      throw new IOException("not a valid HTTP response");
    }
    if (!statusLine.startsWith("HTTP/1.")) {
      throw new IOException("not a valid HTTP response");
    }
    headers.clear();
    for (String header = readLine(); !header.isEmpty(); header = readLine()) {
      int colon = header.indexOf(':');
      if (colon > 0) {
        headers.put(
            header.substring(0, colon).toLowerCase(Locale.ROOT),
            header.substring(colon + 1).trim());
      }
    }
    return status / 100 == 1 ? readStatusAndHeaders(headers) : status;
  }

  private byte[] readBody(String method, int status, Map<String, String> headers)
      throws IOException {
    if (method.equals("HEAD") || status == 204 || status == 304) {
      return new byte[0];
    }
    if ("chunked".equalsIgnoreCase(headers.get("transfer-encoding"))) {
      return readChunkedBody();
    }
    String length = headers.get("content-length");
    if (length == null) {
      headers.put("connection", "close");
      return in.readAllBytes();
    }
    int expectedBytes = Integer.parseInt(length);
    byte[] body = in.readNBytes(expectedBytes);
    if (body.length < expectedBytes) {
      throw new EOFException("the response was truncated");
    }
    return body;
  }

  private byte[] readChunkedBody() throws IOException {
    ByteArrayOutputStream body = new ByteArrayOutputStream();
    while (true) {
      String sizeLine = readLine();
      int semicolon = sizeLine.indexOf(';');
      int expectedBytes =
          Integer.parseInt(
              semicolon < 0 ? sizeLine.trim() : sizeLine.substring(0, semicolon).trim(), 16);
      byte[] chunk = in.readNBytes(expectedBytes);
      if (chunk.length < expectedBytes) {
        throw new EOFException("the response was truncated");
      }
      body.write(chunk);
      if (!readLine().isEmpty() || expectedBytes == 0) {
        return body.toByteArray();
      }
    }
  }

  private String readLine() throws IOException {
    ByteArrayOutputStream line = new ByteArrayOutputStream(80);
    for (int b = in.read(); b != '\n'; b = in.read()) {
      if (b < 0 || line.size() > LINE_BYTES_MAX) {
        throw new EOFException("the response was truncated");
      }
      line.write(b);
    }
    String text = line.toString(StandardCharsets.UTF_8);
    return text.endsWith("\r") ? text.substring(0, text.length() - 1) : text;
  }

  /**
   * Closes the channel abruptly, which fails pending reads and writes. Callable from any thread.
   */
  void abort() throws IOException {
    channel.close();
  }

  @Override
  public void close() {
    try (socket) {
      // With a timeout set, closing a TLS socket waits that long for a node that may be gone.
      socket.setSoTimeout(0);
    } catch (IOException ignored) {
      // Nothing is lost, because every response has been read completely.
    }
  }
}
