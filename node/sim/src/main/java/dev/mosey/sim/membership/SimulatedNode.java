package dev.mosey.sim.membership;

import dev.mosey.policy.membership.FounderVote;
import dev.mosey.policy.membership.JoinGate;
import dev.mosey.policy.membership.JoinPolicy;
import dev.mosey.policy.membership.RejoinBackoff;
import dev.mosey.policy.membership.RemovalPolicy;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.protocol.id.NodeName;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * One node of a {@link MembershipSimulation}. Its decisions come from the daemon's own classes.
 * Pekko's part is a model: members gossip their lists, and a removal is final for that instance.
 */
final class SimulatedNode {
  private static final long REPLY_TIMEOUT_MILLIS = 4_000;
  private static final long VOTE_MILLIS = 7_000;
  private static final long ELECTION_MILLIS = 20_000;
  private static final long UNCONFIRMED_MILLIS = 10_000;
  private static final long MERGE_ADMISSION_MILLIS = 30_000;
  private static final Duration STABLE_AFTER = Duration.ofSeconds(10);
  private static final int TICKS_PER_PROBE = 20;

  private enum Phase {
    OFF,
    WAITING,
    DISCOVERING,
    MEMBER
  }

  /** One actor system of a node. */
  private record Instance(NodeName name, long id) implements Comparable<Instance> {
    @Override
    public int compareTo(Instance other) {
      return Comparator.comparing(Instance::name)
          .thenComparingLong(Instance::id)
          .compare(this, other);
    }
  }

  private final NodeName name;
  private final MembershipSimulation world;
  private final Random random;
  private final RejoinBackoff backoff;
  private final JoinGate gate;
  private final List<String> probes = new ArrayList<>();
  private final Set<Instance> view = new TreeSet<>();
  private final Set<Instance> removed = new HashSet<>();
  private final Map<Instance, Long> ignoredSinceMillis = new HashMap<>();
  private FounderVote vote = new FounderVote(VOTE_MILLIS);
  private RemovalPolicy<Instance> removal = new RemovalPolicy<>(STABLE_AFTER);
  private Set<NodeName> membersAtAdmission = Set.of();
  private Instance instance;
  private Phase phase = Phase.OFF;
  private long discoveryStartMillis;
  private long electionStartMillis;

  SimulatedNode(NodeName name, MembershipSimulation world, Random random) {
    this.name = name;
    this.world = world;
    this.random = random;
    this.backoff = new RejoinBackoff(random);
    this.instance = new Instance(name, 0);
    this.gate =
        new JoinGate(name, addressOf(name), host -> false, (peer, address) -> probes.add(address));
  }

  private static String addressOf(NodeName node) {
    return node + ":1";
  }

  NodeName name() {
    return name;
  }

  boolean isOn() {
    return phase != Phase.OFF;
  }

  boolean isMember() {
    return phase == Phase.MEMBER;
  }

  Set<NodeName> members() {
    return view.stream().map(Instance::name).collect(Collectors.toCollection(TreeSet::new));
  }

  void switchOn() {
    restart(Duration.ZERO);
  }

  void switchOff() {
    restart(Duration.ZERO);
    phase = Phase.OFF;
  }

  private void restart(Duration delay) {
    instance = new Instance(name, world.onChange());
    view.clear();
    removed.clear();
    ignoredSinceMillis.clear();
    gate.reset();
    vote = new FounderVote(VOTE_MILLIS);
    removal = new RemovalPolicy<>(STABLE_AFTER);
    phase = Phase.WAITING;
    discoveryStartMillis = world.nowMillis() + delay.toMillis();
    electionStartMillis = discoveryStartMillis;
  }

  void tick() {
    long now = world.nowMillis();
    List<SimulatedNode> neighbors = world.neighbors(this);
    for (String address : probes) {
      boolean isOpen = neighbors.stream().anyMatch(peer -> addressOf(peer.name).equals(address));
      gate.onProbed(address, isOpen ? null : NodeReasons.UNREACHABLE, now);
    }
    probes.clear();
    switch (phase) {
      case OFF -> {}
      case WAITING -> phase = now >= discoveryStartMillis ? Phase.DISCOVERING : phase;
      case DISCOVERING -> discover(neighbors, now);
      case MEMBER -> {
        if (!gossip(neighbors, now) || mustLeave(neighbors, now)) {
          restart(backoff.next(now));
        }
      }
    }
  }

  private void discover(List<SimulatedNode> neighbors, long now) {
    Map<NodeName, JoinPolicy.PeerState> peers = new TreeMap<>();
    for (SimulatedNode peer : neighbors) {
      if (peer.isMember()) {
        gate.admit(
            peer.name, addressOf(peer.name), peer.reachableMembers(), now + REPLY_TIMEOUT_MILLIS);
        peers.put(
            peer.name,
            new JoinPolicy.PeerState(
                /* inCluster= */ true, /* votedForUs= */ false, /* seed= */ false));
      } else if (peer.isVoter()) {
        gate.dismiss(peer.name);
        peers.put(
            peer.name,
            new JoinPolicy.PeerState(
                /* inCluster= */ false, name.equals(peer.castVote(now)), /* seed= */ false));
      }
    }
    if (peers.isEmpty() || neighbors.stream().anyMatch(SimulatedNode::isMember)) {
      electionStartMillis = now;
    }
    Optional<String> contact = gate.advance(now);
    JoinPolicy.LocalState local =
        localState(/* areOthersOff= */ peers.size() == neighbors.size(), now);
    JoinPolicy.Decision decision = JoinPolicy.decide(local, peers);
    if (decision instanceof JoinPolicy.Decision.Bootstrap
        || JoinPolicy.foundsBesideClosedClusters(local, gate.isClosed(now))) {
      becomeMember();
    } else if (decision instanceof JoinPolicy.Decision.Join) {
      neighbors.stream()
          .filter(peer -> peer.isMember() && contact.equals(Optional.of(addressOf(peer.name))))
          .findFirst()
          .ifPresent(this::joinThrough);
    }
  }

  private JoinPolicy.LocalState localState(boolean areOthersOff, long now) {
    Set<NodeName> known = new TreeSet<>(world.names());
    known.remove(name);
    JoinPolicy.Absence absence =
        areOthersOff ? JoinPolicy.Absence.ALL_OFF : JoinPolicy.Absence.SOME_LISTENING;
    return new JoinPolicy.LocalState(
        name,
        /* firstStart= */ false,
        known,
        /* otherSeedCount= */ 0,
        /* isSeed= */ false,
        vote.isFree(now),
        /* mayRunAlone= */ true,
        now - discoveryStartMillis < REPLY_TIMEOUT_MILLIS ? JoinPolicy.Absence.UNKNOWN : absence,
        now - electionStartMillis > ELECTION_MILLIS);
  }

  private boolean isVoter() {
    return phase == Phase.DISCOVERING && gate.obstacle() == null;
  }

  private @Nullable NodeName castVote(long now) {
    return vote.cast(
        name,
        world.neighbors(this).stream()
            .filter(SimulatedNode::isVoter)
            .map(SimulatedNode::name)
            .toList(),
        now);
  }

  private void joinThrough(SimulatedNode contact) {
    contact.remove(contact.view.stream().filter(member -> member.name().equals(name)).toList());
    contact.view.add(instance);
    view.addAll(contact.view);
    removed.addAll(contact.removed);
    becomeMember();
  }

  private void becomeMember() {
    world.onChange();
    view.add(instance);
    gate.reset();
    phase = Phase.MEMBER;
  }

  private void remove(Collection<Instance> members) {
    removed.addAll(members);
    view.removeAll(removed);
  }

  /** Returns the members that this node reaches directly. */
  private List<SimulatedNode> contacts() {
    return world.neighbors(this).stream()
        .filter(peer -> peer.isMember() && view.contains(peer.instance))
        .toList();
  }

  /** Includes the members that another one relays for. */
  private Map<String, String> reachableMembers() {
    Map<String, String> addresses = new TreeMap<>();
    for (SimulatedNode contact : contacts()) {
      addresses.put(contact.name.value(), addressOf(contact.name));
      contact
          .contacts()
          .forEach(relayed -> addresses.put(relayed.name.value(), addressOf(relayed.name)));
    }
    addresses.remove(name.value());
    return addresses;
  }

  /** Returns false if the other members have removed this node, or have never heard of it. */
  private boolean gossip(List<SimulatedNode> neighbors, long now) {
    Set<Instance> suspects = new TreeSet<>(view);
    suspects.remove(instance);
    for (SimulatedNode peer : neighbors) {
      if (!peer.isMember() || !view.contains(peer.instance)) {
        continue;
      }
      suspects.remove(peer.instance);
      if (peer.view.contains(instance)) {
        ignoredSinceMillis.remove(peer.instance);
        view.addAll(peer.view);
        remove(peer.removed);
        // A member relays the heartbeats of two others that have no direct route.
        peer.contacts().forEach(relayed -> suspects.remove(relayed.instance));
      } else if (peer.removed.contains(instance)
          || now - ignoredSinceMillis.computeIfAbsent(peer.instance, _ -> now)
              > UNCONFIRMED_MILLIS) {
        return false;
      }
    }
    suspects.retainAll(view);
    remove(removal.due(view, suspects, suspects, now));
    return view.contains(instance);
  }

  private boolean mustLeave(List<SimulatedNode> neighbors, long now) {
    Set<NodeName> members = members();
    if (!members.equals(membersAtAdmission)) {
      membersAtAdmission = members;
      gate.reset();
    }
    for (SimulatedNode peer : neighbors) {
      if (random.nextInt(TICKS_PER_PROBE) != 0) {
        continue;
      }
      Set<NodeName> theirs = peer.members();
      if (peer.isMember()
          && !members.contains(peer.name)
          && !theirs.contains(name)
          && JoinPolicy.mustYield(members, theirs, theirs.size())) {
        gate.admit(
            peer.name,
            addressOf(peer.name),
            world.checksRoutes() ? peer.reachableMembers() : Map.of(),
            now + MERGE_ADMISSION_MILLIS);
      } else {
        gate.dismiss(peer.name);
      }
    }
    return gate.advance(now).isPresent();
  }
}
