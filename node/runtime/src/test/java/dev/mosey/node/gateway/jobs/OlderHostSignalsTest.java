package dev.mosey.node.gateway.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.query.TaskSelection;
import dev.mosey.policy.home.message.TaskFilter;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.job.SignalTarget;
import dev.mosey.protocol.json.Json;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class OlderHostSignalsTest {
  private final OlderHostSignals signals =
      new OlderHostSignals(
          () -> List.of(node("old", 0), node("new", 1)),
          query ->
              CompletableFuture.completedFuture(Page.of(List.of(task(1, "old"), task(2, "new")))));

  private static MembershipView.Node node(String name, double support) {
    return new MembershipView.Node(
        NodeName.of(name),
        "",
        true,
        true,
        0,
        null,
        true,
        Resources.NONE.with(Resources.PLACEHOLDER_SUPPORT, support));
  }

  private static JobView task(int index, String host) {
    return Json.MAPPER.convertValue(
        Map.of("job", "alpha.1", "task", index, "host", host, "slurm", Map.of()), JobView.class);
  }

  private String warning(String id, SignalTarget target) {
    return signals.warning(TaskSelection.parse(id), target, null, TaskFilter.ANY).join();
  }

  @Test
  void warnsOnlyAboutSelectedTasksOnOlderHosts() {
    assertThat(warning("alpha.1", SignalTarget.STEPS)).contains("on old cannot signal job steps");
    assertThat(warning("alpha.1.1", SignalTarget.BATCH)).contains("on old signals all processes");
    assertThat(warning("alpha.1", SignalTarget.ALL)).isNull();
    assertThat(warning("alpha.1.2", SignalTarget.STEPS)).isNull();
    assertThat(warning("alpha.2", SignalTarget.STEPS)).isNull();
  }
}
