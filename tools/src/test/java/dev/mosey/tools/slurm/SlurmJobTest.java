package dev.mosey.tools.slurm;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.slurm.job.JobState;
import dev.mosey.tools.slurm.job.SlurmJob;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SlurmJobTest {

  /** Rows without a cause represent responses from older nodes. */
  @ParameterizedTest
  @CsvSource({
    "time_limit,        any text,                          TO",
    "memory_limit,      any text,                          OOM",
    "out_of_memory,     any text,                          OOM",
    "idle_limit,        any text,                          F",
    "output_failed,     cannot write 'time limit.txt',     F",
    "not_yet_invented,  out of memory,                     F",
    ",                  ,                                  F",
    ",                  time limit,                        TO",
    ",                  out of memory,                     OOM",
    ",                  used 200 MB of 30 MB,              OOM",
    ",                  time limit: not found on any host, F",
  })
  void derivesStateOfFailedJobFromCause(String cause, String reason, JobState state) {
    JsonValue job = new JsonValue.Members().put("cause", cause).put("reason", reason);
    assertThat(new SlurmJob(job, null, /* isGroup= */ false, "failed").state()).isEqualTo(state);
  }
}
