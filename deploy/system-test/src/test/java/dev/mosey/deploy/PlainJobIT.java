package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.keeper.OrphanSweep;
import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that a job shares its host's processes and scratch directories until it migrates. */
class PlainJobIT {
  private static final String MAPS_COUNTER =
      """
      import mmap
      fd = os.open("/dev/shm/counter", os.O_RDWR | os.O_CREAT, 0o600); os.ftruncate(fd, 1)
      counter = mmap.mmap(fd, 1); counter[0] += 1
      """;

  private final LiveProcess job = new LiveProcess();

  @AfterEach
  void stop() {
    job.close();
  }

  private String on(String machine, String command) {
    return job.runOn(machine, command).ok().out();
  }

  /** Lists what is in a machine's scratch directories, apart from the testbed and CRIU's cache. */
  private String scratchFiles(String machine) {
    return on(
        machine,
        "find /tmp/mosey-task-* /tmp/mosey-migrated-* /dev/shm/* 2>/dev/null"
            + " | sed '/^.dev.shm.mosey-/d'");
  }

  @Test
  void seesAndLeavesWhatDirectRunWould() throws IOException {
    on("alpha", "echo staged >/dev/shm/in; sleep 300 >/dev/null 2>&1 & echo $! >neighbor");
    job.start(
        """
        f=$(mktemp); echo early >$f; echo $f >name; echo $$ >pid
        ready; cat /dev/shm/in; kill -0 $(cat neighbor) && echo alive
        echo result >/dev/shm/out; pgrep -fc only-this-script-has-this-word
        """);

    assertThat(on("alpha", "cat $(cat name) /proc/$(cat pid)/comm")).isEqualTo("early\nsh\n");
    assertThat(job.checkpoint().finish()).isEqualTo("staged\nalive\n1\n");
    assertThat(job.keepLeftovers()).isEmpty();
    assertThat(on("alpha", "cat /dev/shm/out $(cat name)")).isEqualTo("result\nearly\n");
  }

  @Test
  void takesItsProcessesAndFilesAlongAndLeavesOthersAlone() throws IOException {
    on("alpha", "sleep 300 >/dev/null 2>&1 & echo $! >neighbor");
    job.start(
        """
        (sleep 300 & echo $! >$TMPDIR/p); (setsid sleep 300 & echo $! >>$TMPDIR/p)
        list() { ps -o pid=,ppid=,pgid=,sid= -p $$,$(paste -sd, $TMPDIR/p) | xargs; }
        until [ $(pgrep -c -s $(tail -1 $TMPDIR/p)) = 1 ]; do :; done
        list >before; ready; list | diff before - && echo same
        kill $(cat $TMPDIR/p); rm $TMPDIR/p
        """);

    assertThat(job.checkpoint().migrate("beta").migrate("gamma").finish()).isEqualTo("same\n");
    assertThat(job.keepLeftovers()).isEmpty();
    assertThat(on("alpha", "ps -o state= -p $(cat neighbor)")).isEqualTo("S\n");
    assertThat(TestMachines.NODES).map(this::scratchFiles).containsOnly("");
  }

  /** {@code timeout} creates a process group. The sleeps give its members time to react. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void runsNoSignalHandlerOnTheNodeThatItLeaves(boolean isHeld) throws IOException {
    job.start(
        """
        export MEMBER='trap ": >woken" HUP; sleep 300 & : >$0; wait'
        for i in $(seq 200); do sleep 300 & done
        timeout 300 sh -c '(sh -c "$MEMBER" adopted &); sh -c "$MEMBER" child' &
        until [ -e adopted ] && [ -e child ]; do sleep 0.02; done; ready
        """);
    List<ProcessHandle> processes = job.handle().descendants().toList();

    if (isHeld) {
      assertThat(job.sendCommand("hold\nsave")).isEqualTo("held");
      job.closeCommands();
    } else {
      job.checkpointAndExit();
    }

    assertThat(job.folder().resolve("woken")).doesNotExist();
    assertThat(processes).noneMatch(ProcessHandle::isAlive);
  }

  @Test
  void hasItsOwnScratchDirectoriesAfterMigrationAndKeepsTheirFiles() throws IOException {
    job.start(
        """
        echo $$ >pid; echo ready; until [ -e arrived ]; do sleep 0.02; done
        echo mine >/tmp/s.$$; echo result >/dev/shm/out; echo written
        until [ -e go ]; do sleep 0.02; done; cat /tmp/s.$$
        """);
    job.migrate("beta");
    on("beta", "touch arrived");
    job.awaitOutput("written\n");
    on("beta", "echo other >/tmp/s.$(cat pid)");
    on("alpha", "echo other >/tmp/s.$(cat pid)");

    assertThat(job.migrate("alpha").finish()).isEqualTo("written\nmine\n");
    String note = job.keepLeftovers().strip();
    assertThat(note).contains("and 1 more");
    String directory = note.substring(note.lastIndexOf(' ') + 1);
    assertThat(on("alpha", "cd " + directory + "; cat tmp/* shm/*")).isEqualTo("mine\nresult\n");
  }

  @Test
  void resumesAmongItsHostsFilesAfterFreezeOrCrash() throws IOException {
    job.start(
        "echo one >/tmp/x.$$; echo two >$TMPDIR/t; (py '"
            + MAPS_COUNTER
            + "ready(); print(counter[0])'); cat $TMPDIR/t; mv /tmp/x.$$ /tmp/result");
    job.migrate("alpha").checkpoint().powerOff("alpha");
    on("alpha", "printf x >/dev/shm/counter; echo later | tee /tmp/mosey-task-*/tmp/t");

    assertThat(job.restore("alpha")).isEqualTo("up");
    assertThat(job.finish()).isEqualTo("1\ntwo\n");
    assertThat(on("alpha", "cat /tmp/result")).isEqualTo("one\n");
  }

  @Test
  void doesNotReplaceSegmentThatAnotherProgramCreatedDuringFreeze() throws IOException {
    job.start("py '" + MAPS_COUNTER + "ready()'").checkpointAndExit();
    on("alpha", "echo other >/dev/shm/counter");

    assertThat(job.restore("alpha")).startsWith("lost").contains("/dev/shm/counter");
    job.deleteLeftovers();
    assertThat(on("alpha", "cat /dev/shm/counter")).isEqualTo("other\n");
  }

  @Test
  void keepsSegmentThatAnotherProgramOpenedAfterTheCheckpoint() throws IOException {
    job.start("py '" + MAPS_COUNTER + "ready()'").checkpoint().powerOff("alpha");
    on("alpha", "exec 9<>/dev/shm/counter; printf A >&9; sleep 300 >/dev/null 2>&1 &");

    job.deleteLeftovers();
    assertThat(job.restore("alpha")).startsWith("lost").contains("/dev/shm/counter");
    assertThat(on("alpha", "cat /dev/shm/counter")).isEqualTo("A");
  }

  @ParameterizedTest
  @ValueSource(strings = {"fork", "spawn", "forkserver"})
  void migratesPoolWithSharedMemory(String method) throws IOException {
    job.start(
        """
        py '
        import multiprocessing, multiprocessing.shared_memory as shm
        context = multiprocessing.get_context("%s")
        value, block = context.Value("i", 7), shm.SharedMemory(create=True, size=1)
        block.buf[0] = 9
        with context.Pool(2) as pool:
            pool.map(time.sleep, [0.3, 0.3], 1); ready()
            reopened = shm.SharedMemory(block.name)
            print(pool.map(abs, [-1, -2]), value.value, reopened.buf[0])
        block.unlink()'
        """
            .formatted(method));

    assertThat(job.checkpoint().migrate("beta").migrate("gamma").finish())
        .isEqualTo("[1, 2] 7 9\n");
    assertThat(job.keepLeftovers()).isEmpty();
    assertThat(TestMachines.NODES).map(this::scratchFiles).containsOnly("");
  }

  @ParameterizedTest
  @ValueSource(strings = {"true", "rm /dev/shm/counter"})
  void refusesCheckpointWhileAnotherProgramSharesItsMemory(String command) throws IOException {
    job.start("py '" + MAPS_COUNTER + "ready(); print(counter[0])'");
    on("alpha", "exec 9<>/dev/shm/counter; sleep 300 >/dev/null 2>&1 & echo $! >other; " + command);

    assertThat(job.sendCommand("keep"))
        .startsWith("unable")
        .contains("/dev/shm/counter", on("alpha", "cat other").strip());
    on(
        "alpha",
        "p=$(cat other); printf A 1<>/proc/$p/fd/9; kill $p; while [ -e /proc/$p/fd/9 ]; do :;"
            + " done");
    assertThat(job.migrate("beta").finish()).isEqualTo("65\n");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          ready; cat /dev/shm/index                        | /dev/shm/index
          ready; cat /tmp/inputs/one                       | /tmp/inputs/one
          ready; cat /tmp/inputs/*                         | /tmp/inputs
          ready; cat /tmp/inp*/one                         | /tmp/inputs
          ready; cat /tmp/inputs/{one,two}                 | /tmp/inputs
          ready; cat /tmp/in{puts,dex}/one                 | /tmp/inputs
          exec 5<>/dev/shm/index; ready                    | /dev/shm/index
          """)
  void staysWithOlderFilesThatItNames(String script, String file) throws IOException {
    stageInputs("alpha");
    job.start(script).checkpointAndExit();

    assertThat(job.restore("beta")).startsWith("lost").contains(file);
    job.deleteLeftovers();
    assertThat(scratchFiles("beta")).isEmpty();
    assertThat(job.restore("alpha")).isEqualTo("up");
  }

  @ParameterizedTest
  @CsvSource({"INPUT, lost", "XAUTHORITY, up"})
  void fileInVariableIsInputUnlessItBelongsToTheSession(String variable, String reply)
      throws IOException {
    stageInputs("alpha");
    job.withEnvironment(variable, "/tmp/inputs/one").start("ready").checkpointAndExit();

    assertThat(job.restore("beta")).startsWith(reply);
  }

  @Test
  void notesFilesThatAreDiscardedWithItsRuntimeDirectory() throws IOException {
    on("alpha", "mkdir /tmp/session; echo bus >/tmp/session/bus");
    job.withEnvironment("XDG_RUNTIME_DIR", "/tmp/session");
    job.start("ready; echo 1 >$XDG_RUNTIME_DIR/result").finish();

    assertThat(job.keepLeftovers()).startsWith("discarded $XDG_RUNTIME_DIR/result,");
    assertThat(scratchFiles("alpha")).isEmpty();
  }

  /**
   * The pause makes the files older than the job, even on the kernel's coarse clock. They are too
   * large to be carried.
   */
  private void stageInputs(String machine) {
    on(
        machine,
        "mkdir /tmp/inputs; echo in | tee /dev/shm/index /tmp/inputs/one; truncate -s 2M"
            + " /dev/shm/index /tmp/inputs/one; touch -d 2020-01-01 /tmp/inputs/one; sleep 0.05");
  }

  @Test
  void seesInputsThatAreStagedOnEveryNode() throws IOException {
    TestMachines.NODES.forEach(this::stageInputs);
    job.start("exec 5</tmp/inputs/one; ready; cd /dev; head -qn1 shm/index - <&5");

    assertThat(job.migrate("beta").migrate("gamma").finish()).isEqualTo("in\nin\n");
    assertThat(job.keepLeftovers()).isEmpty();
    assertThat(on("beta", "head -qn1 /dev/shm/index /tmp/inputs/one")).isEqualTo("in\nin\n");
    assertThat(on("gamma", "head -qn1 /dev/shm/index /tmp/inputs/one")).isEqualTo("in\nin\n");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void neighborsFilesInInheritedDirectoriesDoNotKeepIt(boolean isPlain) throws IOException {
    on("alpha", "mkdir -p /tmp/session/dconf /var/tmp/shared; echo bus >/tmp/session/bus");
    (isPlain ? job : job.sandboxed())
        .withEnvironment("XDG_RUNTIME_DIR", "/tmp/session")
        .withEnvironment("TMPDIR", "/tmp/user/1000")
        .withEnvironment("SCRATCH", "/var/tmp/shared")
        .start(
            """
            cp $XDG_RUNTIME_DIR/bus $XDG_RUNTIME_DIR/own; (py 'ready()')
            cat $XDG_RUNTIME_DIR/own; mkdir $XDG_RUNTIME_DIR/dconf; dirname $(mktemp)
            : ./data $HOME/data $TMPDIR/scratch.$$ '/tmp/scratch.{task}'
            """);
    on(
        "alpha",
        "for d in /tmp/session /tmp/user/1000 /var/tmp/shared /dev/shm /tmp; do"
            + " mktemp -p $d; touch $d/data $d/usr $d/scratch.$$; done");

    assertThat(job.migrate("beta").finish()).isEqualTo("bus\n/tmp/user/1000\n");
  }

  /** On a mount, tail polls instead of using inotify. */
  @ParameterizedTest
  @CsvSource({"-qF, unable", "--follow=name, unable", "-f, kept"})
  void refusesCheckpointWhileTailFollowsName(String option, String reply) throws IOException {
    job.start("echo ready >log; tail ---disable-inotify " + option + " log");

    assertThat(job.sendCommand("keep")).startsWith(reply);
  }

  /** Git reads its configuration, here from a named pipe, before it searches for the repository. */
  @ParameterizedTest
  @CsvSource({
    "work/src, unable",
    "bare/refs, unable",
    "work, kept",
    "work/module, kept",
    "bare, kept",
    "/, kept"
  })
  void refusesCheckpointWhileGitSearchesForItsRepository(String directory, String reply)
      throws IOException {
    Prerequisites.assumeInstalled("git");
    job.start(
        """
        git init -q --bare bare; git init -q work; git init -q --separate-git-dir=store work/module
        mkdir work/src; mkfifo config
        GIT_CONFIG_GLOBAL=$PWD/config env -C %s git status &
        exec 3>config; ready
        """
            .formatted(directory));

    assertThat(job.sendCommand("keep")).startsWith(reply);
  }

  /** Libraries such as GitPython keep this command running for the whole job. */
  @Test
  void migratesGitThatHasFoundItsRepository() throws IOException {
    Prerequisites.assumeInstalled("git");
    job.start(
        """
        git init -q work; mkdir work/src; mkfifo questions answers
        git -C work/src cat-file --batch-check <questions >answers &
        exec 3>questions 4<answers; echo first >&3; read -r answer <&4
        ready; echo second >&3; head -1 <&4
        """);

    assertThat(job.migrate("beta").finish()).isEqualTo("second missing\n");
  }

  @Test
  void refusesCheckpointWithSystemVObjectOfChildThatHasExited() throws IOException {
    job.start("id=$(ipcmk -M 4096 | tr -dc 0-9); ready; ipcrm -m $id");

    assertThat(job.sendCommand("save")).startsWith("unable").contains("System V", "ipcrm -m");
    job.finish();
  }

  @Test
  void ignoresSystemVObjectsOfOtherPrograms() throws IOException {
    job.start("ready; echo finished");
    on(
        "alpha",
        "perl -e 'shmget 0, 4096, 0600; mkdir q(made); sleep 300' >/dev/null 2>&1 & until [ -e made"
            + " ]; do sleep 0.02; done");

    assertThat(job.migrate("beta").finish()).isEqualTo("finished\n");
  }

  @Test
  void abandonedAttemptLeavesNothingBehind() throws IOException {
    job.start("mkdir -p $TMPDIR/a/b; chmod 0 $TMPDIR/a; py '" + MAPS_COUNTER + "ready()'");
    assertThat(job.sendCommand("hold\nsave")).isEqualTo("held");
    job.powerOff("alpha");
    assertThat(scratchFiles("alpha")).contains("/dev/shm/counter", "/tmp/a");

    job.deleteLeftovers();
    assertThat(scratchFiles("alpha")).isEmpty();
  }

  @Test
  void signalReachesProgramRatherThanOrphanAfterMigration() throws IOException {
    job.start("trap 'echo caught' USR1; (setsid sleep 300 &); (trap '' USR1; ready) & wait; wait");
    job.migrate("beta");
    on("beta", "kill -USR1 " + job.handle().pid());

    job.awaitOutput("caught\n");
  }

  @Test
  void nextDaemonFindsProcessesThatOutliveTheSupervisor() throws IOException {
    String fence = UUID.randomUUID().toString();
    job.withEnvironment(OrphanSweep.FENCE_VARIABLE, fence).start("sleep 300 & ready; echo $!");
    long orphan = Long.parseLong(job.finish().strip());

    assertThat(OrphanSweep.sweep(fence).found()).map(OrphanSweep.Survivor::pid).contains(orphan);
  }

  @Test
  void nextDaemonSparesJobThatHasMigratedToAnotherNodeOfItsMachine() throws IOException {
    String fence = UUID.randomUUID().toString();
    job.withEnvironment(OrphanSweep.FENCE_VARIABLE, fence).start("ready; echo finished");
    job.withEnvironment(OrphanSweep.FENCE_VARIABLE, "beta").migrate("beta");

    assertThat(OrphanSweep.sweep(fence).found()).isEmpty();
    assertThat(job.finish()).isEqualTo("finished\n");
  }

  @Test
  void sandboxNotesDiscardedFiles() throws IOException {
    job.sandboxed().start("mktemp >/dev/null; ready; echo result >/dev/shm/out").finish();

    assertThat(job.keepLeftovers()).startsWith("discarded /dev/shm/out,");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void tasksWithOwnPidsCountFarApart(boolean migrates) throws IOException {
    List<Integer> pids = new ArrayList<>();
    for (String task : List.of("1", "2")) {
      on("alpha", "rm -f go; : >../output");
      (migrates ? job : job.sandboxed())
          .withEnvironment("MOSEY_JOB", "alpha.1")
          .withEnvironment("MOSEY_TASK", task)
          .start("ready; sh -c 'echo $$'; true");
      pids.add(Integer.parseInt((migrates ? job.migrate("beta") : job).finish().strip()));
    }

    assertThat(Math.abs(pids.get(0) - pids.get(1))).isGreaterThan(5_000);
  }
}
