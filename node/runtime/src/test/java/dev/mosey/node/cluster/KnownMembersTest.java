package dev.mosey.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.membership.ClusterRecord;
import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.TuneSet;
import dev.mosey.protocol.wire.Hello;
import dev.mosey.protocol.wire.NodeRecord;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Tests what a node concludes from the members that it remembers. */
class KnownMembersTest {
  private static final NodeName BETA = NodeName.of("beta");
  private static final String BETA_ADDRESS = "198.51.100.2:1";

  private static final NodeName ALPHA = NodeName.of("alpha");

  /** Starts with the format of older versions. */
  private final Map<String, String> files =
      new HashMap<>(
          Map.of(
              "members",
              """
              {"members": [{"name": "beta", "address": "198.51.100.2:1", "store_id": "old"}]}
              """));

  private RecordStore open() {
    return new RecordStore(
        ALPHA,
        name -> Optional.ofNullable(files.get(name)),
        text -> {
          files.put(RecordStore.FILE_NAME, text);
          return CompletableFuture.completedFuture(null);
        });
  }

  private MemberRegistry restart() {
    return new MemberRegistry(ALPHA, open());
  }

  private void recordHostOnlyBeta(Resources resources) {
    NodeRecord row = NodeRecord.provisional(BETA, BETA_ADDRESS, "old", null, true, resources);
    open().update(record -> record.withNode(row, 5));
  }

  @Test
  void migratesMembersActivityAndTunesOfOlderVersion() {
    files.put("home-activity", "{\"users_by_home\": {\"beta\": [\"ann\"]}}");
    files.put("tunes", "{\"version\": 3, \"by\": \"beta\", \"values\": {\"residency\": \"9\"}}");
    recordAbsence();
    files.keySet().retainAll(Set.of(RecordStore.FILE_NAME));

    ClusterRecord record = open().get();
    assertThat(record.tunes()).isEqualTo(new TuneSet(3, BETA, Map.of("residency", "9")));
    assertThat(record.wasIdle(BETA, "bob")).isTrue();
    assertThat(record.wasIdle(BETA, "ann")).isFalse();
    assertThat(record.wasIdle(BETA, null)).isFalse();
    assertThat(open().isFirstStart()).isFalse();
  }

  @Test
  void homeWithoutReportIsNeverIdle() {
    assertThat(open().get().wasIdle(BETA, "ann")).isFalse();
  }

  @Test
  void forgottenNodeStaysForgottenAlthoughOlderFileListsIt() {
    open().update(record -> record.forget(BETA, 7));
    assertThat(restart().knownMembers()).isEmpty();
    assertThat(open().isFirstStart()).isFalse();
  }

  @Test
  void tunesAloneDoNotEndFirstStart() {
    files.clear();
    open().mergeTunes(new TuneSet(1, ALPHA, Map.of("residency", "9")));
    assertThat(open().get().tunes().version()).isEqualTo(1);
    assertThat(open().isFirstStart()).isTrue();
  }

  private void recordAbsence() {
    MemberRegistry registry = restart();
    registry.view(true, 1_000, List.of());
    registry.storeAbsences();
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
    recordAbsence();
    assertThat(restart().view(false, 9_000, List.of()).nodes().get(BETA).unreachableSinceMillis())
        .isEqualTo(1_000);
  }

  @Test
  void refusesWipedHomeThatNoMemberHasAdmitted() {
    assertThat(refusal(BETA, BETA_ADDRESS, "new")).isEqualTo(JoinReasons.nameReserved(BETA));
    assertThat(refusal(BETA, BETA_ADDRESS, "old")).isNull();
    assertThat(refusal(BETA, BETA_ADDRESS, "new", NodeName.of("gamma"))).isNull();
    recordHostOnlyBeta(Resources.NONE);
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
    recordHostOnlyBeta(large);
    assertThat(restart().view(true, 1, List.of()).nodes().get(BETA).resources()).isEqualTo(large);
  }
}
