package dev.mosey.node.query;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.route.ApiRequest;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.JobNumber;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.json.Json;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class JobNumbersTest {
  private static final NodeName ALPHA = NodeName.of("alpha");
  private static final String NUMBER = Long.toString(JobNumber.of(ProcessId.parse("alpha.17")));

  private final Set<ProcessId> existingIds = new HashSet<>();
  private List<NodeName> homes = List.of(ALPHA, NodeName.of("beta"));
  private final JobNumbers numbers = new JobNumbers(() -> homes, this::find, /* assigned= */ null);

  private CompletableFuture<Optional<JobView>> find(ProcessId id) {
    String json = "{\"id\":\"" + id + "\"}";
    return CompletableFuture.completedFuture(
        existingIds.contains(id)
            ? Optional.of(Json.parse(json.getBytes(StandardCharsets.UTF_8), JobView.class))
            : Optional.empty());
  }

  private String resolve(String target) {
    return numbers.resolve(ApiRequest.get(target).withUser("ann")).join().target();
  }

  @Test
  void replacesNumbersWithIdsInPathAndQuery() {
    assertThat(resolve("/jobs/" + NUMBER)).isEqualTo("/jobs/alpha.17");
    assertThat(resolve("/jobs/" + NUMBER + ".4-9/cancel")).isEqualTo("/jobs/alpha.17.4-9/cancel");
    assertThat(resolve("/processes/" + NUMBER + "/migrate"))
        .isEqualTo("/processes/alpha.17/migrate");
    assertThat(resolve("/jobs?ids=beta.3," + NUMBER)).isEqualTo("/jobs?ids=beta.3%2Calpha.17");
    assertThat(resolve("/jobs/beta.17")).isEqualTo("/jobs/beta.17");
    assertThat(resolve("/jobs?user=17")).isEqualTo("/jobs?user=17");
  }

  @Test
  void reportsUnresolvableNumberAsMissing() {
    homes = List.of();
    assertThatThrownBy(() -> resolve("/jobs/" + NUMBER))
        .hasMessageContaining("no such job: " + NUMBER);
    assertThat(resolve("/jobs?ids=" + NUMBER)).isEqualTo("/jobs?ids=" + NUMBER);
  }

  @Test
  void oversizedArrayUsesNoNumbers() {
    JobSpec spec = Json.parse(Json.bytes(Map.of("array", "1-900000000")), JobSpec.class);
    assertThat(numbers.assign(spec).join().number()).isNull();
  }

  @Test
  void resolvesNumbersInDependencies() {
    String body =
        "{\"cwd\":\"/\",\"after\":[\"beta.1\",\"" + NUMBER + "\"],\"after_each\":\"beta.1\"}";
    ApiRequest submit =
        ApiRequest.parse("POST", "/jobs", "ann", null, body.getBytes(StandardCharsets.UTF_8));
    assertThat(numbers.resolveDependencies(submit, List.of("beta.1"))).isEmpty();
    ApiRequest resolved =
        numbers.resolveDependencies(submit, List.of("beta.1", NUMBER)).get().join();
    assertThat(new String(resolved.body(), StandardCharsets.UTF_8))
        .contains("[\"beta.1\",\"alpha.17\"]", "\"after_each\":\"beta.1\"");
  }

  /** Array tasks are numbered after their job, so their numbers can collide with another home's. */
  @Test
  void collidingNumberResolvesToExistingJobOrIsAmbiguous() {
    ProcessId job = null;
    ProcessId task = null;
    homes = IntStream.range(0, 2000).mapToObj(i -> NodeName.of("n" + i)).toList();
    for (NodeName home : homes) {
      long number = JobNumber.of(new ProcessId(home, 1, ProcessId.SINGLE));
      List<ProcessId> candidates = JobNumber.meant(number, homes);
      if (candidates.size() > 1) {
        job = candidates.getFirst();
        task = candidates.get(1);
      }
    }
    String path = "/jobs/" + JobNumber.of(job);
    existingIds.add(task);
    assertThat(resolve(path)).isEqualTo("/jobs/" + task);
    existingIds.add(job);
    assertThatThrownBy(() -> resolve(path))
        .hasMessageContaining("is ambiguous: it matches " + job + " and " + task);
  }
}
