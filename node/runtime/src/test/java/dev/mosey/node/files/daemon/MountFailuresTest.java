package dev.mosey.node.files.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.files.wire.Outcome;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests tasks on a mount while connections, daemons and helpers fail. */
class MountFailuresTest {
  private static final String HOLD_LOCK =
      "exec 9>lock; flock 9; echo locked; read; echo late >>out";

  @TempDir Path root;
  private TestMount mount;

  @BeforeEach
  void mount() throws IOException {
    mount = new TestMount(root, 1000);
  }

  @AfterEach
  void unmount() throws IOException {
    if (mount != null) {
      mount.close();
    }
  }

  private boolean isLocked() {
    try {
      return new ProcessBuilder("flock", "-n", mount.file("lock").toString(), "true")
              .start()
              .waitFor()
          != 0;
    } catch (IOException | InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  @Tag("extended")
  void everyOperationIsExecutedOnceAcrossBrokenConnections() throws IOException {
    TestMount.Task task =
        mount.start(
            "beta",
            "set -e; for i in $(seq 60); do echo $i; echo $i >>log; mkdir d; mv d e; rmdir e;"
                + " done");
    for (int line = 1; line <= 60; line++) {
      assertThat(task.readLine()).isEqualTo(Integer.toString(line));
      if (line % 8 == 0) {
        mount.dropConnections(true);
      }
    }
    assertThat(task.finish().outcome()).isEqualTo(Outcome.DELIVERED);
    assertThat(Files.readAllLines(mount.file("log")))
        .isEqualTo(IntStream.rangeClosed(1, 60).mapToObj(Integer::toString).toList());
  }

  @Test
  void fencesSupersededAttemptWithoutAffectingOtherTask() throws IOException {
    TestMount.Task supersededTask =
        mount.start("beta", "exec 8>>out; " + HOLD_LOCK + "; echo late >&8");
    TestMount.Task neighbor = mount.start("beta", "exec 8>>out; echo open; read; echo mine >&8");
    assertThat(List.of(supersededTask.readLine(), neighbor.readLine()))
        .containsExactly("locked", "open");
    supersededTask.revoke();
    TestMount.await(() -> !isLocked());
    supersededTask.proceed();
    supersededTask.lost.orTimeout(60, TimeUnit.SECONDS).join();
    supersededTask.kill();
    assertThat(supersededTask.finish().outcome()).isEqualTo(Outcome.LOST);
    neighbor.proceed();
    assertThat(neighbor.finish().outcome()).isEqualTo(Outcome.DELIVERED);
    assertThat(mount.file("out")).hasContent("mine");
  }

  @Test
  void callsBlockButTaskIsKillableWhileHomeIsUnreachable() throws IOException {
    TestMount.Task killedTask =
        mount.start("beta", "exec 8>a; echo ready; read; echo x >&8; mkdir b");
    TestMount.Task waitingTask = mount.start("beta", "echo ready; read; echo kept >c");
    assertThat(List.of(killedTask.readLine(), waitingTask.readLine())).containsOnly("ready");
    mount.dropConnections(false);
    killedTask.proceed();
    killedTask.awaitBlocked();
    killedTask.kill();
    assertThat(killedTask.exitStatus()).isEqualTo(137);
    waitingTask.proceed();
    waitingTask.awaitBlocked();
    mount.dropConnections(true);
    assertThat(waitingTask.finish().outcome()).isEqualTo(Outcome.DELIVERED);
    assertThat(mount.file("c")).hasContent("kept");
  }

  /** An exiting process flushes each descriptor in turn, and keeps its locks until the last. */
  @Test
  void killedTaskDoesNotWaitForUnreachableHomeToCloseItsFiles() throws IOException {
    TestMount.Task task =
        mount.start(
            "beta",
            "exec 8>a; for i in {1..900}; do exec {copy}>&8; done; echo ready; read; echo x >&8");
    assertThat(task.readLine()).isEqualTo("ready");
    mount.dropConnections(false);
    task.proceed();
    task.awaitBlocked();
    task.kill();
    assertThat(task.exitStatus()).isEqualTo(137);
    mount.dropConnections(true);
    assertThat(task.finish().outcome()).isEqualTo(Outcome.DELIVERED);
    assertThat(mount.file("a")).hasContent("x");
  }

  @Test
  void lockSurvivesHomeDaemonRestart() throws IOException {
    TestMount.Task task = mount.start("beta", HOLD_LOCK);
    assertThat(task.readLine()).isEqualTo("locked");
    mount.restartHome();
    assertThat(mount.run("beta", "flock -n lock true || echo taken")).isEqualTo("taken");
    task.proceed();
    assertThat(task.finish().outcome()).isEqualTo(Outcome.DELIVERED);
    assertThat(mount.file("out")).hasContent("late");
    assertThat(isLocked()).isFalse();
  }

  /** The new daemon starts a second server, which must not replace the one that has the lock. */
  @Test
  @Tag("extended")
  void lockSurvivesHomeDaemonRestartWhileFileServerIsStalled() throws IOException {
    TestMount.Task holder = mount.start("beta", HOLD_LOCK);
    assertThat(holder.readLine()).isEqualTo("locked");
    ProcessHandle server = mount.helpersOf("alpha").getFirst();
    mount.stopHome();
    mount.runAtHome("kill -STOP " + server.pid());
    mount.startHome();
    TestMount.Task rival = mount.start("beta", "flock -n lock true || echo taken");
    TestMount.await(() -> hasOtherServerThan(server));
    TestMount.await(() -> !hasOtherServerThan(server) || holder.lost.isDone());
    mount.runAtHome("kill -CONT " + server.pid());
    assertThat(holder.lost).isNotDone();
    assertThat(rival.readRemainingOutput()).isEqualTo("taken");
    holder.proceed();
    assertThat(holder.finish().outcome()).isEqualTo(Outcome.DELIVERED);
    assertThat(mount.file("out")).hasContent("late");
  }

  private boolean hasOtherServerThan(ProcessHandle server) {
    return mount.helpersOf("alpha").stream()
        .filter(helper -> helper.info().command().orElse("").endsWith("/java"))
        .anyMatch(helper -> !helper.equals(server));
  }

  @Test
  void fileServerCrashLosesOnlyTasksWithLocks() throws IOException {
    Files.writeString(mount.file("input"), "old");
    TestMount.Task locker = mount.start("beta", HOLD_LOCK);
    TestMount.Task writer =
        mount.start(
            "beta",
            "exec 8>open; cat input >&8; echo ready; read; echo x >&8; touch a; flock a cat input");
    assertThat(List.of(locker.readLine(), writer.readLine())).containsExactly("locked", "ready");
    mount.crashHome();
    mount.startHome();
    Files.writeString(mount.file("input"), "newer");
    writer.proceed();
    assertThat(writer.readRemainingOutput()).isEqualTo("newer");
    assertThat(writer.finish().outcome()).isEqualTo(Outcome.DELIVERED);
    assertThat(mount.file("open")).hasContent("oldx");
    locker.lost.orTimeout(60, TimeUnit.SECONDS).join();
    locker.kill();
    assertThat(locker.finish().reason()).contains("locks were released");
  }

  @Test
  void rejectedWriteFailsTaskThatIgnoresError() throws Exception {
    mount.run("beta", ":");
    String serverPid = Long.toString(mount.helpersOf("alpha").getFirst().pid());
    assertThat(new ProcessBuilder("prlimit", "--fsize=10", "--pid", serverPid).start().waitFor())
        .isZero();
    TestMount.Task task = mount.start("beta", "echo more than ten bytes >result; true");
    TaskMount.Result result = task.finish();
    assertThat(task.exitStatus()).isZero();
    assertThat(result.outcome()).isEqualTo(Outcome.WRITE_FAILED);
    assertThat(result.reason()).isEqualTo(mount.file("result") + ": File too large");
  }

  @Test
  void mountCrashLosesTasksAndNextTaskRemounts() throws IOException {
    TestMount.Task task = mount.start("beta", "echo ready; read");
    assertThat(task.readLine()).isEqualTo("ready");
    mount.helpersOf("beta").forEach(TestMount::kill);
    task.lost.orTimeout(60, TimeUnit.SECONDS).join();
    task.proceed();
    assertThat(task.finish().outcome()).isEqualTo(Outcome.LOST);
    assertThat(mount.run("beta", "echo new >f; cat f")).isEqualTo("new");
  }

  @Test
  @Tag("extended")
  void everyOperationIsExecutedOnceAcrossShutdownsOfHome() throws IOException {
    TestMount.Task task =
        mount.start(
            "beta",
            "set -e; exec 8>>log; for i in $(seq 400); do echo $i; echo $i >&8; echo $i >>other;"
                + " done");
    task.lost.thenRun(task::kill);
    for (int line = 1; line <= 400; line++) {
      assertThat(task.readLine()).isEqualTo(Integer.toString(line));
      if (line % 110 == 0) {
        mount.shutDownHome();
        mount.startHome();
      }
    }
    assertThat(task.finish().outcome()).isEqualTo(Outcome.DELIVERED);
    assertThat(Files.readAllLines(mount.file("log")))
        .isEqualTo(Files.readAllLines(mount.file("other")))
        .isEqualTo(IntStream.rangeClosed(1, 400).mapToObj(Integer::toString).toList());
  }

  @Test
  void shutdownOfHomeLosesOnlyTasksWhoseLocksOrOpenFilesCannotBeRestored() throws IOException {
    String script =
        "echo old >$f; exec 9>>$f; flock 9; echo ready; read; echo new >&9; sync $f; echo written;"
            + " read";
    TestMount.Task survivor = mount.start("beta", "f=lock; " + script);
    List<TestMount.Task> losers =
        List.of(
            mount.start("beta", "f=changed; " + script),
            mount.start("beta", "exec 9>empty; flock 9; echo ready; read; read"),
            mount.start("beta", "exec 9>deleted; rm deleted; echo ready; read; echo x >&9; read"));
    assertThat(survivor.readLine()).isEqualTo("ready");
    for (TestMount.Task task : losers) {
      assertThat(task.readLine()).isEqualTo("ready");
    }
    mount.shutDownHome();
    Files.writeString(mount.file("changed"), "another holder");
    survivor.proceed();
    for (TestMount.Task task : losers) {
      task.proceed();
    }
    mount.startHome();
    losers.forEach(task -> task.lost.orTimeout(30, TimeUnit.SECONDS).join());
    assertThat(survivor.lost).isNotDone();
    assertThat(survivor.readLine()).isEqualTo("written");
    assertThat(isLocked()).isTrue();
    assertThat(mount.file("lock")).hasContent("old\nnew");
    assertThat(mount.file("changed")).hasContent("another holder");
  }

  /** Kernels such as Linux 6.1 close files in execve under a lock that the keeper's scans need. */
  @Test
  void processStaysReadableDuringExecWhileHomeIsUnreachable() throws Exception {
    TestMount.Task task =
        mount.start(
            "beta",
            "perl -e '$|=1; open F, q(>out); syswrite F, 1; print qq($$\\n"
                + "); <STDIN>; syswrite F, 2; exec q(/bin/true)'");
    Path stat = Path.of("/proc", task.readLine(), "stat");
    mount.dropConnections(false);
    task.proceed();
    task.awaitBlockedUnless(() -> Files.notExists(stat));
    assertThat(new ProcessBuilder("cat", stat.toString()).start().waitFor(30, TimeUnit.SECONDS))
        .isTrue();
    mount.dropConnections(true);
    assertThat(task.finish().outcome()).isEqualTo(Outcome.DELIVERED);
    assertThat(mount.file("out")).hasContent("12");
  }
}
