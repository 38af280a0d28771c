package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.machines.Machine;
import dev.mosey.machines.Testbed;
import dev.mosey.machines.VirtualNetwork;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** Two servers and five desktops on the default timing, while most of the machines are off. */
@Tag("long")
@Isolated("nodes postpone the removal of members under load")
class MachinesOffIT {
  private static final List<String> SERVERS = List.of("server1", "server2");
  private static final List<String> DESKTOPS = List.of("pc1", "pc2", "pc3", "pc4", "pc5");
  private static final List<String> ALL =
      Stream.concat(SERVERS.stream(), DESKTOPS.stream()).toList();

  private static Testbed lab;
  private static Installation installation;

  @BeforeAll
  static void start() throws IOException {
    assumeTrue(VirtualNetwork.isSupported(), "needs network namespaces");
    lab = new Testbed(Installation.DISTRIBUTION, Machine.named(ALL), Testbed.Option.OWN_NETWORKS);
    installation = new Installation(lab);
    lab.environment().remove("MOSD_CLUSTER_STABLE_AFTER");
    lab.environment().put("MOSD_SLOTS", "4");
    lab.useSmallSnapshots();
    lab.start();
    lab.setRecommendedTunes();
    lab.awaitSnapshots();
  }

  @AfterAll
  static void stop() {
    if (installation != null) {
      installation.close();
    }
  }

  private static String on(String machine, String script) {
    return lab.shell(machine).run("sh", "-ec", script).strip();
  }

  /** Waits until these machines, and no others, are members of each other's cluster. */
  private static void awaitCluster(List<String> machines) {
    long startNanos = System.nanoTime();
    String expected = "members=" + new TreeSet<>(machines) + " unreachable=[]";
    for (String machine : machines) {
      installation.await(
          machine + " to see " + expected,
          () -> on(machine, "grep -h event=membership .local/state/mosey/*.log | tail -1"),
          line -> line.contains(expected));
    }
    System.out.printf("%5.1f s: %s%n", (System.nanoTime() - startNanos) / 1e9, expected);
  }

  private static void powerOff(String machine) {
    lab.network().partition(machine);
    lab.kill(machine);
  }

  private static void powerOn(List<String> machines) {
    long startNanos = System.nanoTime();
    machines.forEach(lab.network()::heal);
    machines.stream()
        .map(machine ->
            CompletableFuture.runAsync(
                () -> on(machine, "mosixd start"), Thread.ofPlatform()::start))
        .toList()
        .forEach(CompletableFuture::join);
    System.out.printf("%5.1f s: started %s%n", (System.nanoTime() - startNanos) / 1e9, machines);
  }

  /** Starts a task on server2 that is killed unless its 10 s lease is renewed throughout. */
  private static String startFragileTask() {
    String id =
        on(
            "server1",
            "rm -f go runs; mosq submit --on server2 --lease 10s --move never -- sh -c 'echo run"
                + " >>runs; echo up; until [ -e go ]; do sleep 0.5; done'");
    installation.await("the task to start", () -> on("server1", "mosq logs " + id), "up"::equals);
    return id;
  }

  private static void assertRanOnce(String id) {
    assertThat(on("server1", "touch go; mosq wait " + id + " >/dev/null; cat runs"))
        .isEqualTo("run");
  }

  @Test
  void serversContinueWhenDesktopsLosePower() {
    String id = startFragileTask();
    DESKTOPS.forEach(MachinesOffIT::powerOff);
    awaitCluster(SERVERS);
    assertThat(on("server2", "mosrun -r server1 printenv MOSEY_HOST")).isEqualTo("server1");
    powerOn(DESKTOPS);
    awaitCluster(ALL);
    assertRanOnce(id);
  }

  @Test
  void serversFormClusterAfterRebootAtNight() {
    DESKTOPS.forEach(desktop -> on(desktop, "mosixd stop"));
    ALL.forEach(MachinesOffIT::powerOff);
    powerOn(SERVERS);
    awaitCluster(SERVERS);
    assertThat(on("server1", "mosrun -r server2 printenv MOSEY_HOST")).isEqualTo("server2");
    assertThat(on("server1", "moskey rotate 2>&1 || echo refused")).contains("pc1", "refused");
    powerOn(DESKTOPS);
    awaitCluster(ALL);
  }

  @Test
  void groupsMergeWithoutDisturbingTasksOrLosingTunes() {
    String id = startFragileTask();
    CompletableFuture<String> attached =
        CompletableFuture.supplyAsync(
            () ->
                on(
                    "server1",
                    "mosrun -r server2 sh -c 'echo a; until [ -e go ]; do sleep 0.5; done; echo"
                        + " b'"),
            Thread.ofPlatform()::start);
    lab.network().partition(Set.copyOf(SERVERS), /* oneWay= */ false);
    awaitCluster(DESKTOPS);
    awaitCluster(SERVERS);
    on("server1", "tune --set residency=71");
    on("pc1", "tune --set differential=0.37");
    lab.network().heal(Set.copyOf(SERVERS), /* oneWay= */ false);
    awaitCluster(ALL);
    assertRanOnce(id);
    assertThat(attached.join()).isEqualTo("a\nb");
    for (String machine : ALL) {
      installation.await(
          "both tunes",
          () -> on(machine, "tune"),
          tunes -> tunes.contains(" 71") && tunes.contains("0.37"));
    }
  }

  @Test
  void arrayFinishesAlthoughDesktopWasJustUnplugged() {
    String array = "timeout 120 mosq submit --wait -a 1-28 -- sleep 1";
    on("server1", array);
    lab.network().partition("pc3");
    long startNanos = System.nanoTime();
    try {
      on("server1", array);
      System.out.printf("%5.1f s: array%n", (System.nanoTime() - startNanos) / 1e9);
    } finally {
      lab.network().heal("pc3");
    }
    awaitCluster(ALL);
  }
}
