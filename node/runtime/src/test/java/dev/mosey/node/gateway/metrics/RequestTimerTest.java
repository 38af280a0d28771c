package dev.mosey.node.gateway.metrics;

import static dev.mosey.policy.right.Permission.AUTHENTICATED;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class RequestTimerTest {
  private static final String NAME = "mosey_http_request_duration_seconds";

  private final CompletableFuture<ApiResponse> response = new CompletableFuture<>();
  private final Api api =
      new Api()
          .add(Route.get("jobs/{id}", AUTHENTICATED, (request, id) -> response))
          .add(Route.get("jobs/{id}/wait", AUTHENTICATED, (request, id) -> response).longRunning())
          .add(Route.get("jobs/{id}/output", AUTHENTICATED, (request, id) -> response));
  private final RequestTimer timer = new RequestTimer(api);

  private CompletableFuture<ApiResponse> get(String target) {
    ApiRequest request = ApiRequest.get(target).withUser("ann");
    return timer.time(request, () -> api.handle(request));
  }

  @Test
  void measuresUntilTheResponseAndLabelsByRoute() {
    long startNanos = System.nanoTime();
    List<CompletableFuture<ApiResponse>> results = List.of(get("/jobs/a.1"), get("/jobs/a.2"));
    long sentNanos = System.nanoTime();
    assertThat(timer.samples()).containsEntry(NAME + "_count{entry=\"GET jobs/*\"}", 0.0);

    double minSeconds = (System.nanoTime() - sentNanos) / 1e9;
    response.complete(ApiResponse.ok("done"));
    double maxSeconds = (System.nanoTime() - startNanos) / 1e9;

    assertThat(results).allMatch(result -> result.join().status() == 200);
    assertThat(timer.samples()).containsEntry(NAME + "_count{entry=\"GET jobs/*\"}", 2.0);
    assertThat(timer.samples().get(NAME + "_sum{entry=\"GET jobs/*\"}"))
        .isBetween(2 * minSeconds, 2 * maxSeconds);
  }

  @Test
  void ignoresLongPollsAndUnknownPaths() {
    response.complete(ApiResponse.ok("done"));

    assertThat(get("/jobs/a.1/wait").join().status()).isEqualTo(200);
    assertThat(get("/jobs/a.1/output?wait=30").join().status()).isEqualTo(200);
    assertThat(get("/nowhere").join().status()).isEqualTo(404);
    assertThat(timer.samples()).isEmpty();

    assertThat(get("/jobs/a.1/output?wait=0").join().status()).isEqualTo(200);
    assertThat(timer.samples()).containsEntry(NAME + "_count{entry=\"GET jobs/*/output\"}", 1.0);
  }
}
