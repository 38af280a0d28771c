package dev.mosey.chaos;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.machines.TestbedException;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Random;

/**
 * An API client that tolerates node failures: a request returns empty if its node is unreachable or
 * unavailable.
 */
final class FailoverClient {
  private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(8);

  private final List<ChaosNode> nodes;
  private final AuthenticatedClient authenticatedClient;
  private final Random random;

  /** An HTTP status and response body. */
  record Response(int status, byte[] bytes) {
    /** Parses the body, or returns an empty object if it is not JSON. */
    JsonNode body() {
      try {
        return Json.MAPPER.readTree(bytes);
      } catch (IOException e) {
        return Json.MAPPER.createObjectNode();
      }
    }

    String text() {
      return new String(bytes, StandardCharsets.UTF_8);
    }
  }

  FailoverClient(List<ChaosNode> nodes, AuthenticatedClient authenticatedClient, Random random) {
    this.nodes = nodes;
    this.authenticatedClient = authenticatedClient;
    this.random = random;
  }

  ChaosNode randomNode() {
    return nodes.get(random.nextInt(nodes.size()));
  }

  /** Sends a GET request to a random node. */
  Optional<Response> get(String path) {
    return get(randomNode(), path);
  }

  Optional<Response> get(ChaosNode node, String path) {
    return sendJson(node, "GET", path, /* body= */ null, /* idempotencyKey= */ null);
  }

  /** Posts a JSON body, or no body if it is null. */
  Optional<Response> post(ChaosNode node, String path, Object body) {
    return sendJson(node, "POST", path, body, /* idempotencyKey= */ null);
  }

  Optional<Response> patch(ChaosNode node, String path, Object body) {
    return sendJson(node, "PATCH", path, body, /* idempotencyKey= */ null);
  }

  /** Posts a request with a key by which the node recognizes a repetition. */
  Optional<Response> post(ChaosNode node, String path, Object body, String idempotencyKey) {
    return sendJson(node, "POST", path, body, idempotencyKey);
  }

  private Optional<Response> sendJson(
      ChaosNode node, String method, String path, Object body, String idempotencyKey) {
    HttpRequest.BodyPublisher publisher =
        body == null
            ? HttpRequest.BodyPublishers.noBody()
            : HttpRequest.BodyPublishers.ofByteArray(Json.bytes(body));
    return send(node, method, path, publisher, "application/json", idempotencyKey);
  }

  /** Uploads a file to the given node. */
  Optional<Response> put(ChaosNode node, String path, Path file) {
    try {
      HttpRequest.BodyPublisher publisher = HttpRequest.BodyPublishers.ofFile(file);
      return send(
          node, "PUT", path, publisher, "application/octet-stream", /* idempotencyKey= */ null);
    } catch (IOException e) {
      throw new TestbedException(file + " cannot be read");
    }
  }

  private Optional<Response> send(
      ChaosNode node,
      String method,
      String path,
      HttpRequest.BodyPublisher body,
      String contentType,
      String idempotencyKey) {
    try {
      HttpRequest.Builder request =
          HttpRequest.newBuilder(URI.create(node.url() + "/mosey/v1/" + path))
              .timeout(REQUEST_TIMEOUT)
              .header("Authorization", "Bearer " + authenticatedClient.token())
              .header("Content-Type", contentType)
              .method(method, body);
      if (idempotencyKey != null) {
        request.header("Idempotency-Key", idempotencyKey);
      }
      HttpResponse<byte[]> response =
          authenticatedClient
              .client()
              .send(request.build(), HttpResponse.BodyHandlers.ofByteArray());
      boolean isRetryable = response.statusCode() >= 500 || response.statusCode() == 429;
      return isRetryable
          ? Optional.empty()
          : Optional.of(new Response(response.statusCode(), response.body()));
    } catch (IOException unreachable) {
      return Optional.empty();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new TestbedException("interrupted");
    }
  }

  /** Returns the number of members that the node reports as up, or 0 if it does not respond. */
  int countUpNodes(ChaosNode node) {
    return get(node, "nodes")
        .filter(response -> response.status() == 200)
        .map(response -> response.body().path("items"))
        .map(items -> {
          int upCount = 0;
          for (JsonNode item : items) {
            upCount += item.path("state").asText().equals("up") ? 1 : 0;
          }
          return upCount;
        })
        .orElse(0);
  }
}
