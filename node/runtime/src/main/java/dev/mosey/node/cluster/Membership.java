package dev.mosey.node.cluster;

import dev.mosey.node.config.BootClock;
import dev.mosey.node.config.NetworkSettings;
import dev.mosey.policy.membership.JoinGate;
import dev.mosey.policy.membership.JoinPolicy;
import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.option.TimeFactor;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.Hello;
import dev.mosey.protocol.wire.RecordSync;
import dev.mosey.protocol.wire.RouteProbe;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.apache.pekko.actor.Address;
import org.apache.pekko.actor.AddressFromURIString;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.eventstream.EventStream;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;
import org.apache.pekko.cluster.ClusterEvent.ClusterDomainEvent;
import org.apache.pekko.cluster.ClusterEvent.MemberEvent;
import org.apache.pekko.cluster.ClusterEvent.ReachabilityEvent;
import org.apache.pekko.cluster.ClusterEvent.ReachableMember;
import org.apache.pekko.cluster.Member;
import org.apache.pekko.cluster.typed.Cluster;
import org.apache.pekko.cluster.typed.Down;
import org.apache.pekko.cluster.typed.Join;
import org.apache.pekko.cluster.typed.Subscribe;
import org.apache.pekko.remote.artery.ThisActorSystemQuarantinedEvent;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The actor that discovers the cluster, joins it and tracks its members.
 *
 * <pre>
 *   WAITING     --(the delay after a removal has passed)--> DISCOVERING
 *   DISCOVERING --(a peer is a member, or this node may found a cluster)--> JOINING
 *   JOINING     --(timeout)--> DISCOVERING
 *   JOINING     --(became a member, possibly after the timeout)--> JOINED
 *   JOINED      --(reaches all members of a cluster that takes precedence)--> YIELDING
 * </pre>
 *
 * <p>During discovery, the node sends a hello to its seeds and known members, which reply with
 * their own. {@link JoinPolicy} decides whether to join, found a cluster or wait. Once joined, the
 * actor replies to hellos, requests one from every member and notifies its listener of changes.
 * Membership is never evidence that a task has stopped; that is the job of leases.
 */
public final class Membership {
  private static final Logger LOG = LoggerFactory.getLogger(Membership.class);

  private static final int ROUNDS_RETAINED = 64;
  private static final int LOG_INTERVAL_ROUNDS = 20;
  private static final int EAGER_HELLO_ROUNDS = 2;
  private static final int JOIN_TIMEOUTS_MAX = 6;

  /** Clusters that have removed each other exchange hellos only every 15 s, through probes. */
  private static final long MERGE_ADMISSION_MILLIS = TimeFactor.scale(30_000);

  private static final Duration JOIN_REPEAT_MIN = Duration.ofMillis(400);
  private static final Duration JOINED_TICK_INTERVAL = Duration.ofSeconds(1);

  private final MembershipDependencies dependencies;
  private final ActorContext<Command> context;
  private final TimerScheduler<Command> timers;
  private final Cluster cluster;
  private final String selfAddress;
  private final MemberRegistry registry;
  private final Discovery discovery;
  private final KeyMismatchTracker keyMismatches = new KeyMismatchTracker();
  private final MemberRemover remover;
  private final DuplicateNodeDetector duplicateDetector;
  private final HelloExchange helloExchange;
  private final ReachabilityTracker reachability;
  private final JoinGate joinGate;
  private final RouteMonitor routes;
  private final RecordExchange recordExchange;
  private final Applicants applicants = new Applicants();
  private final Map<Long, Long> sentMillisByRound = new HashMap<>();
  private final HelloRetrySchedule discoveryRetries =
      new HelloRetrySchedule(Discovery.REPLY_TTL_ROUNDS);
  private final HelloRetrySchedule helloRetries = new HelloRetrySchedule(EAGER_HELLO_ROUNDS);
  private Phase phase = Phase.WAITING;
  private boolean isPublishScheduled;
  private long currentRound;
  private long nextContactMillis;
  private Reason keyMismatchReason;
  private MembershipView publishedView;
  private Set<NodeName> membersAtAdmission = Set.of();

  private enum Phase {
    WAITING,
    DISCOVERING,
    JOINING,
    JOINED,
    /** Still a member, but the actor system is terminating so that the node can join anew. */
    YIELDING
  }

  /** A message to the membership actor. */
  public sealed interface Command {}

  /**
   * Forgets a member that has left permanently, so that it is no longer contacted or waited for.
   *
   * @param replyTo receives true if the change is durable
   */
  public record Forget(NodeName name, ActorRef<Boolean> replyTo) implements Command {}

  private record HelloArrived(String address, Envelope envelope, boolean viaProbe)
      implements Command {}

  private record ClusterChanged(ClusterDomainEvent event) implements Command {}

  /** Reports a change in this node's address problem or its {@link LocalReports}. */
  record PresenceChanged() implements Command {}

  private record KeyMismatch(String address) implements Command {}

  private record ProbeCompleted(ReachabilityTracker.Outcome outcome) implements Command {}

  private record RouteProbeArrived(NodeName sender, RouteProbe probe) implements Command {}

  private record Tick() implements Command {}

  private record Publish() implements Command {}

  private record RepeatJoin(String address, Duration waited) implements Command {}

  private record StartDiscovery() implements Command {}

  private record Quarantined(ThisActorSystemQuarantinedEvent event) implements Command {}

  private Membership(
      MembershipDependencies dependencies,
      ActorContext<Command> context,
      TimerScheduler<Command> timers) {
    this.dependencies = dependencies;
    this.context = context;
    this.timers = timers;
    this.cluster = Cluster.get(context.getSystem());
    this.selfAddress = hostPort(cluster.selfMember().address());
    this.registry = new MemberRegistry(dependencies.self().node(), dependencies.records());
    this.discovery = new Discovery(dependencies, registry, selfAddress);
    this.remover = new MemberRemover(context.getSystem(), dependencies.settings());
    this.helloExchange = new HelloExchange(dependencies);
    ActorRef<Command> self = context.getSelf();
    this.reachability =
        new ReachabilityTracker(
            dependencies,
            selfAddress,
            dependencies.presence().firewallOf(),
            outcome -> self.tell(new ProbeCompleted(outcome)));
    this.joinGate =
        new JoinGate(
            dependencies.self().node(),
            selfAddress,
            NetworkSettings::isLocalAddress,
            this::probeRoute);
    this.recordExchange = new RecordExchange(dependencies, registry);
    this.routes = new RouteMonitor(dependencies, registry, context.getSystem());
    this.duplicateDetector = new DuplicateNodeDetector(roundMillis() * Discovery.REPLY_TTL_ROUNDS);
  }

  /** Creates the actor, which starts discovery immediately. */
  public static Behavior<Command> create(MembershipDependencies dependencies) {
    return Behaviors.setup(context ->
        Behaviors.withTimers(timers -> new Membership(dependencies, context, timers).start()));
  }

  private Behavior<Command> start() {
    ActorRef<Command> self = context.getSelf();
    ActorRef<ClusterDomainEvent> events =
        context.messageAdapter(ClusterDomainEvent.class, ClusterChanged::new);
    cluster.subscriptions().tell(Subscribe.create(events, ClusterDomainEvent.class));
    dependencies
        .transport()
        .onHello(
            (sender, hello) -> self.tell(new HelloArrived(sender, hello, /* viaProbe= */ false)));
    dependencies
        .probe()
        .onHello(
            (sender, hello) -> self.tell(new HelloArrived(sender, hello, /* viaProbe= */ true)));
    dependencies
        .transport()
        .onRouteProbe((sender, probe) -> self.tell(new RouteProbeArrived(sender, probe)));
    dependencies.probe().onKeyMismatch(address -> self.tell(new KeyMismatch(address)));
    dependencies.key().onKeyMismatch(address -> self.tell(new KeyMismatch(address)));
    context
        .getSystem()
        .eventStream()
        .tell(
            new EventStream.Subscribe<>(
                ThisActorSystemQuarantinedEvent.class,
                context.messageAdapter(ThisActorSystemQuarantinedEvent.class, Quarantined::new)));
    publish();
    if (dependencies.presence().rejoinDelay().isPositive()) {
      timers.startSingleTimer(new StartDiscovery(), dependencies.presence().rejoinDelay());
    } else {
      startDiscovery();
    }
    return Behaviors.receiveMessage(this::onCommand);
  }

  private Behavior<Command> onCommand(Command command) {
    switch (command) {
      case StartDiscovery start -> startDiscovery();
      case Quarantined(var event) -> remover.onQuarantined(event);
      case Tick tick -> {
        remover.onTick(nowMillis());
        if (applicants.expire(registry.addresses(), nowMillis())) {
          schedulePublish();
        }
        if (phase == Phase.DISCOVERING) {
          runDiscoveryRound();
        } else if (hasJoined()) {
          if (nowMillis() >= nextContactMillis) {
            contactUnresponsiveNodes();
          }
          routes.onTick(nowMillis());
          mergeIfOpen();
          recordExchange.requestFromMembers(1);
          schedulePublish();
        }
      }
      case RouteProbeArrived(NodeName sender, RouteProbe probe) -> {
        // A restarted node must not keep its previous member alive.
        if (isSelfMember() && routes.onProbe(sender, probe, nowMillis())) {
          schedulePublish();
        }
      }
      case HelloArrived(String address, Envelope envelope, boolean _)
          when envelope.message() instanceof RecordSync sync -> {
        if (sharesRecord()) {
          recordExchange.onSync(envelope.from().node(), address, sync);
          if (!sync.nodes().isEmpty()) {
            schedulePublish();
          }
        }
      }
      case HelloArrived arrival -> {
        onHello(arrival);
        if (phase == Phase.DISCOVERING) {
          decide();
        } else if (hasJoined()) {
          schedulePublish();
        }
      }
      case RepeatJoin(String address, Duration waited) -> {
        if (phase == Phase.JOINING) {
          requestJoin(address, waited);
        }
      }
      case ClusterChanged change -> onClusterChanged(change);
      case KeyMismatch mismatch -> onKeyMismatch(mismatch);
      case Forget forget -> forget(forget);
      case ProbeCompleted completion -> onProbeCompleted(completion);
      case Publish publish -> publish();
      case PresenceChanged change -> publish();
    }
    return Behaviors.same();
  }

  private boolean hasJoined() {
    return phase == Phase.JOINED || phase == Phase.YIELDING;
  }

  /** A new node must look new until it is admitted, because it may have taken another's name. */
  private boolean sharesRecord() {
    return hasJoined() || !dependencies.records().isFirstStart();
  }

  private void startDiscovery() {
    phase = Phase.DISCOVERING;
    discovery.restart(nowMillis());
    joinGate.reset();
    keyMismatches.reset();
    tickEvery(dependencies.settings().discoveryInterval());
  }

  private void runDiscoveryRound() {
    discovery.onRound();
    nextRound();
    if (currentRound % LOG_INTERVAL_ROUNDS == 0) {
      LOG.info(
          "event=looking-for-cluster asked={} answered={} remembered={}",
          discovery.targets(),
          discovery.responders().keySet(),
          registry.knownMembers().keySet());
      registry.storeAbsences();
    }
    Hello hello = helloExchange.request(/* recipient= */ null, roster(), currentRound);
    Map<String, NodeName> unresponsive = new HashMap<>();
    discovery
        .silentTargets()
        .forEach(address -> unresponsive.put(address, registry.nameAt(address)));
    discovery
        .responders()
        .values()
        .forEach(address -> dependencies.transport().sendTo(address, /* recipient= */ null, hello));
    discoveryRetries
        .nextRound(unresponsive.keySet())
        .forEach(address -> dependencies.transport().sendTo(address, /* recipient= */ null, hello));
    probeNodes(unresponsive);
    checkKeyMismatches();
    decide();
  }

  private long nextRound() {
    currentRound++;
    sentMillisByRound.put(currentRound, nowMillis());
    sentMillisByRound.remove(currentRound - ROUNDS_RETAINED);
    return currentRound;
  }

  private void decide() {
    Optional<String> contact = joinGate.advance(nowMillis());
    switch (discovery.decide(nowMillis(), joinGate.isClosed(nowMillis()))) {
      case JoinPolicy.Decision.Join join -> contact.ifPresent(this::join);
      case JoinPolicy.Decision.Bootstrap bootstrap -> join(selfAddress);
      case JoinPolicy.Decision.Wait wait -> {}
    }
  }

  private void join(String address) {
    phase = Phase.JOINING;
    LOG.info("event=joining through={}", address.equals(selfAddress) ? "nobody" : address);
    requestJoin(address, Duration.ZERO);
  }

  /**
   * A restarted node is ignored until its previous member has been removed, so early repeats are
   * quick. Later ones are not, because a slow member answers each with the whole membership.
   */
  private void requestJoin(String address, Duration waited) {
    Duration timeout = dependencies.settings().joinTimeout();
    if (waited.compareTo(LoadAwareFailureDetector.extendForLoad(timeout)) >= 0
        || waited.compareTo(timeout.multipliedBy(JOIN_TIMEOUTS_MAX)) >= 0) {
      startDiscovery();
      return;
    }
    cluster.manager().tell(Join.create(pekkoAddress(address)));
    Duration delay = JOIN_REPEAT_MIN.plus(waited.dividedBy(4));
    timers.startSingleTimer(RepeatJoin.class, new RepeatJoin(address, waited.plus(delay)), delay);
  }

  /** Asks members for their hello, and looks for remembered nodes that formed another cluster. */
  private void contactUnresponsiveNodes() {
    // On an overloaded machine, most replies are only late.
    nextContactMillis =
        nowMillis()
            + LoadAwareFailureDetector.extendForLoad(JOINED_TICK_INTERVAL.dividedBy(6)).toMillis();
    Map<String, NodeName> unreachable = registry.unreachableNodes();
    Map<String, NodeName> unresponsive = new HashMap<>(unreachable);
    registry.membersWithoutHello().forEach((name, address) -> unresponsive.put(address, name));
    // Of two groups whose addresses have all changed, at least one is no majority, and searches.
    if (2 * registry.memberNames().size() <= registry.knownMembers().size() + 1) {
      Set<String> guesses = discovery.addressesBeyond(registry.memberNames());
      registry.addresses().values().forEach(guesses::remove);
      guesses.forEach(address -> unresponsive.putIfAbsent(address, null));
    }
    helloRetries
        .nextRound(unresponsive.keySet())
        .forEach(address -> sendHello(unresponsive.get(address), address));
    probeNodes(unreachable);
  }

  private void probeNodes(Map<String, NodeName> unresponsive) {
    if (reachability.onTick(
        unresponsive, name -> helloExchange.request(name, rosterFor(name)), registry::httpUrlOf)) {
      schedulePublish();
    }
  }

  private void onProbeCompleted(ProbeCompleted completion) {
    ReachabilityTracker.Outcome outcome = completion.outcome();
    reachability.recordOutcome(outcome);
    joinGate.onProbed(outcome.address(), reachability.failureOf(outcome), nowMillis());
    if (phase == Phase.DISCOVERING) {
      decide();
    }
    mergeIfOpen();
    schedulePublish();
  }

  /** Sends a reply, because the peer would answer a request with a second probe. */
  private void probeRoute(String name, String address) {
    reachability.startProbe(
        NodeName.of(name), address, helloExchange.describeSelf(roster()), /* httpUrl= */ null);
  }

  private void sendHello(NodeName name, String address) {
    dependencies.transport().sendTo(address, name, helloExchange.request(name, rosterFor(name)));
  }

  private void onHello(HelloArrived arrival) {
    Envelope envelope = arrival.envelope();
    NodeName sender = envelope.from().node();
    Hello hello = (Hello) envelope.message();
    if (phase == Phase.WAITING || isMisdirected(envelope, hello)) {
      return;
    }
    MemberRegistry.ReceivedHello received =
        new MemberRegistry.ReceivedHello(envelope.from(), arrival.address(), hello);
    String memberAddress = registry.addresses().get(sender);
    boolean isFromMember = arrival.address().equals(memberAddress);
    Reason refusal =
        NodeAdmission.refusalReason(
            dependencies.self(),
            helloExchange.describeSelf(roster()),
            registry.storeIds(),
            envelope.from(),
            hello);
    if (refusal == null && !(isFromMember && hello.inCluster())) {
      refusal =
          NodeAdmission.conflictWithKnownMembers(selfAddress, registry.knownMembers(), received);
    }
    if (refusal == null && isFromMember) {
      Long sentMillis = hello.answer() ? sentMillisByRound.get(hello.knock()) : null;
      duplicateDetector.recordReply(sender, sentMillis == null ? Long.MIN_VALUE : sentMillis);
    } else if (refusal == null && memberAddress != null) {
      DuplicateNodeDetector.Verdict verdict =
          registry.hasMoved(received)
              ? DuplicateNodeDetector.Verdict.SUCCESSOR
              : duplicateDetector.classify(sender, arrival.address(), nowMillis());
      switch (verdict) {
        case UNDECIDED -> {
          dependencies
              .transport()
              .sendTo(memberAddress, sender, helloExchange.request(sender, roster(), nextRound()));
          return;
        }
        case DUPLICATE -> refusal = JoinReasons.duplicate(sender, memberAddress);
        case SUCCESSOR -> LOG.info("event=moved node={} from={}", sender, memberAddress);
      }
    }
    if (hasJoined() && !isFromMember && Applicants.isApplication(hello)) {
      recordApplicant(received, refusal);
    }
    if (helloExchange.registerLegacyPeer(envelope.from(), hello)) {
      sendHello(sender, arrival.address());
    }
    if (hello.refusal() != null && (!hasJoined() || isOutnumberedAlone(hello))) {
      dependencies
          .onRefused()
          .accept(JoinReasons.rejectedBy(sender, Reason.of(hello.refusalCause(), hello.refusal())));
    }
    // A node that cannot join must not be elected as the founder either.
    if (refusal == null && hello.refusal() == null && hello.details().obstacle() == null) {
      acceptHello(received, /* isRouteOpen= */ hello.answer() || arrival.viaProbe());
    }
    if (!hello.answer()) {
      reply(arrival, hello, refusal);
    }
  }

  /** A node does not escape its cluster's refusal by starting while the others are off. */
  private boolean isOutnumberedAlone(Hello hello) {
    return registry.memberNames().size() == 1 && hello.inCluster() && hello.members().size() > 1;
  }

  /** True for this daemon's own hello, and for a reply to the previous holder of its address. */
  private boolean isMisdirected(Envelope envelope, Hello hello) {
    return dependencies.presence().daemonId().equals(hello.details().daemonId())
        || hello.answer()
            && envelope.to() != null
            && !envelope.to().equals(dependencies.self().node());
  }

  private void recordApplicant(MemberRegistry.ReceivedHello received, Reason refusal) {
    NodeName name = received.sender().node();
    String obstacle = received.hello().details().obstacle();
    if (refusal != null) {
      applicants.onRefused(name, received.address(), refusal, nowMillis());
    } else {
      applicants.onRequest(name, received.address(), obstacle, nowMillis());
    }
    if (refusal != null || obstacle != null) {
      reachability.forgetContact(name);
    } else if (received.hello().capabilities().contains(HelloExchange.ONE_PORT)) {
      reachability.recordContact(name, received.address());
    }
  }

  private void reply(HelloArrived arrival, Hello request, Reason refusal) {
    NodeName sender = arrival.envelope().from().node();
    NodeName votedFor = phase == Phase.DISCOVERING ? discovery.castVote(nowMillis()) : null;
    HelloExchange.Roster roster =
        request.inCluster()
            ? rosterFor(sender)
            : roster()
                .withPeers(
                    peersFor(sender),
                    hasJoined() && request.members().isEmpty()
                        ? registry.absentNodes()
                        : List.of());
    Hello reply = helloExchange.reply(sender, roster, request.knock(), votedFor, refusal);
    if (arrival.viaProbe()) {
      reachability.startProbe(sender, arrival.address(), reply, /* httpUrl= */ null);
    } else {
      dependencies.transport().sendTo(arrival.address(), sender, reply);
    }
  }

  /** Returns the HOST:PORT, by name, of the nodes that a non-member should contact. */
  private Map<String, String> peersFor(NodeName recipient) {
    Map<String, String> peers = new HashMap<>();
    if (hasJoined()) {
      peers.putAll(applicants.aheadOf(recipient, nowMillis()));
      peers.putAll(registry.reachableAddresses());
    } else {
      peers.putAll(discovery.responders());
    }
    peers.remove(recipient.value());
    return peers;
  }

  private void acceptHello(MemberRegistry.ReceivedHello received, boolean isRouteOpen) {
    if (!registry.recordHello(received)) {
      return;
    }
    NodeName name = received.sender().node();
    Hello hello = received.hello();
    long now = nowMillis();
    Long sentMillis = hello.answer() ? sentMillisByRound.get(hello.knock()) : null;
    if (!hasJoined()) {
      joinGate.onHello(
          name, received.address(), hello, now + roundMillis() * Discovery.REPLY_TTL_ROUNDS);
    }
    if (sharesRecord() && hello.capabilities().contains(RecordSync.CAPABILITY)) {
      recordExchange.requestFrom(name, received.address());
    }
    discovery.record(received, sentMillis, now);
    if (dependencies.records().isFirstStart()
        && !hasJoined()
        && hello.inCluster()
        && hello.answer()) {
      registry.inherit(hello.details().absent());
    }
    for (Member staleMember : registry.staleMembers(name, received.address())) {
      cluster.manager().tell(new Down(staleMember.address()));
    }
    if (isRouteOpen && phase == Phase.JOINED) {
      compareClusters(received);
    }
  }

  /** Offers the sender's cluster to the gate if it takes precedence over this one. */
  private void compareClusters(MemberRegistry.ReceivedHello received) {
    NodeName peer = received.sender().node();
    Hello hello = received.hello();
    Set<NodeName> localMembers = registry.memberNames();
    resetGateIfMembersChanged();
    if (!hello.inCluster()
        || localMembers.isEmpty()
        || localMembers.contains(peer)
        || !HelloExchange.mustYield(dependencies.self().node(), localMembers, hello)) {
      joinGate.dismiss(peer);
      return;
    }
    // This node may have forgotten the peer, and would then not contact it when rejoining.
    registry.remember(received, System.currentTimeMillis());
    Map<String, String> peers = new HashMap<>(hello.details().peers());
    if (!hello.capabilities().contains(RecordSync.CAPABILITY)) {
      // Older releases send only the names.
      registry.knownMembers().values().stream()
          .filter(known -> hello.members().contains(known.name()) && !known.name().equals(peer))
          .forEach(known -> peers.put(known.name().value(), known.address()));
    }
    joinGate.admit(peer, received.address(), peers, nowMillis() + MERGE_ADMISSION_MILLIS);
    mergeIfOpen();
  }

  /** Whether another cluster takes precedence depends on the members of this one. */
  private void resetGateIfMembersChanged() {
    if (!membersAtAdmission.equals(registry.memberNames())) {
      membersAtAdmission = Set.copyOf(registry.memberNames());
      joinGate.reset();
    }
  }

  private void mergeIfOpen() {
    if (phase == Phase.JOINED) {
      resetGateIfMembersChanged();
      joinGate
          .advance(nowMillis())
          .ifPresent(address -> {
            phase = Phase.YIELDING;
            dependencies
                .onYield()
                .accept("the cluster of " + registry.nameAt(address) + " takes precedence");
          });
    }
  }

  private void onClusterChanged(ClusterChanged change) {
    switch (change.event()) {
      case MemberEvent event -> registry.updateMember(event.member());
      case ReachabilityEvent event ->
          registry.updateReachability(event.member(), event instanceof ReachableMember);
      case Object otherEvent -> {
        return;
      }
    }
    if (!hasJoined() && isSelfMember()) {
      phase = Phase.JOINED;
      timers.cancel(RepeatJoin.class);
      tickEvery(JOINED_TICK_INTERVAL);
      joinGate.reset();
      keyMismatchReason = null;
      publish();
    } else {
      schedulePublish();
    }
  }

  /** Checks the registry, because Pekko updates its own view only after publishing the event. */
  private boolean isSelfMember() {
    return registry.isMember(cluster.selfMember().uniqueAddress());
  }

  private void onKeyMismatch(KeyMismatch mismatch) {
    if (phase != Phase.JOINING && keyMismatches.recordMismatch(mismatch.address())) {
      LOG.warn("event=other-key address={}", mismatch.address());
    }
    if (phase == Phase.DISCOVERING) {
      checkKeyMismatches();
    } else if (phase == Phase.JOINED) {
      keyMismatches.recordTime(mismatch.address(), nowMillis());
    }
  }

  /**
   * Handles the case that only nodes with a different key were found: a new node gives up, and one
   * with known members reports it.
   */
  private void checkKeyMismatches() {
    Optional<KeyMismatchTracker.Mismatch> mismatch =
        keyMismatches.evaluate(
            new KeyMismatchTracker.DiscoveryState(
                discovery.targets(),
                discovery.seeds(),
                !discovery.responders().isEmpty(),
                discovery.isReplyTimeoutElapsed(),
                !registry.knownMembers().isEmpty()));
    mismatch
        .filter(KeyMismatchTracker.Mismatch::fatal)
        .ifPresent(fatalMismatch -> dependencies.onRefused().accept(fatalMismatch.reason()));
    keyMismatchReason = mismatch.map(KeyMismatchTracker.Mismatch::reason).orElse(null);
    publish();
  }

  private void forget(Forget forget) {
    // Otherwise the name would stay taken until the member is removed for being unreachable.
    registry
        .unreachableMember(forget.name())
        .ifPresent(member -> cluster.manager().tell(new Down(member.address())));
    registry.forgetHello(forget.name());
    applicants.forget(forget.name());
    dependencies
        .records()
        .update(record -> record.forget(forget.name(), System.currentTimeMillis()))
        .whenComplete((_, failure) -> forget.replyTo().tell(failure == null));
    publish();
  }

  /**
   * Publishes after the messages already in the mailbox, because building a view iterates over all
   * members.
   */
  private void schedulePublish() {
    if (!isPublishScheduled) {
      isPublishScheduled = true;
      context.getSelf().tell(new Publish());
    }
  }

  private void publish() {
    isPublishScheduled = false;
    if (isSelfMember()) {
      registry.recordMembers(
          dependencies.presence().reports().get(),
          helloExchange.hostName(),
          System.currentTimeMillis());
      recordExchange.announceOwnRow();
      registry.memberNames().forEach(reachability::forgetContact);
    }
    MembershipView view =
        registry.view(hasJoined(), System.currentTimeMillis(), connectivityProblems());
    if (isSelfMember()) {
      registry.storeAbsences();
    }
    if (!view.equals(publishedView)) {
      publishedView = view;
      dependencies.transport().updateAddresses(registry.addresses());
      dependencies.onChange().accept(view);
    }
  }

  private List<Reason> connectivityProblems() {
    Reason obstacle = obstacle();
    if (obstacle != null) {
      return List.of(obstacle);
    }
    List<Reason> problems = new ArrayList<>(reachability.blockedReasons());
    problems.addAll(registry.brokenRouteReasons());
    problems.addAll(applicants.problems());
    problems.addAll(keyMismatches.knownNodeReasons(registry.unreachableNodes(), nowMillis()));
    Stream.of(keyMismatchReason, joinGate.obstacle())
        .filter(Objects::nonNull)
        .forEach(problems::add);
    return problems.stream().distinct().toList();
  }

  /** Returns why this node cannot join or be reached, or null. */
  private Reason obstacle() {
    Reason addressProblem = dependencies.presence().addressProblem().get();
    return addressProblem != null || phase != Phase.DISCOVERING
        ? addressProblem
        : joinGate.obstacle();
  }

  /** A node of another cluster tests its routes to these members before it merges. */
  private HelloExchange.Roster rosterFor(NodeName recipient) {
    return hasJoined() && (recipient == null || !registry.memberNames().contains(recipient))
        ? roster().withPeers(registry.reachableAddresses(), List.of())
        : roster();
  }

  private HelloExchange.Roster roster() {
    return new HelloExchange.Roster(
        hasJoined(),
        hasJoined() ? registry.memberNames() : registry.knownMembers().keySet(),
        obstacle(),
        Map.of(),
        List.of());
  }

  private long roundMillis() {
    return dependencies.settings().discoveryInterval().toMillis();
  }

  private static long nowMillis() {
    return BootClock.system().millis();
  }

  private void tickEvery(Duration interval) {
    timers.startTimerWithFixedDelay(Tick.class, new Tick(), Duration.ZERO, interval);
  }

  private Address pekkoAddress(String address) {
    return AddressFromURIString.parse("pekko://" + context.getSystem().name() + "@" + address);
  }

  private static String hostPort(Address address) {
    return address.getHost().get() + ":" + address.getPort().get();
  }
}
