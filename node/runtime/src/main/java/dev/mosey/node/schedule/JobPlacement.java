package dev.mosey.node.schedule;

import dev.mosey.node.cluster.Transport;
import dev.mosey.node.host.ProcessHost.Guests;
import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.MachineCompatibility;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.home.Assignment;
import dev.mosey.policy.home.BooksCommand;
import dev.mosey.policy.home.QueueHead;
import dev.mosey.policy.place.HeldOffers;
import dev.mosey.policy.place.HeldOffers.Credit;
import dev.mosey.policy.place.NextJobSelector;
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
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Enquiry;
import dev.mosey.protocol.wire.Invitation;
import dev.mosey.protocol.wire.NextJob;
import dev.mosey.protocol.wire.RoomWish;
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
import java.util.random.RandomGenerator;

/**
 * Matches the local home's queue with the capacity offers that the home holds. Used by the
 * scheduler.
 */
final class JobPlacement {
  /**
   * The number of in-flight starts tracked per host. The host's report already includes older ones.
   */
  private static final int FLIGHTS_MAX = 1_000;

  private final NodeName self;
  private final ScheduleSettings settings;
  private final QueueStallDetector standstill = new QueueStallDetector();
  private final HeldOffers credits;
  private PendingPlacements asked;
  private LoadProbes enquiring;

  /** The starts that each host has not yet reported as accepted, oldest first. */
  private final Map<NodeName, Deque<Start>> flights = new HashMap<>();

  private List<QueueHead> heads = List.of();
  private List<QueueHead> blocked = List.of();
  private long placed;
  private long rounds;
  private long invitations;
  private long acceptedHere;
  private final WarmHosts warm = new WarmHosts();
  private final RecentPlacements given = new RecentPlacements();
  private final ReservationRequests wishes = new ReservationRequests();
  private final NextJobSelector line = new NextJobSelector();
  private NodeName wishedAt;
  private Enquiry wished;
  private long wishedMillis;

  /** Identifies one in-flight start. */
  private record Start(long number) {}

  JobPlacement(NodeName self, ScheduleSettings settings) {
    this.self = self;
    this.settings = settings;
    this.credits =
        new HeldOffers(settings.invitationAgeMax().toMillis(), settings.placingMax().toMillis());
    beginAnew();
  }

  /** Discards all offers, probes and pending placements. Hosts resend their offers periodically. */
  private void beginAnew() {
    credits.forget();
    asked = new PendingPlacements(settings.placingMax().toMillis());
    enquiring = new LoadProbes(self, settings);
    flights.clear();
  }

  /**
   * Checks whether the next task fails to start although a node has capacity. If so, resets the
   * placement state so that the task is placed again. Nothing runs twice, because committed job
   * records are unaffected.
   *
   * @return the stalled queue head, if a warning is due
   */
  Optional<QueueHead> standsStill(ClusterView picture, long nowMillis) {
    QueueHead next = heads.isEmpty() ? null : heads.getFirst();
    boolean hasRoom = next != null && hasRoom(next, picture, nowMillis);
    if (!standstill.look(hasRoom ? next : null, nowMillis)) {
      return Optional.empty();
    }
    beginAnew();
    return Optional.of(next);
  }

  /** Uses the same criteria as {@code mosq why}. */
  private boolean hasRoom(QueueHead head, ClusterView picture, long nowMillis) {
    List<OfferedCapacity> rooms = new ArrayList<>(rooms(picture, nowMillis));
    rooms.removeIf(room -> !picture.allows(self, room.state().name()));
    rooms.removeIf(room -> head.avoids(room.state()));
    rooms.removeIf(room -> head.shun().contains(room.state().name()));
    return PlacementObstacles.explain(head.id(), head.spec(), Map.of(), rooms).stream()
        .anyMatch(Candidate::could);
  }

  /**
   * Returns how long the job has been stalled at the head of the queue, or 0 if it is not stalled.
   */
  long stoodStillMillis(JobId job, long nowMillis) {
    return standstill.millis(job, nowMillis);
  }

  void queue(Scheduler.QueueChanged changed) {
    changed.silent().forEach(credits::fellSilent);
    heads = List.copyOf(changed.heads());
    asked.seen(heads);
  }

  /** Returns the job that would start in the next free slot, or null. */
  NextJob next() {
    return line.of(heads);
  }

  boolean invited(Invitation invitation, ClusterView picture, long nowMillis) {
    NodeName host = invitation.host().node();
    if (!host.equals(self)) {
      invitations++;
    }
    boolean stands = credits.accept(invitation, nowMillis);
    enquiring.answered(host);
    if (stands && invitation.load() != null) {
      picture.heard(invitation.load(), nowMillis);
      accepted(host, credits.flights(host), picture);
    }
    return stands;
  }

  /**
   * Stops counting the tasks that this node has accepted as in flight, because they are now guests.
   */
  void guests(Guests changed, ClusterView picture) {
    picture.guests(changed);
    long accepted = changed.placedByHome().getOrDefault(self, 0L);
    int left = flights.getOrDefault(self, new ArrayDeque<>()).size();
    accepted(self, (int) Math.max(0, left - (accepted - acceptedHere)), picture);
    acceptedHere = accepted;
  }

  /**
   * Drops all but the newest {@code left} in-flight starts, because the host has accepted the
   * others.
   */
  private void accepted(NodeName host, int left, ClusterView picture) {
    Deque<Start> starts = flights.getOrDefault(host, new ArrayDeque<>());
    while (starts.size() > left) {
      picture.underway().remove(starts.removeFirst());
    }
    if (starts.isEmpty()) {
      flights.remove(host);
    }
  }

  /**
   * Probes hosts for their current load if the next round needs it. Returns true if any probe was
   * sent.
   */
  boolean enquire(
      Transport post,
      ClusterView picture,
      BalancePolicy policy,
      RandomGenerator random,
      long nowMillis) {
    List<QueueHead> open = heads.isEmpty() ? heads : asked.without(heads, nowMillis);
    if (open.isEmpty()) {
      return false;
    }
    Set<NodeName> invited = new HashSet<>(credits.now(nowMillis).keySet());
    invited.removeAll(picture.forbidden(self));
    List<NodeName> hosts =
        enquiring.begin(
            open,
            picture.exported(nowMillis),
            invited::contains,
            given.counts(nowMillis).values().stream().mapToInt(Integer::intValue).sum(),
            policy,
            random,
            nowMillis);
    hosts.forEach(host -> post.send(host, host.equals(wishedAt) ? wished : new Enquiry()));
    return !hosts.isEmpty();
  }

  /** True while probe responses are outstanding and have not timed out. */
  boolean enquires(long nowMillis) {
    return enquiring.waits(nowMillis);
  }

  Map<String, Double> metrics() {
    return Map.of(
        "mosey_tasks_placed_total", (double) placed,
        "mosey_placing_rounds_total", (double) rounds,
        "mosey_queue_blocked_jobs", (double) blocked.size(),
        "mosey_enquiries_sent_total", (double) enquiring.sent(),
        "mosey_invitations_received_total", (double) invitations);
  }

  /** Matches pending tasks with offered capacity and records the assignments as in flight. */
  List<Assignment> round(
      ClusterView picture, BalancePolicy policy, RandomGenerator random, long nowMillis) {
    credits.retain(picture::answers);
    if (heads.isEmpty()) {
      blocked = List.of();
      return List.of();
    }
    rounds++;
    List<QueueHead> open = asked.without(heads, nowMillis);
    boolean full = open.stream().anyMatch(head -> head.now() || !head.shun().isEmpty());
    List<OfferedCapacity> rooms = new ArrayList<>();
    for (OfferedCapacity room : rooms(picture, nowMillis)) {
      if (picture.allows(self, room.state().name())
          && room.state().open()
          && !credits.isSilent(room.state().name())
          && (full || room.kept() != null || room.slots() + room.ahead() > 0)) {
        rooms.add(room);
      }
    }
    Placement.Matches matches =
        Placement.match(
            policy,
            self,
            open,
            rooms,
            settings.lookAhead(),
            random,
            wishes,
            given.counts(nowMillis),
            (spec, host) -> warm.isWarm(spec, host, nowMillis));
    blocked = matches.blocked();
    line.placed(open, matches.assignments());
    asked.add(matches.assignments(), nowMillis);
    for (Assignment assignment : matches.assignments()) {
      use(assignment, picture, nowMillis);
    }
    return matches.assignments();
  }

  /**
   * Finds the blocked jobs that all eligible nodes have rejected, so that the home can fail them. A
   * member that has not reported its load yet still counts as eligible.
   */
  List<BooksCommand.NoHostLeft> hopeless(ClusterView picture) {
    List<BooksCommand.NoHostLeft> hopeless = new ArrayList<>();
    for (QueueHead head : blocked) {
      if (head.avoid().isEmpty()) {
        continue;
      }
      Set<NodeName> candidates = new TreeSet<>(picture.hosts());
      if (!head.spec().on().isEmpty()) {
        candidates = new TreeSet<>(head.spec().on());
      }
      candidates.removeAll(head.spec().excludedNodes());
      candidates.removeIf(host -> head.spec().resources().lackedBy(picture.has(host)) != null);
      candidates.removeAll(picture.forbidden(self));
      if (!candidates.isEmpty() && head.avoid().containsAll(candidates)) {
        hopeless.add(new BooksCommand.NoHostLeft(head.id().number(), candidates));
      }
    }
    return hopeless;
  }

  /**
   * Finds the blocked tasks whose images no member could restore, so that they don't wait forever.
   */
  List<BooksCommand.NoHostFitsImage> withoutSuitableHost(ClusterView picture) {
    List<BooksCommand.NoHostFitsImage> found = new ArrayList<>();
    for (QueueHead head : blocked) {
      if (head.needs() == null) {
        continue;
      }
      List<String> obstacles = new ArrayList<>();
      for (NodeName host : picture.hosts()) {
        MachineCompatibility kind = MachineCompatibility.in(picture.has(host));
        if (kind != null && head.spec().mayRunOn(host)) {
          obstacles.add(head.needs().obstacle(host.value(), kind));
        }
      }
      if (!obstacles.isEmpty() && !obstacles.contains(null)) {
        found.add(
            new BooksCommand.NoHostFitsImage(
                head.id().number(), head.tasks(), obstacles.getFirst()));
      }
    }
    return found;
  }

  /**
   * Returns the reservation requests and withdrawals to send for the first job that fits nowhere. A
   * request is sent when it changes, and renewed periodically so that it does not expire.
   */
  Map<NodeName, Enquiry> wishes(ClusterView picture, SchedulerTime now) {
    List<OfferedCapacity> rooms = List.of();
    if (!blocked.isEmpty() && !ReservationRequests.isUsual(blocked.getFirst().spec().resources())) {
      rooms =
          rooms(picture, now.boot()).stream()
              .filter(room -> picture.allows(self, room.state().name()))
              .filter(room -> !credits.isSilent(room.state().name()))
              .toList();
    }
    ReservationRequests.Wish wish = wishes.next(self, blocked, rooms).orElse(null);
    Map<NodeName, Enquiry> enquiries = new HashMap<>();
    if (wishedAt != null && (wish == null || !wish.host().equals(wishedAt))) {
      enquiries.put(wishedAt, new Enquiry());
    }
    if (wish == null) {
      wishedAt = null;
      wished = null;
      return enquiries;
    }
    boolean same = wish.host().equals(wishedAt) && wish.head().id().equals(wished.wish().job());
    if (!same || now.boot() - wishedMillis >= settings.invitationInterval().toMillis() / 2) {
      QueueHead head = wish.head();
      long waited = Math.max(0, now.wall() - head.sinceMillis());
      wishedAt = wish.host();
      wishedMillis = now.boot();
      wished =
          new Enquiry(
              new RoomWish(
                  head.id(), head.spec().resources(), head.priority(), waited, head.spec().user()));
      enquiries.put(wishedAt, wished);
    }
    return enquiries;
  }

  private void use(Assignment assignment, ClusterView picture, long nowMillis) {
    QueueHead head =
        heads.stream()
            .filter(each -> each.id().number() == assignment.job())
            .findFirst()
            .orElseThrow();
    Resources request = head.spec().resources();
    NodeName host = assignment.host().node();
    if (head.now()) {
      given.add(host, assignment.size(), nowMillis);
    }
    warm.add(head.spec(), host, nowMillis);
    credits.used(host, head.id(), head.spec(), assignment.size(), nowMillis);
    for (int i = 0; i < assignment.size(); i++) {
      placed++;
      Start start = new Start(placed);
      picture.underway().add(start, host, request, nowMillis);
      Deque<Start> starts = flights.computeIfAbsent(host, name -> new ArrayDeque<>());
      starts.addLast(start);
      if (starts.size() > FLIGHTS_MAX) {
        starts.removeFirst();
      }
    }
  }

  /**
   * Combines each host's known load with its remaining offer. A host without a load report from its
   * current session counts as idle.
   */
  List<OfferedCapacity> rooms(ClusterView picture, long nowMillis) {
    Map<NodeName, NodeState> states = picture.exported(nowMillis);
    List<OfferedCapacity> rooms = new ArrayList<>();
    credits
        .now(nowMillis)
        .forEach(
            (name, credit) -> {
              NodeState state = states.get(name);
              if (state == null || state.host().session() < credit.host().session()) {
                state = idle(credit).having(picture.has(name));
              }
              if (state.host().equals(credit.host())) {
                rooms.add(
                    new OfferedCapacity(
                        state, credit.slots(), credit.free(), credit.ahead(), credit.kept()));
              }
            });
    // Include hosts without an offer, with zero capacity, so that `mosq why` can list them.
    states.forEach(
        (name, state) -> {
          if (rooms.stream().noneMatch(room -> room.state().name().equals(name))) {
            rooms.add(new OfferedCapacity(state, 0, Resources.NONE, 0));
          }
        });
    return rooms;
  }

  private static NodeState idle(Credit credit) {
    return new NodeState(
        credit.host(),
        0,
        1,
        Math.max(1, credit.slots()),
        credit.slots(),
        0,
        credit.free(),
        0,
        0,
        true,
        0,
        0);
  }
}
