package dev.mosey.node.gateway.nodes;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.host.MoveOutcome;
import dev.mosey.node.schedule.Scheduler;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.json.Json;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class LostWorkTest {
  private static JobView task(String id, String move) {
    return Json.parse(
        Json.bytes(Map.of("id", id, "move", move, "started", Instant.EPOCH)), JobView.class);
  }

  private static MoveOutcome outcome(String id, String failure) {
    return new MoveOutcome(ProcessId.parse(id), /* target= */ null, failure, 0, 0);
  }

  @Test
  void reportsOnlyTasksThatMigratedByRestarting() {
    LostWork work =
        LostWork.of(
                List.of(task("a.1", "restart"), task("a.2", "live"), task("a.3", "restart")),
                Instant.ofEpochSecond(42))
            .after(
                new Scheduler.EvacuationResult(
                    List.of(outcome("a.1", null), outcome("a.2", null), outcome("a.3", "full")),
                    new TreeMap<>()));
    assertThat(work.describe())
        .isEqualTo("; a.1 restarted from the beginning, losing 42 s of work");
  }
}
