package dev.mosey.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Hello;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Tests what a node concludes from the members that it remembers. */
class KnownMembersTest {
  private static final NodeName BETA = NodeName.of("beta");
  private static final String BETA_ADDRESS = "198.51.100.2:1";

  /** Starts with the format of older versions. */
  private String json =
      """
      {"members": [{"name": "beta", "address": "198.51.100.2:1", "store_id": "old"}]}
      """;

  private final MemberFile file =
      new MemberFile(
          () -> Optional.of(json),
          text -> {
            json = text;
            return CompletableFuture.completedFuture(null);
          });

  private MemberRegistry restart() {
    return new MemberRegistry(NodeName.of("alpha"), file.read());
  }

  private static MemberRegistry.ReceivedHello hello(
      NodeName name, String address, String storeId, Hello.Details details, NodeName... members) {
    return new MemberRegistry.ReceivedHello(
        new HostId(name, 1),
        address,
        new Hello(
            new BooksId(name, storeId, 1, 1),
            1,
            Set.of(),
            "",
            false,
            Set.of(members),
            "",
            "",
            0,
            null,
            null,
            false,
            0,
            null,
            null,
            details));
  }

  private static MemberRegistry.ReceivedHello helloOfDaemon(String daemonId, int moves) {
    return hello(
        BETA, "b:" + moves, "old", new Hello.Details(null, null, daemonId, moves, null, null));
  }

  private Reason refusal(NodeName name, String address, String storeId, NodeName... members) {
    return NodeAdmission.conflictWithKnownMembers(
        "198.51.100.1:1", restart().knownMembers(), hello(name, address, storeId, null, members));
  }

  @Test
  void awaySinceSurvivesRestart() {
    MemberRegistry registry = restart();
    registry.view(true, 1_000, List.of());
    file.write(registry.membersToStore());
    assertThat(restart().view(false, 9_000, List.of()).nodes().get(BETA).unreachableSinceMillis())
        .isEqualTo(1_000);
  }

  @Test
  void refusesWipedHomeThatNoMemberHasAdmitted() {
    assertThat(refusal(BETA, BETA_ADDRESS, "new")).isEqualTo(JoinReasons.nameReserved(BETA));
    assertThat(refusal(BETA, BETA_ADDRESS, "old")).isNull();
    assertThat(refusal(BETA, BETA_ADDRESS, "new", NodeName.of("gamma"))).isNull();
    file.write(
        List.of(
            new MemberFile.KnownMember(
                BETA, BETA_ADDRESS, "old", null, true, 0, Resources.NONE, false)));
    assertThat(refusal(BETA, BETA_ADDRESS, "new")).isNull();
  }

  @Test
  void refusesLoopbackNodeEvenWhileOtherMachineIsAway() {
    assertThat(refusal(NodeName.of("fast"), "127.0.0.1:2", "new"))
        .isEqualTo(JoinReasons.loopbackOnly("fast", "127.0.0.1:2", "beta"));
  }

  @Test
  void distinguishesMovedDaemonFromCopyAndFromDelayedHello() {
    MemberRegistry registry = restart();
    registry.recordHello(helloOfDaemon("original", 1));
    assertThat(registry.hasMoved(helloOfDaemon("original", 2))).isTrue();
    assertThat(registry.hasMoved(helloOfDaemon("copy", 2))).isFalse();
    assertThat(registry.recordHello(helloOfDaemon("original", 0))).isFalse();
  }

  @Test
  void remembersResourcesOfAbsentMember() {
    assertThat(restart().view(true, 1, List.of()).nodes().get(BETA).resources())
        .isEqualTo(Resources.NONE);
    Resources large = Resources.NONE.with(Resources.NODE_CORES, 64);
    file.write(
        List.of(
            new MemberFile.KnownMember(BETA, BETA_ADDRESS, "old", null, true, 0, large, false)));
    file.write(restart().membersToStore());
    assertThat(restart().view(true, 1, List.of()).nodes().get(BETA).resources()).isEqualTo(large);
  }
}
