package dev.mosey.node.files.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.files.daemon.FaultyLink.Fault;
import dev.mosey.node.files.wire.Outcome;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** After its home has lost unsynced data, a task continues with correct files or is restarted. */
@Tag("extended")
class PowerCutTest {
  /**
   * The scripts call {@code step} to wait for the test. They {@code enter} separate directories,
   * because the kernel sends only one change per directory at a time.
   */
  private static final String PREAMBLE =
      "set -e; step() { echo ready; read; }; enter() { cd $1; ls >/dev/null; }; ";

  private static final FaultyLink LINK = new FaultyLink();

  @TempDir static Path root;
  private static VolatileDisk disk;
  private static TestMount mount;

  private final List<TestMount.Task> tasks = new ArrayList<>();

  @BeforeAll
  static void mount() throws IOException {
    disk = new VolatileDisk(root);
    disk.runOnHome("mkdir a b; sync -f .");
    mount = new TestMount(root, 1000);
    mount.wrapConnections(LINK::wrap);
  }

  @AfterAll
  static void unmount() throws IOException {
    try (VolatileDisk _ = disk) {
      if (mount != null) {
        mount.close();
      }
    }
  }

  @AfterEach
  void removeTasks() throws IOException {
    for (TestMount.Task task : tasks) {
      task.kill();
      task.taskMount.release();
      task.revoke();
    }
    tasks.clear();
    LINK.forgetAttempts();
    if (LINK.hasFault()) {
      cutPower();
      mount.startHome();
    }
  }

  private TestMount.Task start(String script) throws IOException {
    return start("beta", script);
  }

  /** Runs a script up to its first step. */
  private TestMount.Task start(String host, String script) throws IOException {
    TestMount.Task task = mount.start(host, PREAMBLE + script);
    tasks.add(task);
    task.lost.thenRun(task::kill);
    assertThat(task.readLine()).isEqualTo("ready");
    return task;
  }

  /** Runs each task up to its next step, and keeps these changes off the disk. */
  private void stepWithoutCommit() throws IOException {
    TestMount.await(LINK::isMetadataCommitted);
    LINK.inject(Fault.COMMITS);
    for (TestMount.Task task : tasks) {
      task.proceed();
      assertThat(task.readLine()).isEqualTo("ready");
    }
  }

  /** Lets each task send one change that is never answered. */
  private void proceedInto(Fault fault) throws IOException {
    LINK.inject(fault);
    proceed();
    TestMount.await(() -> LINK.lostChanges() >= tasks.size());
  }

  private void proceed() throws IOException {
    for (TestMount.Task task : tasks) {
      task.proceed();
    }
  }

  private static void cutPower() throws IOException {
    mount.crashHome();
    disk.cutPower();
    LINK.onReboot();
  }

  private void assertAllSucceed() {
    for (TestMount.Task task : tasks) {
      TaskMount.Result result = task.finish();
      assertThat(result.outcome()).as(result.reason()).isEqualTo(Outcome.DELIVERED);
      assertThat(task.exitStatus()).as(task.readRemainingOutput()).isZero();
    }
  }

  private void assertAllRestart() {
    for (TestMount.Task task : tasks) {
      assertThat(task.lost)
          .as("task %d", tasks.indexOf(task))
          .succeedsWithin(Duration.ofSeconds(30));
      assertThat(task.finish().reason()).contains("file server was");
    }
  }

  @Test
  void restoresLostWritesAndRepeatsChangesInFlight() throws IOException {
    start("exec 8>>log; step; echo 1 >>log; echo 2 >>log; step; echo 3 >&8");
    start("exec 8>tmp; step; seq 200000 >&8; step; mv tmp result");
    start("echo abc >header; sync header; step; printf X 1<>header; enter a; step; mkdir done");
    start(
        "echo 1 >db; exec 9>>db; flock 9; step; echo 2 >>db; step; echo 3 >&9; ! flock -n db true");
    start("enter b; touch old; step; step; unlink old");
    stepWithoutCommit();
    proceedInto(Fault.REQUESTS);
    cutPower();
    assertThat(mount.file("log")).isEmptyFile();
    assertThat(mount.file("tmp")).isEmptyFile();
    assertThat(mount.file("header")).hasContent("abc");

    mount.startHome();
    assertAllSucceed();
    cutPower(); // The results of finished tasks are on the disk.
    mount.startHome();

    assertThat(mount.file("log")).hasContent("1\n2\n3");
    assertThat(mount.file("db")).hasContent("1\n2\n3");
    assertThat(mount.file("header")).hasContent("Xbc");
    disk.runOnHome("seq 200000 | cmp - result; test -d a/done -a ! -e b/old");
  }

  @Test
  void keepsEachLineOfSharedLogOnce() throws IOException {
    disk.runOnHome("touch shared; sync -f .");
    for (String host : List.of("beta", "gamma", "beta")) {
      start(host, "exec 8>>shared; for i in 1 2 3; do step; echo tick >&8; done");
    }
    stepWithoutCommit();
    disk.runOnHome("sync shared");
    stepWithoutCommit();
    proceedInto(Fault.REQUESTS);
    cutPower();
    assertThat(mount.file("shared")).hasContent("tick\n".repeat(3));

    mount.startHome();

    assertAllSucceed();
    assertThat(mount.file("shared")).hasContent("tick\n".repeat(9));
  }

  @Test
  void repairsTornAndZeroFilledWrites() throws IOException {
    start("touch torn zeros; step; echo abcdef | tee -a torn >>zeros; step");
    stepWithoutCommit();
    LINK.inject(Fault.REPLIES);
    disk.runOnHome("truncate -s 3 torn zeros; truncate -s 7 zeros; sync -f .");
    cutPower();

    mount.startHome();
    proceed();

    assertAllSucceed();
    assertThat(mount.file("torn")).hasContent("abcdef");
    assertThat(mount.file("zeros")).hasContent("abcdef");
  }

  @Test
  void restartsTasksWhoseLostChangesCannotBeRepeated() throws IOException {
    disk.runOnHome("for f in edited patched counter large; do echo old >$f; done; sync -f .");
    start("step; mkdir uncommitted; step");
    start("step; echo mine >>edited; step");
    start("step; printf X 1<>patched; step");
    start("step; exec 9>>counter; flock 9; echo mine >&9; flock -u 9; step");
    start("step; head -c 70M /dev/zero >>large; step");
    stepWithoutCommit();
    cutPower();
    // File times have the resolution of a timer tick.
    disk.runOnHome("sleep 0.02; echo mine >>edited; echo new >patched");

    mount.startHome();

    assertAllRestart();
    assertThat(mount.file("edited")).hasContent("old\nmine");
    assertThat(mount.file("patched")).hasContent("new");
  }

  @Test
  void restartsTasksWhoseUnansweredChangesWereExecuted() throws IOException {
    start("exec 8>>once; step; echo line >&8; step");
    start("enter a; step; mkdir claimed; step");
    start("touch queued; step; unlink queued; step");
    TestMount.await(LINK::isMetadataCommitted);
    proceedInto(Fault.REPLIES);
    disk.runOnHome("echo next >queued; sync -f .");
    cutPower();

    mount.startHome();

    assertAllRestart();
    assertThat(mount.file("once")).hasContent("line");
    assertThat(mount.file("queued")).hasContent("next");
  }

  @Test
  @Tag("long")
  @Timeout(value = 10, unit = TimeUnit.MINUTES)
  void survivorsOfRandomPowerCutsHaveCorrectFiles() throws Exception {
    List<String> steps =
        List.of(
            "echo $i >>log",
            "echo $i >&8",
            "echo $me $i >>../all",
            "echo $me $i >>../all",
            "echo $i >tmp; mv tmp r$i");
    List<String> expected = IntStream.rangeClosed(10, 29).mapToObj(Integer::toString).toList();
    SplittableRandom random = new SplittableRandom(1);
    int rounds = 20;
    int[] survivals = new int[steps.size()];
    for (int round = 0; round < rounds; round++) {
      for (int i = 0; i < steps.size(); i++) {
        start(
            i % 2 == 0 ? "beta" : "gamma",
            """
            me=%d-%d; mkdir $me; cd $me; touch log ../all; exec 8>open; step
            for i in $(seq 10 29); do %s; sleep 0.2; done
            cat *; sed -n "s/^$me //p" ../all
            """
                .formatted(round, i, steps.get(i)));
      }
      proceed();
      // sleeps because the power cut must come at a random moment
      Thread.sleep(random.nextInt(300, 3_000));
      cutPower();
      mount.startHome();
      for (int i = 0; i < steps.size(); i++) {
        String output = tasks.get(i).readRemainingOutput();
        if (tasks.get(i).finish().outcome() != Outcome.LOST) {
          assertThat(output.lines()).as(steps.get(i)).isEqualTo(expected);
          survivals[i]++;
        }
      }
      removeTasks();
    }
    System.out.println("survivals: " + Arrays.toString(survivals));
    assertThat(IntStream.of(survivals)).allMatch(count -> count > rounds / 2);
  }
}
