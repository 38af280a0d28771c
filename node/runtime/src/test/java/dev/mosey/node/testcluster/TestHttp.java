package dev.mosey.node.testcluster;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import dev.mosey.node.cluster.ClusterKey;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.key.KeyDirectory;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;

/** An HTTP client for one node that authenticates with the cluster's token. */
public final class TestHttp {
  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(5);
  private static final HttpClient CLIENT =
      HttpClient.newBuilder().connectTimeout(CONNECT_TIMEOUT).build();
  private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(90);

  private final String url;
  private final Path keyDirectory;

  TestHttp(String url, Path keyDirectory) {
    this.url = url;
    this.keyDirectory = keyDirectory;
  }

  /** Returns the node's base URL. */
  public String url() {
    return url;
  }

  private HttpClient client() throws IOException {
    if (url.startsWith("http:")) {
      return CLIENT;
    }
    ClusterKey key = ClusterKey.open(new KeyDirectory(keyDirectory));
    return HttpClient.newBuilder()
        .connectTimeout(CONNECT_TIMEOUT)
        .sslContext(key.sslContext())
        .build();
  }

  /** An HTTP response, with the first value of each header. */
  public record Response(int status, byte[] body, Map<String, String> headers) {
    /** Returns the body as text. */
    public String text() {
      return new String(body, StandardCharsets.UTF_8);
    }

    /** Returns the body as JSON, or a missing node if it is not valid JSON. */
    public JsonNode json() {
      try {
        return Json.MAPPER.readTree(body);
      } catch (IOException e) {
        return MissingNode.getInstance();
      }
    }
  }

  /** Returns the value of the {@code Authorization} header. */
  public String bearer() throws IOException {
    return "Bearer " + Files.readString(keyDirectory.resolve("token")).strip();
  }

  /**
   * Sends a GET request. The path is relative to {@code /mosey/v1} unless it starts with two
   * slashes.
   */
  public Response get(String path) {
    return send("GET", path, null, Map.of());
  }

  /** Sends a POST request with a JSON body. */
  public Response post(String path, String json) {
    return send("POST", path, json.getBytes(StandardCharsets.UTF_8), Map.of());
  }

  /** Sends a POST request with a JSON body and an idempotency key. */
  public Response post(String path, String json, String idempotencyKey) {
    return send(
        "POST",
        path,
        json.getBytes(StandardCharsets.UTF_8),
        Map.of("Idempotency-Key", idempotencyKey));
  }

  /** Opens a streaming response. Closing the stream closes the connection. */
  public InputStream stream(String path, Map<String, String> headers) {
    try {
      HttpRequest.Builder request =
          HttpRequest.newBuilder(URI.create(url + "/mosey/v1" + path))
              .header("Authorization", bearer());
      headers.forEach(request::setHeader);
      HttpResponse<InputStream> response =
          client().send(request.build(), BodyHandlers.ofInputStream());
      if (response.statusCode() != 200) {
        throw new AssertionError(path + " returned status " + response.statusCode());
      }
      return response.body();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AssertionError("interrupted", e);
    }
  }

  /** Sends a request. The body may be null. */
  public Response send(String method, String path, byte[] body, Map<String, String> headers) {
    try {
      String target = path.startsWith("//") ? path.substring(1) : "/mosey/v1" + path;
      HttpRequest.Builder request =
          HttpRequest.newBuilder(URI.create(url + target))
              .timeout(REQUEST_TIMEOUT)
              .header("Authorization", bearer())
              .method(
                  method,
                  body == null
                      ? HttpRequest.BodyPublishers.noBody()
                      : HttpRequest.BodyPublishers.ofByteArray(body));
      if (body != null) {
        request.header("Content-Type", "application/json");
      }
      headers.forEach(request::setHeader);
      HttpResponse<byte[]> response = client().send(request.build(), BodyHandlers.ofByteArray());
      Map<String, String> responseHeaders = new java.util.TreeMap<>(String.CASE_INSENSITIVE_ORDER);
      response
          .headers()
          .map()
          .forEach((name, values) -> responseHeaders.put(name, values.getFirst()));
      return new Response(response.statusCode(), response.body(), responseHeaders);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AssertionError("interrupted", e);
    }
  }
}
