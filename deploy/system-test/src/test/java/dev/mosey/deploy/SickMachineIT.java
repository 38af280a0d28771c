package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.machines.Machine;
import dev.mosey.machines.Testbed;
import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * A machine with a broken GPU driver, a failing health command or a failing program gets no work.
 */
@Tag("extended")
class SickMachineIT {
  private static final String NVIDIA_SMI =
      """
      #!/bin/sh
      [ ! -e /tmp/upgraded ] || { echo 'Driver/library version mismatch'; exit 18; }
      case $1 in --query-gpu*) echo 'GPU-a, 0, 0, 0, 8192';; esac
      """;
  private static final String CONFIG =
      """
      mosd.resource.gpu.devices = ["cuda:GPU-a"]
      mosd.processes.gpu.measure-every = 500ms
      mosd.health { command = "! cat /tmp/problem", interval = 300ms }
      mosd.slots = 1
      """;
  private static final String PRELUDE =
      """
      await() { until eval "$1" 2>&1 | grep -q "$2"; do sleep 0.2; done; }
      PATH=$(dirname $(command -v mosq))/../share/slurm/bin:$PATH
      exec 2>&1
      """;

  private static Testbed lab;
  private static String startBeta;

  @BeforeAll
  static void start() throws IOException {
    Prerequisites.assumeCanMount();
    lab = new Testbed(Installation.DISTRIBUTION, Machine.named(List.of("alpha", "beta")));
    Path tools = lab.machines().share(lab.directory().resolve("tools"));
    Files.setAttribute(
        Files.writeString(tools.resolve("nvidia-smi"), NVIDIA_SMI), "unix:mode", 0755);
    lab.environment()
        .put("MOSD_CONFIG", Files.writeString(tools.resolve("mosd.conf"), CONFIG).toString());
    lab.environment().put("COLUMNS", "250");
    lab.start();
    startBeta = "PATH=" + tools + ":$PATH mosixd start";
    on("beta", "mosixd stop; " + startBeta);
  }

  @BeforeEach
  void awaitBeta() {
    on("alpha", "await 'mosctl status beta' 'up  *open'; mosq submit --wait --on beta true");
  }

  @AfterAll
  static void stop() {
    if (lab != null) {
      lab.close();
    }
  }

  private static String on(String machine, String script) {
    return lab.shell(machine).run("timeout", "120", "bash", "-ec", PRELUDE + script);
  }

  @Test
  void brokenGpuIsWithheldUntilItRecovers() {
    on("beta", "touch /tmp/upgraded");
    assertThat(
            on(
                "alpha",
                """
                await 'mosctl status' 'beta.*GPU 0: Driver/library version mismatch'
                mosq submit -J train --on beta --need gpu true
                await 'mosq why train' 'GPU 0: Driver'
                mosq submit --wait --on beta true
                sinfo -h -R -o '%N=%E'; squeue -h -n train -o %T; mosctl doctor || echo exit $?
                """))
        .contains("beta=GPU 0: Driver", "PENDING", "withholding GPU 0: Driver", "exit 1");
    on("beta", "rm /tmp/upgraded");
    on("alpha", "mosq wait train; await 'sinfo -h -n beta -o %E' none");
  }

  @Test
  void failingHealthCommandClosesNodeButKeepsItsTasks() {
    on(
        "alpha",
        "mosq submit -J old --on beta -- sh -c 'echo up; until [ -e /tmp/go ]; do sleep 0.2; done';"
            + " await 'mosq logs old' ^up");
    on("beta", "printf 'scratch is full\\nsecond line\\n' >/tmp/problem");
    on("alpha", "await 'mosctl status' 'beta.*unhealthy.*scratch is full'");
    on("beta", "touch /tmp/go; mosq submit -J own --on beta true; await 'mosq why own' scratch");
    assertThat(
            on(
                "alpha",
                """
                mosq wait old; mosctl noblock beta
                mosq submit -J new --on beta true
                await 'mosq why new' 'scratch is full'
                sinfo -h -R -o '%N=%E'; mosctl doctor || true; squeue -h -n new -o %T
                """))
        .contains(
            "beta=scratch is full\n",
            "PENDING",
            "until its health command succeeds",
            "unhealthy: scratch is full");
    on("beta", "rm /tmp/problem");
    on("alpha", "mosq wait new own");
  }

  @Test
  void nodeThatFailsEveryTaskGetsOnlyFive() {
    on(
        "alpha",
        """
        mosq submit -J array -a 1-20 -- sh -c '[ $MOSEY_HOST = alpha ] && exec sleep 300'
        await 'mosctl status' 'beta.*excluded'
        """);
    int failed = lab.shell("alpha").runJson("mosq", "show", "array").at("/tasks/failed").asInt();
    on("alpha", "mosq cancel array; mosctl noblock beta");
    assertThat(failed).isEqualTo(5);
  }

  @Test
  void commandsOnOtherMachinesWaitForARestartingHome() {
    String id = on("beta", "sbatch --parsable -H -J parked --wrap true").strip();
    assertThat(
            on(
                "alpha",
                """
                mosctl restart beta >/dev/null; await 'mosctl status' 'beta.*since'
                squeue -h -n parked -o %%j & squeue -h -j %s -o %%j &
                mosq show parked | grep -om1 parked; wait; scancel %1$s
                """
                    .formatted(id)))
        .isEqualTo("parked\n".repeat(3));
  }

  @Test
  void reasonSurvivesShutdownWhichIsToldFromPowerCut() {
    on("alpha", "mosctl drain beta --deadline 30s --reason 'new fan'; await 'sinfo -R' 'new fan'");
    // This is how systemd stops a daemon that was started over ssh.
    on("beta", "p=%d; kill -TERM $p; kill -HUP $p".formatted(lab.daemon("beta").pid()));
    on("alpha", "await 'mosctl status' 'beta.*shut down since'; mosixd restart");
    assertThat(on("alpha", "sinfo -h -R -o %E")).isEqualTo("Shut down\n");
    on("beta", startBeta);
    on(
        "alpha",
        """
        await 'mosctl status' 'beta.*drained.*new fan'
        scontrol update NodeName=beta State=DRAIN Reason='new disk'; await 'sinfo -R' 'new disk'
        mosctl undrain beta; await 'sinfo -h -n beta -o %E' none
        """);
    lab.kill("beta");
    on("alpha", "await 'mosctl status' 'beta.*unreachable since'");
    on("beta", startBeta);
  }
}
