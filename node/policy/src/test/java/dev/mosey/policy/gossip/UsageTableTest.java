package dev.mosey.policy.gossip;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.GuestLoad;
import dev.mosey.protocol.wire.HomeUse;
import dev.mosey.protocol.wire.UserLoad;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class UsageTableTest {
  private static final HostId ALPHA = new HostId(NodeName.of("alpha"), 1);
  private static final HostId BETA = new HostId(NodeName.of("beta"), 3);
  private static final HostId GAMMA = new HostId(NodeName.of("gamma"), 1);

  private final SplittableRandom random = new SplittableRandom(1);

  @Test
  void usagePropagatesTransitively() {
    UsageTable beta = new UsageTable(BETA);
    beta.updateLocalUsage(Map.of("ann", 10.0, "bob", 1.0), Map.of());
    UsageTable alpha = new UsageTable(ALPHA);
    beta.window(random).forEach(alpha::merge);
    alpha.updateLocalUsage(Map.of("ann", 5.0), Map.of());
    UsageTable gamma = new UsageTable(GAMMA);
    alpha.window(random).forEach(gamma::merge);
    assertThat(gamma.takeChanged()).isTrue();
    assertThat(gamma.takeChanged()).isFalse();
    assertThat(gamma.remoteUsage()).isEqualTo(Map.of("ann", 15.0, "bob", 1.0));
    assertThat(alpha.remoteUsage()).as("excludes local usage").containsEntry("ann", 10.0);
  }

  @Test
  void sumsRemoteUserLoadsAndToleratesOlderNodes() {
    UsageTable alpha = new UsageTable(ALPHA);
    alpha.updateLocalUsage(Map.of(), Map.of("ann", new UserLoad(9, 9, 9, 9)));
    UsageTable beta = new UsageTable(BETA);
    beta.updateLocalUsage(Map.of(), Map.of("ann", new UserLoad(2, 1, 4, 512)));
    beta.window(random).forEach(alpha::merge);
    alpha.merge(new HomeUse(GAMMA, 1, Map.of("ann", 1.0), null));
    assertThat(alpha.remoteLoads()).isEqualTo(Map.of("ann", new UserLoad(2, 1, 4, 512)));
    beta.updateLocalUsage(Map.of(), Map.of());
    beta.window(random).forEach(alpha::merge);
    assertThat(alpha.remoteLoads()).as("beta has no tasks left").isEmpty();
  }

  @Test
  void countsTasksThatOnlyTheirHostHasReported() {
    UsageTable beta = new UsageTable(BETA);
    beta.updateLocalGuests(
        List.of(
            new GuestLoad(GAMMA.node(), "ann", new UserLoad(2, 0, 2, 64)),
            new GuestLoad(ALPHA.node(), "ann", new UserLoad(5, 0, 5, 0))));
    UsageTable alpha = new UsageTable(ALPHA);
    beta.window(random).forEach(alpha::merge);
    assertThat(alpha.remoteLoads()).isEqualTo(Map.of("ann", new UserLoad(2, 0, 2, 64)));

    alpha.merge(new HomeUse(GAMMA, 1, Map.of(), Map.of("ann", new UserLoad(1, 3, 1, 32))));
    assertThat(alpha.remoteLoads())
        .as("gamma failed before it reported its second task")
        .isEqualTo(Map.of("ann", new UserLoad(2, 3, 2, 64)));

    alpha.merge(new HomeUse(GAMMA, 2, Map.of(), Map.of("ann", new UserLoad(4, 0, 4, 128))));
    assertThat(alpha.remoteLoads())
        .as("no task counts twice")
        .isEqualTo(Map.of("ann", new UserLoad(4, 0, 4, 128)));
  }

  @Test
  void loadsOfManyUsersFitInOneMessage() {
    Map<String, Double> usage = new HashMap<>();
    Map<String, UserLoad> loads = new HashMap<>();
    for (int user = 0; user < 32; user++) {
      String name = "the-longest-name-of-a-user-is-" + (10 + user);
      usage.put(name, 1234567.0);
      loads.put(name, new UserLoad(10_000, 1_000_000, 10_000.125, 12_345_678.5));
    }
    UsageTable alpha = new UsageTable(ALPHA);
    alpha.updateLocalUsage(usage, loads);
    assertThat(alpha.window(random)).singleElement().extracting(HomeUse::loads).isEqualTo(loads);
    assertThat(Json.bytes(alpha.window(random)).length).isLessThan(8 * 1024);
  }

  @Test
  void ignoresStaleUpdatesAndRemovesDepartedHomes() {
    UsageTable alpha = new UsageTable(ALPHA);
    alpha.merge(new HomeUse(BETA, 5, Map.of("ann", 10.0), Map.of()));
    alpha.merge(new HomeUse(BETA, 4, Map.of("ann", 99.0), Map.of()));
    alpha.merge(new HomeUse(new HostId(BETA.node(), 2), 9, Map.of("ann", 99.0), Map.of()));
    assertThat(alpha.remoteUsage()).isEqualTo(Map.of("ann", 10.0));
    alpha.retain(GAMMA.node()::equals);
    assertThat(alpha.remoteUsage()).isEmpty();
  }

  @Test
  void messageSizeIsBoundedWithManyHomesAndUsers() {
    UsageTable alpha = new UsageTable(ALPHA);
    for (int home = 0; home < 200; home++) {
      Map<String, Double> users = new HashMap<>();
      for (int user = 0; user < 32; user++) {
        users.put("user-with-a-long-name-" + home + "-" + user, 1.5);
      }
      alpha.merge(new HomeUse(new HostId(NodeName.of("n" + home), 1), 1, users, Map.of()));
    }
    alpha.updateLocalUsage(Map.of("ann", 5.0), Map.of());
    List<HomeUse> window = alpha.window(random);
    assertThat(window.getFirst().home()).isEqualTo(ALPHA);
    assertThat(Json.bytes(window)).hasSizeBetween(2_000, 12_000);
  }
}
