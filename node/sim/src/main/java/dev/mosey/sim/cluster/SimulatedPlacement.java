package dev.mosey.sim.cluster;

import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.home.Assignment;
import dev.mosey.policy.home.QueueHead;
import dev.mosey.policy.place.BackfillReservation;
import dev.mosey.policy.place.OfferedCapacity;
import dev.mosey.policy.place.Placement;
import dev.mosey.policy.place.ProbeSelector;
import dev.mosey.policy.place.ReservationRequests;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import dev.mosey.protocol.wire.RoomWish;
import dev.mosey.sim.PlainJob;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.random.RandomGenerator;

/**
 * Simulates the homes' queues and the hosts' capacity offers with the production placement classes.
 */
final class SimulatedPlacement {
  /** Mirrors the daemon's {@code queue-heads-max} setting. */
  private static final int HEADS_MAX = 64;

  /** Mirrors the daemon's {@code look-ahead} setting. */
  private static final int LOOK_AHEAD = 64;

  /** Mirrors the daemon's {@code invitations} setting. */
  private static final int INVITATIONS = 4;

  /** Mirrors the daemon's {@code enquiries} setting. */
  private static final int ENQUIRIES = 16;

  private final SimulatedCluster world;
  private final RandomGenerator random;
  private final LiveDriver nodes;
  private final Map<Resources, JobSpec> specs = new HashMap<>();

  SimulatedPlacement(SimulatedCluster world, RandomGenerator random, LiveDriver nodes) {
    this.world = world;
    this.random = random;
    this.nodes = nodes;
  }

  /** Places as many of a home's pending tasks as currently fit. */
  void place(SimulatedNode home) {
    Set<NodeName> declined = new HashSet<>();
    boolean more = !home.waiting.isEmpty();
    while (more) {
      more = round(home, declined) && !home.waiting.isEmpty();
    }
  }

  /** Runs one matching round. Returns true if another round could place more tasks. */
  private boolean round(SimulatedNode home, Set<NodeName> declined) {
    List<QueueHead> heads = heads(home);
    Map<NodeName, NodeState> states = nodes.states(home);
    if (enquire(home, states.values(), heads)) {
      states = nodes.states(home);
    }
    states.keySet().removeAll(declined);
    List<OfferedCapacity> rooms = states.values().stream().map(this::room).toList();
    List<OfferedCapacity> open =
        rooms.stream().filter(room -> room.kept() != null || room.slots() > 0).toList();
    Placement.Matches matches =
        Placement.match(
            nodes.policy(),
            home.name,
            heads,
            open,
            LOOK_AHEAD,
            random,
            home.wishes,
            Map.of(),
            (_, _) -> false);
    int before = declined.size();
    for (Assignment assignment : matches.assignments()) {
      NodeName host = assignment.host().node();
      int task = (int) assignment.job() - 1;
      world.recorder.used(states.get(host).ageMillis());
      if (nodes.admits(host, task)
          && world.start(task, home.machine.number, nodes.brain(host).machine.number)) {
        home.waiting.remove(task);
        if (!host.equals(home.name)) { // a node sees its own load immediately
          home.underway.add(-1 - task, host, nodes.request(task), world.nowMillis());
        }
      } else {
        declined.add(host); // full or unreachable, so try another host
      }
    }
    wish(home, matches.blocked(), rooms);
    return declined.size() > before || matches.blocked().isEmpty();
  }

  private List<QueueHead> heads(SimulatedNode home) {
    return home.waiting.stream()
        .limit(HEADS_MAX)
        .map(
            task ->
                new QueueHead(
                    new JobId(home.name, task + 1),
                    specs.computeIfAbsent(nodes.request(task), SimulatedPlacement::spec),
                    List.of(Run.of(0)),
                    1,
                    PlainJob.PRIORITY,
                    0,
                    Math.round(1_000 * world.tasks.arrivalSeconds(task)),
                    Set.of()))
        .toList();
  }

  private static JobSpec spec(Resources request) {
    return PlainJob.of(
        "true", request, 0, SimulatedCluster.LEASE_MILLIS, MoveMode.CHECKPOINT, NodeLoss.RESTART);
  }

  /** Returns the capacity that a host offers, taking its backfill reservation into account. */
  private OfferedCapacity room(NodeState state) {
    long now = world.nowMillis();
    RoomWish wish = nodes.brain(state.name()).keeping.first(now).orElse(null);
    if (wish == null) {
      return new OfferedCapacity(state, state.freeSlots(), state.free(), 0);
    }
    BackfillReservation.Offer offer =
        BackfillReservation.offer(wish, state.free(), state.freeSlots(), List.of());
    return new OfferedCapacity(state, offer.slots(), offer.free(), 0, offer.kept());
  }

  /** True if the host can accept a migrating task without using reserved capacity. */
  boolean leavesRoom(NodeState host, Resources request) {
    OfferedCapacity room = room(host);
    return room.kept() == null || room.fits(request) > 0;
  }

  /** Updates the home's reservation request for its blocked jobs. */
  private void wish(SimulatedNode home, List<QueueHead> blocked, List<OfferedCapacity> rooms) {
    ReservationRequests.Wish wish = home.wishes.next(home.name, blocked, rooms).orElse(null);
    NodeName host = wish == null ? null : wish.host();
    long now = world.nowMillis();
    if (home.wishedAt != null && !home.wishedAt.equals(host)) {
      nodes.brain(home.wishedAt).keeping.wish(home.name, null, now);
    }
    home.wishedAt = host;
    if (wish != null) {
      QueueHead head = wish.head();
      long waited = now - head.sinceMillis();
      nodes
          .brain(host)
          .keeping
          .wish(
              home.name,
              new RoomWish(head.id(), head.spec().resources(), PlainJob.PRIORITY, waited),
              now);
    }
  }

  /**
   * Fetches fresh reports from the most promising hosts, as the daemon does, and returns true if
   * any responded. Like writes to the job records, the round trip takes no simulated time.
   */
  private boolean enquire(SimulatedNode home, Collection<NodeState> states, List<QueueHead> heads) {
    boolean answered = false;
    Resources request = heads.getFirst().spec().resources();
    List<NodeName> whom =
        ProbeSelector.whom(
            nodes.policy(),
            home.name,
            states,
            name -> true,
            request,
            heads.size(),
            false,
            ENQUIRIES,
            random);
    for (NodeName name : whom) {
      SimulatedNode host = nodes.brain(name);
      if (world.reaches(home.machine.number, host.machine.number)) {
        home.table.merge(nodes.report(host), world.nowMillis());
        accepted(host.machine, home);
        answered = true;
      }
    }
    return answered;
  }

  /**
   * Offers freed capacity to homes with pending tasks, as the daemon does: first to the home that
   * holds the reservation, then to those with the longest queues.
   */
  void invite(SimulatedNode host) {
    long now = world.nowMillis();
    host.table.merge(nodes.report(host), now);
    List<LoadReport> homes = new ArrayList<>();
    for (LoadReport report : host.table.waiting(Long.MAX_VALUE, now)) {
      SimulatedNode home = nodes.brain(report.host().node());
      if (world.reaches(host.machine.number, home.machine.number)) {
        homes.add(report);
      }
    }
    homes.sort(Comparator.comparingLong((LoadReport report) -> -report.waiting()));
    Set<NodeName> invited = new LinkedHashSet<>();
    host.keeping
        .first(now)
        .map(wish -> wish.job().home())
        .filter(home -> world.reaches(host.machine.number, nodes.brain(home).machine.number))
        .ifPresent(invited::add);
    homes.stream().limit(INVITATIONS).forEach(home -> invited.add(home.host().node()));
    LoadReport own = nodes.report(host);
    for (NodeName name : invited) {
      SimulatedNode home = nodes.brain(name);
      if (home != host) {
        home.table.merge(own.aged(world.scenario.network().latencyMillis()), now);
      }
      accepted(host.machine, home);
      place(home);
    }
  }

  /**
   * Removes the tasks that run on the machine from the home's in-flight load. A capacity offer
   * acknowledges these tasks, and the host's report now includes them.
   */
  private static void accepted(Machine machine, SimulatedNode home) {
    for (int place = 0; place < machine.running(); place++) {
      home.underway.remove(-1 - machine.task(place));
    }
  }
}
