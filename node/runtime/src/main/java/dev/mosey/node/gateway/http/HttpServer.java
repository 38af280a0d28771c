package dev.mosey.node.gateway.http;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.node.admission.SpecBuilder;
import dev.mosey.node.gateway.auth.AccessCheck;
import dev.mosey.node.gateway.auth.Authenticator;
import dev.mosey.node.gateway.metrics.RequestTimer;
import dev.mosey.node.gateway.submit.StreamingSubmit;
import dev.mosey.node.query.RestartNotices;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.OutputPart;
import dev.mosey.node.route.Requester;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.RoutePattern;
import dev.mosey.node.route.Transfer;
import dev.mosey.policy.right.Principal;
import dev.mosey.protocol.api.Problem;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.option.TimeFactor;
import java.io.ByteArrayOutputStream;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiFunction;
import java.util.function.BiPredicate;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.http.javadsl.ConnectionContext;
import org.apache.pekko.http.javadsl.Http;
import org.apache.pekko.http.javadsl.ServerBinding;
import org.apache.pekko.http.javadsl.ServerBuilder;
import org.apache.pekko.http.javadsl.model.AttributeKeys;
import org.apache.pekko.http.javadsl.model.ContentType;
import org.apache.pekko.http.javadsl.model.ContentTypes;
import org.apache.pekko.http.javadsl.model.HttpEntities;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpHeader;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.model.MediaTypes;
import org.apache.pekko.http.javadsl.model.RemoteAddress;
import org.apache.pekko.http.javadsl.model.StatusCodes;
import org.apache.pekko.http.javadsl.model.headers.RawHeader;
import org.apache.pekko.http.javadsl.model.headers.TimeoutAccess;
import org.apache.pekko.http.scaladsl.model.IllegalUriException;
import org.apache.pekko.japi.function.Creator;
import org.apache.pekko.japi.function.Function;
import org.apache.pekko.stream.javadsl.StreamConverters;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the node's single HTTP port: the Mosey API, Pekko Management routes, health checks and
 * metrics. Converts HTTP requests to {@link ApiRequest}s and the responses back. Every error is
 * returned as problem+json with a one-line message.
 */
public final class HttpServer {
  private static final Logger LOG = LoggerFactory.getLogger(HttpServer.class);
  private static final String PREFIX = "/mosey/v1";
  private static final String MANAGEMENT_PREFIX = "/cluster/";
  private static final int HEADER_LENGTH_MAX = 200;

  /** Longer than {@code pekko.http.server.idle-timeout}, which closes abandoned connections. */
  public static final Duration READ_TIMEOUT = TimeFactor.scale(Duration.ofMinutes(3));

  private static final ContentType PROBLEM_JSON =
      MediaTypes.applicationWithFixedCharset(
              "problem+json", org.apache.pekko.http.javadsl.model.HttpCharsets.UTF_8)
          .toContentType();

  /**
   * Limits for request bodies.
   *
   * @param bodyBytesMax the maximum body size, except for blobs
   * @param bodyTimeout how long to wait for more data of a body
   */
  public record Settings(long bodyBytesMax, Duration bodyTimeout) {}

  /**
   * The handlers to which the server dispatches.
   *
   * @param api the routes under {@code /mosey/v1}
   * @param access authorizes API requests
   * @param timer measures the duration of API requests
   * @param uploads receives blobs
   * @param attachedApi serves the streams of attached programs
   * @param monitoring serves a monitoring endpoint
   * @param webPage the web page
   * @param events opens an event stream after the client's last event ID, which may be null
   * @param management the Pekko Management routes
   * @param isRetryFutile tests whether a 503 response must not invite the client to retry
   * @param restarts knows the other nodes that are about to return
   */
  public record Routes(
      Api api,
      AccessCheck access,
      RequestTimer timer,
      Uploads uploads,
      AttachedApi attachedApi,
      Function<MonitoringEndpoint, CompletionStage<HttpResponse>> monitoring,
      WebPage webPage,
      BiFunction<Principal, String, CompletionStage<HttpResponse>> events,
      Function<HttpRequest, CompletionStage<HttpResponse>> management,
      BiPredicate<ApiRequest, ApiResponse> isRetryFutile,
      RestartNotices restarts) {}

  private final ActorSystem<?> system;
  private final Settings settings;
  private final Authenticator authenticator;
  private final String defaultUser;
  private final Routes routes;

  public HttpServer(
      ActorSystem<?> system,
      Settings settings,
      Authenticator authenticator,
      String defaultUser,
      Routes routes) {
    this.system = system;
    this.settings = settings;
    this.authenticator = authenticator;
    this.defaultUser = defaultUser;
    this.routes = routes;
  }

  /**
   * Binds the port, and fails if it is in use. {@code tls} is called for each connection; null
   * means plain HTTP.
   */
  public CompletionStage<ServerBinding> bind(String host, int port, Supplier<SSLContext> tls) {
    ServerBuilder server = Http.get(system).newServerAt(host, port);
    return (tls == null
            ? server
            : server.enableHttps(ConnectionContext.httpsServer(sslEngineFactory(tls))))
        .bind(this::serve);
  }

  /** Returns true if the path may be read without a token. */
  public static boolean isAnonymousPath(String path) {
    return MonitoringEndpoint.at(path).isPresent()
        || WebPage.handles(path)
        || path.equals("/cluster/members")
        || path.startsWith("/cluster/members/");
  }

  /** Describes the web page and the monitoring endpoints, by path, for the OpenAPI document. */
  public static Map<String, String> describeAnonymousPaths() {
    Map<String, String> descriptions = new HashMap<>();
    descriptions.put("/", "Web page with the live cluster status; open /#token=TOKEN in a browser");
    for (MonitoringEndpoint endpoint : MonitoringEndpoint.values()) {
      descriptions.put(endpoint.path(), endpoint.description());
    }
    return descriptions;
  }

  private static Creator<SSLEngine> sslEngineFactory(Supplier<SSLContext> tls) {
    return () -> {
      SSLEngine engine = tls.get().createSSLEngine();
      engine.setUseClientMode(false);
      return engine;
    };
  }

  private CompletionStage<HttpResponse> serve(HttpRequest request) {
    try {
      return route(request)
          .exceptionally(HttpServer::errorResponse)
          .thenApply(httpResponse ->
              Compression.maybeCompress(httpResponse, header(request, "Accept-Encoding")));
    } catch (Exception e) {
      request.discardEntityBytes(system);
      return completedStage(errorResponse(e));
    }
  }

  private CompletionStage<HttpResponse> route(HttpRequest request) throws Exception {
    String path = request.getUri().path();
    String method = request.method().value();
    Optional<Principal> authenticatedPrincipal =
        authenticator.authenticate(
            method,
            path,
            header(request, "Authorization"),
            header(request, "Host"),
            header(request, "Origin"));
    Optional<MonitoringEndpoint> endpoint = MonitoringEndpoint.at(path);
    if (endpoint.isPresent()) {
      requireReadMethod(method, path);
      request.discardEntityBytes(system);
      return routes.monitoring().apply(endpoint.get());
    }
    if (WebPage.handles(path)) {
      requireReadMethod(method, path);
      request.discardEntityBytes(system);
      return completedStage(routes.webPage().response(path, header(request, "If-None-Match")));
    }
    if (path.startsWith(MANAGEMENT_PREFIX)) {
      requireReadMethod(method, path);
      return routes.management().apply(request);
    }
    if (!path.startsWith(PREFIX + "/")) {
      throw noSuchRoute(path);
    }
    Principal principal =
        effectivePrincipal(
            authenticatedPrincipal.orElseThrow(), validatedHeader(request, "Mosey-User"));
    Requester requester = new Requester(principal, remoteAddress(request));
    if (path.equals(PREFIX + "/blobs") || path.startsWith(PREFIX + "/blobs/")) {
      return routes.uploads().serve(request, path.substring(PREFIX.length()));
    }
    return serveRoute(requester, request, path);
  }

  private CompletionStage<HttpResponse> serveRoute(
      Requester requester, HttpRequest request, String path) throws Exception {
    // Only the exact method and path open a stream: a HEAD request or a trailing slash does not.
    List<String> segments = Arrays.asList(path.substring(PREFIX.length() + 1).split("/", -1));
    Transfer transfer = transferOf(request.method().value(), segments);
    if (transfer == Transfer.EVENT_STREAM) {
      request.discardEntityBytes(system);
      return routes.events().apply(requester.principal(), header(request, "Last-Event-ID"));
    }
    if (transfer == Transfer.ATTACHED_STREAM) {
      return routes
          .access()
          .authorizeStream(requester, parse(requester, request, path, null))
          .thenCompose(authorizedRequest -> routes.attachedApi().serve(request, authorizedRequest));
    }
    checkContentType(request);
    if (transfer == Transfer.LARGE_SUBMIT && mayBeLarge(request)) {
      return routes
          .uploads()
          .readSubmit(request, settings.bodyBytesMax())
          .thenCompose(submission -> submit(requester, request, path, submission));
    }
    return readBody(request)
        .thenCompose(body -> serveApi(requester, parse(requester, request, path, body)));
  }

  private Transfer transferOf(String method, List<String> path) {
    return routes.api().findRoute(method, path).map(Route::transfer).orElse(Transfer.JSON);
  }

  /** A holder of the cluster key may act as any user. All other principals act as themselves. */
  private Principal effectivePrincipal(Principal authenticatedPrincipal, String requestedUser) {
    return authenticatedPrincipal.hasClusterKey()
        ? Principal.withClusterKey(requestedUser == null ? defaultUser : requestedUser)
        : authenticatedPrincipal;
  }

  private boolean mayBeLarge(HttpRequest request) {
    return !(request.entity() instanceof HttpEntity.Strict)
        && request.entity().getContentLengthOption().orElse(Long.MAX_VALUE)
            > settings.bodyBytesMax();
  }

  private CompletionStage<HttpResponse> submit(
      Requester requester, HttpRequest request, String path, StreamingSubmit.Result submission) {
    if (submission == null) {
      throw tooLarge();
    }
    ApiRequest apiRequest = parse(requester, request, path, submission.body());
    routes.api().checkQuery(apiRequest);
    return submission.taskList() == null
        ? serveApi(requester, apiRequest)
        : handle(
                requester,
                SpecBuilder.withTaskList(apiRequest, submission.taskList(), submission.listName()))
            .thenApply(HttpServer::jsonResponse);
  }

  /**
   * Reads the request body. An oversized body is drained and discarded, because most clients read
   * the response only after they have sent everything.
   */
  private CompletionStage<byte[]> readBody(HttpRequest request) {
    if (request.entity() instanceof HttpEntity.Strict strict) {
      if (strict.getData().size() > settings.bodyBytesMax()) {
        throw tooLarge();
      }
      return CompletableFuture.completedStage(strict.getData().toArray());
    }
    ByteArrayOutputStream buffer = new ByteArrayOutputStream();
    AtomicLong size = new AtomicLong();
    return request
        .entity()
        .withoutSizeLimit()
        .getDataBytes()
        .idleTimeout(settings.bodyTimeout())
        .runForeach(
            chunk -> {
              if (size.addAndGet(chunk.size()) <= settings.bodyBytesMax()) {
                buffer.writeBytes(chunk.toArray());
              }
            },
            system)
        .handle((ignored, failure) -> {
          if (size.get() > settings.bodyBytesMax()) {
            throw tooLarge();
          }
          if (failure != null) {
            throw bodyReadError(failure);
          }
          return buffer.toByteArray();
        });
  }

  private ApiException tooLarge() {
    return new ApiException(
        413,
        "too_large",
        "the request body exceeds the limit of " + settings.bodyBytesMax() + " bytes",
        "upload large files with PUT /mosey/v1/blobs, or raise mosd.gateway.body-bytes");
  }

  private static void requireReadMethod(String method, String path) {
    if (!method.equals("GET") && !method.equals("HEAD")) {
      throw ApiException.methodNotAllowed(path, method, List.of("GET"));
    }
  }

  /** Requires a JSON body. A body without a content type is assumed to be JSON. */
  private static void checkContentType(HttpRequest request) {
    ContentType type = request.entity().getContentType();
    boolean hasNoType =
        request.entity().isKnownEmpty() || type.equals(ContentTypes.NO_CONTENT_TYPE);
    String mediaType = type.mediaType().toString();
    if (!hasNoType && !mediaType.equals("application/json")) {
      throw new ApiException(
          415,
          "unsupported_type",
          "unsupported content type " + mediaType + ": expected JSON",
          "send the header 'Content-Type: application/json'");
    }
  }

  private static String remoteAddress(HttpRequest request) {
    return request
        .getAttribute(AttributeKeys.remoteAddress)
        .flatMap(RemoteAddress::getAddress)
        .map(InetAddress::getHostAddress)
        .orElse("unknown");
  }

  private ApiRequest parse(Requester requester, HttpRequest request, String path, byte[] body) {
    String query = request.getUri().rawQueryString().map(rawQuery -> "?" + rawQuery).orElse("");
    String rawPath = request.getUri().getPathString();
    String target =
        (rawPath.startsWith(PREFIX) ? rawPath : path).substring(PREFIX.length()) + query;
    // HEAD is handled as GET, and Pekko omits the response body.
    String method = request.method().value();
    return ApiRequest.parse(
        method.equals("HEAD") ? "GET" : method,
        target,
        requester.principal().user(),
        validatedHeader(request, "Idempotency-Key"),
        body);
  }

  /**
   * Returns a header that is safe to store and print, or null if it is absent or blank. Rejects
   * overlong values and control characters.
   */
  private static String validatedHeader(HttpRequest request, String name) {
    String value = header(request, name);
    if (value == null || value.isBlank()) {
      return null;
    }
    if (value.length() > HEADER_LENGTH_MAX || value.chars().anyMatch(Character::isISOControl)) {
      throw ApiException.badRequest(
          "invalid "
              + name
              + " header: expected at most "
              + HEADER_LENGTH_MAX
              + " printable characters",
          "shorten or omit the header");
    }
    return value;
  }

  private static ApiException noSuchRoute(String path) {
    return ApiException.notFound(
        "no such route: " + path, "see GET " + PREFIX + "/openapi.json for the list of routes");
  }

  private CompletionStage<HttpResponse> serveApi(Requester requester, ApiRequest request) {
    if (RoutePattern.isLocalPath(request.path())) {
      // These routes are only for calls between nodes. Checking the decoded path covers every
      // encoding.
      throw noSuchRoute(PREFIX + "/" + String.join("/", request.path()));
    }
    boolean isRawOutput = transferOf(request.method(), request.path()) == Transfer.RAW_OUTPUT;
    routes.api().checkQuery(request);
    List<NodeName> restarting = routes.restarts().restarting();
    return handle(requester, request)
        .thenApply(response -> {
          Optional<NodeName> awaited = routes.restarts().awaitedBy(request, response, restarting);
          if (awaited.isPresent()) {
            return jsonResponse(response)
                .addHeader(RawHeader.create("Mosey-Restarting", awaited.get().value()));
          }
          if (routes.isRetryFutile().test(request, response)) {
            return jsonResponse(response).removeHeader("Retry-After");
          }
          return isRawOutput && response.status() == 200
              ? outputResponse(response)
              : jsonResponse(response);
        });
  }

  private CompletableFuture<ApiResponse> handle(Requester requester, ApiRequest request) {
    return routes.timer().time(request, () -> routes.access().handle(requester, request));
  }

  private ApiException bodyReadError(Throwable failure) {
    if (unwrap(failure) instanceof TimeoutException) {
      return new ApiException(
          408,
          "too_slow",
          "timed out reading the request body: no data for "
              + settings.bodyTimeout().toMillis()
              + " ms",
          "retry the request, or raise mosd.gateway.body-timeout");
    }
    return ApiException.badRequest("cannot read the request body", "retry the request");
  }

  private static Throwable unwrap(Throwable failure) {
    return failure instanceof CompletionException && failure.getCause() != null
        ? failure.getCause()
        : failure;
  }

  private static HttpResponse errorResponse(Throwable failure) {
    Throwable cause = unwrap(failure);
    ApiException apiError = ApiException.expected(cause);
    if (apiError != null) {
      return jsonResponse(ApiResponse.of(apiError));
    }
    if (cause instanceof TimeoutException) {
      return jsonResponse(
          ApiResponse.of(
              ApiException.busy("the node is restarting or too busy", "try again later")));
    }
    if (cause instanceof IllegalUriException) {
      return problemResponse(
          Problem.of(
              400, "bad_request", "malformed URL", "percent-encode special characters (%XX)"));
    }
    LOG.error("event=request-failed", cause);
    return problemResponse(
        Problem.of(
            500,
            "internal",
            "internal error on the node; see its log for details",
            "search the node's log for event=request-failed"));
  }

  /** Converts task output from JSON, as sent between nodes, to raw bytes for the client. */
  private static HttpResponse outputResponse(ApiResponse response) {
    OutputPart part = Json.parse(response.body(), OutputPart.class);
    List<HttpHeader> headers = new ArrayList<>();
    headers.add(RawHeader.create("Mosey-Offset", Long.toString(part.offset())));
    headers.add(RawHeader.create("Mosey-Size", Long.toString(part.size())));
    headers.add(RawHeader.create("Mosey-State", part.state()));
    headers.add(RawHeader.create("Mosey-Truncated", Boolean.toString(part.truncated())));
    headers.add(RawHeader.create("Mosey-Incarnation", Integer.toString(part.incarnation())));
    return HttpResponse.create()
        .addHeaders(headers)
        .withEntity(HttpEntities.create(ContentTypes.APPLICATION_OCTET_STREAM, part.bytes()));
  }

  /** Converts an API response to JSON, or to problem+json if it is an error. */
  public static HttpResponse jsonResponse(ApiResponse response) {
    ContentType type = response.status() >= 400 ? PROBLEM_JSON : ContentTypes.APPLICATION_JSON;
    HttpResponse httpResponse =
        HttpResponse.create()
            .withStatus(StatusCodes.get(response.status()))
            .withEntity(HttpEntities.create(type, response.body()));
    return switch (response.status()) {
      case 201 -> {
        JsonNode id = Json.parse(response.body(), JsonNode.class).path("id");
        yield httpResponse.addHeader(RawHeader.create("Location", PREFIX + "/jobs/" + id.asText()));
      }
      case 401 ->
          httpResponse.addHeader(RawHeader.create("WWW-Authenticate", "Bearer realm=\"mosey\""));
      case 405 -> httpResponse.addHeader(RawHeader.create("Allow", response.allow()));
      case 415 -> httpResponse.addHeader(RawHeader.create("Accept", "application/json"));
      case 503 -> httpResponse.addHeader(RawHeader.create("Retry-After", "1"));
      case ApiResponse.TEMPORARY_REDIRECT -> {
        String home = Json.parse(response.body(), ApiResponse.HomeRedirect.class).home();
        yield httpResponse.addHeader(RawHeader.create("Location", PREFIX + "/jobs?home=" + home));
      }
      default -> httpResponse;
    };
  }

  /** Converts an API response to plain JSON regardless of its status. */
  static HttpResponse plainJsonResponse(ApiResponse response) {
    return HttpResponse.create()
        .withStatus(StatusCodes.get(response.status()))
        .withEntity(HttpEntities.create(ContentTypes.APPLICATION_JSON, response.body()));
  }

  static HttpResponse problemResponse(Problem problem) {
    return jsonResponse(ApiResponse.of(problem));
  }

  private static String header(HttpRequest request, String name) {
    return request.getHeader(name).map(HttpHeader::value).orElse(null);
  }

  private static CompletionStage<HttpResponse> completedStage(HttpResponse response) {
    return CompletableFuture.completedStage(response);
  }

  /**
   * Returns the request body as a stream, which must be read on a thread that may block. The client
   * may pause for as long as Pekko keeps the connection open.
   */
  static java.io.InputStream bodyStream(HttpRequest request, ActorSystem<?> system) {
    return request
        .entity()
        .withoutSizeLimit()
        .getDataBytes()
        .runWith(StreamConverters.asInputStream(READ_TIMEOUT), system);
  }

  static void disableTimeout(HttpRequest request) {
    request
        .getHeader(TimeoutAccess.class)
        .ifPresent(header ->
            header.timeoutAccess().updateTimeout(scala.concurrent.duration.Duration.Inf()));
  }
}
