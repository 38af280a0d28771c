package dev.mosey.tools.client;

import dev.mosey.protocol.id.UserName;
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
import javax.net.ssl.SSLSocketFactory;

/**
 * One connection to a node, for one request after the other. Plain HTTP/1.1 by hand: {@code
 * java.net.http} takes longer to load than a whole tool may.
 */
final class HttpConnection implements AutoCloseable {
  private static final int CONNECT_MILLIS = 2_000;
  private static final int LINE_MOST = 16 * 1024;
  private static final int CHUNK_BYTES = 1 << 16;

  /** Whose jobs are "mine", also on a node that somebody else has started. */
  private static final String USER = UserName.ofThisProcess();

  private final Endpoint endpoint;
  private final SocketChannel channel;
  private final Socket socket;
  private final InputStream in;
  private final OutputStream out;
  private boolean usable = true;

  private HttpConnection(Endpoint endpoint, SocketChannel channel, Socket socket)
      throws IOException {
    this.endpoint = endpoint;
    this.channel = channel;
    this.socket = socket;
    this.in = new BufferedInputStream(socket.getInputStream(), 1 << 16);
    this.out = socket.getOutputStream();
  }

  /**
   * Connects.
   *
   * @param tls used when the endpoint is secure
   * @throws IOException nothing has been sent then
   */
  static HttpConnection open(Endpoint endpoint, SSLSocketFactory tls) throws IOException {
    SocketChannel channel = SocketChannel.open();
    Socket socket = channel.socket();
    try {
      socket.connect(
          new InetSocketAddress(address(endpoint.host()), endpoint.port()), CONNECT_MILLIS);
      socket.setTcpNoDelay(true);
      if (endpoint.secure()) {
        socket = tls.createSocket(socket, endpoint.host(), endpoint.port(), true);
      }
      return new HttpConnection(endpoint, channel, socket);
    } catch (IOException failed) {
      channel.close();
      throw failed;
    }
  }

  /** Addresses as numbers are by far the most, and need no resolver. */
  private static InetAddress address(String host) throws UnknownHostException {
    if (host.equals("127.0.0.1") || host.equals("localhost")) {
      return InetAddress.getByAddress(host, new byte[] {127, 0, 0, 1});
    }
    return InetAddress.getByName(host);
  }

  /** To whom. */
  Endpoint to() {
    return endpoint;
  }

  /** Whether another request can be sent over it. */
  boolean usable() {
    return usable;
  }

  /** Whether the node has not closed it yet: between two requests there is nothing to be read. */
  boolean isOpen() {
    try {
      channel.configureBlocking(false);
      usable &= channel.read(ByteBuffer.allocate(1)) == 0;
      channel.configureBlocking(true);
    } catch (IOException gone) {
      usable = false;
    }
    return usable;
  }

  /**
   * Sends and waits for the answer.
   *
   * @param token of the cluster, or null
   * @param timeout until the first byte and between any two
   * @throws IOException whether the request was obeyed is not known then
   */
  Response exchange(Request request, String token, Duration timeout) throws IOException {
    usable = false;
    socket.setSoTimeout(Math.toIntExact(timeout.plus(request.patience()).toMillis()));
    out.write(head(request, token).getBytes(StandardCharsets.UTF_8));
    if (request.body() != null) {
      out.write(request.body());
    }
    if (request.list() != null) {
      Files.copy(request.list(), out);
      out.write('}');
    }
    out.flush();
    Response answer;
    try {
      answer = read(request.method());
    } catch (NumberFormatException malformed) {
      throw new IOException("not a valid HTTP response", malformed);
    }
    usable = !"close".equalsIgnoreCase(answer.header("connection"));
    return answer;
  }

  /**
   * Sends a request whose body comes from a stream, and waits for the answer. A node that refuses
   * it may say so before it has all of it.
   *
   * @param length of the body, as the request's head says
   * @throws IOException also what reading the stream threw
   */
  Response upload(Request request, String token, Duration timeout, InputStream body, long length)
      throws IOException {
    usable = false;
    socket.setSoTimeout(Math.toIntExact(timeout.plus(request.patience()).toMillis()));
    out.write(head(request, token).getBytes(StandardCharsets.UTF_8));
    byte[] chunk = new byte[CHUNK_BYTES];
    IOException cutOff = null;
    for (long left = length; left > 0 && cutOff == null; ) {
      int count = body.read(chunk, 0, (int) Math.min(left, chunk.length));
      if (count < 0) {
        throw new EOFException("the file shrank during the upload");
      }
      left -= count;
      try {
        out.write(chunk, 0, count);
      } catch (IOException closed) {
        cutOff = closed;
      }
    }
    try {
      return read(request.method());
    } catch (IOException silent) {
      throw cutOff == null ? silent : cutOff;
    }
  }

  /**
   * Sends a question whose answer is a stream; nothing else can be asked over this connection.
   *
   * @param silence how long nothing may come before the connection counts as broken
   * @throws Failure what the node said was wrong
   */
  InputStream receive(Request request, String token, Duration silence) throws IOException {
    usable = false;
    socket.setSoTimeout(Math.toIntExact(silence.toMillis()));
    out.write(head(request, token).getBytes(StandardCharsets.UTF_8));
    out.flush();
    Map<String, String> headers = new HashMap<>();
    int status = status(headers);
    boolean chunked = "chunked".equalsIgnoreCase(headers.get("transfer-encoding"));
    if (status != 200 || !chunked) {
      throw new Response(endpoint, status, headers, body(request.method(), status, headers))
          .failure();
    }
    return new ChunkedInput(in, this);
  }

  /** Begins a request whose body is a stream; its answer is never read. */
  ChunkedOutput send(Request request, String token) throws IOException {
    usable = false;
    Request chunked = request.with("Transfer-Encoding", "chunked");
    out.write(head(chunked, token).getBytes(StandardCharsets.UTF_8));
    out.flush();
    return new ChunkedOutput(out, this);
  }

  private String head(Request request, String token) throws IOException {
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
      long list = request.list() == null ? 0 : Files.size(request.list()) + 1;
      head.append("Content-Length: ").append(request.body().length + list).append("\r\n");
    }
    return head.append("\r\n").toString();
  }

  private Response read(String method) throws IOException {
    Map<String, String> headers = new HashMap<>();
    int status = status(headers);
    return new Response(endpoint, status, headers, body(method, status, headers));
  }

  private int status(Map<String, String> headers) throws IOException {
    String first = line();
    int space = first.indexOf(' ');
    int status;
    try {
      status = Integer.parseInt(first.substring(space + 1, Math.min(first.length(), space + 4)));
    } catch (IndexOutOfBoundsException | NumberFormatException notHttp) {
      throw new IOException("not a valid HTTP response");
    }
    if (!first.startsWith("HTTP/1.")) {
      throw new IOException("not a valid HTTP response");
    }
    headers.clear();
    for (String header = line(); !header.isEmpty(); header = line()) {
      int colon = header.indexOf(':');
      if (colon > 0) {
        headers.put(
            header.substring(0, colon).toLowerCase(Locale.ROOT),
            header.substring(colon + 1).trim());
      }
    }
    return status / 100 == 1 ? status(headers) : status;
  }

  private byte[] body(String method, int status, Map<String, String> headers) throws IOException {
    if (method.equals("HEAD") || status == 204 || status == 304) {
      return new byte[0];
    }
    if ("chunked".equalsIgnoreCase(headers.get("transfer-encoding"))) {
      return chunks();
    }
    String length = headers.get("content-length");
    if (length == null) {
      headers.put("connection", "close");
      return in.readAllBytes();
    }
    int expected = Integer.parseInt(length);
    byte[] body = in.readNBytes(expected);
    if (body.length < expected) {
      throw new EOFException("the response was truncated");
    }
    return body;
  }

  private byte[] chunks() throws IOException {
    ByteArrayOutputStream body = new ByteArrayOutputStream();
    while (true) {
      String size = line();
      int end = size.indexOf(';');
      int expected = Integer.parseInt(end < 0 ? size.trim() : size.substring(0, end).trim(), 16);
      byte[] chunk = in.readNBytes(expected);
      if (chunk.length < expected) {
        throw new EOFException("the response was truncated");
      }
      body.write(chunk);
      if (!line().isEmpty() || expected == 0) {
        return body.toByteArray();
      }
    }
  }

  private String line() throws IOException {
    ByteArrayOutputStream line = new ByteArrayOutputStream(80);
    for (int b = in.read(); b != '\n'; b = in.read()) {
      if (b < 0 || line.size() > LINE_MOST) {
        throw new EOFException("the response was truncated");
      }
      line.write(b);
    }
    String text = line.toString(StandardCharsets.UTF_8);
    return text.endsWith("\r") ? text.substring(0, text.length() - 1) : text;
  }

  /** Ends it without a word, from any thread: whoever reads or writes fails. */
  void abort() throws IOException {
    channel.close();
  }

  @Override
  public void close() {
    try {
      socket.close();
    } catch (IOException ignored) {
      // Nothing is pending: every answer has been read whole.
    }
  }
}
