package dev.mosey.node.cluster;

import dev.mosey.policy.membership.FounderVote;
import dev.mosey.policy.membership.JoinPolicy;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.wire.NodeRecord;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * The search of a node that is not a member: the addresses to contact, the replies so far, and the
 * inputs of the {@link JoinPolicy}. Confined to the {@link Membership} actor.
 */
final class Discovery {
  /** A reply is valid for this many rounds after the request was sent; see {@link FounderVote}. */
  static final int REPLY_TTL_ROUNDS = 8;

  private static final int VOTE_DURATION_ROUNDS = 14;

  private final MembershipDependencies dependencies;
  private final MemberRegistry registry;
  private final String selfAddress;
  private final long replyTtlMillis;
  private final FounderVote founderVote;
  private final PortCensus census = new PortCensus();
  private final Map<NodeName, Reply> replies = new HashMap<>();
  private long rounds;

  /** When this node last had no peer with which to elect a founder. */
  private long electionStartMillis;

  /**
   * A peer's hello, the time from which its age is measured, and whether its founder vote counts.
   */
  private record Reply(
      MemberRegistry.ReceivedHello received, long sinceMillis, boolean voteValid) {}

  Discovery(MembershipDependencies dependencies, MemberRegistry registry, String selfAddress) {
    this.dependencies = dependencies;
    this.registry = registry;
    this.selfAddress = selfAddress;
    long roundMillis = dependencies.settings().discoveryInterval().toMillis();
    this.replyTtlMillis = roundMillis * REPLY_TTL_ROUNDS;
    this.founderVote = new FounderVote(roundMillis * VOTE_DURATION_ROUNDS);
  }

  void restart(long nowMillis) {
    replies.clear();
    rounds = 0;
    electionStartMillis = nowMillis;
  }

  void onRound() {
    rounds++;
  }

  /** True once all nodes have had time to reply. */
  boolean isReplyTimeoutElapsed() {
    return rounds > REPLY_TTL_ROUNDS;
  }

  /** Records a hello. {@code sentMillis} is the time of the request that it answers, or null. */
  void record(MemberRegistry.ReceivedHello received, Long sentMillis, long nowMillis) {
    NodeName name = received.sender().node();
    boolean inCluster = received.hello().inCluster();
    Reply previous = replies.get(name);
    // A peer's report that it is in a cluster counts however late it arrives. Only votes age from
    // the time of the request.
    if (sentMillis != null && !inCluster) {
      replies.put(name, new Reply(received, sentMillis, /* voteValid= */ true));
    } else if (previous == null || inCluster || !previous.voteValid()) {
      replies.put(name, new Reply(received, nowMillis, /* voteValid= */ false));
    }
  }

  /** Returns the HOST:PORT, by name, of the nodes that have replied recently. */
  Map<String, String> responders() {
    Map<String, String> addresses = new HashMap<>();
    replies.forEach((name, reply) -> addresses.put(name.value(), reply.received().address()));
    return addresses;
  }

  JoinPolicy.Decision decide(long nowMillis, boolean isGateClosed) {
    expireReplies(nowMillis);
    NodeName self = dependencies.self().node();
    Set<String> otherSeeds = seeds();
    boolean isSeed = otherSeeds.remove(selfAddress);
    Map<NodeName, JoinPolicy.PeerState> peers = new HashMap<>();
    replies.forEach((name, reply) ->
        peers.put(
            name,
            new JoinPolicy.PeerState(
                reply.received().hello().inCluster(),
                reply.voteValid() && self.equals(reply.received().hello().supports()),
                otherSeeds.contains(reply.received().address()))));
    boolean hasFoundCluster = peers.values().stream().anyMatch(JoinPolicy.PeerState::inCluster);
    if (peers.isEmpty() || hasFoundCluster) {
      electionStartMillis = nowMillis;
    }

    // The first reply may come from the group that this node has just left.
    MembershipDependencies.Presence presence = dependencies.presence();
    if (presence.rejoinDelay().isPositive()
        && !isReplyTimeoutElapsed()
        && !silentTargets().isEmpty()) {
      return new JoinPolicy.Decision.Wait();
    }
    Duration electionTimeout =
        LoadAwareFailureDetector.extendForLoad(
            dependencies.settings().joinTimeout().multipliedBy(2));
    JoinPolicy.LocalState local =
        new JoinPolicy.LocalState(
            self,
            dependencies.records().isFirstStart(),
            registry.knownMembers().keySet(),
            otherSeeds.size(),
            isSeed,
            founderVote.isFree(nowMillis),
            !presence.mayBeCopy() && presence.addressProblem().get() == null,
            hasFoundCluster ? JoinPolicy.Absence.UNKNOWN : absence(nowMillis),
            nowMillis - electionStartMillis > electionTimeout.toMillis());
    return JoinPolicy.foundsBesideClosedClusters(local, isGateClosed)
        ? new JoinPolicy.Decision.Bootstrap()
        : JoinPolicy.decide(local, peers);
  }

  private JoinPolicy.Absence absence(long nowMillis) {
    boolean areOff = census.areAllClosed(silentTargets(), nowMillis);
    if (!isReplyTimeoutElapsed()) {
      return JoinPolicy.Absence.UNKNOWN;
    }
    return areOff ? JoinPolicy.Absence.ALL_OFF : JoinPolicy.Absence.SOME_LISTENING;
  }

  private void expireReplies(long nowMillis) {
    replies.values().removeIf(reply -> reply.sinceMillis() < nowMillis - replyTtlMillis);
  }

  /** Votes for a founder. Returns null while an earlier vote for another node is binding. */
  NodeName castVote(long nowMillis) {
    expireReplies(nowMillis);
    Set<NodeName> candidates = new HashSet<>(replies.keySet());
    candidates.remove(dependencies.self().node());
    // A new node that is not a seed never founds a cluster, so a vote for it would block the
    // others.
    candidates.removeIf(name -> {
      MemberRegistry.ReceivedHello received = replies.get(name).received();
      return received.hello().members().isEmpty()
          && !registry.knownMembers().containsKey(name)
          && !seeds().contains(received.address());
    });
    return founderVote.cast(dependencies.self().node(), candidates, nowMillis);
  }

  /** Returns the addresses to contact: the seeds, the known members and those that peers name. */
  Set<String> targets() {
    Set<String> targets = addressesBeyond(replies.keySet());
    for (Reply reply : replies.values()) {
      targets.add(reply.received().address());
      if (!reply.received().hello().inCluster()) {
        targets.addAll(reply.received().hello().details().peers().values());
      }
    }
    targets.remove(selfAddress);
    return targets;
  }

  /** Returns the targets that have not replied recently. */
  Set<String> silentTargets() {
    Set<String> targets = targets();
    responders().values().forEach(targets::remove);
    return targets;
  }

  /** Returns the seeds and known addresses, and wherever the nodes not yet found may have moved. */
  Set<String> addressesBeyond(Set<NodeName> found) {
    Set<String> addresses = seeds();
    for (NodeRecord known : registry.knownMembers().values()) {
      addresses.add(known.address());
      if (!found.contains(known.name())) {
        dependencies
            .presence()
            .locator()
            .alternatives(MemberRegistry.toPeer(known))
            .forEach(address -> addresses.add(address.toString()));
      }
    }
    addresses.remove(selfAddress);
    return addresses;
  }

  Set<String> seeds() {
    Set<String> seeds = new HashSet<>();
    dependencies.seeds().forEach(seed -> seeds.add(seed.toString()));
    return seeds;
  }
}
