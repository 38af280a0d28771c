package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.testkit.Prerequisites;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * Changes the addresses and host names of running nodes. pc1 and pc2 select their addresses, and
 * pc3 runs like an older service, with a literal {@code MOSD_HOST}. Each test continues from the
 * previous one.
 */
@Tag("long")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class AddressChangeIT {
  private static final String LOGS = "cat $XDG_STATE_HOME/mosey/*.log";
  private static final String SERVICE = "MOSD_HOST=10.77.0.13 MOSD_SEED=10.77.0.11 mosd";
  private static NetworkLab lab;

  @BeforeAll
  static void start() {
    Prerequisites.assumeRoot();
    lab = new NetworkLab();
    for (int i = 1; i <= 3; i++) {
      lab.add("pc" + i, "10.77.0.1" + i + "/24");
    }
    lab.on("pc1", "mosixd start");
    String invitation = lab.on("pc1", "moskey invite");
    lab.on("pc2", invitation);
    lab.on("pc3", invitation + " --no-start; mkdir -p $XDG_STATE_HOME/mosey");
  }

  @AfterAll
  static void stop() {
    if (lab != null) {
      lab.close();
    }
  }

  private static void startService() {
    lab.on("pc3", SERVICE + " >>$XDG_STATE_HOME/mosey/service.log 2>&1 &");
  }

  private static void awaitUp(String observer, String node, String host) {
    lab.await(
        observer,
        "mosctl status -o wide",
        node + " +up +open .* " + Pattern.quote(host) + ":17355 .* \\d+\\.\\d+\\.\\d+ ");
  }

  @Test
  @Order(1)
  void attachedTaskSurvivesWhenSeedMovesAndWhenTwoNodesSwap() {
    lab.on(
        "pc2",
        "mosrun --on pc1 -- sh -c 'echo started; until [ -e go ]; do sleep 1; done; echo"
            + " $MOSEY_INCARNATION' >out 2>&1 &");
    lab.await("pc2", "cat out", "started");
    lab.renumber("pc1", "10.77.0.51/24");
    awaitUp("pc2", "pc1", "10.77.0.51");
    lab.await("pc1", "mosixd status", "https://10.77.0.51:7626");
    lab.on("pc2", "mosctl status --node https://10.77.0.51:7626");
    lab.renumber("pc2", "10.77.0.11/24");
    awaitUp("pc1", "pc2", "10.77.0.11");
    lab.renumber("pc2", "10.77.0.51/24");
    lab.renumber("pc1", "10.77.0.11/24");
    awaitUp("pc1", "pc2", "10.77.0.51");
    lab.on("pc2", "touch go");
    lab.await("pc2", "cat out", "(?s)started\n(.*\n)?1\n");
  }

  @Test
  @Order(2)
  void nodeThatOneMemberCannotReachWaitsWithoutEvictingIt() {
    String removals = lab.run("pc2", LOGS + " | grep removed-from").out();
    lab.on("pc2", "ip route add blackhole 10.77.0.13");
    startService();
    lab.await("pc1", "mosctl status", "pc3 at 10.77.0.13:17355 cannot join: pc2 is up, but pc3");
    lab.on("pc2", "ip route del blackhole 10.77.0.13");
    awaitUp("pc2", "pc3", "10.77.0.13");
    assertThat(lab.run("pc2", LOGS + " | grep removed-from").out()).isEqualTo(removals);
  }

  @Test
  @Order(3)
  void renamedMachineStartsOfflineAndStaysOnItsConfiguredNetwork() {
    lab.on("pc3", "mosixd stop; hostname gpu-box; ip addr flush dev eth0 scope global");
    lab.plug("pc3", "wlan0", "vpn", "192.168.1.3/24");
    startService();
    lab.await("pc3", "mosctl status", "pc3 has no address that matches mosd.host = 10.77.0.13");
    assertThat(lab.on("pc3", "mosrun -- printenv MOSEY_HOST")).isEqualTo("pc3");
    lab.renumber("pc3", "10.77.0.53/24");
    awaitUp("pc1", "pc3", "10.77.0.53");
  }

  @Test
  @Order(4)
  void laptopIgnoresForeignNetworkUntilItsVpnAppears() {
    lab.renumber("pc2", "192.168.9.2/24");
    lab.await("pc2", "mosctl status", "pc2 is not connected to its cluster's network");
    lab.await("pc2", LOGS + " | grep event=membership | tail -1", "members=\\[pc2] ");
    assertThat(lab.on("pc2", "ss -ltn")).doesNotContain("192.168.9.2");
    for (String name : List.of("pc1", "pc3")) {
      lab.on(name, "ip route add 10.8.0.2 dev eth0");
    }
    lab.plug("pc2", "wg0", "lab", "10.8.0.2/32");
    lab.on("pc2", "ip route add 10.77.0.0/24 dev wg0");
    awaitUp("pc1", "pc2", "10.8.0.2");
    lab.on("pc2", "ip link del wg0");
    lab.renumber("pc2", "10.77.0.62/24");
    awaitUp("pc1", "pc2", "10.77.0.62");
  }

  @Test
  @Order(5)
  void renumberedClusterFindsItselfByHostNames() {
    for (int i = 1; i <= 3; i++) {
      lab.renumber("pc" + i, "10.99.0." + i + "/24");
    }
    lab.publishNames("10.99.0.1 pc1\n10.99.0.2 pc2.local\n10.99.0.3 gpu-box");
    awaitUp("pc1", "pc2", "10.99.0.2");
    awaitUp("pc1", "pc3", "10.99.0.3");
  }

  @Test
  @Order(6)
  void wipedMachineIsRefusedUntilForgotten() {
    lab.on("pc3", "mosixd stop; rm -r $XDG_STATE_HOME/mosey/pc3");
    String start = "mosixd start --name pc3 --host 10.99.0.0/24 --seed pc1:17355";
    assertThat(lab.run("pc3", start).err()).contains("mosctl forget pc3");
    lab.on("pc1", "mosctl forget pc3");
    lab.on("pc3", start + "; mosixd stop");
    lab.await("pc1", "mosctl forget pc3", "is forgotten");
  }

  @Test
  @Order(7)
  void usesStableIpv6Address() {
    for (int i = 1; i <= 2; i++) {
      lab.on("pc" + i, "echo 2 >/proc/sys/net/ipv6/conf/eth0/use_tempaddr");
      lab.renumber("pc" + i, "fd77::" + i + "/64 mngtmpaddr");
    }
    lab.publishNames("fd77::1 pc1\nfd77::2 pc2");
    awaitUp("pc1", "pc2", "[fd77::2]");
    assertThat(lab.on("pc2", "ip addr")).contains("temporary");
    lab.renumber("pc2", "fd77::52/64 mngtmpaddr");
    awaitUp("pc1", "pc2", "[fd77::52]");
    assertThat(lab.on("pc1", "mosrun --on pc2 -- printenv MOSEY_HOST")).isEqualTo("pc2");
  }

  @Test
  @Order(8)
  void secondLocalNodeUsesItsSiblingsAddressOrIsRefused() {
    assertThat(lab.run("pc1", "mosixd start --name q --host 127.0.0.1 --seed [fd77::1]").err())
        .contains("which pc2 cannot reach");
    lab.await("pc1", "mosctl status", "q at 127.0.0.1:\\d+ cannot join");
    lab.on("pc1", "mosixd start --name fast");
    lab.await("pc2", "mosctl status", "fast +up ");
    assertThat(lab.on("pc2", "mosrun --on fast -- printenv MOSEY_HOST")).isEqualTo("fast");
  }
}
