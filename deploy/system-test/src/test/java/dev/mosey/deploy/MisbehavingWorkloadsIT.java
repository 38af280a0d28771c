package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.deploy.Installation.CommandResult;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Checks that misbehaving commands are killed or limited, and that the node keeps working. */
class MisbehavingWorkloadsIT {
  private static final long FLOOD_BYTES = 500_000_000L;
  private static final long OUTPUT_LIMIT_BYTES = 64L << 20;
  private static Installation mosey;

  @BeforeAll
  static void start() {
    mosey = new Installation();
    mosey.environment().put("MOSD_PROCESSES_PROCESSES_MAX", "400");
    mosey.run("mosixd", "start", "--name", "alpha").ok();
  }

  @AfterAll
  static void stop() {
    mosey.close();
  }

  /** Returns a unique sleep duration in seconds, which identifies the processes of one test. */
  private static String uniqueMarker() {
    return "3" + System.nanoTime() % 1_000_000_000_000L;
  }

  private static List<String> runningProcesses(String marker) {
    return ProcessHandle.allProcesses()
        .map(process -> process.info().commandLine().orElse(""))
        .filter(line -> line.endsWith("sleep " + marker))
        .toList();
  }

  private static long peakBytes(long pid) throws IOException {
    return Files.readAllLines(Path.of("/proc/" + pid + "/status")).stream()
        .filter(line -> line.startsWith("VmHWM:"))
        .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")) * 1024)
        .findFirst()
        .orElseThrow();
  }

  @Test
  void truncatesOutputFloodAndStaysResponsive() throws IOException {
    String flood = "head -c " + FLOOD_BYTES + " /dev/zero";
    String id = mosey.run("mosq", "submit", "--", "sh", "-c", flood).ok().line();
    mosey.await("the job to run", () -> mosey.state(id), state -> !state.equals("waiting"));
    assertThat(mosey.run("mosq", "submit", "--wait", "--", "echo", "hi").status()).isZero();
    mosey.run("mosq", "wait", id).ok();
    CommandResult result = mosey.run("sh", "-c", "mosq logs " + id + " | wc -c");
    assertThat(result.line()).isEqualTo(Long.toString(OUTPUT_LIMIT_BYTES));
    assertThat(result.err()).contains(id + " exceeded the output limit: its stdout is truncated");
    assertThat(peakBytes(mosey.daemon("alpha").pid())).isLessThan(FLOOD_BYTES);
  }

  @Test
  void killsDetachedChildrenWhenCommandExits() {
    String marker = uniqueMarker();
    String script = "setsid sleep " + marker + " </dev/null >/dev/null 2>&1 & exit 3";
    assertThat(mosey.run("mosq", "submit", "--wait", "--", "sh", "-c", script).status())
        .isEqualTo(3);
    assertThat(runningProcesses(marker)).isEmpty();
  }

  @Test
  void cancelKillsEntireForkBomb() {
    String marker = uniqueMarker();
    // Forks twice per level, six levels deep. Each child then sleeps in its own session, which
    // group signals do not reach.
    String bomb =
        "f() { [ $1 -gt 5 ] || { f $(($1+1)) & f $(($1+1)) & }; [ $1 = 0 ] || exec setsid sleep "
            + marker
            + "; }; trap '' TERM; f 0; exec sleep "
            + marker;
    String id = mosey.run("mosq", "submit", "--grace", "0s", "--", "sh", "-c", bomb).ok().line();
    mosey.await(
        "all processes to be forked", () -> runningProcesses(marker).size(), count -> count == 127);
    mosey.run("mosq", "cancel", id).ok();
    mosey.await("the job to be cancelled", () -> mosey.state(id), "cancelled"::equals);
    assertThat(runningProcesses(marker)).isEmpty();
    assertThat(mosey.run("mosq", "submit", "--wait", "--", "true").status()).isZero();
  }

  @Test
  void killsTaskOverProcessLimitAndReportsReason() {
    String marker = uniqueMarker();
    String bomb =
        "i=0; while [ $i -lt 600 ]; do setsid sleep " + marker + " & i=$((i+1)); done; wait";
    CommandResult result = mosey.run("mosq", "submit", "--wait", "--", "sh", "-c", bomb);
    assertThat(result.status()).isEqualTo(128 + 9);
    assertThat(runningProcesses(marker)).isEmpty();
    assertThat(mosey.run("mosq", "show", "last").ok().out())
        .containsPattern("too many processes: \\d+ \\(processes-max is 400\\)");
    assertThat(mosey.run("mosq", "submit", "--wait", "--", "true").status()).isZero();
  }

  @Test
  void leavesNoZombiesFromUnreapedChildren() throws IOException {
    String script = "i=0; while [ $i -lt 300 ]; do true & i=$((i+1)); done; exec sleep 0.5";
    assertThat(mosey.run("mosq", "submit", "--wait", "--", "sh", "-c", script).status()).isZero();
    ProcessHandle daemon = mosey.daemon("alpha");
    List<Long> nodePids = new ArrayList<>(daemon.descendants().map(ProcessHandle::pid).toList());
    nodePids.add(daemon.pid());
    try (Stream<Path> processes = Files.list(Path.of("/proc"))) {
      assertThat(processes.filter(process -> isZombieOf(process, nodePids))).isEmpty();
    }
  }

  private static boolean isZombieOf(Path process, List<Long> parents) {
    try {
      String stat = Files.readString(process.resolve("stat"));
      String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
      return fields[0].equals("Z") && parents.contains(Long.parseLong(fields[1]));
    } catch (IOException e) {
      return false;
    }
  }
}
