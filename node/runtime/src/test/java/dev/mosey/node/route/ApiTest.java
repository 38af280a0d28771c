package dev.mosey.node.route;

import static dev.mosey.policy.right.Permission.AUTHENTICATED;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.api.Problem;
import dev.mosey.protocol.json.Json;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;

class ApiTest {
  private final Api api =
      new Api()
          .add(
              Route.get(
                  "nodes/best",
                  AUTHENTICATED,
                  (request, parameters) ->
                      CompletableFuture.completedFuture(ApiResponse.ok(Map.of("fixed", true)))))
          .add(
              Route.get(
                  "nodes/{name}",
                  AUTHENTICATED,
                  (request, parameters) ->
                      CompletableFuture.completedFuture(ApiResponse.ok(parameters))))
          .add(
              Route.post(
                  "jobs/{id}/cancel",
                  AUTHENTICATED,
                  (request, parameters) -> {
                    throw ApiException.notFound("no " + parameters.getFirst(), "look again");
                  }))
          .add(
              Route.get(
                  "bug",
                  AUTHENTICATED,
                  (request, parameters) ->
                      CompletableFuture.failedFuture(new IllegalStateException("bug"))));

  private ApiResponse send(String method, String target) {
    return api.handle(ApiRequest.parse(method, target, "ann", null, null)).join();
  }

  private Problem problem(String method, String target) {
    return Json.parse(send(method, target).body(), Problem.class);
  }

  @Test
  void literalPathTakesPrecedenceOverWildcard() {
    assertThat(new String(send("GET", "/nodes/best?memory_mb=3").body(), StandardCharsets.UTF_8))
        .contains("fixed");
    assertThat(new String(send("GET", "/nodes/al%20pha").body(), StandardCharsets.UTF_8))
        .isEqualTo("[\"al pha\"]");
  }

  @Test
  void warnsThatTimedOutChangeMayStillTakeEffect() {
    api.add(Route.get("slow", AUTHENTICATED, (_, _) -> timeOut()))
        .add(Route.post("slow", AUTHENTICATED, (_, _) -> timeOut()));
    assertThat(send("POST", "/slow").status()).isEqualTo(503);
    assertThat(problem("POST", "/slow").title()).contains("may still take effect");
    assertThat(problem("GET", "/slow").title()).doesNotContain("may still take effect");
  }

  private static CompletableFuture<ApiResponse> timeOut() {
    return CompletableFuture.failedFuture(new TimeoutException());
  }

  @Test
  void errorResponsesHaveTitleAndHint() {
    assertThat(problem("POST", "/jobs/alpha.1/cancel"))
        .isEqualTo(
            new Problem("about:blank#not_found", "no alpha.1", 404, "not_found", "look again"));
    assertThat(problem("GET", "/nothing").status()).isEqualTo(404);
    assertThat(problem("DELETE", "/nodes/alpha").status()).isEqualTo(405);
    assertThat(problem("DELETE", "/nodes/alpha").hint()).contains("GET");
  }

  @Test
  void hidesInternalErrorFromCaller() {
    Problem problem = problem("GET", "/bug");
    assertThat(problem.status()).isEqualTo(500);
    assertThat(problem.title()).doesNotContain("bug");
  }

  @Test
  void requestTargetRoundTrips() {
    ApiRequest request =
        ApiRequest.parse("GET", "/jobs/alpha.1/output?stream=stderr&x=a%26b+c", "ann", "k", null);
    ApiRequest reparsed = ApiRequest.parse("GET", request.target(), "ann", "k", null);
    assertThat(reparsed.path()).isEqualTo(request.path());
    assertThat(reparsed.query()).isEqualTo(request.query()).containsEntry("x", "a&b c");
  }
}
