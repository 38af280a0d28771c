package dev.mosey.node.cluster;

import dev.mosey.node.config.ClusterSettings;
import dev.mosey.policy.membership.RemovalPolicy;
import dev.mosey.protocol.option.TimeFactor;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import org.apache.pekko.actor.Address;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.cluster.Cluster;
import org.apache.pekko.cluster.ClusterEvent.CurrentClusterState;
import org.apache.pekko.cluster.Member;
import org.apache.pekko.cluster.MemberStatus;
import org.apache.pekko.cluster.Reachability;
import org.apache.pekko.cluster.UniqueAddress;
import org.apache.pekko.remote.artery.ThisActorSystemQuarantinedEvent;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies {@link RemovalPolicy} and {@link JoinConfirmation} to Pekko's membership, in place of its
 * split brain resolver. Confined to the {@link Membership} actor.
 */
final class MemberRemover {
  private static final Logger LOG = LoggerFactory.getLogger(MemberRemover.class);

  /** A longer gap between ticks means that this node was suspended, and could hear nobody. */
  private static final long TICK_GAP_MILLIS_MAX = TimeFactor.scale(5_000);

  private static final long SLOWDOWN_MAX = 6;

  private static final Set<MemberStatus> NEWCOMER_STATUSES =
      Set.of(MemberStatus.joining(), MemberStatus.weaklyUp());

  private final Cluster cluster;
  private final RemovalPolicy<UniqueAddress> policy;
  private final JoinConfirmation<Address> join;
  private long lastTickMillis;
  private long awakeMillis;

  MemberRemover(ActorSystem<?> system, ClusterSettings settings) {
    this.cluster = Cluster.get(system);
    this.policy = new RemovalPolicy<>(settings.stableAfter());
    this.join = new JoinConfirmation<>(settings.joinTimeout());
  }

  void onTick(long nowMillis) {
    // A removed node rejoins with new connections, which would add to an overload.
    long slowdown =
        Math.min(
            SLOWDOWN_MAX,
            LoadAwareFailureDetector.extendForLoad(Duration.ofSeconds(1)).toSeconds());
    awakeMillis += Math.min(nowMillis - lastTickMillis, TICK_GAP_MILLIS_MAX) / slowdown;
    lastTickMillis = nowMillis;
    Set<UniqueAddress> members = members();
    UniqueAddress self = cluster.selfUniqueAddress();
    if (!members.contains(self)) {
      return;
    }
    Reachability reachability = cluster.readView().reachability();
    Set<UniqueAddress> unreachable = new HashSet<>(members);
    unreachable.removeIf(reachability::isReachable);
    Set<UniqueAddress> suspects = new HashSet<>(unreachable);
    suspects.removeIf(member -> reachability.isReachable(self, member));
    for (UniqueAddress member : policy.due(members, unreachable, suspects, awakeMillis)) {
      LOG.info("event=member-removed address={}", member.address().hostPort());
      cluster.down(member.address());
    }
    if (hasJoinFailed()) {
      LOG.warn("event=join-unconfirmed: the other members have not heard of this node");
      cluster.down(cluster.selfAddress());
    }
  }

  private boolean hasJoinFailed() {
    if (!NEWCOMER_STATUSES.contains(cluster.selfMember().status())) {
      return false;
    }
    CurrentClusterState state = cluster.state();
    Set<Address> up = new HashSet<>();
    Set<Address> newcomers = new HashSet<>();
    for (Member member : state.getMembers()) {
      if (!cluster.failureDetector().isMonitoring(member.address())
          || !cluster.failureDetector().isAvailable(member.address())) {
        continue;
      }
      if (member.status().equals(MemberStatus.up())) {
        up.add(member.address());
      } else if (NEWCOMER_STATUSES.contains(member.status())) {
        newcomers.add(member.address());
      }
    }
    return join.hasFailed(up, newcomers, state.getSeenBy(), awakeMillis);
  }

  /** Leaves the cluster if one of its members has already removed this node. */
  void onQuarantined(ThisActorSystemQuarantinedEvent event) {
    if (members()
        .contains(
            new UniqueAddress(event.remoteAddress().address(), event.remoteAddress().uid()))) {
      cluster.down(cluster.selfAddress());
    }
  }

  /** Includes joining nodes, because Pekko removes nobody while one of them is unreachable. */
  private Set<UniqueAddress> members() {
    Set<UniqueAddress> members = new HashSet<>();
    for (Member member : cluster.state().getMembers()) {
      if (!member.status().equals(MemberStatus.down())
          && !member.status().equals(MemberStatus.exiting())) {
        members.add(member.uniqueAddress());
      }
    }
    return members;
  }
}
