package dev.mosey.node.gateway.nodes;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Hello;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class PeerVersionsTest {
  private static final NodeName BETA = NodeName.of("beta");
  private final PeerVersions versions = new PeerVersions();

  private String versionAfter(long opening, String answer) {
    Hello hello =
        new Hello(
            new BooksId(BETA, "store", 1, opening),
            1,
            Set.of(),
            "",
            true,
            Set.of(),
            "",
            "",
            0,
            null,
            null,
            false,
            0,
            null);
    MembershipView.Node node =
        new MembershipView.Node(BETA, "b:1", true, true, 0, hello, true, Resources.NONE);
    versions
        .refresh(
            List.of(node),
            name ->
                answer == null
                    ? CompletableFuture.failedFuture(new IOException())
                    : CompletableFuture.completedFuture(
                        ApiResponse.ok(Map.of("version", answer, "node", name))))
        .join();
    return versions.versionOf(node);
  }

  @Test
  void asksOlderNodeUntilItAnswersAndAgainAfterItRestarts() {
    assertThat(versionAfter(1, null)).isNull();
    assertThat(versionAfter(1, "0.1")).isEqualTo("0.1");
    assertThat(versionAfter(1, "not asked")).isEqualTo("0.1");
    assertThat(versionAfter(2, "0.2")).isEqualTo("0.2");
  }
}
