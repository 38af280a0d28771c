package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.machines.Machine;
import dev.mosey.machines.SeparateMachines;
import dev.mosey.machines.Testbed;
import dev.mosey.machines.VirtualNetwork;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * Runs multi-node jobs on machines with their own disks and networks, no DNS, and equal docker0s.
 */
class MultiNodeIT {
  private static final List<String> NODES = List.of("alpha", "beta", "gamma");
  private static final String PREAMBLE =
      """
      cd "$(mktemp -d -p "$HOME")"
      PATH=%s/share/slurm/bin:$PATH
      echo 'until [ -e "$1" ]; do sleep 0.05; done' >await
      """
          .formatted(SeparateMachines.DISTRIBUTION);

  private static Testbed testbed;
  private static Installation mosey;

  @BeforeAll
  static void startCluster() throws IOException {
    assumeTrue(VirtualNetwork.isSupported(), "needs root and network namespaces");
    testbed =
        new Testbed(Installation.DISTRIBUTION, Machine.named(NODES), Testbed.Option.OWN_NETWORKS);
    mosey = new Installation(testbed);
    assumeTrue(testbed.hasMachines() && testbed.machines().hasFuse(), "needs namespaces and FUSE");
    Path shared = testbed.machines().share(mosey.folder().resolve("shared"));
    mosey
        .environment()
        .put(
            "MOSD_CONFIG",
            Files.writeString(
                    shared.resolve("mosd.conf"),
                    "mosd.slots = 4\nmosd.resource.gpu.devices = [GPU-0, GPU-1]\n")
                .toString());
    for (String node : NODES) {
      asRoot(node, "ip link add docker0 up type bridge; ip address add 172.17.0.1/16 dev docker0");
    }
    testbed.start();
  }

  @AfterAll
  static void stopCluster() {
    if (mosey != null) {
      mosey.close();
    }
  }

  private static List<String> shell(List<String> prefix, String script) {
    return mosey
        .run(
            Duration.ofMinutes(2),
            Stream.concat(prefix.stream(), Stream.of("bash", "-c", script)).toArray(String[]::new))
        .ok()
        .out()
        .lines()
        .toList();
  }

  private static void asRoot(String node, String script) {
    shell(testbed.network().commandPrefix(node), script);
  }

  private static List<String> run(String node, String script) {
    return shell(testbed.commandPrefix(node), PREAMBLE + script);
  }

  private static List<String> runJob(String options, String script) {
    return run(
        "alpha",
        """
        cat >job <<'END'
        #!/bin/bash
        %s
        END
        sbatch -Q --wait -o out -e err %s job
        status=$?; cat out; cat err >&2; exit $status
        """
            .formatted(script, options));
  }

  @Test
  void givesTasksTheirNodesNamesAndGpus() {
    String script =
        """
        echo $SLURM_JOB_NODELIST $SLURM_TASKS_PER_NODE $(squeue -h -j $SLURM_JOB_ID -o '%D %C %N')
        srun -l sh -c 'echo $(hostname) $SLURM_NODEID $SLURM_LOCALID $CUDA_VISIBLE_DEVICES' | sort
        srun -N1 -n1 -w gamma sh -c 'hostname -i; getent hosts beta' | xargs
        """;
    assertThat(runJob("-N2 -n3 -x alpha --gpus-per-task=1", script))
        .containsExactly(
            "beta,gamma 2,1 2 3 beta,gamma",
            "0: beta 0 0 GPU-0",
            "1: beta 0 1 GPU-1",
            "2: gamma 1 0 GPU-0",
            testbed.host("gamma") + " " + testbed.host("beta") + " beta");
  }

  @Test
  void passesOnStreamsFilesSignalsAndExitStatus() {
    String script =
        """
        seq 200000 | srun wc -l | xargs
        srun seq 100000 | sort | uniq -c | grep -c ' 3 '
        srun -o 'part-%N-%n' hostname; cat part-gamma-2
        (umask 027; ulimit -Ss 4000; srun -n1 -w beta sh -c 'echo $(umask; ulimit -s) >/dev/stdout')
        srun sh -c 'exit $SLURM_PROCID'; echo status $?
        srun -K sh -c '[ $SLURM_PROCID = 2 ] && exit 3; sleep 600'; echo killed $?
        srun yes | head -1
        (cd "$(mktemp -d)"; srun true; echo directory $?)
        srun -n1 -w gamma sh -c 'trap "exit 9" USR1; touch one; while :; do sleep 0.05; done' &
        sh await one; kill -USR1 $!; wait $!; echo forwarded $?
        srun -n1 -w gamma sh -c 'touch two; exec sleep 600' &
        sh await two; scancel -s USR2 $SLURM_JOB_ID; wait $!; echo signalled $?
        for i in 1 2 3; do srun -n1 sh -c "hostname; touch s$i; sh await s$((i % 3 + 1))
          sh await s$(((i + 1) % 3 + 1))" & done | sort | xargs
        """;
    assertThat(runJob("-N3", script))
        .containsExactly(
            "200000 200000 200000",
            "100000",
            "gamma",
            "0027 4000",
            "status 2",
            "killed 3",
            "y",
            "directory 1",
            "forwarded 9",
            "signalled 140",
            "alpha beta gamma");
  }

  @Test
  void assignsRanksAsRequested() {
    String script =
        """
        show() { srun -l "$@" sh -c 'echo $MOSEY_HOST$SLURM_LOCALID' | sort | cut -c4- | xargs; }
        show; show -m block; show -m plane=2
        printf '# ranks\\r\\ngamma*2\\r\\nbeta\\r\\ngamma\\r\\n' >hosts
        SLURM_HOSTFILE=hosts show
        echo beta >/tmp/busy; show -n1 -x /tmp/busy
        printf '0,5 echo %%t-%%o\\n* true\\n' >programs; srun --multi-prog programs x | sort | xargs
        """;
    assertThat(runJob("-N2 -n6 -x alpha -m cyclic", script))
        .containsExactly(
            "beta0 gamma0 beta1 gamma1 beta2 gamma2",
            "beta0 beta1 beta2 gamma0 gamma1 gamma2",
            "beta0 beta1 gamma0 gamma1 beta2 gamma2",
            "gamma0 gamma1 beta0 gamma2",
            "gamma0",
            "0-0 x 5-1 x");
  }

  @Test
  void startsStepsFromOutsideAJob() {
    String script =
        """
        echo gamma,beta,gamma >/tmp/hosts; echo '* hostname' >/tmp/programs
        SLURM_HOSTFILE=/tmp/hosts srun -l --multi-prog /tmp/programs | sort | xargs
        id=$(srun -v printenv SLURM_JOB_ID 2>log); grep -c "jobid $id:\\|StepId=$id.0 on host" log
        id=$(sbatch --parsable -N2 -x alpha --wrap 'touch up; sleep 600'); sh await up
        until mosq show $id | grep -q running; do sleep 0.1; done
        mkdir sub; cd sub
        A=1 srun --jobid $id sh -c 'echo $(hostname) $A ${PWD##*/}; exit 3' >out; echo $?
        sort out | xargs; scancel $id; seff $id | grep Nodes
        """;
    assertThat(run("alpha", script))
        .containsExactly(
            "0: gamma 1: beta 2: gamma", "2", "3", "beta 1 sub gamma 1 sub", "Nodes: 2");
  }

  /** MPICH 4.0 can hang in MPI_Finalize over TCP, so its programs end with an abort. */
  @Test
  void formsOneMpiWorld() throws IOException {
    assumeTrue(
        Stream.of("mpich", "openmpi")
            .allMatch(mpi -> Files.exists(Path.of("/usr/bin/mpicc." + mpi))),
        "needs libmpich-dev and libopenmpi-dev");
    for (String name : List.of("ranks.c", "shared-file.c")) {
      try (InputStream in = MultiNodeIT.class.getResourceAsStream(name)) {
        Files.copy(in, testbed.machines().file("alpha", SeparateMachines.HOME.resolve(name)));
      }
    }
    String script =
        """
        export UCX_TLS=self,tcp # UCX takes machines with one kernel for one machine
        for mpi in mpich openmpi; do mpicc.$mpi -o $mpi ~/ranks.c; done
        srun ./openmpi
        for mpi in mpich openmpi; do srun -m cyclic ./$mpi late-abort | grep size; done
        mpirun.openmpi --bind-to none ./openmpi
        for mpi in mpich openmpi; do srun ./$mpi late-abort | grep size; echo $PIPESTATUS; done
        mpirun.mpich sh -c 'exec ./mpich late-abort >rank$PMI_RANK' >&2; grep size rank0
        for mpi in mpich openmpi; do
          mpicc.$mpi -o io-$mpi ~/shared-file.c; srun -n3 ./io-$mpi $mpi.data | grep stale
        done
        """;
    String world = "size=4 local=2 sum=6";
    assertThat(runJob("-N3 -n4", script))
        .containsExactly(
            world, world, world, world, world, "7", world, "7", world, "stale=0", "stale=0");
  }

  @Test
  void usesTheFewestNodesOrSaysWhyNot() {
    String script =
        """
        for n in 4 5 9; do salloc -Q -n $n printenv SLURM_JOB_NUM_NODES; done
        mosq submit --nodes 3 --follow -- srun hostname | grep -v '[.]' | sort | xargs
        sbatch -n13 -J never --wrap true 2>&1 | grep -oE 'so it needs . nodes|only . are up' | sort
        scancel -n never
        mosq submit --nodes 2 --move restart -- true; echo refused $?
        mosq submit --nodes 3 --wait -- ./typo >&2; echo typo $?
        """;
    assertThat(run("alpha", script))
        .containsExactly(
            "1",
            "2",
            "3",
            "alpha beta gamma",
            "only 3 are up",
            "so it needs 4 nodes",
            "refused 1",
            "typo 127");
  }

  @Test
  void competingHomesAllGetTheWholeCluster() {
    NODES.forEach(
        node -> run(node, "sbatch -a 1-3 -N3 -c4 -J of-" + node + " --wrap 'srun sleep 0.3'"));
    assertThat(run("alpha", "mosq wait of-alpha of-beta of-gamma >&2; echo $?"))
        .containsExactly("0");
  }

  @Test
  void survivesDaemonRestartsAndRestartsAfterLosingANode() {
    String directory =
        run(
                "alpha",
                """
                cat >task <<'END'
                touch running$SLURM_PROCID; sh await $1; echo $1
                END
                sbatch -Q -N3 -J faults -o out --open-mode=append --wrap '
                  [ -e second ] && { srun sh -c "pgrep -f ^sh.await.never || echo alone"; exit; }
                  srun sh task first; srun touch second; srun sh task never; true'
                for rank in 0 1 2; do sh await running$rank; done; pwd
                """)
            .getFirst();
    assertThat(run("beta", "mosq exec faults -- srun --overlap hostname"))
        .containsExactlyInAnyOrderElementsOf(NODES);
    run("beta", "mosixd restart");
    run(
        "alpha",
        "mosixd restart; cd " + directory + "; rm running*; touch first; sh await running2");

    testbed.machines().powerOff("gamma");
    run(
        "alpha",
        """
        id=$(mosq submit --on gamma -c 4 true)
        until mosq why $id | grep -q '^gamma.*unreachable'; do sleep 0.2; done
        until squeue -h -t PD -o %r | grep -qx ReqNodeNotAvail; do sleep 0.2; done
        mosq show $id | grep -q 'gamma: unreachable' || exit 1
        mosq cancel $id
        """);
    run("gamma", "mosixd start");

    assertThat(run("alpha", "mosq wait faults >&2; grep -x '[a-z]*' " + directory + "/out | xargs"))
        .containsExactly("first first first alone alone alone");
  }

  @Test
  void doctorReportsAFirewallThatWouldBlockRanks() {
    String check = "mosctl doctor | grep -c 'arbitrary TCP ports' || true";
    assertThat(run("alpha", check)).containsExactly("0");
    asRoot(
        "gamma",
        """
        nft -f - <<END
        table inet ranks { chain input { type filter hook input priority 0
          iif != lo tcp dport != { %d, %d } tcp flags == syn drop; }; }
        END
        """
            .formatted(testbed.port("gamma"), testbed.httpPort("gamma")));
    try {
      assertThat(run("alpha", check)).containsExactly("1");
    } finally {
      asRoot("gamma", "nft delete table inet ranks");
    }
  }

  /** No notice reports a write through a hard link that the reading host has not listed. */
  @Test
  void stepsSeeEarlierChangesOfStableTrees() {
    String script =
"""
srun -N1 -n1 -w gamma sh -c 'mkdir a b; echo 0 >a/f; ln a/f b/f'
show='for i in {1..50}; do read x <$0/f; done; echo $x'
bash -c "$show" a
srun -N1 -n1 -w gamma sh -c 'echo 11 >b/f'
bash -c "$show" a
mkdir c d; echo 2 >c/f; ln c/f d/f
srun -N1 -n1 -w gamma bash -c "$show" c
echo 33 >d/f
srun -N1 -n1 -w gamma bash -c "$show" c
""";
    assertThat(runJob("-N2 -x alpha --export=ALL,MOSEY_STABLE=.", script))
        .containsExactly("0", "11", "2", "33");
  }

  @Test
  void updateAddsNodesAsASubmissionWould() {
    String script =
        """
        id=$(sbatch --parsable --hold -o out --mem-per-cpu=50 \\
          --wrap 'echo $SLURM_NNODES $SLURM_NTASKS $(srun hostname | wc -l)')
        for n in 20 2; do scontrol update JobId=$id NumTasks=$n; squeue -h -j $id -o '%D %C'; done
        scontrol update JobId=$id NumTasks=6 2>&1 | grep -o 'needs 2 nodes'
        scontrol release $id; mosq wait $id >&2; cat out
        id=$(sbatch --parsable --hold -N 1 --wrap true)
        scontrol update JobId=$id NumTasks=6 2>&1 | grep -o 'no node can'
        squeue -h -j $id -o %D; scancel $id
        """;
    assertThat(run("alpha", script))
        .containsExactly("5 20", "1 2", "needs 2 nodes", "2 6 6", "no node can", "1");
  }
}
