package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.deploy.Installation.CommandResult;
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
  private static Optional<String> externalAddress() throws SocketException {
    return NetworkInterface.networkInterfaces()
        .flatMap(NetworkInterface::inetAddresses)
        .filter(address -> !address.isLoopbackAddress() && !address.isLinkLocalAddress())
        .filter(address -> address.getAddress().length == 4)
        .map(InetAddress::getHostAddress)
        .findFirst();
  }

  @Test
  void invitedMachineJoinsAndReceivesTasks() throws SocketException {
    Optional<String> host = externalAddress();
    assumeTrue(host.isPresent(), "this machine has no external IPv4 address");
    try (Installation first = new Installation();
        Installation second = new Installation()) {
      first.run("mosixd", "start", "--name", "alpha", "--slots", "2").ok();
      String waitScript = "until [ -e go ]; do sleep 0.1; done; echo $MOSEY_INCARNATION";
      String runningId = first.run("mosq", "submit", "--", "sh", "-c", waitScript).ok().line();
      first.await(
          "the first job",
          () -> first.json("mosq", "show", runningId).path("state").asText(),
          "running"::equals);
      // The node listens on loopback only. Inviting makes it listen on the network without
      // interrupting running jobs.
      String joinLine = first.run("moskey", "invite").ok().line();
      assertThat(joinLine).startsWith("moskey join mosey1-").doesNotContain("\n");
      assertThat(second.run("mosctl", "status").status()).isNotZero();
      first.run("touch", "go").ok();
      first.run("mosq", "wait", runningId).ok();
      assertThat(first.run("mosq", "logs", runningId).ok().line()).isEqualTo("1");

      String[] joinCommand = joinLine.split(" ");
      second.run(joinCommand).ok();

      assertThat(second.json("mosctl", "status").path("items")).hasSize(2);
      String barrierScript = "cd '" + first.folder() + "'; " + Installation.hostBarrierScript(2);
      String id =
          first
              .run("mosq", "submit", "--array", "1-8", "--", "sh", "-c", barrierScript)
              .ok()
              .line();
      Set<String> hosts = new TreeSet<>();
      first.run("mosq", "wait", id).ok();
      for (int task = 1; task <= 8; task++) {
        hosts.add(second.json("mosq", "show", id + "." + task).path("host").asText());
      }
      assertThat(hosts).hasSize(2).contains("alpha");
      assertKeyRotatesOnBoth(first, second, joinCommand);
    }
  }

  /**
   * Rotates the key on one machine, and checks that both use the new key and that the old
   * invitation is rejected.
   */
  private static void assertKeyRotatesOnBoth(
      Installation first, Installation second, String[] invitation) {
    String oldKey = first.run("moskey", "show", "-o", "quiet").ok().line();
    String newKey = second.run("moskey", "rotate", "-o", "quiet").ok().line();
    assertThat(newKey).isNotEqualTo(oldKey);
    for (Installation machine : new Installation[] {first, second}) {
      assertThat(machine.run("moskey", "show", "-o", "quiet").ok().line()).isEqualTo(newKey);
      assertThat(machine.json("mosctl", "status").path("items")).hasSize(2);
    }
    try (Installation third = new Installation()) {
      CommandResult result = third.run(invitation);
      assertThat(result.status()).isNotZero();
      assertThat(result.err()).contains("another key");
    }
  }

  @Test
  void rejectsCorruptInvitationWithoutStoringKey() {
    try (Installation second = new Installation()) {
      CommandResult result = second.run("moskey", "join", "mosey1-AEMwQQIBADATBgcqhkjOPQ");
      assertThat(result.status()).isEqualTo(2);
      assertThat(result.err().lines()).hasSizeLessThanOrEqualTo(2);
      assertThat(result.err()).startsWith("moskey: ").doesNotContain("Exception");
      assertThat(second.run("moskey", "show").status()).isNotZero();
    }
  }
}
