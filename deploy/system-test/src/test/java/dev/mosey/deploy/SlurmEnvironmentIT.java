package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.machines.SeparateMachines;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The expected values are those of Slurm 22.05, with which {@code deploy/bench slurm} compares. */
@ResourceLock(TestMachines.SHARED_MACHINES_LOCK)
class SlurmEnvironmentIT {
  @ParameterizedTest
  @CsvSource({
    "sbatch -c2, wrap - - 0",
    "sbatch -N1 --mem=100, wrap - - 0",
    "sbatch -n1, wrap 1 1 0",
    "sbatch --ntasks-per-node=2, wrap 2 2 0",
    "srun -c2, sh 1 1 0",
    "salloc -c2, interactive - - -",
    "salloc -n2, interactive 2 2 -"
  })
  void setsTaskCountAndRankOnlyWhereSlurmDoes(String command, String expected) {
    TestMachines mosey = TestMachines.sharedForFiles();
    String script =
        "'echo $SLURM_JOB_NAME ${SLURM_NTASKS--} ${SLURM_NPROCS--} ${SLURM_PROCID--} >variables'";
    mosey
        .runOn(
            "alpha",
            SeparateMachines.DISTRIBUTION
                + "/share/slurm/bin/"
                + command
                + (command.startsWith("sbatch") ? " --wait --wrap " : " sh -c ")
                + script)
        .ok();

    assertThat(mosey.homeFile("alpha", "variables")).hasContent(expected);
  }

  @Test
  void stepsOfAnAllocationHaveRanks() {
    String script =
        "PATH="
            + SeparateMachines.DISTRIBUTION
            + "/share/slurm/bin:$PATH; salloc srun printenv SLURM_NODEID SLURM_PROCID SLURM_LOCALID"
            + " SLURM_GTIDS";
    assertThat(TestMachines.sharedForFiles().runOn("alpha", script).ok().out())
        .isEqualTo("0\n".repeat(4));
  }
}
