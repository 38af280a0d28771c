package dev.mosey.node.gateway.query;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.cluster.ClusterLifecycle;
import dev.mosey.node.cluster.MembershipView;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Hello;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HomeActivityTest {
  private static final NodeName BETA = NodeName.of("beta");

  @TempDir Path directory;

  private Set<String> capabilities = ClusterLifecycle.CAPABILITIES;

  private List<MembershipView.Node> beta(boolean isUp) {
    Hello hello =
        new Hello(null, 1, capabilities, "", true, Set.of(), "", "", 0, null, null, false, 0, null);
    return List.of(new MembershipView.Node(BETA, "", isUp, isUp, 0, hello, isUp, Resources.NONE));
  }

  @Test
  void olderReleaseIsNeverIdle() {
    capabilities = Set.of();
    HomeActivity activity = new HomeActivity(directory.resolve("activity"));
    activity.update(Map.of(BETA, Set.of()), beta(true));
    activity.update(Map.of(BETA, Set.of()), beta(false));
    assertThat(activity.wasIdle(BETA, null)).isFalse();
  }

  @Test
  void remembersLastReportAcrossRestart() {
    HomeActivity activity = new HomeActivity(directory.resolve("activity"));
    activity.update(Map.of(), beta(false));
    assertThat(activity.wasIdle(BETA, null)).isFalse();
    activity.update(Map.of(), beta(true));
    assertThat(activity.wasIdle(BETA, null)).isTrue();
    activity.update(Map.of(BETA, Set.of("ann")), beta(false));
    activity.save();

    HomeActivity restarted = new HomeActivity(directory.resolve("activity"));
    restarted.update(Map.of(), beta(false));
    assertThat(restarted.wasIdle(BETA, "bob")).isTrue();
    assertThat(restarted.wasIdle(BETA, "ann")).isFalse();
    assertThat(restarted.wasIdle(BETA, null)).isFalse();
  }
}
