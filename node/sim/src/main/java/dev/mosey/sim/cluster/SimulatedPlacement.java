package dev.mosey.sim.cluster;

import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.queue.QueueHead;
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
 * Simulates the homes' queues and the hosts' capacity offers with the production placement classes,
 * for the single-core tasks of one user. Homes know only gossiped and probed loads.
 */
final class SimulatedPlacement implements TaskPlacer {
  /** Mirrors the daemon's {@code invitations} setting. */
  private static final int INVITATIONS_MAX = 4;

  /** Mirrors the daemon's {@code enquiries} setting. */
  private static final int PROBES_MAX = 16;

  private final SimulatedCluster cluster;
  private final RandomGenerator random;
  private final LiveDriver driver;
  private final Map<Resources, JobSpec> specs = new HashMap<>();

  SimulatedPlacement(SimulatedCluster cluster, RandomGenerator random, LiveDriver driver) {
    this.cluster = cluster;
    this.random = random;
    this.driver = driver;
  }

  @Override
  public void onTaskArrived(int task) {
    driver.onActivity();
    SimulatedNode home = driver.node(cluster.tasks.home(task));
    home.pendingTasks.add(task);
    if (home.machine.isUp && home.pendingTasks.size() == 1) {
      place(home);
    }
  }

  @Override
  public void onTaskFinished(int task, SimulatedNode host) {
    driver.onActivity();
    offerCapacity(host);
  }

  @Override
  public void onGossipStep(SimulatedNode node) {
    place(node);
  }

  @Override
  public void onMigrationFinished() {
    driver.onActivity();
  }

  /** Places as many of a home's pending tasks as currently fit. */
  private void place(SimulatedNode home) {
    Set<NodeName> decliningHosts = new HashSet<>();
    boolean mayPlaceMore = !home.pendingTasks.isEmpty();
    while (mayPlaceMore) {
      mayPlaceMore = matchOnce(home, decliningHosts) && !home.pendingTasks.isEmpty();
    }
  }

  /** Runs one matching round. Returns true if another round could place more tasks. */
  private boolean matchOnce(SimulatedNode home, Set<NodeName> decliningHosts) {
    List<QueueHead> heads = heads(home);
    Map<NodeName, NodeState> states = driver.states(home);
    if (probeHosts(home, states.values(), heads)) {
      states = driver.states(home);
    }
    states.keySet().removeAll(decliningHosts);
    List<OfferedCapacity> capacities = states.values().stream().map(this::offeredCapacity).toList();
    List<OfferedCapacity> usableCapacities =
        capacities.stream()
            .filter(capacity -> capacity.reservation() != null || capacity.slots() > 0)
            .toList();
    Placement.Matches matches =
        Placement.match(
            driver.policy(),
            home.name,
            heads,
            usableCapacities,
            LOOK_AHEAD,
            random,
            home.reservationRequests,
            Map.of(),
            (_, _) -> false);
    int declinedBefore = decliningHosts.size();
    for (Assignment assignment : matches.assignments()) {
      NodeName host = assignment.host().node();
      int task = (int) assignment.job() - 1;
      cluster.recorder.recordReportAge(states.get(host).ageMillis());
      if (driver.canAdmit(host, task)
          && cluster.start(task, home.machine.number, driver.node(host).machine.number)) {
        home.pendingTasks.remove(task);
        if (!host.equals(home.name)) { // a node sees its own load immediately
          home.inFlightLoad.add(-1 - task, host, driver.request(task), cluster.nowMillis());
        }
      } else {
        decliningHosts.add(host); // full or unreachable, so try another host
      }
    }
    updateReservation(home, matches.blockedHeads(), capacities);
    return decliningHosts.size() > declinedBefore || matches.blockedHeads().isEmpty();
  }

  private List<QueueHead> heads(SimulatedNode home) {
    return home.pendingTasks.stream()
        .limit(HEADS_MAX)
        .map(
            task ->
                new QueueHead(
                    new JobId(home.name, task + 1),
                    specs.computeIfAbsent(driver.request(task), SimulatedPlacement::spec),
                    List.of(Run.of(0)),
                    1,
                    PlainJob.PRIORITY,
                    0,
                    Math.round(1_000 * cluster.tasks.arrivalSeconds(task)),
                    Set.of()))
        .toList();
  }

  private static JobSpec spec(Resources request) {
    return PlainJob.of(
        "true", request, 0, SimulatedCluster.LEASE_MILLIS, MoveMode.CHECKPOINT, NodeLoss.RESTART);
  }

  /** Returns the capacity that a host offers, taking its backfill reservation into account. */
  private OfferedCapacity offeredCapacity(NodeState state) {
    long now = cluster.nowMillis();
    RoomWish request = driver.node(state.name()).reservation.activeRequest(now).orElse(null);
    if (request == null) {
      return new OfferedCapacity(state, state.freeSlots(), state.free(), 0);
    }
    BackfillReservation.Offer offer =
        BackfillReservation.backfillOffer(request, state.free(), state.freeSlots(), List.of());
    return new OfferedCapacity(state, offer.slots(), offer.free(), 0, offer.reservation());
  }

  @Override
  public boolean respectsReservation(SimulatedNode host, int task) {
    OfferedCapacity capacity = offeredCapacity(driver.currentState(host));
    return capacity.reservation() == null || capacity.fitCount(driver.request(task)) > 0;
  }

  /** Updates the home's reservation request for its blocked jobs. */
  private void updateReservation(
      SimulatedNode home, List<QueueHead> blockedJobs, List<OfferedCapacity> capacities) {
    ReservationRequests.Request request =
        home.reservationRequests.nextRequest(home.name, blockedJobs, capacities).orElse(null);
    NodeName host = request == null ? null : request.host();
    long now = cluster.nowMillis();
    if (home.reservationHost != null && !home.reservationHost.equals(host)) {
      driver.node(home.reservationHost).reservation.setRequest(home.name, null, now);
    }
    home.reservationHost = host;
    if (request != null) {
      QueueHead head = request.head();
      long waitedMillis = now - head.sinceMillis();
      driver
          .node(host)
          .reservation
          .setRequest(
              home.name,
              new RoomWish(head.id(), head.spec().resources(), PlainJob.PRIORITY, waitedMillis),
              now);
    }
  }

  /**
   * Fetches fresh reports from the most promising hosts, as the daemon does, and returns true if
   * any responded. Like writes to the job records, the round trip takes no simulated time.
   */
  private boolean probeHosts(
      SimulatedNode home, Collection<NodeState> states, List<QueueHead> heads) {
    boolean hasResponse = false;
    Resources request = heads.getFirst().spec().resources();
    List<NodeName> targets =
        ProbeSelector.select(
            driver.policy(),
            home.name,
            states,
            name -> true,
            request,
            heads.size(),
            /* isImmediate= */ false,
            PROBES_MAX,
            random);
    for (NodeName name : targets) {
      SimulatedNode host = driver.node(name);
      if (cluster.canReach(home.machine.number, host.machine.number)) {
        home.table.merge(driver.report(host), cluster.nowMillis());
        acknowledgeRunning(host.machine, home);
        hasResponse = true;
      }
    }
    return hasResponse;
  }

  /**
   * Offers freed capacity to homes with pending tasks, as the daemon does: first to the home that
   * holds the reservation, then to those with the longest queues.
   */
  private void offerCapacity(SimulatedNode host) {
    long now = cluster.nowMillis();
    host.table.merge(driver.report(host), now);
    List<LoadReport> homes = new ArrayList<>();
    for (LoadReport report : host.table.reportsWithPendingTasks(Long.MAX_VALUE, now)) {
      SimulatedNode home = driver.node(report.host().node());
      if (cluster.canReach(host.machine.number, home.machine.number)) {
        homes.add(report);
      }
    }
    homes.sort(Comparator.comparingLong((LoadReport report) -> -report.waiting()));
    Set<NodeName> recipients = new LinkedHashSet<>();
    host.reservation
        .activeRequest(now)
        .map(request -> request.job().home())
        .filter(home -> cluster.canReach(host.machine.number, driver.node(home).machine.number))
        .ifPresent(recipients::add);
    homes.stream().limit(INVITATIONS_MAX).forEach(home -> recipients.add(home.host().node()));
    LoadReport hostReport = driver.report(host);
    for (NodeName name : recipients) {
      SimulatedNode home = driver.node(name);
      if (home != host) {
        home.table.merge(hostReport.aged(cluster.scenario.network().latencyMillis()), now);
      }
      acknowledgeRunning(host.machine, home);
      place(home);
    }
  }

  /**
   * Removes the tasks that run on the machine from the home's in-flight load. A capacity offer
   * acknowledges these tasks, and the host's report now includes them.
   */
  private static void acknowledgeRunning(Machine machine, SimulatedNode home) {
    for (int i = 0; i < machine.runningCount(); i++) {
      home.inFlightLoad.remove(-1 - machine.taskAt(i));
    }
  }
}
