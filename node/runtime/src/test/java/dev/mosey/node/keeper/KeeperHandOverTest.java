package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.config.BootClock;
import dev.mosey.node.keeper.Keeping.Recorder;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests handing a keeper over from one daemon to the next. The test JVM plays both daemons. */
class KeeperHandOverTest {
  private static final Duration PATIENCE = Duration.ofSeconds(30);
  private final KeeperSettings settings = Keeping.settings(Duration.ofMinutes(1));
  private final String fence = Keeping.newMark();
  private final String mark = Keeping.newMark();
  private final NativeKeeper first = Keeping.nativeKeeper(settings, fence);

  @TempDir private Path directory;

  @AfterEach
  void endAll() {
    SystemCalls.kill(first.pid(), SystemCalls.SIGKILL);
    Keeping.awaitNobody(mark);
  }

  private NativeKeeper adopt(KeeperHandoverState handed) {
    return NativeKeeper.adopt(handed, settings, fence, _ -> {});
  }

  private KeeperWorkload run(String script, Recorder recorder) {
    return first.spawn(Keeping.shell(script, mark).build(), recorder);
  }

  @Test
  void nothingThatABodySaysOrDoesBetweenTwoProgramsIsLost() throws IOException {
    Path go = directory.resolve("go");
    Recorder before = new Recorder();
    KeeperWorkload body =
        run("echo a; until [ -e " + go + " ]; do sleep 0.01; done; echo b; exit 3", before);
    Keeping.await(
        "the first line of output", () -> before.text(WorkloadStream.STDOUT).equals("a\n"));
    KeeperHandoverState handed = first.handOver(PATIENCE);
    Files.createFile(go);
    Keeping.await("the workload has exited", () -> Keeping.alive(mark).isEmpty());
    assertThat(before.exited).isNotDone();
    NativeKeeper next = adopt(handed);
    Recorder after = new Recorder();
    after.started.complete(0L);
    next.adopt(body.id(), after);
    next.goOn();
    assertThat(after.exit()).extracting(WorkloadExit::value).isEqualTo(3);
    assertThat(after.text(WorkloadStream.STDOUT)).isEqualTo("b\n");
    assertThat(after.orderBroken).hasValue(null);
    assertThat(before.text(WorkloadStream.STDOUT)).isEqualTo("a\n");
    assertThat(before.lost).isNotDone();
  }

  @Test
  void theNextProgramRulesOverWhatItAdoptedAndStartsMore() {
    Recorder before = new Recorder();
    KeeperWorkload body = run("sleep 300", before);
    Keeping.get(before.started);
    NativeKeeper next = adopt(first.handOver(PATIENCE));
    Recorder after = new Recorder();
    after.started.complete(0L);
    KeeperWorkload adopted = next.adopt(body.id(), after);
    next.goOn();
    Recorder another = new Recorder();
    next.spawn(Keeping.shell("exit 4", mark).build(), another);
    assertThat(another.exit().value()).isEqualTo(4);
    adopted.leaseUntil(BootClock.system().millis() + 300);
    Keeping.get(after.lapsed);
    after.awaitKilled();
  }

  @Test
  void whatIsAskedOfABodyBetweenTwoProgramsReachesIt() {
    Recorder before = new Recorder();
    KeeperWorkload body =
        first.spawn(Keeping.shell("read a; echo $a", mark).stdinPipe().build(), before);
    Keeping.get(before.started);
    KeeperHandoverState handed = first.handOver(PATIENCE);
    body.write(WorkloadStream.STDIN, "late\n".getBytes(StandardCharsets.UTF_8));
    NativeKeeper next = adopt(first.complete(handed));
    Recorder after = new Recorder();
    after.started.complete(0L);
    KeeperWorkload adopted = next.adopt(body.id(), after);
    assertThat(adopted.room(WorkloadStream.STDIN)).isEqualTo(KeeperWorkload.INPUT_WINDOW_BYTES - 5);
    next.goOn();
    assertThat(after.exit().value()).isZero();
    assertThat(after.text(WorkloadStream.STDOUT)).isEqualTo("late\n");
    assertThat(adopted.room(WorkloadStream.STDIN)).isEqualTo(KeeperWorkload.INPUT_WINDOW_BYTES);
  }

  @Test
  void whatNobodyAdoptsIsEnded() {
    Recorder recorder = new Recorder();
    run("sleep 300", recorder);
    Keeping.get(recorder.started);
    adopt(first.handOver(PATIENCE)).goOn();
    Keeping.awaitNobody(mark);
    assertThat(recorder.lost).isNotDone();
  }

  @Test
  void withoutASuccessorAllEndsWhenThePatienceIsOver() {
    Recorder recorder = new Recorder();
    run("trap '' TERM; setsid sleep 300 & sleep 300", recorder);
    Keeping.get(recorder.started);
    first.handOver(Duration.ofMillis(300));
    Keeping.awaitNobody(mark);
  }

  @Test
  void aLeaseLapsesBetweenTwoProgramsAsWell() {
    Recorder recorder = new Recorder();
    KeeperWorkload body = run("sleep 300", recorder);
    Keeping.get(recorder.started);
    long lease = BootClock.system().millis() + 600;
    body.leaseUntil(lease);
    first.handOver(PATIENCE);
    Keeping.awaitNobody(mark);
    assertThat(BootClock.system().millis()).isGreaterThanOrEqualTo(lease);
  }

  @Test
  void itIsHandedOnMoreThanOnce() {
    Recorder recorder = new Recorder();
    KeeperWorkload body = run("sleep 300", recorder);
    Keeping.get(recorder.started);
    NativeKeeper second = adopt(first.handOver(PATIENCE));
    second.adopt(body.id(), new Recorder());
    second.goOn();
    NativeKeeper third = adopt(second.handOver(PATIENCE));
    Recorder last = new Recorder();
    last.started.complete(0L);
    third.adopt(body.id(), last).kill();
    third.goOn();
    assertThat(last.exit().value()).isEqualTo(SystemCalls.SIGKILL);
  }
}
