package dev.mosey.policy.schedule;

import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.eligibility.Eligibility;
import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.policy.eligibility.Steps;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.host.Guests;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.place.HeldOffers;
import dev.mosey.policy.place.HeldOffers.Credit;
import dev.mosey.policy.place.NextJobSelector;
import dev.mosey.policy.place.NodeSets;
import dev.mosey.policy.place.OfferedCapacity;
import dev.mosey.policy.place.PendingPlacements;
import dev.mosey.policy.place.Placement;
import dev.mosey.policy.place.PlacementObstacles;
import dev.mosey.policy.place.QueueStallDetector;
import dev.mosey.policy.place.RecentPlacements;
import dev.mosey.policy.place.ReservationRequests;
import dev.mosey.policy.place.WarmHosts;
import dev.mosey.protocol.api.WhyView.Candidate;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.NodeRequest;
import dev.mosey.protocol.job.NodeShare;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Enquiry;
import dev.mosey.protocol.wire.Invitation;
import dev.mosey.protocol.wire.NextJob;
import dev.mosey.protocol.wire.WireMessage;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** Matches the local home's queue with the capacity offers that the home holds. */
final class JobPlacement {
  /**
   * The number of in-flight starts tracked per host. The host's report already includes older ones.
   */
  private static final int IN_FLIGHT_MAX = 1_000;

  private final NodeName self;
  private final PlacementSettings settings;
  private final QueueStallDetector stallDetector = new QueueStallDetector();
  private final HeldOffers offers;
  private PendingPlacements pendingPlacements;
  private LoadProbes probes;

  /** The starts that each host has not yet reported as accepted, oldest first. */
  private final Map<NodeName, Deque<Start>> inFlightByHost = new HashMap<>();

  private List<QueueHead> heads = List.of();
  private List<QueueHead> blockedHeads = List.of();
  private long placedCount;
  private long roundCount;
  private long offersReceived;
  private long localAcceptedCount;
  private final WarmHosts warmHosts = new WarmHosts();
  private final RecentPlacements recentPlacements = new RecentPlacements();
  private final ReservationRequests reservationRequests = new ReservationRequests();
  private final NextJobSelector nextJobSelector = new NextJobSelector();
  private final SentReservations sentReservations;

  /** Identifies one in-flight start. */
  private record Start(long number) {}

  JobPlacement(NodeName self, PlacementSettings settings) {
    this.self = self;
    this.settings = settings;
    this.sentReservations = new SentReservations(settings.invitationInterval().toMillis() / 2);
    this.offers =
        new HeldOffers(
            settings.invitationAgeMax().toMillis(), settings.placementTimeout().toMillis());
    reset();
  }

  /** Discards all offers, probes and pending placements. Hosts resend their offers periodically. */
  private void reset() {
    offers.clearOffers();
    pendingPlacements = new PendingPlacements(settings.placementTimeout().toMillis());
    probes = new LoadProbes(self, settings);
    inFlightByHost.clear();
  }

  /**
   * Checks whether the next task fails to start although a node has capacity. If so, resets the
   * placement state so that the task is placed again. Nothing runs twice, because committed job
   * records are unaffected.
   *
   * @return the stalled queue head, if a warning is due
   */
  Optional<QueueHead> resetIfStalled(ClusterView cluster, long nowMillis) {
    QueueHead head = heads.isEmpty() ? null : heads.getFirst();
    boolean hasCapacity = head != null && hasCapacity(head, cluster, nowMillis);
    if (!stallDetector.check(hasCapacity ? head : null, nowMillis)) {
      return Optional.empty();
    }
    reset();
    return Optional.ofNullable(head);
  }

  void refreshReservation() {
    reservationRequests.refresh();
  }

  /** Uses the same criteria as {@code mosq why}. */
  private boolean hasCapacity(QueueHead head, ClusterView cluster, long nowMillis) {
    List<OfferedCapacity> capacities =
        capacities(cluster, nowMillis).stream()
            .filter(capacity -> head.prefers(capacity.state()))
            .toList();
    if (head.spec().options().isMultiNode()) {
      return !new NodeSets(head.spec())
          .onFreeHosts(head.id(), cluster.eligibility(self, head.spec()), capacities)
          .isEmpty();
    }
    return PlacementObstacles.explain(
            head.id(), head.spec(), cluster.eligibility(self, head.spec()), capacities)
        .stream()
        .anyMatch(Candidate::could);
  }

  /**
   * Returns how long the job has been stalled at the head of the queue, or 0 if it is not stalled.
   */
  long stalledMillis(JobId job, long nowMillis) {
    return stallDetector.stalledMillis(job, nowMillis);
  }

  void onQueueChanged(List<QueueHead> newHeads, Set<NodeName> unresponsiveHosts) {
    unresponsiveHosts.forEach(offers::markUnresponsive);
    heads = List.copyOf(newHeads);
    pendingPlacements.onQueueChanged(heads);
  }

  /** Returns the job that would start in the next free slot, or null. */
  @Nullable NextJob nextJob() {
    return nextJobSelector.select(heads);
  }

  boolean onInvitation(Invitation invitation, ClusterView cluster, long nowMillis) {
    NodeName host = invitation.host().node();
    if (!host.equals(self)) {
      offersReceived++;
    }
    boolean isCurrent = offers.accept(invitation, nowMillis);
    probes.onResponse(host);
    if (isCurrent && invitation.load() != null) {
      cluster.recordProbeResult(invitation.load(), nowMillis);
      trimInFlight(host, offers.inFlightCount(host), cluster);
    }
    return isCurrent;
  }

  /**
   * Stops counting the tasks that this node has accepted as in flight, because they are now guests.
   */
  void onGuestsChanged(Guests guests, ClusterView cluster) {
    cluster.setGuests(guests);
    long acceptedCount = guests.placedByHome().getOrDefault(self, 0L);
    int inFlightCount = inFlightByHost.getOrDefault(self, new ArrayDeque<>()).size();
    trimInFlight(
        self, (int) Math.max(0, inFlightCount - (acceptedCount - localAcceptedCount)), cluster);
    localAcceptedCount = acceptedCount;
  }

  /**
   * Drops all but the newest {@code inFlightCount} in-flight starts, because the host has accepted
   * the others.
   */
  private void trimInFlight(NodeName host, int inFlightCount, ClusterView cluster) {
    Deque<Start> starts = inFlightByHost.getOrDefault(host, new ArrayDeque<>());
    while (starts.size() > inFlightCount) {
      cluster.inFlight().remove(starts.removeFirst());
    }
    if (starts.isEmpty()) {
      inFlightByHost.remove(host);
    }
  }

  /**
   * Probes hosts for their current load if the next round needs it. Returns true if any probe was
   * sent.
   */
  boolean sendProbes(
      BiConsumer<NodeName, WireMessage> sender,
      ClusterView cluster,
      BalancePolicy policy,
      RandomGenerator random,
      long nowMillis) {
    List<QueueHead> unplacedHeads =
        heads.isEmpty() ? heads : pendingPlacements.excludeFrom(heads, nowMillis);
    if (unplacedHeads.isEmpty()) {
      return false;
    }
    Set<NodeName> hostsWithOffer = new HashSet<>(offers.credits(nowMillis).keySet());
    hostsWithOffer.removeIf(host -> !cluster.isAllowed(self, host));
    List<NodeName> hosts =
        probes.startRound(
            unplacedHeads,
            cluster.placementStates(nowMillis),
            hostsWithOffer::contains,
            recentPlacements.counts(nowMillis).values().stream().mapToInt(Integer::intValue).sum(),
            policy,
            random,
            nowMillis);
    hosts.forEach(host -> sender.accept(host, sentReservations.probeFor(host)));
    return !hosts.isEmpty();
  }

  /** True while probe responses are outstanding and have not timed out. */
  boolean isAwaitingProbes(long nowMillis) {
    return probes.isWaiting(nowMillis);
  }

  Map<String, Double> metrics() {
    return Map.of(
        "mosey_tasks_placed_total", (double) placedCount,
        "mosey_placing_rounds_total", (double) roundCount,
        "mosey_queue_blocked_jobs", (double) blockedHeads.size(),
        "mosey_enquiries_sent_total", (double) probes.sentCount(),
        "mosey_invitations_received_total", (double) offersReceived);
  }

  /** Matches pending tasks with offered capacity and records the assignments as in flight. */
  List<Assignment> runRound(
      ClusterView cluster, BalancePolicy policy, RandomGenerator random, long nowMillis) {
    offers.retain(cluster::isReachable);
    if (heads.isEmpty()) {
      blockedHeads = List.of();
      return List.of();
    }
    roundCount++;
    List<QueueHead> unplacedHeads = pendingPlacements.excludeFrom(heads, nowMillis);
    boolean includeFullHosts =
        unplacedHeads.stream()
            .anyMatch(head ->
                head.runsNow()
                    || !head.failedNodes().isEmpty()
                    || head.spec().options().isMultiNode());
    List<OfferedCapacity> capacities = new ArrayList<>();
    List<Assignment> assignments = new ArrayList<>();
    for (OfferedCapacity capacity : capacities(cluster, nowMillis)) {
      NodeState host = capacity.state();
      if (!cluster.isAllowed(self, host.name()) || offers.isUnresponsive(host.name())) {
        continue;
      }
      if (!host.open()) {
        assignments.addAll(stepsOn(host, unplacedHeads));
      } else if (includeFullHosts
          || capacity.reservation() != null
          || capacity.slots() + capacity.prefetchSlots() > 0) {
        capacities.add(capacity);
      }
    }
    Placement.Matches matches =
        Placement.match(
            policy,
            self,
            unplacedHeads,
            capacities,
            settings.lookAhead(),
            random,
            reservationRequests,
            recentPlacements.counts(nowMillis),
            (spec, host) -> warmHosts.isWarm(spec, host, nowMillis));
    blockedHeads = matches.blockedHeads();
    assignments.addAll(matches.assignments());
    nextJobSelector.recordAssignments(unplacedHeads, assignments);
    pendingPlacements.add(assignments, nowMillis);
    for (Assignment assignment : assignments) {
      recordAssignment(assignment, cluster, nowMillis);
    }
    return assignments;
  }

  /** A closed host still runs its tasks, and therefore also takes their steps. */
  private static List<Assignment> stepsOn(NodeState host, List<QueueHead> heads) {
    return heads.stream()
        .filter(
            head -> Steps.isStep(head.spec()) && head.spec().on().size() == 1 && head.prefers(host))
        .map(head -> new Assignment(head.id().number(), head.tasks(), host.host()))
        .toList();
  }

  /** Returns the jobs that fit nowhere in the last round. */
  List<QueueHead> blockedHeads() {
    return blockedHeads;
  }

  /**
   * Finds the blocked jobs that all eligible nodes have rejected, so that the home can fail them. A
   * member that has not reported its load yet still counts as eligible.
   */
  List<BooksCommand.NoHostLeft> findUnschedulable(ClusterView cluster) {
    List<BooksCommand.NoHostLeft> commands = new ArrayList<>();
    for (QueueHead head : blockedHeads) {
      if (head.excludedNodes().isEmpty()) {
        continue;
      }
      Set<NodeName> candidates = new TreeSet<>(cluster.hosts());
      if (!head.spec().on().isEmpty()) {
        candidates = new TreeSet<>(head.spec().on());
      }
      Eligibility eligibility = cluster.eligibility(self, head.spec());
      candidates.removeIf(host -> !eligibility.allows(cluster.profileOf(host)));
      int eligibleCount = candidates.size();
      candidates.retainAll(head.excludedNodes());
      if (!candidates.isEmpty()
          && eligibleCount - candidates.size() < head.spec().options().nodeCount()) {
        commands.add(new BooksCommand.NoHostLeft(head.id().number(), candidates));
      }
    }
    return commands;
  }

  /**
   * Finds the blocked tasks whose images no member could restore, so that they don't wait forever.
   */
  List<BooksCommand.NoHostFitsImage> findUnrestorable(ClusterView cluster) {
    List<BooksCommand.NoHostFitsImage> commands = new ArrayList<>();
    for (QueueHead head : blockedHeads) {
      if (head.requiredMachine() == null) {
        continue;
      }
      List<String> obstacles = new ArrayList<>();
      for (NodeName host : cluster.hosts()) {
        MachineCompatibility compatibility =
            MachineCompatibility.fromResources(cluster.resourcesOf(host));
        if (compatibility != null && Eligibility.of(head.spec()).allowsName(host)) {
          obstacles.add(head.requiredMachine().findIncompatibility(host.value(), compatibility));
        }
      }
      if (!obstacles.isEmpty() && !obstacles.contains(null)) {
        commands.add(
            new BooksCommand.NoHostFitsImage(
                head.id().number(), head.tasks(), obstacles.getFirst()));
      }
    }
    return commands;
  }

  /**
   * Returns the reservation requests and withdrawals to send for the first job that fits nowhere. A
   * request is sent when it changes, and renewed periodically so that it does not expire.
   */
  Map<NodeName, Enquiry> reservationUpdates(ClusterView cluster, ClockReading now) {
    if (sentReservations.awaitsAcceptance(host -> offers.inFlightCount(host) > 0)) {
      return Map.of();
    }
    List<OfferedCapacity> capacities = List.of();
    if (blockedHeads.stream().anyMatch(ReservationRequests::needsReservation)) {
      capacities =
          capacities(cluster, now.bootMillis()).stream()
              .filter(capacity -> cluster.isAllowed(self, capacity.state().name()))
              .filter(capacity -> !offers.isUnresponsive(capacity.state().name()))
              .toList();
    }
    ReservationRequests.Request request =
        reservationRequests.nextRequest(self, blockedHeads, capacities).orElse(null);
    return sentReservations.update(request, capacities, cluster, now);
  }

  private void recordAssignment(Assignment assignment, ClusterView cluster, long nowMillis) {
    QueueHead head =
        heads.stream()
            .filter(candidate -> candidate.id().number() == assignment.job())
            .findFirst()
            .orElseThrow();
    sentReservations.onPlaced(head);
    if (assignment.shares().isEmpty()) {
      recordStarts(
          head, assignment.host().node(), head.spec(), assignment.size(), cluster, nowMillis);
    }
    for (NodeShare share : assignment.shares()) {
      JobSpec spec = NodeRequest.of(head.spec()).share(head.spec(), share.ranks());
      recordStarts(head, share.host().node(), spec, 1, cluster, nowMillis);
    }
  }

  private void recordStarts(
      QueueHead head, NodeName host, JobSpec spec, int count, ClusterView cluster, long nowMillis) {
    if (head.runsNow()) {
      recentPlacements.add(host, count, nowMillis);
    }
    warmHosts.add(spec, host, nowMillis);
    offers.recordPlacement(
        host, head.id(), spec.sizedFor(cluster.resourcesOf(host)), count, nowMillis);
    for (int i = 0; i < count; i++) {
      placedCount++;
      Start start = new Start(placedCount);
      cluster.inFlight().add(start, host, spec.resources(), nowMillis);
      Deque<Start> starts = inFlightByHost.computeIfAbsent(host, name -> new ArrayDeque<>());
      starts.addLast(start);
      if (starts.size() > IN_FLIGHT_MAX) {
        starts.removeFirst();
      }
    }
  }

  /**
   * Combines each host's known load with its remaining offer. A host without a load report from its
   * current session counts as idle.
   */
  List<OfferedCapacity> capacities(ClusterView cluster, long nowMillis) {
    Map<NodeName, NodeState> states = cluster.placementStates(nowMillis);
    List<OfferedCapacity> capacities = new ArrayList<>();
    offers
        .credits(nowMillis)
        .forEach((name, credit) -> {
          NodeState state = states.get(name);
          if (state == null || state.host().session() < credit.host().session()) {
            state = idleState(credit).withTotalResources(cluster.resourcesOf(name));
          }
          if (state.host().equals(credit.host())) {
            capacities.add(
                new OfferedCapacity(
                    state,
                    credit.slots(),
                    credit.free(),
                    credit.prefetchSlots(),
                    credit.reservation()));
          }
        });
    // Include hosts without an offer, with zero capacity, so that `mosq why` can list them.
    Set<NodeName> listed = new HashSet<>();
    capacities.forEach(capacity -> listed.add(capacity.state().name()));
    states.forEach((name, state) -> {
      if (!listed.contains(name)) {
        capacities.add(new OfferedCapacity(state, 0, Resources.NONE, 0));
      }
    });
    return capacities;
  }

  private static NodeState idleState(Credit credit) {
    return new NodeState(
        credit.host(),
        /* load= */ 0,
        /* speed= */ 1,
        /* cores= */ Math.max(1, credit.slots()),
        credit.slots(),
        /* running= */ 0,
        credit.free(),
        /* memoryTotalMb= */ 0,
        /* memoryFreeMb= */ 0,
        /* open= */ true,
        /* ageMillis= */ 0,
        /* knownMillis= */ 0);
  }
}
