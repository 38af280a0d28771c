package dev.mosey.tools.client;

import dev.mosey.protocol.key.Pass;
import dev.mosey.protocol.key.RunNote;
import dev.mosey.protocol.key.SystemService;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.TimeFactor;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.json.JsonValue;
import java.io.IOException;
import java.io.InputStream;
import java.security.cert.CertificateException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSocketFactory;

/**
 * HTTP client for the node API. The target is the first of: {@code --node}, {@code MOSEY_NODE}, the
 * caller's running nodes, the local multi-user node and the default address. Requests fail over to
 * the next node, unless they concern one specific node.
 */
public final class Client implements AutoCloseable {
  private static final String DEFAULT_URL = "http://127.0.0.1:7626";
  private static final long TIMEOUT_SECONDS = TimeFactor.scale(30);
  private static final long RETRY_DELAY_MILLIS = 300;

  /** Extra time for the node to write an upload to disk after the last byte arrives. */
  private static final Duration UPLOAD_EXTRA_TIMEOUT = TimeFactor.scale(Duration.ofMinutes(5));

  private static final int UNAUTHORISED = 401;

  /** How many nodes to list when looking for fallback nodes. */
  private static final int LISTED_NODES_MAX = 500;

  /** The status with which a node that stores no jobs redirects to a home. */
  private static final int TEMPORARY_REDIRECT = 307;

  private final CallerKeys keys;
  private final List<Endpoint> configuredEndpoints;
  private volatile List<Endpoint> endpoints;

  /** How the endpoints were determined. */
  private enum EndpointSource {
    /** Specified by the caller, or one of the caller's running nodes. */
    CONFIGURED,
    /** The local multi-user node, to which the caller has logged in. */
    MULTI_USER_NODE,
    /** The default address, because no node was found. */
    DEFAULT_ADDRESS
  }

  private final EndpointSource endpointSource;

  private final Duration timeout;
  private final LongSupplier nanoTime = System::nanoTime;
  private SSLSocketFactory socketFactory;
  private HttpConnection connection;
  private int currentIndex;

  /** The limit of the current call of {@link #until}, or null. */
  private Deadline overallDeadline;

  private record Deadline(long nanos, Supplier<Failure> failure) {}

  private Client(
      CallerKeys keys, List<Endpoint> endpoints, EndpointSource endpointSource, Duration timeout) {
    this.keys = keys;
    this.configuredEndpoints = endpoints;
    this.endpoints = endpoints;
    this.endpointSource = endpointSource;
    this.timeout = timeout;
  }

  /**
   * Creates a client and selects its endpoints, without sending an HTTP request.
   *
   * @param node the value of {@code --node}, or null
   * @param keys the caller's keys
   */
  public static Client of(Caller caller, String node, CallerKeys keys) {
    return of(caller, node, keys, DEFAULT_URL);
  }

  /** Creates a client with a different default address. */
  static Client of(Caller caller, String node, CallerKeys keys, String defaultUrl) {
    String urls = node != null ? node : caller.variable("MOSEY_NODE");
    keys.fallBackToHost(urls != null);
    List<Endpoint> endpoints = new ArrayList<>();
    if (urls != null) {
      for (String url : urls.split(",")) {
        if (!url.isBlank()) {
          endpoints.add(Endpoint.parse(url.strip(), /* node= */ null));
        }
      }
      if (endpoints.isEmpty()) {
        throw Failure.usage(
            (node != null ? "--node" : "MOSEY_NODE") + " contains no node address: '" + urls + "'",
            "use a URL such as http://127.0.0.1:7626; 'mosixd status' lists your nodes");
      }
    } else {
      List<RunNote> localNodes = keys.reachableNodes();
      if (localNodes.isEmpty()) {
        keys.fallBackToService();
        localNodes = keys.reachableNodes();
      }
      for (RunNote note : localNodes) {
        endpoints.add(Endpoint.parse(note.nearest(), note.name()));
      }
    }
    EndpointSource endpointSource = EndpointSource.CONFIGURED;
    if (endpoints.isEmpty()) {
      Optional<Pass> credential = keys.login();
      endpointSource =
          credential.isPresent() ? EndpointSource.MULTI_USER_NODE : EndpointSource.DEFAULT_ADDRESS;
      endpoints.add(
          credential
              .map(Client::endpointOf)
              .orElseGet(() -> Endpoint.parse(defaultUrl, /* node= */ null)));
    }
    return new Client(keys, endpoints, endpointSource, timeout(caller));
  }

  private static Endpoint endpointOf(Pass credential) {
    return Endpoint.parse(credential.url(), credential.node());
  }

  private static Duration timeout(Caller caller) {
    String value = caller.variable("MOSEY_TIMEOUT");
    try {
      return Duration.ofSeconds(
          value == null ? TIMEOUT_SECONDS : Math.max(1, Long.parseLong(value)));
    } catch (NumberFormatException e) {
      throw Failure.usage(
          "invalid value '" + value + "' for MOSEY_TIMEOUT: expected a number of seconds",
          /* hint= */ null);
    }
  }

  /** Returns a copy for use by another thread, starting at the current endpoint. */
  public synchronized Client copy() {
    Client copy = new Client(keys, endpoints, endpointSource, timeout);
    copy.currentIndex = currentIndex;
    return copy;
  }

  /** Returns all endpoints in failover order. */
  public List<Endpoint> endpoints() {
    return endpoints;
  }

  /** Returns the endpoint that the next request tries first. */
  public synchronized Endpoint current() {
    return endpoints.get(currentIndex);
  }

  /**
   * Adds other cluster nodes as fallbacks for the configured endpoints. May run while another
   * thread uses this client.
   */
  public void discoverFallbackNodes() {
    Endpoint queriedEndpoint = current();
    try (Client discoveryClient =
        new Client(keys, List.of(queriedEndpoint), endpointSource, timeout)) {
      String respondingNode = discoveryClient.execute(Request.get("/status")).json().text("node");
      JsonValue nodes =
          discoveryClient.execute(Request.get("/nodes?limit=" + LISTED_NODES_MAX)).json();
      List<Endpoint> fallbacks =
          FallbackNodes.select(respondingNode, nodes.get("items").items(), queriedEndpoint);
      if (fallbacks.stream().anyMatch(Endpoint::secure)) {
        discoveryClient
            .socketFactory(); // fails if the caller has a token but no certificate to pin
      }
      setFallbacks(fallbacks);
    } catch (Failure e) {
      // Keep the current endpoints.
    }
  }

  private synchronized void setFallbacks(List<Endpoint> fallbacks) {
    Map<Endpoint, Endpoint> endpointsByAddress = new LinkedHashMap<>();
    endpointsByAddress.put(current().address(), current());
    configuredEndpoints.forEach(
        endpoint -> endpointsByAddress.putIfAbsent(endpoint.address(), endpoint));
    fallbacks.forEach(endpoint -> endpointsByAddress.putIfAbsent(endpoint.address(), endpoint));
    endpoints = List.copyOf(endpointsByAddress.values());
    currentIndex = 0;
  }

  /**
   * Sends a request, failing over to other nodes. Error responses are returned, not thrown.
   *
   * @throws Failure if no node responds
   */
  public Response execute(Request request) {
    return execute(request, endpoints.size());
  }

  /**
   * Runs an action whose requests, retries and waits for a restart all end at a deadline.
   *
   * @param deadlineNanos a value of {@link System#nanoTime}
   * @param expired creates the failure that is then thrown
   */
  public <T> T until(long deadlineNanos, Supplier<Failure> expired, Supplier<T> action) {
    overallDeadline = new Deadline(deadlineNanos, expired);
    try {
      return action.get();
    } finally {
      overallDeadline = null;
    }
  }

  /** Shortens a wait to the overall deadline, or throws if that has passed. */
  private Duration limited(Duration wait) {
    if (overallDeadline == null) {
      return wait;
    }
    Duration remaining = Duration.ofNanos(overallDeadline.nanos() - nanoTime.getAsLong());
    if (!remaining.isPositive()) {
      throw overallDeadline.failure().get();
    }
    return Collections.min(List.of(wait, remaining.plusMillis(1)));
  }

  /** Sends a request to the current node, without failover. */
  public Response executeOnCurrent(Request request) {
    return execute(request, 1);
  }

  private Response execute(Request request, int endpointCount) {
    awaitPlannedRestart();
    long deadline = nanoTime.getAsLong() + timeout.toNanos();
    while (true) {
      List<String> failures = new ArrayList<>();
      Optional<Response> response = tryEndpoints(request, endpointCount, failures);
      if (response.isPresent()) {
        return response.get();
      }
      awaitRestart(failures, deadline);
    }
  }

  private Optional<Response> tryEndpoints(
      Request request, int endpointCount, List<String> failures) {
    for (int i = 0; i < endpointCount; i++) {
      Endpoint endpoint = current();
      try {
        return Optional.of(exchangeWithRetry(request));
      } catch (NotSentException e) {
        failures.add(endpoint + ": " + e.getMessage());
      } catch (IOException e) {
        if (!request.isIdempotent()) {
          throw new Failure(
              Failure.UNREACHED,
              "unknown",
              endpoint + " did not respond: the request may or may not have been carried out",
              "check with 'mosq show ID' before retrying" + httpsHint(endpoint));
        }
        failures.add(endpoint + ": " + describe(e));
      }
      if (endpointCount > 1) {
        failOver();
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
  private void awaitRestart(List<String> failures, long deadline) {
    boolean isRestarting =
        configuredEndpoints.stream().anyMatch(endpoint -> endpoint.node() != null)
            && (keys.runningNodes().stream().anyMatch(RunNote::alive) || tryLoginAgain());
    if (!awaitPlannedRestart() && (!isRestarting || nanoTime.getAsLong() > deadline)) {
      throw unreachableFailure(failures);
    }
    pause(RETRY_DELAY_MILLIS);
    followLocalNodes();
  }

  /** A node can return with another URL, for example after it has left the loopback interface. */
  private synchronized void followLocalNodes() {
    Map<String, Endpoint> byNode = new HashMap<>();
    if (endpointSource == EndpointSource.CONFIGURED) {
      keys.reachableNodes()
          .forEach(note -> byNode.put(note.name(), Endpoint.parse(note.nearest(), note.name())));
    }
    endpoints =
        endpoints.stream().map(endpoint -> byNode.getOrDefault(endpoint.node(), endpoint)).toList();
  }

  /** True if this client uses local nodes, all of which have announced a restart. */
  public boolean isRestarting() {
    return configuredEndpoints.stream()
        .allMatch(endpoint ->
            endpoint.node() != null
                && keys.isRestarting(
                    endpoint.node(), endpointSource == EndpointSource.MULTI_USER_NODE));
  }

  /**
   * Waits until a restarting node has also rejoined its cluster. Returns true if it had to wait.
   */
  private boolean awaitPlannedRestart() {
    boolean hasWaited = false;
    while (isRestarting()) {
      hasWaited = true;
      pause(RETRY_DELAY_MILLIS);
    }
    return hasWaited;
  }

  /** Logs in to the local multi-user node again and adopts its address. Returns true on success. */
  private synchronized boolean tryLoginAgain() {
    Optional<Pass> credential =
        endpointSource == EndpointSource.MULTI_USER_NODE ? keys.loginAgain() : Optional.empty();
    credential.ifPresent(newCredential -> {
      endpoints = List.of(endpointOf(newCredential));
      currentIndex = 0;
    });
    return credential.isPresent();
  }

  /**
   * Retries until the timeout while the node reports that it is busy. A read that fails because the
   * job's home is unreachable is not retried, since the outage may be long.
   */
  private Response exchangeWithRetry(Request request) throws IOException {
    long deadline = nanoTime.getAsLong() + timeout.toNanos();
    boolean hasRenewedToken = false;
    boolean hasWaited = false;
    while (true) {
      Response response = exchange(current(), request);
      if (endpointSource == EndpointSource.MULTI_USER_NODE
          && response.status() == UNAUTHORISED
          && !hasRenewedToken) {
        hasRenewedToken = keys.loginAgain().isPresent(); // the cluster key may have been rotated
        if (hasRenewedToken) {
          continue;
        }
      }
      if (endpointSource == EndpointSource.DEFAULT_ADDRESS && response.status() == UNAUTHORISED) {
        throw new Failure(
            Failure.REFUSED,
            "unauthorised",
            "you have no node running here, and the node at "
                + current()
                + " has a different cluster key",
            SystemService.isInstalled()
                ? "to open the mosd service to all users, run 'sudo moskey add --shared'; or start"
                    + " your own node with 'mosixd start'"
                : "run 'mosixd start' to start your own node, or ask that node's owner to run"
                    + " 'moskey invite'");
      }
      String restartingNode = response.header("mosey-restarting");
      if (restartingNode != null
          && keys.awaitsRestartOf(restartingNode, /* isFirstWait= */ !hasWaited)) {
        hasWaited = true;
        pause(RETRY_DELAY_MILLIS);
        deadline = nanoTime.getAsLong() + timeout.toNanos();
        continue;
      }
      boolean isBusy =
          (response.status() == 503 || response.status() == 429)
              && response.header("retry-after") != null;
      boolean isFinal = isBusy && request.isReadOnly() && response.isHomeUnreachable();
      if (!isBusy || isFinal || nanoTime.getAsLong() > deadline) {
        return response;
      }
      pause(Math.clamp(response.longHeader("retry-after", 1) * 1000, RETRY_DELAY_MILLIS, 5_000));
    }
  }

  /**
   * Submits a job. If the outcome is unknown, retries only with the same home, which deduplicates
   * the request by its idempotency key.
   */
  public Response submit(Request request) {
    return submit(request, /* home= */ null);
  }

  /** After a redirect, pins the submission to that home, whichever node forwards it. */
  private Response submit(Request request, String home) {
    Response response =
        sendSubmission(home == null ? request : request.withQuery("home=" + home), home);
    return response.status() == TEMPORARY_REDIRECT
        ? submit(request, response.json().text("home"))
        : response;
  }

  private Response sendSubmission(Request request, String home) {
    awaitPlannedRestart();
    long deadline = nanoTime.getAsLong() + timeout.toNanos();
    while (true) {
      List<String> failures = new ArrayList<>();
      Optional<Response> response = submitToFirstReachable(request, home, failures);
      if (response.isPresent()) {
        return response.get();
      }
      awaitRestart(failures, deadline);
    }
  }

  private Optional<Response> submitToFirstReachable(
      Request request, String home, List<String> failures) {
    for (int i = 0; i < endpoints.size(); i++) {
      Endpoint endpoint = current();
      try {
        Response response = exchangeWithRetry(request);
        if (home != null && response.isHomeUnreachable()) {
          throw unknownOutcomeFailure(request, home, /* nodeUrl= */ null, "");
        }
        return Optional.of(response);
      } catch (NotSentException e) {
        failures.add(endpoint + ": " + e.getMessage());
        failOver();
      } catch (IOException e) {
        return Optional.of(retrySubmission(request, endpoint, home));
      }
    }
    return Optional.empty();
  }

  private Response retrySubmission(Request request, Endpoint originalEndpoint, String home) {
    long deadline = nanoTime.getAsLong() + timeout.toNanos();
    while (awaitPlannedRestart() || nanoTime.getAsLong() < deadline) {
      for (Endpoint endpoint : endpoints) {
        boolean sendUnchanged = home != null || endpoint.equals(originalEndpoint);
        if (!sendUnchanged && originalEndpoint.node() == null) {
          continue;
        }
        try {
          Response response =
              exchange(
                  endpoint,
                  sendUnchanged ? request : request.withQuery("home=" + originalEndpoint.node()));
          if (response.status() < 500) {
            return response;
          }
        } catch (IOException e) {
          // Retry in the next round.
        }
      }
      pause(RETRY_DELAY_MILLIS);
    }
    throw unknownOutcomeFailure(
        request, home, originalEndpoint.toString(), httpsHint(originalEndpoint));
  }

  /**
   * Reports a submission whose outcome is unknown. The hint names the home, because a node that
   * stores no jobs could redirect a second submission to a different one.
   */
  private static Failure unknownOutcomeFailure(
      Request request, String home, String nodeUrl, String hintSuffix) {
    return new Failure(
        Failure.UNREACHED,
        "unknown",
        (home == null ? nodeUrl : home)
            + " did not respond: the job may or may not have been accepted",
        "submit again with --key "
            + request.headers().get("Idempotency-Key")
            + (home == null
                ? " to the same node"
                : " to " + home + " directly once it is reachable")
            + "; the key prevents a duplicate job"
            + hintSuffix);
  }

  private void pause(long millis) {
    try {
      // sleeps because the node requested a delay or is restarting
      Thread.sleep(limited(Duration.ofMillis(millis)));
      limited(Duration.ZERO);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw Failure.refused("interrupted", /* hint= */ null);
    }
  }

  /** The connection failed before anything was sent. */
  private static final class NotSentException extends IOException {
    private static final long serialVersionUID = 1L;

    NotSentException(String message) {
      super(message);
    }
  }

  private Response exchange(Endpoint endpoint, Request request) throws IOException {
    IOException firstFailure = null;
    if (canReuseConnection(endpoint, request)) {
      try {
        return exchangeOnConnection(request);
      } catch (java.net.SocketTimeoutException e) {
        throw e;
      } catch (IOException e) {
        // The node may have just closed the idle connection. Retry on a new one.
        firstFailure = e;
      }
    }
    close();
    try {
      connection = connect(endpoint);
    } catch (IOException e) {
      throw firstFailure == null ? new NotSentException(describe(e)) : firstFailure;
    }
    try {
      return exchangeOnConnection(request);
    } catch (SSLException e) {
      if (isKeyMismatch(e)) {
        throw new Failure(
            Failure.UNREACHED,
            "other_key",
            endpoint
                + " belongs to another cluster: its key differs from the one in "
                + keys.directory().path(),
            "run 'moskey invite' on that node, then run the printed 'moskey join' command here");
      }
      throw firstFailure == null ? new NotSentException(describe(e)) : firstFailure;
    }
  }

  private Response exchangeOnConnection(Request request) throws IOException {
    try {
      return connection.exchange(
          request.withExtraTimeout(Duration.ZERO),
          keys.token(),
          limited(timeout.plus(request.extraTimeout())));
    } catch (java.net.SocketTimeoutException e) {
      limited(Duration.ZERO);
      throw e;
    }
  }

  /**
   * True if the request is safe to resend and {@link #connection} is open to the endpoint. Takes a
   * connection from the pool if necessary.
   */
  private boolean canReuseConnection(Endpoint endpoint, Request request) {
    if (!request.isIdempotent() && !request.hasIdempotencyKey()) {
      return false;
    }
    if (connection == null) {
      connection = ConnectionPool.SHARED.take(endpoint, keys.token());
    }
    return connection != null
        && connection.isReusable()
        && connection.endpoint().equals(endpoint.address())
        && connection.isOpen();
  }

  /**
   * Opens a streaming response from the current endpoint on a dedicated connection.
   *
   * @param idleTimeout how long the stream may be idle before the connection is considered broken
   * @throws IOException if the node is unreachable; reads from the stream throw it too
   * @throws Failure if the node returns an error
   */
  public InputStream openResponseStream(Request request, Duration idleTimeout) throws IOException {
    return reuseOrOpen().openResponseStream(request, keys.token(), idleTimeout);
  }

  /**
   * Opens a streaming request to the current endpoint on a dedicated connection.
   *
   * @throws IOException if the node is unreachable; writes to the stream throw it too
   */
  public ChunkedOutput openRequestStream(Request request) throws IOException {
    return reuseOrOpen().openRequestStream(request, keys.token());
  }

  /**
   * Streams a PUT body to a path under {@code /mosey/v1} of the current endpoint, on a dedicated
   * connection.
   *
   * @param length the number of bytes to send
   * @throws IOException if the body cannot be read or the node is unreachable
   */
  public Response upload(String path, InputStream body, long length) throws IOException {
    Request request = Request.put(path, length).withExtraTimeout(UPLOAD_EXTRA_TIMEOUT);
    try (HttpConnection uploadConnection = open()) {
      return uploadConnection.upload(request, keys.token(), timeout, body, length);
    }
  }

  private HttpConnection reuseOrOpen() throws IOException {
    HttpConnection idle = ConnectionPool.SHARED.take(current(), keys.token());
    if (idle != null && idle.isOpen()) {
      return idle;
    }
    if (idle != null) {
      idle.close();
    }
    return open();
  }

  private HttpConnection open() throws IOException {
    return connect(current());
  }

  private HttpConnection connect(Endpoint endpoint) throws IOException {
    if (endpointSource != EndpointSource.CONFIGURED
        && keys.token() != null
        && PortOwner.isOwnedByOtherUser(endpoint.port())) {
      throw new Failure(
          Failure.UNREACHED,
          "unreached",
          "you have no node running, and " + endpoint + " belongs to another user",
          "run 'mosixd start', or use --node "
              + endpoint
              + " if you trust that node with your cluster key");
    }
    return HttpConnection.open(endpoint.address(), endpoint.secure() ? socketFactory() : null);
  }

  /** Switches to the next endpoint, wrapping around after the last one. */
  public synchronized void failOver() {
    currentIndex = (currentIndex + 1) % endpoints.size();
  }

  private SSLSocketFactory socketFactory() {
    if (socketFactory == null) {
      socketFactory = keys.tlsSocketFactory();
    }
    return socketFactory;
  }

  private static String describe(IOException failure) {
    return switch (failure) {
      case java.net.ConnectException e -> "connection refused";
      case java.net.SocketTimeoutException e -> "timed out";
      case java.net.UnknownHostException e -> "unknown host";
      case SSLException e -> "TLS handshake failed";
      case IOException e -> e.getMessage() == null ? "connection lost" : e.getMessage();
    };
  }

  /** Suggests HTTPS, because an HTTPS-only node looks unreachable to a plain HTTP client. */
  private static String httpsHint(Endpoint endpoint) {
    boolean loopback = endpoint.host().startsWith("127.") || endpoint.host().equals("localhost");
    return endpoint.secure() || loopback
        ? ""
        : "; or try https://" + endpoint.authority() + ", since remote nodes use HTTPS";
  }

  /** True if the handshake failed because the node's certificate is not the pinned one. */
  private static boolean isKeyMismatch(SSLException failure) {
    Throwable cause = failure;
    while (cause != null && !(cause instanceof CertificateException)) {
      cause = cause.getCause();
    }
    return cause != null;
  }

  private Failure unreachableFailure(List<String> failures) {
    boolean isDefaultAddress =
        endpoints.size() == 1 && endpoints.getFirst().toString().equals(DEFAULT_URL);
    return new Failure(
        Failure.UNREACHED,
        "unreached",
        "no node is reachable (" + String.join("; ", failures) + ")",
        isDefaultAddress
            ? "run '"
                + (SystemService.isInstalled() ? "sudo " : "")
                + "mosixd start' to start a node here, or use --node URL"
            : "run 'mosixd status' to list your nodes on this machine" + httpsHint(current()));
  }

  @Override
  public void close() {
    if (connection != null) {
      ConnectionPool.SHARED.release(connection, keys.token());
      connection = null;
    }
  }
}
