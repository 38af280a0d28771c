package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.machines.Machine;
import dev.mosey.machines.Shell;
import dev.mosey.machines.Testbed;
import dev.mosey.machines.VirtualNetwork;
import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * Runs GPU and MPI jobs with the recommended tunes. Each machine has the driver files of two GPUs.
 */
class GpuJobsIT {
  private static final List<String> NODES = List.of("alpha", "beta");

  /** The machine gets its own /dev, so that the device files appear nowhere else. */
  private static final String DRIVER =
      """
      mkdir /tmp/dev; mount -t tmpfs -o mode=755 tmpfs /tmp/dev; cd /dev
      cp -a null zero full random urandom tty fuse fd std* /tmp/dev
      mkdir /tmp/dev/shm; mount --bind shm /tmp/dev/shm; mount --rbind /tmp/dev /dev
      mount -t tmpfs -o mode=755 tmpfs /proc/driver
      for i in 0 1; do
        mkdir -p /proc/driver/nvidia/gpus/$i; mknod -m 666 /dev/nvidia$i c 1 3
        printf 'GPU UUID: GPU-%08x-0000-0000-0000-%s\\nDevice Minor: %s\\n' $$ $i $i \\
          >/proc/driver/nvidia/gpus/$i/information
      done
      """;

  /** Like CUDA, {@code gpu} counts only the devices that it can open. */
  private static final String PRELUDE =
      """
      PATH=$(dirname $(command -v mosq))/../share/slurm/bin:$PATH
      cd $(mktemp -d -p ~)
      cat >gpu <<'END'
      for file in /dev/nvidia?; do cat $file 2>/dev/null && files+=(${file#/dev/}); done
      echo $CUDA_VISIBLE_DEVICES ${files[CUDA_VISIBLE_DEVICES]} of ${#files[@]}
      END
      """;

  private static Testbed lab;

  @BeforeAll
  static void start() throws IOException {
    Prerequisites.assumeCanMount();
    assumeTrue(VirtualNetwork.isSupported(), "needs root");
    lab = new Testbed(Installation.DISTRIBUTION, Machine.named(NODES));
    assumeTrue(lab.hasMachines(), "needs namespaces, because it replaces /dev");
    lab.environment().put("MOSD_SLOTS", "4");
    lab.useSmallSnapshots();
    lab.start();
    for (String node : NODES) {
      new Shell(lab.directory(), lab.directory(), Map.of())
          .run("nsenter", "-m", "-t", Long.toString(lab.daemon(node).pid()), "sh", "-ec", DRIVER);
      lab.shell(node).run("mosixd", "restart");
    }
    lab.setRecommendedTunes();
  }

  @AfterAll
  static void stop() {
    if (lab != null) {
      lab.close();
    }
  }

  private static List<String> run(String script) {
    return lab.shell("alpha")
        .run("timeout", "170", "bash", "-ec", PRELUDE + script)
        .lines()
        .toList();
  }

  @Test
  void indicesNameTheJobsOwnGpusOnEveryNode() {
    Prerequisites.assumeInstalled("mpirun.mpich");
    String script =
        """
        srun -w beta -n2 --gpus-per-task=1 bash gpu | sort
        id=$(mosq submit --on beta --need gpu -- sh -c 'touch up; sleep 600')
        until [ -e up ] && mosq show $id | grep -q running; do sleep 0.1; done
        mosq exec $id -- bash gpu
        mosrun -r beta --need gpu bash gpu
        srun -w beta -G1 sh -c 'echo $SLURM_JOB_GPUS $SLURM_STEP_GPUS'
        salloc -Q -N2 --gpus-per-node=1 mpirun.mpich bash gpu | sort
        mosq cancel $id >&2
        """;
    assertThat(run(script))
        .containsExactly(
            "0 nvidia0 of 2",
            "1 nvidia1 of 2",
            "0 nvidia0 of 1",
            "0 nvidia1 of 1",
            "1 1",
            "0 nvidia0 of 1",
            "0 nvidia1 of 1");
  }

  @Test
  void mpirunBindsRanksOnlyOnRequest() {
    Prerequisites.assumeInstalled("mpirun.openmpi");
    List<String> cpus =
        run(
            """
            show='-np 1 grep Cpus_allowed_list /proc/self/status'
            ${show#-np 1}
            mosrun mpirun.openmpi $show
            salloc -Q mpirun.openmpi $show
            salloc -Q mpirun.openmpi --bind-to hwthread $show
            """);
    assertThat(cpus.subList(1, 3)).containsOnly(cpus.getFirst());
    assertThat(cpus.getLast()).matches(".*\t\\d+");
  }
}
