package dev.mosey.node.gateway.http;

import dev.mosey.node.gateway.submit.StreamingSubmit;
import dev.mosey.node.query.NodeBlobs;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.store.disk.StoreException;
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
public final class Uploads {
  private final ActorSystem<?> system;
  private final NodeBlobs blobs;
  private final Executor blockingExecutor;

  public Uploads(ActorSystem<?> system, NodeBlobs blobs, Executor blockingExecutor) {
    this.system = system;
    this.blobs = blobs;
    this.blockingExecutor = blockingExecutor;
  }

  /** Serves a blob request. {@code path} is relative to the API prefix. */
  CompletionStage<HttpResponse> serve(HttpRequest request, String path) {
    String method = request.method().value();
    if (path.equals("/blobs") && method.equals("PUT")) {
      // Syncing a large blob can take a long time after its last byte arrives.
      HttpServer.disableTimeout(request);
      InputStream body = HttpServer.bodyStream(request, system);
      return CompletableFuture.supplyAsync(() -> put(body), blockingExecutor);
    }
    request.discardEntityBytes(system);
    if (path.startsWith("/blobs/") && method.equals("HEAD")) {
      String sha256 = path.substring("/blobs/".length());
      return CompletableFuture.completedStage(
          HttpResponse.create()
              .withStatus(
                  blobs.store().size(sha256).isPresent() ? StatusCodes.OK : StatusCodes.NOT_FOUND));
    }
    if (path.startsWith("/blobs/") && method.equals("GET")) {
      return get(request.getUri().query(), path.substring("/blobs/".length()));
    }
    throw ApiException.methodNotAllowed(
        "/mosey/v1" + path, method, List.of(path.equals("/blobs") ? "PUT" : "GET"));
  }

  /**
   * Reads a submit that may exceed the body limit, storing its task list as a blob.
   *
   * @return null if the body is too large even without the task list
   */
  CompletionStage<StreamingSubmit.Result> readSubmit(HttpRequest request, long bodyBytesMax) {
    HttpServer.disableTimeout(request);
    InputStream body = HttpServer.bodyStream(request, system);
    return CompletableFuture.supplyAsync(
        () -> {
          try (body) {
            return new StreamingSubmit(bodyBytesMax, blobs.store()::put).read(body);
          } catch (IOException e) {
            throw uploadInterrupted(e);
          }
        },
        blockingExecutor);
  }

  private static ApiException uploadInterrupted(IOException cause) {
    return ApiException.badRequest(
        "the upload was interrupted: " + cause.getMessage(), "retry the request");
  }

  private CompletionStage<HttpResponse> get(Query query, String sha256) {
    if (blobs.store().size(sha256).isPresent()) {
      return CompletableFuture.completedStage(streamResponse(() -> blobs.store().open(sha256)));
    }
    Optional<String> home = query.get("home");
    if (home.isEmpty()) {
      throw blobNotFound(sha256, null);
    }
    try {
      NodeName source = NodeName.of(home.get());
      Blob blob = new Blob(sha256, Long.parseLong(query.get("bytes").orElse("")));
      return CompletableFuture.supplyAsync(() -> relay(source, blob), blockingExecutor);
    } catch (IllegalArgumentException e) {
      throw ApiException.badRequest(
          "invalid blob reference", "use the form /blobs/SHA256?home=alpha&bytes=123");
    }
  }

  /**
   * Streams a blob from another node as it arrives. Fetching it completely first would delay the
   * response too long.
   */
  private HttpResponse relay(NodeName source, Blob blob) {
    InputStream in = new BufferedInputStream(blobs.fetcher().stream(source, blob));
    try {
      in.mark(1);
      int firstByte = in.read();
      in.reset();
      assert firstByte >= 0 || blob.bytes() == 0;
    } catch (IOException e) {
      throw blobNotFound(blob.sha256(), e.getMessage());
    }
    return streamResponse(() -> in);
  }

  private static ApiException blobNotFound(String sha256, String hint) {
    return ApiException.notFound("blob " + sha256 + " is no longer available", hint);
  }

  private static HttpResponse streamResponse(Creator<InputStream> source) {
    return HttpResponse.create()
        .withEntity(
            HttpEntities.create(
                ContentTypes.APPLICATION_OCTET_STREAM, StreamConverters.fromInputStream(source)));
  }

  private HttpResponse put(InputStream body) {
    try (body) {
      Blob blob = blobs.store().put(body);
      return HttpResponse.create()
          .withStatus(StatusCodes.CREATED)
          .addHeader(RawHeader.create("Location", "/mosey/v1/blobs/" + blob.sha256()))
          .withEntity(ContentTypes.APPLICATION_JSON, Json.bytes(blob));
    } catch (IOException e) {
      throw uploadInterrupted(e);
    } catch (StoreException e) {
      throw new ApiException(
          507,
          "no_space",
          "cannot store the upload: " + e.getMessage(),
          "free disk space on the node, or raise mosd.store.blobs.bytes-max");
    }
  }
}
