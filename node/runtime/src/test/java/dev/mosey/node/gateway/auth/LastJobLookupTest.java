package dev.mosey.node.gateway.auth;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.json.Json;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

class LastJobLookupTest {
  private static Map<String, String> job(String id, String user, int hour) {
    return Map.of("id", id, "user", user, "submitted", "2030-01-01T0" + hour + ":00:00Z");
  }

  private static String lastJobOfAnn(
      Map<String, String> newest, List<Map<String, String>> localJobs) {
    Function<ApiRequest, Object> answer =
        request ->
            request.path().contains("last")
                ? newest
                : Page.of(
                    "local".equals(request.query().get("scope"))
                        ? localJobs
                        : List.of(job("beta.1", "ann", 9)));
    ApiResponse response =
        new LastJobLookup(
                answer.andThen(ApiResponse::ok).andThen(CompletableFuture::completedFuture),
                ApiRequest.get("/jobs/last"),
                "ann")
            .find()
            .join();
    return Json.parse(response.body(), JobView.class).id();
  }

  @Test
  void prefersHighestLocalNumberWhateverTheClocksSay() {
    List<Map<String, String>> jobs = List.of(job("alpha.9", "ann", 5), job("alpha.10", "ann", 1));
    assertThat(lastJobOfAnn(jobs.getLast(), jobs)).isEqualTo("alpha.10");
    assertThat(lastJobOfAnn(job("alpha.11", "bob", 2), jobs)).isEqualTo("alpha.10");
  }

  @Test
  void searchesOtherHomesIfUserHasNoLocalJob() {
    assertThat(lastJobOfAnn(job("alpha.11", "bob", 2), List.of())).isEqualTo("beta.1");
  }
}
