package dev.mosey.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.machines.TestPorts;
import dev.mosey.node.cluster.address.ListenAddress;
import dev.mosey.node.config.ConfigProblems;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.node.config.SettingsLoader;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.key.KeyDirectory;
import dev.mosey.testkit.Await;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.actor.Address;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.cluster.Gossip;
import org.apache.pekko.cluster.Gossip$;
import org.apache.pekko.cluster.GossipOverview;
import org.apache.pekko.cluster.InternalClusterAction;
import org.apache.pekko.cluster.Member;
import org.apache.pekko.cluster.Member$;
import org.apache.pekko.cluster.Reachability;
import org.apache.pekko.cluster.UniqueAddress;
import org.apache.pekko.cluster.typed.Cluster;
import org.apache.pekko.cluster.typed.Down;
import org.apache.pekko.remote.RARP;
import org.apache.pekko.remote.artery.ArteryTransport;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import scala.collection.immutable.TreeSet;

/** Tests recovery after live nodes have come to disagree about who is a member. */
@Tag("extended")
final class SplitBrainRecoveryTest {
  private static final NodeName ALPHA = NodeName.of("alpha");
  private static final NodeName BETA = NodeName.of("beta");
  private static final NodeName GAMMA = NodeName.of("gamma");
  private static final Set<NodeName> BOTH_NODES = Set.of(ALPHA, BETA);
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  @TempDir Path directory;

  private ClusterLifecycle startNode(NodeName name, String... seeds) throws IOException {
    return startNode(name, /* port= */ 0, seeds);
  }

  private ClusterLifecycle startNode(NodeName name, int port, String... seeds) throws IOException {
    Map<String, Object> flags =
        new HashMap<>(
            Map.of("name", name.value(), "data", directory.toString(), "port", "" + port));
    flags.put("seed", List.of(seeds));
    flags.put("cluster.stable-after", "1s");
    NodeSettings settings = SettingsLoader.load(flags, null, Map.of(), new ConfigProblems());

    ClusterLifecycle lifecycle =
        new ClusterLifecycle(
            new ClusterLifecycle.Dependencies(
                settings,
                ClusterKey.open(new KeyDirectory(directory.resolve("key"))),
                new ClusterTransport(new HostId(name, 1), settings.cluster().messageBytes()),
                new RecordStore(
                    name,
                    file -> Optional.empty(),
                    text -> CompletableFuture.completedFuture(null)),
                ClusterLifecycle.CAPABILITIES,
                /* isRelocated= */ false,
                view -> {},
                rejection -> {}));
    lifecycle.start(endpoints(name, "127.0.0.1"));
    return lifecycle;
  }

  private static ClusterLifecycle.LocalEndpoints endpoints(NodeName name, String host) {
    return new ClusterLifecycle.LocalEndpoints(
        ListenAddress.of(host, host),
        new BooksId(name, "store-" + name, 1, 1),
        "http://127.0.0.1:1",
        ignored -> {},
        () -> "");
  }

  private static void awaitMembers(
      String description, Set<NodeName> members, ClusterLifecycle... lifecycles) {
    for (ClusterLifecycle lifecycle : lifecycles) {
      Await.until(
          TIMEOUT,
          description,
          () -> lifecycle.view().members().equals(members),
          () -> "" + lifecycle.view());
    }
  }

  /** Quarantines the member as a removal does, before the other side can learn of the removal. */
  private static void quarantine(ActorSystem<?> system, Member member) {
    RARP remoting = (RARP) RARP.get(system);
    ((ArteryTransport) remoting.provider().transport())
        .quarantine(
            member.address(), scala.Some.apply(member.uniqueAddress().longUid()), "removed", false);
  }

  private static Member joiningMember(UniqueAddress address, Member template) {
    return Member$.MODULE$.apply(address, template.roles(), template.appVersion());
  }

  /**
   * Sends the newcomer the welcome of a member that is gone, so that the newcomer knows the founder
   * but not the other way round.
   */
  private static void welcomeUnannounced(
      ClusterLifecycle newcomer, ClusterLifecycle founder, boolean wasContactCutOff) {
    org.apache.pekko.cluster.Cluster cluster =
        org.apache.pekko.cluster.Cluster.get(newcomer.system());
    Member founderMember = Cluster.get(founder.system()).selfMember();
    UniqueAddress contact =
        new UniqueAddress(
            new Address(
                "pekko", cluster.system().name(), "127.0.0.1", TestPorts.allocate(1).getFirst()),
            1L);
    TreeSet<Member> members =
        new TreeSet<>(Member.ordering())
            .incl(founderMember)
            .incl(joiningMember(contact, founderMember).copyUp(2))
            .incl(joiningMember(cluster.selfUniqueAddress(), cluster.selfMember()));
    Reachability reachability =
        wasContactCutOff
            ? Reachability.empty().unreachable(contact, founderMember.uniqueAddress())
            : Reachability.empty();
    Gossip initial = Gossip$.MODULE$.apply(members).seen(contact);
    Gossip gossip =
        new Gossip(
            members,
            new GossipOverview(initial.overview().seen(), reachability),
            initial.version(),
            initial.tombstones());
    cluster
        .clusterCore()
        .tell(new InternalClusterAction.Welcome(contact, gossip), ActorRef.noSender());
  }

  /**
   * If the contact was cut off, the newcomer makes itself weakly up; otherwise it stays joining.
   */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void nodeJoinsAgainIfItsContactDisappearedBeforeAnnouncingIt(boolean wasContactCutOff)
      throws IOException {
    ClusterLifecycle alpha = startNode(ALPHA);
    awaitMembers("alpha to form a cluster", Set.of(ALPHA), alpha);
    int betaPort = TestPorts.allocate(1).getFirst();
    ClusterLifecycle gamma = startNode(GAMMA, "127.0.0.1:" + betaPort);
    List<ClusterLifecycle> nodes = new ArrayList<>(List.of(gamma, alpha));
    try {
      ActorSystem<?> alphaSystem = alpha.system();
      ActorSystem<?> gammaSystem = gamma.system();
      welcomeUnannounced(gamma, alpha, wasContactCutOff);
      nodes.addFirst(startNode(BETA, betaPort, alpha.view().nodes().get(ALPHA).address()));

      awaitMembers("gamma to join", Set.of(ALPHA, BETA, GAMMA), alpha, gamma);
      assertThat(alpha.system()).isSameAs(alphaSystem);
      assertThat(gamma.system()).isNotSameAs(gammaSystem);
    } finally {
      for (ClusterLifecycle node : nodes) {
        node.leave(Duration.ZERO);
        node.close();
      }
    }
  }

  @Test
  void seedRejoinsAtNewAddress() throws IOException {
    ClusterLifecycle alpha = startNode(ALPHA);
    awaitMembers("alpha to form a cluster", Set.of(ALPHA), alpha);
    ClusterLifecycle beta = startNode(BETA, alpha.view().nodes().get(ALPHA).address());
    try {
      awaitMembers("beta to join", BOTH_NODES, alpha, beta);
      alpha.move(endpoints(ALPHA, "127.0.0.2"));
      Await.until(
          TIMEOUT,
          "alpha to rejoin",
          () -> beta.view().nodes().get(ALPHA).address().startsWith("127.0.0.2:"));
      assertThat(beta.view().nodes().get(ALPHA).hello().details().version()).isNotEmpty();
    } finally {
      for (ClusterLifecycle lifecycle : List.of(beta, alpha)) {
        lifecycle.leave(Duration.ZERO);
        lifecycle.close();
      }
    }
  }

  @Test
  void oneSideRejoinsAfterMutualRemoval() throws IOException {
    ClusterLifecycle alpha = startNode(ALPHA);
    awaitMembers("alpha to form a cluster", Set.of(ALPHA), alpha);
    ClusterLifecycle beta = startNode(BETA, alpha.view().nodes().get(ALPHA).address());
    try {
      awaitMembers("beta to join", BOTH_NODES, alpha, beta);
      ActorSystem<?> alphaSystem = alpha.system();
      ActorSystem<?> betaSystem = beta.system();
      Member alphaMember = Cluster.get(alphaSystem).selfMember();
      Member betaMember = Cluster.get(betaSystem).selfMember();
      quarantine(alphaSystem, betaMember);
      quarantine(betaSystem, alphaMember);
      Cluster.get(alphaSystem).manager().tell(new Down(betaMember.address()));
      Cluster.get(betaSystem).manager().tell(new Down(alphaMember.address()));
      Await.until(
          TIMEOUT,
          "alpha to remove beta",
          () -> alpha.view().members().equals(Set.of(ALPHA)) || !betaSystem.equals(beta.system()));

      awaitMembers("the clusters to merge", BOTH_NODES, alpha, beta);
      assertThat(alpha.system()).isSameAs(alphaSystem);
      assertThat(beta.system()).isNotSameAs(betaSystem);
    } finally {
      for (ClusterLifecycle lifecycle : List.of(beta, alpha)) {
        lifecycle.leave(Duration.ofSeconds(5));
        lifecycle.close();
      }
    }
  }

  @Test
  void minorityContinuesAndTellsNewNodeAboutAbsentOnes() throws IOException {
    ClusterLifecycle alpha = startNode(ALPHA);
    awaitMembers("alpha to form a cluster", Set.of(ALPHA), alpha);
    ActorSystem<?> system = alpha.system();
    String seed = alpha.view().nodes().get(ALPHA).address();
    List<NodeName> desktops = List.of(NodeName.of("pc1"), NodeName.of("pc2"));
    List<ClusterLifecycle> nodes =
        new ArrayList<>(
            List.of(startNode(desktops.get(0), seed), startNode(desktops.get(1), seed), alpha));
    try {
      awaitMembers("the desktops to join", Set.of(ALPHA, desktops.get(0), desktops.get(1)), alpha);
      for (ClusterLifecycle desktop : nodes.subList(0, 2)) {
        // Stopping the cluster extension first keeps the node from announcing its departure.
        org.apache.pekko.cluster.Cluster.get(desktop.system()).shutdown();
        desktop.leave(Duration.ZERO);
      }
      awaitMembers("alpha to remove them", Set.of(ALPHA), alpha);
      nodes.add(startNode(BETA, seed));
      awaitMembers("beta to join", BOTH_NODES, alpha, nodes.getLast());
      assertThat(alpha.system()).isSameAs(system);
      assertThat(nodes.getLast().view().formerMembers()).hasSameElementsAs(desktops);
    } finally {
      for (ClusterLifecycle node : nodes) {
        node.leave(Duration.ZERO);
        node.close();
      }
    }
  }
}
