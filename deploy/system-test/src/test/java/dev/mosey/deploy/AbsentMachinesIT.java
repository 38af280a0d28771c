package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.machines.Machine;
import dev.mosey.machines.Testbed;
import dev.mosey.machines.VirtualNetwork;
import dev.mosey.node.store.disk.AtomicFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** Four machines, of which some are off or cut off while the cluster changes. */
@Isolated("nodes postpone the removal of members under load")
class AbsentMachinesIT {
  private static final List<String> ALL = List.of("alpha", "beta", "gamma", "delta");

  private static Testbed lab;
  private static Installation installation;

  @BeforeAll
  static void start() throws IOException {
    assumeTrue(VirtualNetwork.isSupported(), "needs network namespaces");
    lab = new Testbed(Installation.DISTRIBUTION, Machine.named(ALL), Testbed.Option.OWN_NETWORKS);
    installation = new Installation(lab);

    lab.environment()
        .putAll(
            Map.of(
                "MOSD_SLOTS",
                "4",
                "MOSD_BOOKS_EACH_USER_RUNNING",
                "2",
                "MOSD_POWER_WAKE_ON_LAN",
                "on",
                "MOSD_POWER_WAKE_AFTER",
                "1s",
                "MOSD_POWER_WAKE_TIMEOUT",
                "2s"));
    lab.start();
  }

  @AfterAll
  static void stop() {
    if (installation != null) {
      installation.close();
    }
  }

  @AfterEach
  void reunite() {
    ALL.forEach(machine -> on(machine, "mosixd start"));
    awaitCluster(ALL);
    on("alpha", "mosq cancel all || true");
    await("alpha", "queue=$(squeue -h) && echo \"[$queue]\"", "[]");
  }

  private static String on(String machine, String script) {
    return lab.shell(machine)
        .run(
            "sh",
            "-ec",
            "exec 2>&1; PATH=$(dirname $(command -v mosq))/../share/slurm/bin:$PATH; " + script)
        .strip();
  }

  private static String statusOf(String machine, String command) {
    return on(machine, command + " && echo status 0 || echo status $?");
  }

  private static void await(String machine, String script, String expected) {
    installation.await(
        expected + " from " + script + " on " + machine,
        () -> on(machine, script + " || true"),
        output -> output.contains(expected));
  }

  private static void awaitCluster(List<String> machines) {
    for (String machine : machines) {
      await(
          machine,
          "grep -h event=membership .local/state/mosey/*.log | tail -1",
          "members=" + new TreeSet<>(machines) + " unreachable=[]");
    }
  }

  private static void switchOff(String machine, String... others) {
    on(machine, "mosixd stop");
    awaitCluster(List.of(others));
  }

  private static String submit(String machine, String options) {
    return on(machine, "cd /; mosq submit --files local " + options + " -- sleep 600 2>/dev/null");
  }

  @Test
  void returningNodeLearnsOfJobsThatWereSubmittedMeanwhile() {
    switchOff("delta", "alpha", "beta", "gamma");
    submit("gamma", "--hold --name later");
    switchOff("gamma", "alpha", "beta");
    on("delta", "mosixd start");

    assertThat(statusOf("delta", "squeue")).endsWith("status 3");
    assertThat(statusOf("delta", "scancel -n later")).endsWith("status 3");
  }

  @Test
  void returningNodeLearnsOfForgottenNodeAndAcceptsItsReplacement() {
    String job = submit("gamma", "--on delta");
    await("gamma", "mosq show " + job, "running");
    switchOff("delta", "alpha", "beta", "gamma");
    switchOff("gamma", "alpha", "beta");
    on("alpha", "mosctl forget gamma");
    on("delta", "mosixd start");

    assertThat(on("delta", "mosctl status")).doesNotContain("gamma");
    assertThat(statusOf("delta", "squeue")).endsWith("status 0");

    on("gamma", "rm -r .local/state/mosey/gamma");
    lab.restart("gamma");
    awaitCluster(ALL);
    assertThat(on("gamma", "cd /; mosrun -r delta printenv MOSEY_HOST")).isEqualTo("delta");
  }

  @Test
  void limitsAndSingletonsCountTasksOfAbsentHome() {

    String first = submit("gamma", "--on beta --name nightly");
    String second = submit("gamma", "--on beta");
    await("gamma", "mosq show " + first, "running");
    await("gamma", "mosq show " + second, "running");
    lab.kill("gamma");
    awaitCluster(List.of("alpha", "beta", "delta"));

    String third = submit("delta", "--on beta");
    await("delta", "mosq why " + third, "limit");
    String singleton =
        on("alpha", "cd /; sbatch --parsable -o /dev/null -d singleton -J nightly --wrap true");
    await("alpha", "mosq why " + singleton, "waiting for " + first);
  }

  @Test
  void powerCutOfIdleDesktopFailsNoListingAndNoTimeout() {
    submit("alpha", "--hold --name held");
    lab.network().partition("delta");
    lab.kill("delta");
    try {
      assertThat(statusOf("alpha", "mosq wait --timeout 1 held")).endsWith("status 124");
      assertThat(on("alpha", "squeue --me; sacct --name held")).contains("held");
    } finally {
      lab.network().heal("delta");
    }
  }

  @Test
  void groupStaysTogetherIfItCannotReachAllOfTheOther() {
    List<List<String>> links =
        List.of(
            List.of("alpha", "gamma"),
            List.of("alpha", "delta"),
            List.of("beta", "delta"),
            List.of("beta", "gamma"));
    links.forEach(link -> lab.network().breakRoute(link.get(0), link.get(1)));
    try {
      awaitCluster(List.of("alpha", "beta"));
      awaitCluster(List.of("gamma", "delta"));
      on("alpha", "tune --set memory-high=6 --set residency=7");
      on("gamma", "tune --set memory-high=12 --set memory-low=9");
      on("alpha", "tune --set memory-high=7");
      String yields = "grep -hc event=two-clusters .local/state/mosey/*.log || true";
      String yieldsBefore = on("gamma", yields);
      lab.network().repairRoute("beta", "gamma");

      await("gamma", "mosctl status", "alpha is up, but gamma cannot reach it");
      assertThat(on("gamma", yields)).isEqualTo(yieldsBefore);
      assertThat(on("gamma", "cd /; mosrun -r delta printenv MOSEY_HOST")).isEqualTo("delta");
    } finally {
      links.subList(0, 3).forEach(link -> lab.network().repairRoute(link.get(0), link.get(1)));
    }
    awaitCluster(ALL);
    await("delta", "tune | grep residency", " 7");
    assertThat(ALL.stream().map(machine -> on(machine, "cat .local/state/mosey/*.log")))
        .anyMatch(log -> log.contains("event=tunes-conflict overridden=[memory-low]"));
  }

  @Test
  void nodesThatMissKeyRotationSaySo() {
    lab.network().partition(Set.of("gamma", "delta"), /* oneWay= */ false);
    try {
      awaitCluster(List.of("alpha", "beta"));
      awaitCluster(List.of("gamma", "delta"));
      on("alpha", "moskey rotate --force || true");
    } finally {
      lab.network().heal(Set.of("gamma", "delta"), /* oneWay= */ false);
    }
    await("gamma", "mosctl status", "belongs to a cluster with another key");
    await("gamma", "mosctl doctor", "the node has another cluster key");

    String join = on("alpha", "moskey invite | grep -o 'mosey1-[^ ]*' | head -1");
    for (String machine : List.of("gamma", "delta")) {
      on(machine, "mosixd stop; moskey join --replace --no-start " + join);
    }
  }

  @Test
  void stepStartsOnClosedNode() {
    String job = submit("alpha", "--on beta");
    await("alpha", "mosq show " + job, "running");
    on("alpha", "mosctl block beta");
    try {
      await("alpha", "mosctl status", "blocked");
      assertThat(on("alpha", "timeout 120 mosq exec " + job + " -- printenv MOSEY_HOST"))
          .isEqualTo("beta");
    } finally {
      on("alpha", "mosctl noblock beta");
    }
  }

  /** Namespaces cannot sleep, so the node is stopped, and its announcement is added by hand. */
  @Test
  void sleepingNodeGetsThreePacketsAndThenOnlyRequestedOnes() throws IOException {
    switchOff("delta", "alpha", "beta", "gamma");
    on("alpha", "mosixd stop");
    String file = ".local/state/mosey/alpha/cluster-record";
    String record =
        on("alpha", "tail -n +2 " + file)
            .replaceFirst(
                "(\"name\":\"delta\",\"changed_at\":)\\d+", "$1" + System.currentTimeMillis())
            .replace("\"asleep\":false", "\"asleep\":true");
    Path edited = Files.createTempFile(lab.directory(), "record", "");
    new AtomicFile(edited).writeText(record);
    on("alpha", "printf %s '" + Files.readString(edited) + "' >" + file + "; mosixd start");
    await("beta", "mosctl status", "asleep");
    String job = submit("beta", "--on delta");
    await("beta", "mosq why " + job, "did not wake");
    assertThat(on("beta", "grep -hc 'event=waking node=delta sent=true' .local/state/mosey/*.log"))
        .isEqualTo("3");

    List<String> capture = new ArrayList<>(lab.network().commandPrefix("delta"));
    capture.addAll(
        List.of(
            "python3",
            "-c",
            """
            import socket
            mac = bytes.fromhex(open("/sys/class/net/eth0/address").read().strip().replace(":", ""))
            packets = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
            packets.bind(("", 9))
            packets.settimeout(120)
            print("listening", flush=True)
            print(packets.recv(1000) == bytes([255] * 6) + mac * 16)
            """));
    Process listener = new ProcessBuilder(capture).redirectErrorStream(true).start();
    try {
      assertThat(listener.inputReader().readLine()).isEqualTo("listening");
      on("gamma", "mosctl wake delta");
      assertThat(listener.inputReader().readLine()).isEqualTo("True");
    } finally {
      listener.destroyForcibly();
    }
    on("delta", "mosixd start");
    await("beta", "mosq show " + job, "running");
  }
}
