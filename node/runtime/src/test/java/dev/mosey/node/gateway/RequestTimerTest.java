package dev.mosey.node.gateway;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class RequestTimerTest {
  private static final String NAME = "mosey_http_request_duration_seconds";

  private final CompletableFuture<ApiResponse> response = new CompletableFuture<>();
  private final Api api =
      new Api()
          .on("GET", "jobs/*", (request, id) -> response)
          .on("GET", "jobs/*/wait", (request, id) -> response)
          .on("GET", "jobs/*/output", (request, id) -> response);
  private final RequestTimer timer = new RequestTimer(api);

  private CompletableFuture<ApiResponse> get(String target) {
    ApiRequest request = ApiRequest.parse("GET", target, "ann", null, null);
    return timer.time(request, () -> api.handle(request));
  }

  @Test
  void measuresUntilTheResponseAndLabelsByRoute() {
    long start = System.nanoTime();
    List<CompletableFuture<ApiResponse>> answers = List.of(get("/jobs/a.1"), get("/jobs/a.2"));
    long sent = System.nanoTime();
    assertThat(timer.samples()).containsEntry(NAME + "_count{entry=\"GET jobs/*\"}", 0.0);

    double atLeast = (System.nanoTime() - sent) / 1e9;
    response.complete(ApiResponse.ok("done"));
    double atMost = (System.nanoTime() - start) / 1e9;

    assertThat(answers).allMatch(answer -> answer.join().status() == 200);
    assertThat(timer.samples()).containsEntry(NAME + "_count{entry=\"GET jobs/*\"}", 2.0);
    assertThat(timer.samples().get(NAME + "_sum{entry=\"GET jobs/*\"}"))
        .isBetween(2 * atLeast, 2 * atMost);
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

  @Test
  void everyExcludedRouteExists() {
    assertThat(AccessCheck.NEEDED.keySet()).containsAll(RequestTimer.LONG_RUNNING);
  }
}
