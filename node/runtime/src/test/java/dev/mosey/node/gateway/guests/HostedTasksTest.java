package dev.mosey.node.gateway.guests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.gateway.guests.LocalGuestsApi.HostedTask;
import dev.mosey.node.query.TaskSelection;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.json.Json;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class HostedTasksTest {
  private static HostedTask task(int index, int attempt, String state) {
    Map<String, Object> fields =
        Map.of(
            "id",
            "lap.1." + index,
            "job",
            "lap.1",
            "task",
            index,
            "incarnation",
            attempt,
            "state",
            state,
            "cpu_seconds",
            1);
    return new HostedTask(
        Json.MAPPER.convertValue(fields, JobView.class), /* jobSize= */ 3, /* hasMore= */ false);
  }

  private static JobView arrayOf(HostedTask... tasks) {
    return new HostedTasks(List.of(tasks), List.of(), Set.of())
        .find(TaskSelection.parse("lap.1"))
        .orElseThrow();
  }

  @Test
  void countsOnlyTheLatestAttemptOfEachTask() {
    JobView array = arrayOf(task(10, 2, "running"), task(10, 1, "frozen"), task(2, 1, "running"));
    assertThat(array.array()).isEqualTo("2,10");
    assertThat(array.tasks()).isEqualTo(Map.of("running", 2L));
  }

  @Test
  void arrayIsCancelledOnlyIfAllItsTasksAreKnown() {
    HostedTask first = task(1, 1, "cancelled");
    assertThat(arrayOf(first).state()).isEqualTo("unknown");
    assertThat(arrayOf(first, task(2, 1, "cancelled"), task(3, 1, "cancelled")).state())
        .isEqualTo("cancelled");
  }
}
