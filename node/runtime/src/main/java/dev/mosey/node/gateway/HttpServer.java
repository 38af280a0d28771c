package dev.mosey.node.gateway;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.policy.right.Principal;
import dev.mosey.protocol.api.Problem;
import dev.mosey.protocol.json.Json;
import java.io.ByteArrayOutputStream;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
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
final class HttpServer {
  private static final Logger LOG = LoggerFactory.getLogger(HttpServer.class);
  private static final String PREFIX = "/mosey/v1";
  private static final String MANAGEMENT = "/cluster/";
  private static final int WORD_MAX = 200;

  /** Longer than {@code pekko.http.server.idle-timeout}, which closes abandoned connections. */
  static final Duration PAUSE_MAX = Duration.ofMinutes(3);

  private static final ContentType PROBLEM =
      MediaTypes.applicationWithFixedCharset(
              "problem+json", org.apache.pekko.http.javadsl.model.HttpCharsets.UTF_8)
          .toContentType();

  /**
   * Limits for request bodies.
   *
   * @param bodyBytesMax the maximum body size, except for blobs
   * @param bodyTimeout how long to wait for more data of a body
   */
  record Settings(long bodyBytesMax, Duration bodyTimeout) {}

  /**
   * The handlers to which the server dispatches.
   *
   * @param api the routes under {@code /mosey/v1}
   * @param access authorizes API requests
   * @param timer measures the duration of API requests
   * @param uploads receives blobs
   * @param attached serves the streams of attached programs
   * @param pages the read-only monitoring endpoints, by exact path
   * @param page the web page
   * @param events opens an event stream after the client's last event ID, which may be null
   * @param management the Pekko Management routes
   */
  record Routes(
      Api api,
      AccessCheck access,
      RequestTimer timer,
      Uploads uploads,
      AttachedApi attached,
      Map<String, Supplier<CompletionStage<HttpResponse>>> pages,
      WebPage page,
      Function<String, CompletionStage<HttpResponse>> events,
      Function<HttpRequest, CompletionStage<HttpResponse>> management) {}

  private final ActorSystem<?> system;
  private final Settings settings;
  private final Authenticator authority;
  private final String owner;
  private final Routes routes;

  HttpServer(
      ActorSystem<?> system,
      Settings settings,
      Authenticator authority,
      String owner,
      Routes routes) {
    this.system = system;
    this.settings = settings;
    this.authority = authority;
    this.owner = owner;
    this.routes = routes;
  }

  /**
   * Binds the port, and fails if it is in use. {@code tls} is called for each connection; null
   * means plain HTTP.
   */
  CompletionStage<ServerBinding> bind(String host, int port, Supplier<SSLContext> tls) {
    ServerBuilder server = Http.get(system).newServerAt(host, port);
    return (tls == null ? server : server.enableHttps(ConnectionContext.httpsServer(engines(tls))))
        .bind(this::serve);
  }

  private static Creator<SSLEngine> engines(Supplier<SSLContext> tls) {
    return () -> {
      SSLEngine engine = tls.get().createSSLEngine();
      engine.setUseClientMode(false);
      return engine;
    };
  }

  private CompletionStage<HttpResponse> serve(HttpRequest request) {
    try {
      return route(request)
          .exceptionally(HttpServer::failed)
          .thenApply(answer -> Compression.of(answer, header(request, "Accept-Encoding")));
    } catch (Exception refused) {
      request.discardEntityBytes(system);
      return done(failed(refused));
    }
  }

  private CompletionStage<HttpResponse> route(HttpRequest request) throws Exception {
    String path = request.getUri().path();
    String method = request.method().value();
    Optional<Principal> known =
        authority.admit(
            method,
            path,
            header(request, "Authorization"),
            header(request, "Host"),
            header(request, "Origin"));
    Supplier<CompletionStage<HttpResponse>> page = routes.pages().get(path);
    if (page != null) {
      onlyRead(method, path);
      request.discardEntityBytes(system);
      return page.get();
    }
    if (WebPage.isFor(path)) {
      onlyRead(method, path);
      request.discardEntityBytes(system);
      return done(routes.page().response(path, header(request, "If-None-Match")));
    }
    if (path.startsWith(MANAGEMENT)) {
      onlyRead(method, path);
      return routes.management().apply(request);
    }
    if (!path.startsWith(PREFIX + "/")) {
      throw nothing(path);
    }
    Principal person = speaker(known.orElseThrow(), word(request, "Mosey-User"));
    Requester who = new Requester(person, from(request));
    if (path.equals(PREFIX + "/blobs") || path.startsWith(PREFIX + "/blobs/")) {
      return routes.uploads().serve(request, path.substring(PREFIX.length()));
    }
    if (path.equals(PREFIX + "/events") && method.equals("GET")) {
      request.discardEntityBytes(system);
      return routes.events().apply(header(request, "Last-Event-ID"));
    }
    if (AttachedApi.isFor(method, path)) {
      return routes
          .access()
          .open(who, parse(who, request, path, null))
          .thenCompose(passed -> routes.attached().serve(request, passed));
    }
    checkType(request);
    if (method.equals("POST") && path.equals(PREFIX + "/jobs") && mayBeLarge(request)) {
      return routes
          .uploads()
          .submit(request, settings.bodyBytesMax())
          .thenCompose(taken -> submit(who, request, path, taken));
    }
    return body(request).thenCompose(body -> answer(who, parse(who, request, path, body)));
  }

  /** A holder of the cluster key may act as any user. All other principals act as themselves. */
  private Principal speaker(Principal known, String named) {
    return known.holdsKey() ? Principal.withKey(named == null ? owner : named) : known;
  }

  private boolean mayBeLarge(HttpRequest request) {
    return !(request.entity() instanceof HttpEntity.Strict)
        && request.entity().getContentLengthOption().orElse(Long.MAX_VALUE)
            > settings.bodyBytesMax();
  }

  private CompletionStage<HttpResponse> submit(
      Requester who, HttpRequest request, String path, StreamingSubmit.Taken taken) {
    if (taken == null) {
      throw tooLarge();
    }
    ApiRequest parsed = parse(who, request, path, taken.body());
    routes.api().checkQuery(parsed);
    return taken.lines() == null
        ? answer(who, parsed)
        : handle(who, SubmitApi.withLines(parsed, taken.lines())).thenApply(HttpServer::json);
  }

  /**
   * Reads the request body. An oversized body is drained and discarded, because most clients read
   * the response only after they have sent everything.
   */
  private CompletionStage<byte[]> body(HttpRequest request) {
    if (request.entity() instanceof HttpEntity.Strict strict) {
      if (strict.getData().size() > settings.bodyBytesMax()) {
        throw tooLarge();
      }
      return CompletableFuture.completedStage(strict.getData().toArray());
    }
    ByteArrayOutputStream kept = new ByteArrayOutputStream();
    AtomicLong size = new AtomicLong();
    return request
        .entity()
        .withoutSizeLimit()
        .getDataBytes()
        .idleTimeout(settings.bodyTimeout())
        .runForeach(
            part -> {
              if (size.addAndGet(part.size()) <= settings.bodyBytesMax()) {
                kept.writeBytes(part.toArray());
              }
            },
            system)
        .handle(
            (done, failure) -> {
              if (size.get() > settings.bodyBytesMax()) {
                throw tooLarge();
              }
              if (failure != null) {
                throw unread(failure);
              }
              return kept.toByteArray();
            });
  }

  private ApiException tooLarge() {
    return new ApiException(
        413,
        "too_large",
        "the request body exceeds the limit of " + settings.bodyBytesMax() + " bytes",
        "upload large files with PUT /mosey/v1/blobs, or raise mosd.gateway.body-bytes");
  }

  private static void onlyRead(String method, String path) {
    if (!method.equals("GET") && !method.equals("HEAD")) {
      throw ApiException.notAllowed(path, method, List.of("GET"));
    }
  }

  /** Requires a JSON body. A body without a content type is assumed to be JSON. */
  private static void checkType(HttpRequest request) {
    ContentType type = request.entity().getContentType();
    boolean none = request.entity().isKnownEmpty() || type.equals(ContentTypes.NO_CONTENT_TYPE);
    String media = type.mediaType().toString();
    if (!none && !media.equals("application/json")) {
      throw new ApiException(
          415,
          "unsupported_type",
          "unsupported content type " + media + ": expected JSON",
          "send the header 'Content-Type: application/json'");
    }
  }

  private static String from(HttpRequest request) {
    return request
        .getAttribute(AttributeKeys.remoteAddress)
        .flatMap(RemoteAddress::getAddress)
        .map(InetAddress::getHostAddress)
        .orElse("unknown");
  }

  private ApiRequest parse(Requester who, HttpRequest request, String path, byte[] body) {
    String query = request.getUri().rawQueryString().map(q -> "?" + q).orElse("");
    String raw = request.getUri().getPathString();
    String target = (raw.startsWith(PREFIX) ? raw : path).substring(PREFIX.length()) + query;
    // HEAD is handled as GET, and Pekko omits the response body.
    String method = request.method().value();
    return ApiRequest.parse(
        method.equals("HEAD") ? "GET" : method,
        target,
        who.person().user(),
        word(request, "Idempotency-Key"),
        body);
  }

  /**
   * Returns a header that is safe to store and print, or null if it is absent or blank. Rejects
   * overlong values and control characters.
   */
  private static String word(HttpRequest request, String name) {
    String value = header(request, name);
    if (value == null || value.isBlank()) {
      return null;
    }
    if (value.length() > WORD_MAX || value.chars().anyMatch(Character::isISOControl)) {
      throw ApiException.badRequest(
          "invalid " + name + " header: expected at most " + WORD_MAX + " printable characters",
          "shorten or omit the header");
    }
    return value;
  }

  private static ApiException nothing(String path) {
    return ApiException.notFound(
        "no such route: " + path, "see GET " + PREFIX + "/openapi.json for the list of routes");
  }

  private CompletionStage<HttpResponse> answer(Requester who, ApiRequest request) {
    if (request.path().stream().findFirst().filter("local"::equals).isPresent()) {
      // These routes are only for calls between nodes. Checking the decoded path covers every
      // encoding.
      throw nothing(PREFIX + "/" + String.join("/", request.path()));
    }
    boolean output =
        request.method().equals("GET")
            && request.path().size() == 3
            && Set.of("output", "file").contains(request.path().get(2));
    routes.api().checkQuery(request);
    return handle(who, request)
        .thenApply(
            response -> output && response.status() == 200 ? output(response) : json(response));
  }

  private CompletableFuture<ApiResponse> handle(Requester who, ApiRequest request) {
    return routes.timer().time(request, () -> routes.access().handle(who, request));
  }

  private ApiException unread(Throwable failure) {
    if (cause(failure) instanceof TimeoutException) {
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

  private static Throwable cause(Throwable failure) {
    return failure instanceof CompletionException && failure.getCause() != null
        ? failure.getCause()
        : failure;
  }

  private static HttpResponse failed(Throwable failure) {
    Throwable cause = cause(failure);
    if (cause instanceof ApiException refused) {
      return json(ApiResponse.of(refused));
    }
    if (cause instanceof IllegalUriException) {
      return problem(
          Problem.of(
              400, "bad_request", "malformed URL", "percent-encode special characters (%XX)"));
    }
    LOG.error("event=request-failed", cause);
    return problem(
        Problem.of(
            500,
            "internal",
            "internal error on the node; see its log for details",
            "search the node's log for event=request-failed"));
  }

  /** Converts task output from JSON, as sent between nodes, to raw bytes for the client. */
  private static HttpResponse output(ApiResponse response) {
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
  static HttpResponse json(ApiResponse response) {
    ContentType type = response.status() >= 400 ? PROBLEM : ContentTypes.APPLICATION_JSON;
    HttpResponse answer =
        HttpResponse.create()
            .withStatus(StatusCodes.get(response.status()))
            .withEntity(HttpEntities.create(type, response.body()));
    return switch (response.status()) {
      case 201 -> {
        JsonNode id = Json.parse(response.body(), JsonNode.class).path("id");
        yield answer.addHeader(RawHeader.create("Location", PREFIX + "/jobs/" + id.asText()));
      }
      case 401 -> answer.addHeader(RawHeader.create("WWW-Authenticate", "Bearer realm=\"mosey\""));
      case 405 -> answer.addHeader(RawHeader.create("Allow", response.allow()));
      case 415 -> answer.addHeader(RawHeader.create("Accept", "application/json"));
      case 503 -> answer.addHeader(RawHeader.create("Retry-After", "1"));
      case ApiResponse.ELSEWHERE -> {
        String home = Json.parse(response.body(), ApiResponse.Elsewhere.class).home();
        yield answer.addHeader(RawHeader.create("Location", PREFIX + "/jobs?home=" + home));
      }
      default -> answer;
    };
  }

  /** Converts an API response to plain JSON regardless of its status. */
  static HttpResponse plainJson(ApiResponse response) {
    return HttpResponse.create()
        .withStatus(StatusCodes.get(response.status()))
        .withEntity(HttpEntities.create(ContentTypes.APPLICATION_JSON, response.body()));
  }

  static HttpResponse problem(Problem problem) {
    return json(ApiResponse.of(problem));
  }

  private static String header(HttpRequest request, String name) {
    return request.getHeader(name).map(HttpHeader::value).orElse(null);
  }

  private static CompletionStage<HttpResponse> done(HttpResponse response) {
    return CompletableFuture.completedStage(response);
  }

  /**
   * Returns the request body as a stream, which must be read on a thread that may block. The client
   * may pause for as long as Pekko keeps the connection open.
   */
  static java.io.InputStream input(HttpRequest request, ActorSystem<?> system) {
    return request
        .entity()
        .withoutSizeLimit()
        .getDataBytes()
        .runWith(StreamConverters.asInputStream(PAUSE_MAX), system);
  }

  static void unhurried(HttpRequest request) {
    request
        .getHeader(TimeoutAccess.class)
        .ifPresent(
            header ->
                header.timeoutAccess().updateTimeout(scala.concurrent.duration.Duration.Inf()));
  }
}
