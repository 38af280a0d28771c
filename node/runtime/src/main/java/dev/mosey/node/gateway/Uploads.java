package dev.mosey.node.gateway;

import dev.mosey.node.store.StoreException;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.json.Json;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.http.javadsl.model.ContentTypes;
import org.apache.pekko.http.javadsl.model.HttpEntities;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.model.Query;
import org.apache.pekko.http.javadsl.model.StatusCodes;
import org.apache.pekko.http.javadsl.model.headers.RawHeader;
import org.apache.pekko.japi.function.Creator;
import org.apache.pekko.stream.javadsl.StreamConverters;

/**
 * Serves the blob routes. Clients use {@code PUT /blobs} and {@code HEAD /blobs/SHA256} to upload
 * data that is too large for a request body. {@code GET /blobs/SHA256?home=NODE&bytes=N} downloads
 * a blob from the local store, or streams it from the given node.
 */
final class Uploads {
  private final ActorSystem<?> system;
  private final Gateway.Blobs blobs;
  private final Executor blocking;

  Uploads(ActorSystem<?> system, Gateway.Blobs blobs, Executor blocking) {
    this.system = system;
    this.blobs = blobs;
    this.blocking = blocking;
  }

  /** Serves a blob request. {@code path} is relative to the API prefix. */
  CompletionStage<HttpResponse> serve(HttpRequest request, String path) {
    String method = request.method().value();
    if (path.equals("/blobs") && method.equals("PUT")) {
      // Syncing a large blob can take a long time after its last byte arrives.
      HttpServer.unhurried(request);
      InputStream body = HttpServer.input(request, system);
      return CompletableFuture.supplyAsync(() -> put(body), blocking);
    }
    request.discardEntityBytes(system);
    if (path.startsWith("/blobs/") && method.equals("HEAD")) {
      String name = path.substring("/blobs/".length());
      return CompletableFuture.completedStage(
          HttpResponse.create()
              .withStatus(
                  blobs.here().size(name).isPresent() ? StatusCodes.OK : StatusCodes.NOT_FOUND));
    }
    if (path.startsWith("/blobs/") && method.equals("GET")) {
      return get(request.getUri().query(), path.substring("/blobs/".length()));
    }
    throw ApiException.notAllowed(
        "/mosey/v1" + path, method, List.of(path.equals("/blobs") ? "PUT" : "GET"));
  }

  /**
   * Reads a submit that may exceed the body limit, storing its task list as a blob.
   *
   * @return null if the body is too large even without the task list
   */
  CompletionStage<StreamingSubmit.Taken> submit(HttpRequest request, long bodyBytesMax) {
    HttpServer.unhurried(request);
    InputStream body = HttpServer.input(request, system);
    return CompletableFuture.supplyAsync(
        () -> {
          try (body) {
            return new StreamingSubmit(bodyBytesMax, blobs.here()::put).read(body);
          } catch (IOException brokenOff) {
            throw brokenOff(brokenOff);
          }
        },
        blocking);
  }

  private static ApiException brokenOff(IOException why) {
    return ApiException.badRequest(
        "the upload was interrupted: " + why.getMessage(), "retry the request");
  }

  private CompletionStage<HttpResponse> get(Query query, String name) {
    if (blobs.here().size(name).isPresent()) {
      return CompletableFuture.completedStage(bytes(() -> blobs.here().open(name)));
    }
    Optional<String> home = query.get("home");
    if (home.isEmpty()) {
      throw gone(name, null);
    }
    try {
      NodeName from = NodeName.of(home.get());
      Blob blob = new Blob(name, Long.parseLong(query.get("bytes").orElse("")));
      return CompletableFuture.supplyAsync(() -> passOn(from, blob), blocking);
    } catch (IllegalArgumentException malformed) {
      throw ApiException.badRequest(
          "invalid blob reference", "use the form /blobs/SHA256?home=alpha&bytes=123");
    }
  }

  /**
   * Streams a blob from another node as it arrives. Fetching it completely first would delay the
   * response too long.
   */
  private HttpResponse passOn(NodeName from, Blob blob) {
    InputStream coming = new BufferedInputStream(blobs.fetcher().stream(from, blob));
    try {
      coming.mark(1);
      int first = coming.read();
      coming.reset();
      assert first >= 0 || blob.bytes() == 0;
    } catch (IOException unreachable) {
      throw gone(blob.sha256(), unreachable.getMessage());
    }
    return bytes(() -> coming);
  }

  private static ApiException gone(String name, String why) {
    return ApiException.notFound("blob " + name + " is no longer available", why);
  }

  private static HttpResponse bytes(Creator<InputStream> from) {
    return HttpResponse.create()
        .withEntity(
            HttpEntities.create(
                ContentTypes.APPLICATION_OCTET_STREAM, StreamConverters.fromInputStream(from)));
  }

  private HttpResponse put(InputStream body) {
    try (body) {
      Blob blob = blobs.here().put(body);
      return HttpResponse.create()
          .withStatus(StatusCodes.CREATED)
          .addHeader(RawHeader.create("Location", "/mosey/v1/blobs/" + blob.sha256()))
          .withEntity(ContentTypes.APPLICATION_JSON, Json.bytes(blob));
    } catch (IOException brokenOff) {
      throw brokenOff(brokenOff);
    } catch (StoreException full) {
      throw new ApiException(
          507,
          "no_space",
          "cannot store the upload: " + full.getMessage(),
          "free disk space on the node, or raise mosd.store.blobs.bytes-max");
    }
  }
}
