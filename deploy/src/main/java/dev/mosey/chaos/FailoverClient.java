package dev.mosey.chaos;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.demo.DemoFailure;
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

/** An API client that sends requests to any node and tolerates node failures. */
final class FailoverClient {
  private static final Duration ANSWER = Duration.ofSeconds(8);

  private final List<ChaosNode> nodes;
  private final AuthenticatedClient access;
  private final Random random;

  /** An HTTP status and response body. */
  record Answer(int status, byte[] bytes) {
    /** Parses the body, or returns an empty object if it is not JSON. */
    JsonNode body() {
      try {
        return Json.MAPPER.readTree(bytes);
      } catch (IOException other) {
        return Json.MAPPER.createObjectNode();
      }
    }

    String text() {
      return new String(bytes, StandardCharsets.UTF_8);
    }
  }

  FailoverClient(List<ChaosNode> nodes, AuthenticatedClient access, Random random) {
    this.nodes = nodes;
    this.access = access;
    this.random = random;
  }

  /** Sends a request to a random node. Returns empty if the node is unreachable or unavailable. */
  Optional<Answer> ask(String method, String path, Object body, String key) {
    return ask(any(), method, path, body, key);
  }

  ChaosNode any() {
    return nodes.get(random.nextInt(nodes.size()));
  }

  /** Sends a request to the given node. */
  Optional<Answer> ask(ChaosNode node, String method, String path, Object body, String key) {
    HttpRequest.BodyPublisher bytes =
        body == null
            ? HttpRequest.BodyPublishers.noBody()
            : HttpRequest.BodyPublishers.ofByteArray(Json.bytes(body));
    return ask(node, method, path, bytes, "application/json", key);
  }

  /** Uploads a file to the given node. */
  Optional<Answer> put(ChaosNode node, String path, Path file) {
    try {
      HttpRequest.BodyPublisher bytes = HttpRequest.BodyPublishers.ofFile(file);
      return ask(node, "PUT", path, bytes, "application/octet-stream", null);
    } catch (IOException missing) {
      throw new DemoFailure(file + " cannot be read");
    }
  }

  private Optional<Answer> ask(
      ChaosNode node,
      String method,
      String path,
      HttpRequest.BodyPublisher body,
      String type,
      String key) {
    try {
      HttpRequest.Builder request =
          HttpRequest.newBuilder(URI.create(node.url() + "/mosey/v1/" + path))
              .timeout(ANSWER)
              .header("Authorization", "Bearer " + access.token())
              .header("Content-Type", type)
              .method(method, body);
      if (key != null) {
        request.header("Idempotency-Key", key);
      }
      HttpResponse<byte[]> answer =
          access.client().send(request.build(), HttpResponse.BodyHandlers.ofByteArray());
      boolean later = answer.statusCode() >= 500 || answer.statusCode() == 429;
      return later ? Optional.empty() : Optional.of(new Answer(answer.statusCode(), answer.body()));
    } catch (IOException unreachable) {
      return Optional.empty();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new DemoFailure("interrupted");
    }
  }

  /** True if the node reports exactly the given number of members as up. */
  boolean isReady(ChaosNode node, int members) {
    return ask(node, "GET", "nodes", null, null)
        .filter(answer -> answer.status() == 200)
        .map(answer -> answer.body().path("items"))
        .map(
            items -> {
              int up = 0;
              for (JsonNode item : items) {
                up += item.path("state").asText().equals("up") ? 1 : 0;
              }
              return up == members;
            })
        .orElse(false);
  }
}
