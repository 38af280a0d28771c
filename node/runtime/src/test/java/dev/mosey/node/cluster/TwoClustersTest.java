package dev.mosey.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.config.ConfigProblems;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.node.config.SettingsLoader;
import dev.mosey.node.testcluster.Await;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.key.KeyDirectory;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.cluster.Member;
import org.apache.pekko.cluster.typed.Cluster;
import org.apache.pekko.cluster.typed.Down;
import org.apache.pekko.remote.RARP;
import org.apache.pekko.remote.artery.ArteryTransport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests recovery after two live nodes remove each other and remoting drops all their traffic. */
final class TwoClustersTest {
  private static final NodeName ALPHA = NodeName.of("alpha");
  private static final NodeName BETA = NodeName.of("beta");
  private static final Set<NodeName> BOTH = Set.of(ALPHA, BETA);
  private static final Duration PATIENCE = Duration.ofSeconds(60);
  @TempDir Path directory;

  private ClusterLifecycle begin(NodeName name, String... seeds) throws IOException {
    Map<String, Object> flags =
        new HashMap<>(Map.of("name", name.value(), "data", directory.toString(), "port", "0"));
    flags.put("seed", List.of(seeds));
    NodeSettings settings = SettingsLoader.load(flags, null, Map.of(), new ConfigProblems());
    AtomicReference<String> met = new AtomicReference<>();
    ClusterLifecycle life =
        new ClusterLifecycle(
            new ClusterLifecycle.Parts(
                settings,
                ClusterKey.open(new KeyDirectory(directory.resolve("key"))),
                new ClusterTransport(new HostId(name, 1), settings.cluster().messageBytes()),
                new MemberFile(() -> Optional.ofNullable(met.get()), met::set),
                ClusterLifecycle.CAPABILITIES,
                changed -> {},
                refused -> {}));
    life.begin(
        new ClusterLifecycle.Presence(
            new BooksId(name, "store-" + name, 1, 1), "http://127.0.0.1:1", each -> {}, () -> ""));
    return life;
  }

  private static void await(String what, Set<NodeName> members, ClusterLifecycle... lives) {
    for (ClusterLifecycle life : lives) {
      Await.until(
          PATIENCE, what, () -> life.view().members().equals(members), () -> "" + life.view());
    }
  }

  /** Quarantines the member as a removal does, before the other side can learn of the removal. */
  private static void quarantine(ActorSystem<?> by, Member other) {
    RARP remoting = (RARP) RARP.get(by);
    ((ArteryTransport) remoting.provider().transport())
        .quarantine(
            other.address(), scala.Some.apply(other.uniqueAddress().longUid()), "removed", false);
  }

  @Test
  void oneOfThemGivesWayAndTheyAreOneAgain() throws IOException {
    ClusterLifecycle alpha = begin(ALPHA);
    await("alpha to form a cluster", Set.of(ALPHA), alpha);
    ClusterLifecycle beta = begin(BETA, alpha.view().nodes().get(ALPHA).address());
    try {
      await("beta to join", BOTH, alpha, beta);
      ActorSystem<?> stays = alpha.system();
      ActorSystem<?> gives = beta.system();
      Member one = Cluster.get(stays).selfMember();
      Member other = Cluster.get(gives).selfMember();
      quarantine(stays, other);
      quarantine(gives, one);
      Cluster.get(stays).manager().tell(new Down(other.address()));
      Cluster.get(gives).manager().tell(new Down(one.address()));
      Await.until(
          PATIENCE,
          "alpha to remove beta",
          () -> alpha.view().members().equals(Set.of(ALPHA)) || !gives.equals(beta.system()));

      await("the clusters to merge", BOTH, alpha, beta);
      assertThat(alpha.system()).isSameAs(stays);
      assertThat(beta.system()).isNotSameAs(gives);
    } finally {
      for (ClusterLifecycle life : List.of(beta, alpha)) {
        life.leave(Duration.ofSeconds(5));
        life.close();
      }
    }
  }
}
