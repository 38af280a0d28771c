package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.machines.SeparateMachines;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Runs batch scripts on a machine that lacks the submitter's modules and conda environments. */
@ResourceLock(TestMachines.SHARED_MACHINES_LOCK)
class SoftwareEnvironmentsIT {
  private final TestMachines machines = TestMachines.shared();

  /**
   * Runs bash commands on alpha. Their function {@code job SCRIPT OPTION...} runs a job on beta.
   */
  private List<String> session(String commands) throws IOException {
    String prologue =
        """
        set -e
        PATH=%s/share/slurm/bin:$PATH
        job() {
          printf '#!/bin/bash\\n%%s\\n' "$1" | sbatch -QW -w beta -o software.out "${@:2}" || true
          cat software.out
          rm software.out
        }
        """
            .formatted(SeparateMachines.DISTRIBUTION);
    Files.writeString(machines.homeFile("alpha", "software.sh"), prologue + commands);
    return machines
        .run(Duration.ofSeconds(150), "sh", "-c", "cd && bash software.sh")
        .ok()
        .out()
        .lines()
        .toList();
  }

  @Test
  void jobLoadsModulesFromTheSubmittersHome() throws IOException {
    assumeTrue(
        Files.exists(Path.of("/usr/share/modules/init/bash")),
        "needs the package environment-modules");
    List<String> lines =
        session(
            """
            mkdir -p modulefiles sim/bin
            printf '#%%Module\\nprepend-path PATH %s\\n' ~/sim/bin >modulefiles/sim
            printf '#!/bin/sh\\necho $1 on $(hostname)\\n' >sim/bin/sim
            chmod +x sim/bin/sim
            job '. /usr/share/modules/init/bash; module use ~/modulefiles; module load sim; sim own'
            . /usr/share/modules/init/bash
            module use ~/modulefiles
            job 'module load sim; sim inherited'
            job 'module load sim; sim login' --export=NONE
            module load sim
            job 'sim loaded; module purge; type -t sim || echo purged'
            """);
    assertThat(lines)
        .containsExactly(
            "own on pc-beta",
            "inherited on pc-beta",
            "login on pc-beta",
            "loaded on pc-beta",
            "purged");
    assertThat(machines.homeFile("beta", "sim")).doesNotExist();
  }

  @Test
  @Tag("long")
  void jobActivatesCondaFromTheSubmittersHome() throws IOException, InterruptedException {
    assumeTrue(
        new ProcessBuilder("sh", "-c", "command -v micromamba").start().waitFor() == 0,
        "needs micromamba, which installs conda");
    Path prefix = SeparateMachines.HOME.resolve("conda");
    Process installer =
        new ProcessBuilder(
                "sh",
                "-c",
                "micromamba create -qy --always-copy -c conda-forge -p \"$0\" --relocate-prefix"
                    + " \"$1\" conda 2>&1",
                machines.homeFile("alpha", "conda").toString(),
                prefix.toString())
            .start();
    String log = new String(installer.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(installer.waitFor()).as(log).isZero();
    List<String> lines =
        session(
            """
            report='python -c "import os, ssl, sys; print(sys.prefix, os.uname().nodename)"'
            job ". ~/conda/etc/profile.d/conda.sh; conda activate base; $report"
            . ~/conda/etc/profile.d/conda.sh
            conda activate base
            job "$report"
            """);
    assertThat(lines).containsExactly(prefix + " pc-beta", prefix + " pc-beta");
    assertThat(machines.homeFile("beta", "conda")).doesNotExist();
  }
}
