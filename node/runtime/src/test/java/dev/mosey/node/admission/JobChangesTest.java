package dev.mosey.node.admission;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.route.ApiRequest;
import dev.mosey.protocol.job.JobSpec;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class JobChangesTest {
  private static JobSpec update(JobSpec spec, String json) {
    byte[] body = json.replace('\'', '"').getBytes(StandardCharsets.UTF_8);
    return new JobChanges(ApiRequest.post("/").withBody(body)).applyTo(spec, Instant.EPOCH);
  }

  private static JobSpec job(String slurm) {
    return PlaceholderRulesTest.submit(
        "'command':['x'],'resources':{'gpu':1,'memory_mb':100},'slurm':" + slurm);
  }

  @Test
  void rescalesMemoryPerCoreAndPerGpu() {
    String larger = "{'resources':{'cores':4,'gpu':2}}";
    assertThat(List.of("{'mem_per_cpu_mb':100}", "{'mem_per_gpu_mb':100}", "{}"))
        .map(slurm -> update(job(slurm), larger).resources().memoryMb())
        .containsExactly(400.0, 200.0, 100.0);
  }

  @Test
  void fixedMemoryEndsTheScaling() {
    JobSpec fixed = update(job("{'mem_per_cpu_mb':100}"), "{'resources':{'memory_mb':70}}");
    assertThat(update(fixed, "{'resources':{'cores':4}}").resources().memoryMb()).isEqualTo(70);
  }
}
