package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.machines.Machine;
import dev.mosey.machines.Testbed;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * Migrates jobs between two machines that report CPUs of which neither has all of the other's
 * instruction sets. {@code deploy/vm-lab} does the same with CPUs that really lack them.
 */
class UnequalCpusIT {
  private static final String COMMON_FLAGS = "flags : pni ssse3 sse4_1 sse4_2 xsave avx avx2 fma ";

  private static final String FUNCTIONS =
      """
      start() {
        rm -f started stop
        job=$(mosq submit --lock --on alpha "$@")
        timeout 60 sh -c 'until [ -e started ]; do sleep 0.05; done'
      }
      finish() { : >stop; mosq wait $job >&2; mosq logs $job; }
      loop=': >started; until [ -e stop ]; do sleep 0.1; done; echo finished'
      """;

  private static Testbed testbed;

  @BeforeAll
  static void startMachines() throws IOException {
    testbed =
        new Testbed(
            Installation.DISTRIBUTION,
            List.of(
                Machine.named("alpha").withLogin("user"),
                Machine.named("beta").withLogin("visitor")));
    assumeTrue(testbed.hasMachines() && testbed.machines().hasFuse(), "needs namespaces and FUSE");
    testbed.reportSingleCores();
    Path cpuinfo = Path.of(testbed.environment().get("MOSEY_PROCFS"), "cpuinfo");
    Files.writeString(
        testbed.machines().file("alpha", cpuinfo),
        COMMON_FLAGS + "sse4a sha_ni avx512f avx512vl\n");
    Files.writeString(testbed.machines().file("beta", cpuinfo), COMMON_FLAGS + "rtm pku ospke\n");
    testbed.useSmallSnapshots();
    testbed.start();
    assumeTrue(run("features alpha").contains("any program moves here"), "needs CRIU");
    testbed.setRecommendedTunes();
    testbed.awaitSnapshots();
    run(
        """
        cat >native.c <<'END'
        #include <stdlib.h>
        void unused(void) { __asm__("extrq $1, $2, %xmm1"); }
        int main(int count, char **arguments) { return system(arguments[1]); }
        END
        gcc -o native native.c
        """);
  }

  @AfterAll
  static void stopMachines() {
    testbed.close();
  }

  private static String run(String script) {
    return testbed.shell("alpha").run("sh", "-ec", FUNCTIONS + script);
  }

  @Test
  void shellJobMigratesInBothDirections() {
    String output =
        run(
            """
            busy=': >started; until [ -e stop ]; do /bin/true | cat; done; echo finished'
            start -- sh -c "($busy) | awk 1 | sort"
            for node in beta alpha beta alpha beta alpha beta; do migrate $job $node >&2; done
            finish
            """);
    assertThat(output).isEqualTo("finished\n");
  }

  @Test
  void programInMountedDirectoryIsScanned() {
    String output =
        run(
            """
            start -- sh -c "cp /bin/sh own-sh; : >started; until [ -e go ]; do sleep 0.1; done
              ./own-sh -c 'rm go; $loop'"
            migrate $job beta >&2
            : >go
            timeout 60 sh -c 'while [ -e go ]; do sleep 0.05; done'
            migrate $job alpha >&2
            finish
            """);
    assertThat(output).isEqualTo("finished\n");
  }

  @Test
  void programForOneCpuStaysAlsoAfterItsExitAndDaemonRestart() {
    String output =
        run(
            """
            start -- sh -c "PATH=.:\\$PATH; native '$loop'; rm stop started; : >between; $loop"
            migrate $job beta 2>&1 || :
            : >stop
            timeout 60 sh -c 'until [ -e between ]; do sleep 0.05; done'
            mosixd restart >&2
            migrate $job beta 2>&1 || :
            finish
            """);
    assertThat(output.lines())
        .filteredOn(line -> line.contains("beta's CPU lacks sse4a"))
        .hasSize(2);
  }

  @Test
  void jobStaysForProgramThatItRunsLater() {
    String output =
        run(
            """
            start -- sh -c "$loop; ./native true"
            migrate $job beta 2>&1 || :
            finish
            """);
    assertThat(output)
        .contains("beta's CPU lacks sse4a, which native may use")
        .containsPattern("run 'mosq why alpha\\.\\d+ beta'");
  }

  @Test
  void whyNamesFileAndInstructionSet() {
    String output =
        run(
            """
            rm -f stop
            mosctl block beta >&2
            job=$(mosq submit -- ./native "$loop")
            timeout 60 sh -c "until mosq why $job beta | grep sse4a; do sleep 0.2; done"
            mosctl noblock beta >&2
            finish
            """);
    assertThat(output).contains("beta's CPU lacks sse4a, which native may use");
  }

  @Test
  void strictJobNeedsWholeCpuAndHasNoMask() {
    String output =
        run(
            """
            export MOSEY_STRICT_CPU=1
            start -- sh -c "$loop tunables=\\$GLIBC_TUNABLES."
            migrate $job beta 2>&1 || :
            finish
            """);
    assertThat(output)
        .contains("beta's CPU lacks sha_ni, avx512, sse4a", "MOSEY_STRICT_CPU", "tunables=.");
  }

  @Test
  void jobFrozenInNewProgramResumesOnOtherCpu() {
    String output =
        run(
            """
            rm -f started stop
            mosctl block beta >&2
            cp /bin/sh new-sh
            # The program starts between two samples of the job's code.
            script="echo started; sleep 10; PATH=.:\\$PATH; new-sh -c '$loop'"
            job=$(mosq submit --grace 1m -- sh -c "$script")
            timeout 90 sh -c 'until [ -e started ]; do sleep 0.05; done'
            migrate $job freeze >&2
            mosctl noblock beta >&2
            mosctl block alpha >&2
            trap 'mosctl noblock alpha >&2' EXIT
            migrate $job continue >&2
            timeout 90 sh -c "until mosq show $job | grep -q '^host.*beta'; do sleep 1; done" ||
              { mosq why $job >&2; false; }
            finish
            mosq show $job
            """);
    assertThat(output).startsWith("started\nfinished\n").containsPattern("host:? +beta");
  }

  @Test
  void doctorListsRestrictedDirections() {
    assertThat(run("mosctl doctor || :"))
        .contains(
            "cpus on alpha: live jobs whose code contains rtm, pku cannot migrate here from beta");
  }
}
