package dev.mosey.node.host.workload;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.json.Json;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class SlurmVariablesTest {
  @Test
  void currentAllocationReplacesSubmittedValues() {
    String json =
        """
        {"kind": "command", "name": "renamed", "user": "ann", "command": ["job.sh"], "cwd": "/",
         "on": [], "not": [], "after": [], "slurm": {"account": "lab"}}
        """;
    JobSpec spec =
        Json.parse(json.getBytes(StandardCharsets.UTF_8), JobSpec.class).toBuilder()
            .resources(Resources.NONE.with(Resources.CORES, 8).with(Resources.GPU, 2))
            .build()
            .withNumber(12_345_678);
    Map<String, String> environment =
        new HashMap<>(
            Map.of(
                "SLURM_JOB_NAME",
                "old",
                "SLURM_CPUS_ON_NODE",
                "2",
                "SLURM_CPUS_PER_TASK",
                "2",
                "MOSEY_GPU",
                "1,3"));
    Path root = Path.of("/");
    WorkloadRequest request =
        new WorkloadRequest(
            ProcessId.parse("alpha.7"),
            1,
            /* earlierRuns= */ 0,
            spec,
            /* image= */ null,
            /* entry= */ null,
            Map.of(),
            root,
            Map.of("gpu", List.of("1", "3")),
            root,
            /* files= */ null,
            /* snapshot= */ null);
    SlurmVariables.addTo(environment, request, "beta");
    SlurmVariables.addTaskVariables(environment, request);
    assertThat(environment)
        .containsEntry("SLURM_JOB_ID", "12345678")
        .containsEntry("SLURM_JOB_NAME", "renamed")
        .containsEntry("SLURM_JOB_ACCOUNT", "lab")
        .containsEntry("SLURM_CPUS_ON_NODE", "8")
        .containsEntry("SLURM_TASKS_PER_NODE", "4")
        .containsEntry("SLURM_GPUS_ON_NODE", "2")
        .containsEntry("SLURM_JOB_GPUS", "1,3")
        .doesNotContainKey("SLURM_MEM_PER_NODE");
  }
}
