package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.machines.SeparateMachines;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs job steps on beta, for a submitter on alpha with which it shares no files. */
@ResourceLock(TestMachines.SHARED_MACHINES_LOCK)
class JobStepsIT {
  private static final String PREAMBLE =
      """
      cd "$(mktemp -d -p "$HOME")"
      PATH=%s/share/slurm/bin:$PATH
      echo 'until [ -e "$1" ]; do sleep 0.05; done' >await
      """
          .formatted(SeparateMachines.DISTRIBUTION);

  private final TestMachines mosey = TestMachines.shared();

  private List<String> run(String script) {
    return mosey.runOn("alpha", PREAMBLE + script).ok().out().lines().toList();
  }

  /** Returns the stdout of a batch script whose submitted PATH has no srun. */
  private List<String> runJob(String options, String script) {
    return run(
        """
        cat >job <<'END'
        #!/bin/bash
        %s
        END
        sbatch -Q --wait -w beta -o out -e err --export=ALL,PATH=/usr/bin:/bin %s job
        status=$?; cat out; cat err >&2; exit $status
        """
            .formatted(script, options));
  }

  @Test
  void passesOnStreamsAndExitStatus() {
    String script =
        """
        echo data | srun -l cat | sort
        seq 200000 | srun sh -c '[ $SLURM_PROCID = 1 ] || { wc -l; touch read; }; sh await read'
        srun -o both printenv SLURM_PROCID; sort both | xargs
        srun -o 'part-%s-%2t' true; echo part-*
        srun -l sh -c 'exit $((4 - SLURM_PROCID))'; echo status $?
        srun -K sh -c '[ $SLURM_PROCID = 0 ] || exit 3; sleep 600'; echo killed $?
        srun -t 0:01 sleep 600; echo limit $?
        srun ./typo; echo typo $?
        srun -o /dev/full echo lost; echo full $?
        srun yes | head -1
        A=1 B=2 srun -n1 --export=A,C=3 sh -c 'echo export $A$B$C'
        MOSEY_STEP_SOCKET= srun -n1 echo without daemon
        """;
    assertThat(runJob("-n2", script))
        .containsExactly(
            "0: data",
            "1: data",
            "200000",
            "0 1",
            "part-3-00 part-3-01",
            "status 4",
            "killed 3",
            "limit 143",
            "typo 127",
            "full 1",
            "y",
            "export 13",
            "without daemon");
  }

  @Test
  void setsTheVariablesOfSlurmsOwnTests() {
    String script =
        """
        echo $((SLURM_TASK_PID - $$)) $SLURM_EXPORT_ENV $SLURM_TOPOLOGY_ADDR
        A=kept srun sh -c 'echo $((SLURM_TASK_PID - $$)) $((SLURM_SRUN_COMM_PORT > 0)) $A'
        """;
    assertThat(runJob("--export=NONE", script)).containsExactly("0 NONE beta", "0 1 kept");
    assertThat(run("MOSEY_MOVE=never salloc -Q sh -c 'echo $((SLURM_TASK_PID - $$))'"))
        .containsExactly("0");
  }

  @Test
  void stepFromOutsideSharesItsJobsQueueAndEndsWithIt() {
    String script =
        """
        id=$(sbatch --parsable -w beta --wrap 'srun true; touch up; sh await go'); sh await up
        until mosq show $id | grep -q running; do sleep 0.1; done
        srun --jobid $id sh -c 'echo $SLURM_STEP_ID; touch go; sleep 600'; echo $?
        srun -v -o out echo alone; cat out
        """;
    assertThat(run(script)).containsExactly("1", "137", "alone");
  }

  @Test
  void cancelledJobIsCompletingUntilItStops() {
    String script =
        """
        id=$(sbatch --parsable --wrap 'trap "" TERM; touch up; sh await go'); sh await up
        until mosq show $id | grep -q running; do sleep 0.1; done
        scancel $id & while squeue -h -j $id -o %t | tee state | grep -q R; do sleep 0.1; done
        cat state; touch go; wait
        """;
    assertThat(run(script)).containsExactly("CG");
  }

  @Test
  void refusesEndlessFilesByName() {
    String script =
        """
        for command in 'sbatch --wrap true -F' 'sbatch --wrap true --export-file' sbatch \\
            'srun --multi-prog' 'salloc -Q srun --multi-prog' mos_checkconf; do
          $command /dev/zero 2>&1 | grep -c '/dev/zero.* large'
        done
        mosq submit --each-line /dev/zero true 2>&1 | grep -c /dev/zero
        """;
    assertThat(run(script)).hasSize(7).containsOnly("1");
  }

  @Test
  void queuesStepsWithoutAddingAJvmToTheJob() {
    String script =
        """
        srun -n1 --gres=gpu:1 sh -c 'touch running; sh await never' & holder=$!
        sh await running
        srun -n1 --gres=gpu:1 ls released & srun ls released &
        srun -I true || echo busy
        srun -n1 srun -n2 echo nested
        srun --overlap -n1 -c2 echo overlapping
        touch released; kill -KILL $holder; wait
        """;
    assertThat(runJob("-J queue -n2 --gres=gpu:1 --mem=20M", script))
        .containsExactly(
            "busy", "nested", "nested", "overlapping", "released", "released", "released");
    assertThat(mosey.json("mosq", "show", "queue").path("rss_bytes").asLong())
        .isBetween(1L, 40L << 20);
  }

  @ParameterizedTest
  @ValueSource(strings = {"never", "live"})
  void signalsOnlyTheChosenProcesses(String move) {
    String script =
        """
        cat >listen <<'END'
        for s in USR1 USR2 HUP; do trap "echo $name $s >>log; touch $name-$s" $s; done
        touch $name
        while :; do sleep 0.05; done
        END
        id=$(MOSEY_MOVE=%s sbatch --parsable -w beta -n2 --wrap '
          (trap "" HUP; srun -n1 sh -c "touch first; sleep 600"; echo $? >>log; touch ended) &
          sh await first
          name=task srun -n1 sh listen &
          name=script; . ./listen')
        sh await script; sh await task
        scancel $id.0; sh await ended
        scancel -s USR1 $id; sh await task-USR1
        scancel -b -s USR2 $id; sh await script-USR2
        scancel -f -s HUP $id; sh await script-HUP; sh await task-HUP
        scancel $id; sort log
        """
            .formatted(move);
    assertThat(run(script))
        .containsExactly("137", "script HUP", "script USR2", "task HUP", "task USR1");
  }

  @Test
  void letsAStepCleanUpAfterItsJobIsCancelled() {
    String script =
        """
        echo 'trap "sleep 1.2; echo saved; exit 0" TERM; touch ready; sleep 600 & wait' >task
        id=$(sbatch --parsable -w beta -o out --wrap 'srun sh task; echo next line')
        sh await ready; scancel $id; mosq logs -f $id || true
        """;
    assertThat(run(script)).containsExactly("saved");
  }

  @Test
  void migratesWithItsRunningAndQueuedSteps() {
    String script =
        """
        id=$(MOSEY_MOVE=live sbatch --parsable -x alpha -n2 -o out --wrap '
          srun -l sh -c "touch ready; sh await go; echo first" &
          sh await ready; echo $MOSEY_HOST >host
          srun -n1 ls go 2>notice
          srun -n1 printenv SLURM_STEP_ID')
        until [ -s notice ]; do sleep 0.05; done
        migrate $id $(grep -q beta host && echo gamma || echo beta) >&2 || exit
        touch go; mosq wait $id >&2; LC_ALL=C sort out
        """;
    assertThat(run(script)).containsExactly("0: first", "1: first", "2", "go");
  }

  @Test
  void submitsAJobOutsideAnAllocation() {
    String script =
        """
        echo data | srun -w beta -n2 -l --mem=1GB cat | sort
        umask 027
        srun -w beta -o /tmp/step-%j printenv SLURM_JOB_ID
        stat -c %a /tmp/step-$(cat /tmp/step-*)
        srun -w beta sh -c 'trap "exit 9" USR2; touch ready; sleep 600 & wait' &
        sh await ready; kill -USR2 $!; wait $!; echo $?
        salloc -w beta -n2 sh -c 'srun hostname; exit 4'; echo $?
        """;
    assertThat(run(script))
        .containsExactly("0: data", "1: data", "640", "9", "pc-beta", "pc-beta", "4");
  }

  @ParameterizedTest
  @ValueSource(strings = {"mpich", "openmpi"})
  void startsOneMpiWorld(String mpi) throws IOException {
    Path source = mpiSource(mpi);
    String script =
        """
        mpicc.%1$s -o ranks %2$s
        srun sh -c './ranks; true'
        mpirun.%1$s -n 2 ./ranks
        srun -n1 ./ranks
        srun ./ranks abort; echo $?
        srun ./ranks crash; echo $?
        """
            .formatted(mpi, source);
    assertThat(runJob("-n3", script))
        .containsExactly(
            "size=3 local=3 sum=3", "size=2 local=2 sum=1", "size=1 local=1 sum=0", "7", "5");
  }

  @Test
  void startsOneOpenMpiWorldWhenJobsAreLiveByDefault() throws IOException {
    String script =
        "mpicc.openmpi -o ranks %s; srun ./ranks; echo btl=$OMPI_MCA_btl"
            .formatted(mpiSource("openmpi"));
    assertThat(runJob("-n2", script)).containsExactly("size=2 local=2 sum=1", "btl=");
    assertThat(mosey.json("mosq", "show", "last").path("move").asText()).isEqualTo("live");
  }

  @Test
  @Tag("long")
  void terminatesRanksThatWaitForAnExitedRank() throws IOException {
    String script =
        """
        mpicc.mpich -o mpich %s; mpicc.openmpi -o openmpi %s
        for mpi in mpich openmpi; do
          (srun --overlap ./$mpi unfinalized; echo unfinalized $?
           srun --overlap -t 0:45 nice ./$mpi leave; echo leave $?) &
        done
        wait
        """
            .formatted(mpiSource("mpich"), mpiSource("openmpi"));
    assertThat(runJob("-n2", script))
        .containsExactlyInAnyOrder("unfinalized 0", "unfinalized 0", "leave 1", "leave 1");
  }

  @Test
  void immediateReportsThatNoNodeIsLargeEnough() {
    assertThat(run("srun -I -c 999 true 2>&1; echo $?"))
        .endsWith(
            "srun: error: Unable to allocate resources: Requested node configuration is not"
                + " available",
            "1");
  }

  private Path mpiSource(String mpi) throws IOException {
    assumeTrue(Files.exists(Path.of("/usr/bin/mpicc." + mpi)), "needs lib" + mpi + "-dev");
    Path source = mosey.newFolder().resolve("ranks.c");
    try (InputStream in = JobStepsIT.class.getResourceAsStream("ranks.c")) {
      Files.copy(in, source);
    }
    return source;
  }

  @Test
  void aScriptResubmitsItselfFromAMountedDirectory() {
    String script =
        """
        cat >job <<'END'
        #!/bin/sh
        echo $MOSEY_HOME $MOSEY_HOST
        [ -z "$1" ] || sbatch -Q --wait -w $1 -o inner "$0" 2>/dev/null
        exit 3
        END
        sbatch -Q --wait -w beta -o outer job gamma; cat outer inner
        mosq history -o json | grep -c 'looked for [^ ]*mosey' || true
        """;
    assertThat(run(script)).containsExactly("alpha beta", "alpha gamma", "0");
  }

  @ParameterizedTest
  @Tag("long")
  @ValueSource(
      strings = {
        "mosq submit --on gamma --stdout copy -- cat in >&2; mosq wait last >&2; cat copy",
        "mosq submit --wait --in in --out staged -- cp in staged >&2; cat staged",
        "mosq submit --wait --each-line in --stdout 'line-{}' -- echo {} >&2; cat line-data",
        "mkdir -m 555 read-only; cd read-only; mosrun -r gamma cat ../in",
        "sbatch -Q --wait -D /tmp -o $PWD/log --wrap 'echo data'; cat log",
        "python3 -c 'import mosey\nwith mosey.Executor(on=[\"gamma\"]) as e:\n"
            + " print(e.submit(lambda: open(\"in\").read(4)).result())'"
      })
  void everyClientSubmitsFromAMountedDirectory(String command) {
    String script =
        """
        export LARGE=$(seq 20000) PATH=$PATH:%1$s/bin PYTHONPATH=%1$s/share/python
        echo data >in
        """
            .formatted(SeparateMachines.DISTRIBUTION);
    assertThat(runJob("", script + command)).containsExactly("data");
  }

  @Test
  void anExclusiveJobGetsTheGpusAndLogsItsCancellation() {
    String script =
        """
        id=$(sbatch --parsable --exclusive -w beta -o out --wrap '
          echo $SLURM_JOB_GPUS >>out; srun sh -c "touch ready; sleep 600" 2>/dev/null')
        sh await ready
        { scancel -s CONT $id.0 $id.7 2>&1; scancel $id; mosq wait $id >&2; cat out; } |
          sed "s/$id/ID/; s/ AT .*//"
        """;
    assertThat(run(script))
        .containsExactly(
            "scancel: job ID has no running step 7",
            "GPU-0",
            "slurmstepd: error: *** JOB ID ON beta CANCELLED");
  }
}
