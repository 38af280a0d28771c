package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.deploy.Installation.Said;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/**
 * Joins a second machine with the command that {@code moskey invite} prints. The second
 * installation has its own directories, so the invitation is its only source of the key.
 */
class SecondMachineIT {
  private static Optional<String> address() throws SocketException {
    return NetworkInterface.networkInterfaces()
        .flatMap(NetworkInterface::inetAddresses)
        .filter(a -> !a.isLoopbackAddress() && !a.isLinkLocalAddress())
        .filter(a -> a.getAddress().length == 4)
        .map(InetAddress::getHostAddress)
        .findFirst();
  }

  @Test
  void theLineOfMoskeyInviteBringsKeyAndSeedsAndWorkFlowsThere() throws SocketException {
    Optional<String> host = address();
    assumeTrue(host.isPresent(), "this machine has no external IPv4 address");
    try (Installation first = new Installation();
        Installation second = new Installation()) {
      first.run("mosixd", "start", "--name", "alpha", "--slots", "2").ok();
      String wait = "until [ -e go ]; do sleep 0.1; done; echo $MOSEY_INCARNATION";
      String running = first.run("mosq", "submit", "--", "sh", "-c", wait).ok().line();
      first.await(
          "the first job",
          () -> first.json("mosq", "show", running).path("state").asText(),
          "running"::equals);
      // The node listens on loopback only. Inviting makes it listen on the network without
      // interrupting running jobs.
      String line = first.run("moskey", "invite").ok().line();
      assertThat(line).startsWith("moskey join mosey1-").doesNotContain("\n");
      assertThat(second.run("mosctl", "status").status()).isNotZero();
      first.run("touch", "go").ok();
      first.run("mosq", "wait", running).ok();
      assertThat(first.run("mosq", "logs", running).ok().line()).isEqualTo("1");

      String[] words = line.split(" ");
      second.run(words).ok();

      assertThat(second.json("mosctl", "status").path("items")).hasSize(2);
      String meets = "cd '" + first.folder() + "'; " + Installation.untilHostsHaveOne(2);
      String id =
          first.run("mosq", "submit", "--array", "1-8", "--", "sh", "-c", meets).ok().line();
      Set<String> hosts = new TreeSet<>();
      first.run("mosq", "wait", id).ok();
      for (int task = 1; task <= 8; task++) {
        hosts.add(second.json("mosq", "show", id + "." + task).path("host").asText());
      }
      assertThat(hosts).hasSize(2).contains("alpha");
      theKeyIsChangedOnBoth(first, second, words);
    }
  }

  /**
   * Rotates the key on one machine, and checks that both use the new key and that the old
   * invitation is rejected.
   */
  private static void theKeyIsChangedOnBoth(
      Installation first, Installation second, String[] invitation) {
    String old = first.run("moskey", "show", "-o", "quiet").ok().line();
    String now = second.run("moskey", "rotate", "-o", "quiet").ok().line();
    assertThat(now).isNotEqualTo(old);
    for (Installation machine : new Installation[] {first, second}) {
      assertThat(machine.run("moskey", "show", "-o", "quiet").ok().line()).isEqualTo(now);
      assertThat(machine.json("mosctl", "status").path("items")).hasSize(2);
    }
    try (Installation third = new Installation()) {
      Said said = third.run(invitation);
      assertThat(said.status()).isNotZero();
      assertThat(said.err()).contains("another key");
    }
  }

  @Test
  void aDamagedLineIsRefusedAndNothingIsKept() {
    try (Installation second = new Installation()) {
      Said said = second.run("moskey", "join", "mosey1-AEMwQQIBADATBgcqhkjOPQ");
      assertThat(said.status()).isEqualTo(2);
      assertThat(said.err().lines()).hasSizeLessThanOrEqualTo(2);
      assertThat(said.err()).startsWith("moskey: ").doesNotContain("Exception");
      assertThat(second.run("moskey", "show").status()).isNotZero();
    }
  }
}
