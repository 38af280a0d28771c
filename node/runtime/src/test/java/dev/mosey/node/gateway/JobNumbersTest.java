package dev.mosey.node.gateway;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.JobNumber;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.json.Json;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class JobNumbersTest {
  private static final NodeName ALPHA = NodeName.of("alpha");
  private static final String NUMBER = Long.toString(JobNumber.of(ProcessId.parse("alpha.17")));

  private final Set<ProcessId> there = new HashSet<>();
  private List<NodeName> homes = List.of(ALPHA, NodeName.of("beta"));
  private final JobNumbers numbers = new JobNumbers(ALPHA, () -> homes, this::find);

  private CompletableFuture<Optional<JobView>> find(ProcessId id) {
    String json = "{\"id\":\"" + id + "\"}";
    return CompletableFuture.completedFuture(
        there.contains(id)
            ? Optional.of(Json.parse(json.getBytes(StandardCharsets.UTF_8), JobView.class))
            : Optional.empty());
  }

  private String named(String target) {
    return numbers.named(ApiRequest.parse("GET", target, "ann", null, null)).join().target();
  }

  @Test
  void anIdTakesThePlaceOfItsNumberWhereverOneStands() {
    assertThat(named("/jobs/" + NUMBER)).isEqualTo("/jobs/alpha.17");
    assertThat(named("/jobs/" + NUMBER + ".4-9/cancel")).isEqualTo("/jobs/alpha.17.4-9/cancel");
    assertThat(named("/processes/" + NUMBER + "/migrate")).isEqualTo("/processes/alpha.17/migrate");
    assertThat(named("/jobs?ids=beta.3," + NUMBER)).isEqualTo("/jobs?ids=beta.3%2Calpha.17");
    assertThat(named("/jobs/beta.17")).isEqualTo("/jobs/beta.17");
    assertThat(named("/jobs?user=17")).isEqualTo("/jobs?user=17");
  }

  @Test
  void whatNobodyCanHaveIsSaidToBeMissing() {
    homes = List.of();
    assertThatThrownBy(() -> named("/jobs/" + NUMBER))
        .hasMessageContaining("no such job: " + NUMBER);
    assertThat(named("/jobs?ids=" + NUMBER)).isEqualTo("/jobs?ids=alpha." + NUMBER);
  }

  @Test
  void aSubmitMayWaitForNumbers() {
    String body =
        "{\"cwd\":\"/\",\"after\":[\"beta.1\",\"" + NUMBER + "\"],\"after_each\":\"beta.1\"}";
    ApiRequest submit =
        ApiRequest.parse("POST", "/jobs", "ann", null, body.getBytes(StandardCharsets.UTF_8));
    assertThat(numbers.dependencies(submit, List.of("beta.1"))).isEmpty();
    ApiRequest named = numbers.dependencies(submit, List.of("beta.1", NUMBER)).get().join();
    assertThat(new String(named.body(), StandardCharsets.UTF_8))
        .contains("[\"beta.1\",\"alpha.17\"]", "\"after_each\":\"beta.1\"");
  }

  /** Array tasks are numbered after their job, so their numbers can collide with another home's. */
  @Test
  void ofTwoThatShareANumberTheOneIsMeantThatIsThereAndNeitherIfBothAre() {
    ProcessId job = null;
    ProcessId task = null;
    homes = IntStream.range(0, 2000).mapToObj(i -> NodeName.of("n" + i)).toList();
    for (NodeName home : homes) {
      long number = JobNumber.of(new ProcessId(home, 1, ProcessId.SINGLE));
      List<ProcessId> meant = JobNumber.meant(number, homes);
      if (meant.size() > 1) {
        job = meant.getFirst();
        task = meant.get(1);
      }
    }
    String path = "/jobs/" + JobNumber.of(job);
    there.add(task);
    assertThat(named(path)).isEqualTo("/jobs/" + task);
    there.add(job);
    assertThatThrownBy(() -> named(path))
        .hasMessageContaining("is ambiguous: it matches " + job + " and " + task);
  }
}
