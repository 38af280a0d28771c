package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Tests placeholders, exclusive jobs and GPU types from the command line to the running task. */
class SubmitOptionsIT {
  private static Installation mosey;

  @BeforeAll
  static void start() throws IOException {
    mosey = new Installation();
    mosey.environment().put("MOSD_RESOURCE", "gpu=2");
    mosey.environment().put("MOSD_GPU_TYPES", "t4,a100");
    mosey.environment().put("MOSD_LABEL", "ssd");
    mosey.run("mosixd", "start", "--name", "alpha", "--slots", "3").ok();
  }

  @AfterAll
  static void stop() {
    mosey.close();
  }

  private static String shell(String script) {
    return mosey.run("sh", "-ec", script).ok().out();
  }

  @Test
  void replacesPlaceholdersInEveryOption() {
    String script =
        """
        mosq submit --wait -a 09-10 --stdout 'o{}' --env N={} --out 'r{}' -- \\
          sh -c 'echo {} $N $MOSEY_TASK; echo $N >r{}' >&2
        mosq submit --wait --each --stdout '{/.}.log' --env 'N={#}' -- \\
          sh -c 'echo {} $N' ::: 'd/a b.txt' 'd/%j.txt' >&2
        cat o09 o10 r09 'a b.log' %j.log
        """;
    assertThat(shell(script)).isEqualTo("09 09 9\n10 10 10\n09\nd/a b.txt 1\nd/%j.txt 2\n");
  }

  @Test
  void exclusiveJobWaitsForEmptyNodeAndPrecedesLaterJobs() {
    String script =
        """
        mosq submit -- sh -c ': >order; until [ -e go ]; do sleep 0.1; done; echo first >>order'
        until [ -e order ]; do sleep 0.1; done
        mosq submit --exclusive -- sh -c 'echo $MOSEY_CORES cores >>order'
        mosq submit -- sh -c 'echo last >>order'
        touch go
        mosq wait last
        cat order
        """;
    assertThat(shell(script)).endsWith("first\n3 cores\nlast\n");
  }

  @Test
  void assignsGpuOfRequestedType() {
    assertThat(shell("mosq submit --follow --gpu-type A100 --where 'nvme|ssd' printenv MOSEY_GPU"))
        .isEqualTo("1\n");
  }
}
