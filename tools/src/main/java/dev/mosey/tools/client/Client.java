package dev.mosey.tools.client;

import dev.mosey.protocol.key.Pass;
import dev.mosey.protocol.key.RunNote;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.Caller;
import dev.mosey.tools.json.JsonValue;
import java.io.IOException;
import java.io.InputStream;
import java.security.cert.CertificateException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongSupplier;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSocketFactory;

/**
 * HTTP client for the node API. The target is the first of: {@code --node}, {@code MOSEY_NODE}, the
 * caller's running nodes, the local multi-user node and the default address. Requests fail over to
 * the next node, unless they concern one specific node.
 */
public final class Client implements AutoCloseable {
  private static final String USUAL = "http://127.0.0.1:7626";
  private static final long TIMEOUT_SECONDS = 30;
  private static final long PAUSE_MILLIS = 300;

  /** Extra time for the node to write an upload to disk after the last byte arrives. */
  private static final Duration UPLOAD_PATIENCE = Duration.ofMinutes(5);

  private static final int UNAUTHORISED = 401;

  /** How many nodes to list when looking for fallback nodes. */
  private static final int NODES_MOST = 500;

  /** The status with which a node that stores no jobs redirects to a home. */
  private static final int ELSEWHERE = 307;

  private final CallerKeys keys;
  private final List<Endpoint> named;
  private volatile List<Endpoint> endpoints;

  /** How the endpoints were determined. */
  private enum Found {
    /** Specified by the caller, or one of the caller's running nodes. */
    SAID,
    /** The local multi-user node, to which the caller has logged in. */
    MACHINE,
    /** The default address, because no node was found. */
    GUESSED
  }

  private final Found found;

  private final Duration timeout;
  private final LongSupplier nanoTime = System::nanoTime;
  private SSLSocketFactory tls;
  private HttpConnection connection;
  private int current;

  private Client(CallerKeys keys, List<Endpoint> endpoints, Found found, Duration timeout) {
    this.keys = keys;
    this.named = endpoints;
    this.endpoints = endpoints;
    this.found = found;
    this.timeout = timeout;
  }

  /**
   * Creates a client and selects its endpoints, without sending an HTTP request.
   *
   * @param node the value of {@code --node}, or null
   * @param keys the caller's keys
   */
  public static Client of(Caller caller, String node, CallerKeys keys) {
    return of(caller, node, keys, USUAL);
  }

  /** Creates a client with a different default address. */
  static Client of(Caller caller, String node, CallerKeys keys, String usual) {
    String urls = node != null ? node : caller.variable("MOSEY_NODE");
    List<Endpoint> endpoints = new ArrayList<>();
    if (urls != null) {
      for (String url : urls.split(",")) {
        if (!url.isBlank()) {
          endpoints.add(Endpoint.parse(url.strip(), null));
        }
      }
      if (endpoints.isEmpty()) {
        throw Failure.usage(
            (node != null ? "--node" : "MOSEY_NODE") + " contains no node address: '" + urls + "'",
            "use a URL such as http://127.0.0.1:7626; 'mosixd status' lists your nodes");
      }
    } else {
      for (RunNote note : keys.running()) {
        endpoints.add(Endpoint.parse(note.nearest(), note.name()));
      }
    }
    Found found = Found.SAID;
    if (endpoints.isEmpty()) {
      Optional<Pass> pass = keys.pass();
      found = pass.isPresent() ? Found.MACHINE : Found.GUESSED;
      endpoints.add(pass.map(Client::of).orElseGet(() -> Endpoint.parse(usual, null)));
    }
    return new Client(keys, endpoints, found, timeout(caller));
  }

  private static Endpoint of(Pass pass) {
    return Endpoint.parse(pass.url(), pass.node());
  }

  private static Duration timeout(Caller caller) {
    String set = caller.variable("MOSEY_TIMEOUT");
    try {
      return Duration.ofSeconds(set == null ? TIMEOUT_SECONDS : Math.max(1, Long.parseLong(set)));
    } catch (NumberFormatException notANumber) {
      throw Failure.usage(
          "invalid value '" + set + "' for MOSEY_TIMEOUT: expected a number of seconds", null);
    }
  }

  /** Returns a copy for use by another thread, starting at the current endpoint. */
  public synchronized Client another() {
    Client other = new Client(keys, endpoints, found, timeout);
    other.current = current;
    return other;
  }

  /** Returns all endpoints in failover order. */
  public List<Endpoint> endpoints() {
    return endpoints;
  }

  /** Returns the endpoint that the next request tries first. */
  public synchronized Endpoint current() {
    return endpoints.get(current);
  }

  /**
   * Adds other cluster nodes as fallbacks for the configured endpoints. May run while another
   * thread uses this client.
   */
  public void meetOthers() {
    Endpoint asked = current();
    try (Client asking = new Client(keys, List.of(asked), found, timeout)) {
      String answering = asking.ask(Request.get("/status")).json().text("node");
      JsonValue nodes = asking.ask(Request.get("/nodes?limit=" + NODES_MOST)).json();
      List<Endpoint> others = FallbackNodes.of(answering, nodes.get("items").items(), asked);
      if (others.stream().anyMatch(Endpoint::secure)) {
        asking.tls(); // fails if the caller has a token but no certificate to pin
      }
      know(others);
    } catch (Failure unknown) {
      // Keep the current endpoints.
    }
  }

  private synchronized void know(List<Endpoint> others) {
    Map<Endpoint, Endpoint> all = new LinkedHashMap<>();
    all.put(current().address(), current());
    named.forEach(endpoint -> all.putIfAbsent(endpoint.address(), endpoint));
    others.forEach(endpoint -> all.putIfAbsent(endpoint.address(), endpoint));
    endpoints = List.copyOf(all.values());
    current = 0;
  }

  /**
   * Sends a request, failing over to other nodes. Error responses are returned, not thrown.
   *
   * @throws Failure if no node responds
   */
  public Response ask(Request request) {
    return ask(request, endpoints.size());
  }

  /** Sends a request to the current node, without failover. */
  public Response askHere(Request request) {
    return ask(request, 1);
  }

  private Response ask(Request request, int tries) {
    long deadline = nanoTime.getAsLong() + timeout.toNanos();
    while (true) {
      List<String> failures = new ArrayList<>();
      Optional<Response> answer = askEach(request, tries, failures);
      if (answer.isPresent()) {
        return answer.get();
      }
      awaitSuccessor(failures, deadline);
    }
  }

  private Optional<Response> askEach(Request request, int tries, List<String> failures) {
    for (int i = 0; i < tries; i++) {
      Endpoint endpoint = current();
      try {
        return Optional.of(patiently(request));
      } catch (NotSent nothingHappened) {
        failures.add(endpoint + ": " + nothingHappened.getMessage());
      } catch (IOException unknown) {
        if (!request.repeatable()) {
          throw new Failure(
              Failure.UNREACHED,
              "unknown",
              endpoint + " did not respond: the request may or may not have been carried out",
              "check with 'mosq show ID' before retrying" + maybeSecure(endpoint));
        }
        failures.add(endpoint + ": " + reason(unknown));
      }
      if (tries > 1) {
        next();
      }
    }
    return Optional.empty();
  }

  /**
   * Pauses before a retry if a local node appears to be restarting, that is, its process is alive
   * but not listening.
   *
   * @throws Failure if no node is restarting or the deadline has passed
   */
  private void awaitSuccessor(List<String> failures, long deadline) {
    boolean comes =
        named.stream().anyMatch(endpoint -> endpoint.node() != null)
            && (keys.running().stream().anyMatch(RunNote::alive) || isMetAgain());
    if (!comes || nanoTime.getAsLong() > deadline) {
      throw unreached(failures);
    }
    pause(PAUSE_MILLIS);
  }

  /** Logs in to the local multi-user node again and adopts its address. Returns true on success. */
  private synchronized boolean isMetAgain() {
    Optional<Pass> pass = found == Found.MACHINE ? keys.anotherPass() : Optional.empty();
    pass.ifPresent(
        given -> {
          endpoints = List.of(of(given));
          current = 0;
        });
    return pass.isPresent();
  }

  /**
   * Retries until the timeout while the node reports that it is busy. A read that fails because the
   * job's home is unreachable is not retried, since the outage may be long.
   */
  private Response patiently(Request request) throws IOException {
    long deadline = nanoTime.getAsLong() + timeout.toNanos();
    boolean isKnownAnew = false;
    while (true) {
      Response answer = exchange(current(), request);
      if (found == Found.MACHINE && answer.status() == UNAUTHORISED && !isKnownAnew) {
        isKnownAnew = keys.anotherPass().isPresent(); // the cluster key may have been rotated
        if (isKnownAnew) {
          continue;
        }
      }
      if (found == Found.GUESSED && answer.status() == UNAUTHORISED) {
        throw new Failure(
            Failure.REFUSED,
            "unauthorised",
            "you have no node running here, and the node at "
                + current()
                + " has a different cluster key",
            "run 'mosixd start' to start your own node, or ask that node's owner to run 'moskey"
                + " invite'");
      }
      boolean busy =
          (answer.status() == 503 || answer.status() == 429)
              && answer.header("retry-after") != null;
      boolean known = busy && request.isQuestion() && answer.isAway();
      if (!busy || known || nanoTime.getAsLong() > deadline) {
        return answer;
      }
      pause(Math.clamp(answer.number("retry-after", 1) * 1000, PAUSE_MILLIS, 5_000));
    }
  }

  /**
   * Submits a job. If the outcome is unknown, retries only with the same home, which deduplicates
   * the request by its idempotency key.
   */
  public Response submit(Request request) {
    return submit(request, null);
  }

  /** After a redirect, pins the submission to that home, whichever node forwards it. */
  private Response submit(Request request, String home) {
    Response answer = give(home == null ? request : request.withQuery("home=" + home), home);
    return answer.status() == ELSEWHERE ? submit(request, answer.json().text("home")) : answer;
  }

  private Response give(Request request, String home) {
    long deadline = nanoTime.getAsLong() + timeout.toNanos();
    while (true) {
      List<String> failures = new ArrayList<>();
      Optional<Response> answer = giveToFirst(request, home, failures);
      if (answer.isPresent()) {
        return answer.get();
      }
      awaitSuccessor(failures, deadline);
    }
  }

  private Optional<Response> giveToFirst(Request request, String home, List<String> failures) {
    for (int i = 0; i < endpoints.size(); i++) {
      Endpoint endpoint = current();
      try {
        Response answer = patiently(request);
        if (home != null && answer.isAway()) {
          throw untold(request, home, null, "");
        }
        return Optional.of(answer);
      } catch (NotSent nothingHappened) {
        failures.add(endpoint + ": " + nothingHappened.getMessage());
        next();
      } catch (IOException unknown) {
        return Optional.of(submitAgain(request, endpoint, home));
      }
    }
    return Optional.empty();
  }

  private Response submitAgain(Request request, Endpoint first, String home) {
    long deadline = nanoTime.getAsLong() + timeout.toNanos();
    while (nanoTime.getAsLong() < deadline) {
      for (Endpoint endpoint : endpoints) {
        boolean asIs = home != null || endpoint.equals(first);
        if (!asIs && first.node() == null) {
          continue;
        }
        try {
          Response answer =
              exchange(endpoint, asIs ? request : request.withQuery("home=" + first.node()));
          if (answer.status() < 500) {
            return answer;
          }
        } catch (IOException stillUnknown) {
          // Retry in the next round.
        }
      }
      pause(PAUSE_MILLIS);
    }
    throw untold(request, home, first.toString(), maybeSecure(first));
  }

  /**
   * Reports a submission whose outcome is unknown. The hint names the home, because a node that
   * stores no jobs could redirect a second submission to a different one.
   */
  private static Failure untold(Request request, String home, String asked, String more) {
    return new Failure(
        Failure.UNREACHED,
        "unknown",
        (home == null ? asked : home)
            + " did not respond: the job may or may not have been accepted",
        "submit again with --key "
            + request.headers().get("Idempotency-Key")
            + (home == null
                ? " to the same node"
                : " to " + home + " directly once it is reachable")
            + "; the key prevents a duplicate job"
            + more);
  }

  private static void pause(long millis) {
    try {
      // sleeps because the node requested a delay or is restarting
      Thread.sleep(millis);
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
      throw Failure.refused("interrupted", null);
    }
  }

  /** The connection failed before anything was sent. */
  private static final class NotSent extends IOException {
    private static final long serialVersionUID = 1L;

    NotSent(String message) {
      super(message);
    }
  }

  private Response exchange(Endpoint endpoint, Request request) throws IOException {
    IOException unknown = null;
    if (isKept(endpoint, request)) {
      try {
        return connection.exchange(request, keys.token(), timeout);
      } catch (java.net.SocketTimeoutException tooSlow) {
        throw tooSlow;
      } catch (IOException closed) {
        // The node may have just closed the idle connection. Retry on a new one.
        unknown = closed;
      }
    }
    close();
    try {
      connection = connect(endpoint);
    } catch (IOException failed) {
      throw unknown == null ? new NotSent(reason(failed)) : unknown;
    }
    try {
      return connection.exchange(request, keys.token(), timeout);
    } catch (SSLException failed) {
      if (hasAnotherKey(failed)) {
        throw new Failure(
            Failure.UNREACHED,
            "other_key",
            endpoint
                + " belongs to another cluster: its key differs from the one in "
                + keys.directory().path(),
            "run 'moskey invite' on that node, then run the printed 'moskey join' command here");
      }
      throw unknown == null ? new NotSent(reason(failed)) : unknown;
    }
  }

  /**
   * True if the request is safe to resend and {@link #connection} is open to the endpoint. Takes a
   * connection from the pool if necessary.
   */
  private boolean isKept(Endpoint endpoint, Request request) {
    if (!request.repeatable() && !request.isKeyed()) {
      return false;
    }
    if (connection == null) {
      connection = ConnectionPool.SHARED.take(endpoint, keys.token());
    }
    return connection != null
        && connection.usable()
        && connection.to().equals(endpoint.address())
        && connection.isOpen();
  }

  /**
   * Opens a streaming response from {@link #current} on a dedicated connection.
   *
   * @param silence how long the stream may be idle before the connection is considered broken
   * @throws IOException if the node is unreachable; reads from the stream throw it too
   * @throws Failure if the node returns an error
   */
  public InputStream receive(Request request, Duration silence) throws IOException {
    return open().receive(request, keys.token(), silence);
  }

  /**
   * Opens a streaming request to {@link #current} on a dedicated connection.
   *
   * @throws IOException if the node is unreachable; writes to the stream throw it too
   */
  public ChunkedOutput send(Request request) throws IOException {
    return open().send(request, keys.token());
  }

  /**
   * Streams a PUT body to a path under {@code /mosey/v1} of {@link #current}, on a dedicated
   * connection.
   *
   * @param length the number of bytes to send
   * @throws IOException if the body cannot be read or the node is unreachable
   */
  public Response upload(String path, InputStream body, long length) throws IOException {
    Request request = Request.put(path, length).patient(UPLOAD_PATIENCE);
    try (HttpConnection own = open()) {
      return own.upload(request, keys.token(), timeout, body, length);
    }
  }

  private HttpConnection open() throws IOException {
    return connect(current());
  }

  private HttpConnection connect(Endpoint endpoint) throws IOException {
    if (found != Found.SAID && keys.token() != null && PortOwner.isSomebodyElses(endpoint.port())) {
      throw new Failure(
          Failure.UNREACHED,
          "unreached",
          "you have no node running, and " + endpoint + " belongs to another user",
          "run 'mosixd start', or use --node "
              + endpoint
              + " if you trust that node with your cluster key");
    }
    return HttpConnection.open(endpoint.address(), endpoint.secure() ? tls() : null);
  }

  /** Advances {@link #current} to the next of the {@link #endpoints}. */
  public synchronized void next() {
    current = (current + 1) % endpoints.size();
  }

  private SSLSocketFactory tls() {
    if (tls == null) {
      tls = keys.tls();
    }
    return tls;
  }

  private static String reason(IOException failure) {
    return switch (failure) {
      case java.net.ConnectException refused -> "connection refused";
      case java.net.SocketTimeoutException late -> "timed out";
      case java.net.UnknownHostException unknown -> "unknown host";
      case SSLException other -> "TLS handshake failed";
      case IOException other -> other.getMessage() == null ? "connection lost" : other.getMessage();
    };
  }

  /** Suggests HTTPS, because an HTTPS-only node looks unreachable to a plain HTTP client. */
  private static String maybeSecure(Endpoint endpoint) {
    boolean loopback = endpoint.host().startsWith("127.") || endpoint.host().equals("localhost");
    return endpoint.secure() || loopback
        ? ""
        : "; or try https://" + endpoint.authority() + ", since remote nodes use HTTPS";
  }

  /** True if the handshake failed because the node's certificate is not the pinned one. */
  private static boolean hasAnotherKey(SSLException failure) {
    Throwable cause = failure;
    while (cause != null && !(cause instanceof CertificateException)) {
      cause = cause.getCause();
    }
    return cause != null;
  }

  private Failure unreached(List<String> failures) {
    boolean own = endpoints.size() == 1 && endpoints.getFirst().toString().equals(USUAL);
    return new Failure(
        Failure.UNREACHED,
        "unreached",
        "no node is reachable (" + String.join("; ", failures) + ")",
        own
            ? "run 'mosixd start' to start a node here, or use --node URL"
            : "run 'mosixd status' to list your nodes on this machine" + maybeSecure(current()));
  }

  @Override
  public void close() {
    if (connection != null) {
      ConnectionPool.SHARED.keep(connection, keys.token());
      connection = null;
    }
  }
}
