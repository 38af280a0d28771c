package dev.mosey.sim.cluster;

import dev.mosey.policy.gossip.ClusterUsage;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.place.HomeFairShare;
import dev.mosey.policy.place.OfferedCapacity;
import dev.mosey.policy.place.Placement;
import dev.mosey.policy.place.ReservationRequests;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.wire.NextJob;
import dev.mosey.protocol.wire.RoomWish;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/**
 * Places batch jobs by passing offers, assignments and reservation requests between {@link
 * BatchHome}s and {@link BatchHost}s. These messages take no simulated time.
 */
final class BatchPlacement implements TaskPlacer {
  /** Limits the rounds of one instant in which reservations change but no task starts. */
  private static final int IDLE_ROUNDS_MAX = 4;

  private static final long STALL_MILLIS = 60_000;

  private final SimulatedCluster cluster;
  private final RandomGenerator random;
  private final LiveDriver driver;
  private final Map<Integer, BatchHome> homes = new TreeMap<>();
  private final Map<NodeName, BatchHost> hosts = new LinkedHashMap<>();
  private final Map<BatchHome, NextJob> nextJobs = new LinkedHashMap<>();
  private final Alarm alarm;
  private ClusterUsage usage = ClusterUsage.NONE;
  private long changedAtMillis;
  private int idleRounds;

  BatchPlacement(SimulatedCluster cluster, RandomGenerator random, LiveDriver driver) {
    this.cluster = cluster;
    this.random = random;
    this.driver = driver;
    this.alarm = new Alarm(cluster, this::placeAll);
    for (Machine machine : cluster.machines) {
      SimulatedNode node = driver.node(machine.number);
      hosts.put(node.name, new BatchHost(node, cluster, task -> homeOf(task).specOf(task)));
    }
  }

  private BatchHome homeOf(int task) {
    return homes.computeIfAbsent(
        cluster.tasks.home(task), number -> new BatchHome(driver.node(number).name, cluster));
  }

  @Override
  public void onTaskArrived(int task) {
    BatchJob job = cluster.tasks.job(task);
    if (task == job.firstTask()) {
      homeOf(task).submit(job, driver.request(task));
      onChange();
    }
  }

  @Override
  public void onTaskFinished(int task, SimulatedNode host) {
    homeOf(task).recordFinish(task);
    onChange();
  }

  @Override
  public void onMigrationFinished() {
    onChange();
  }

  @Override
  public boolean respectsReservation(SimulatedNode host, int task) {
    return hosts.get(host.name).canBackfill(task, driver.currentState(host));
  }

  private void onChange() {
    changedAtMillis = cluster.nowMillis();
    alarm.setAfter(0);
  }

  private void placeAll() {
    idleRounds = 0;
    boolean hasChanged = true;
    while (hasChanged && idleRounds++ < IDLE_ROUNDS_MAX) {
      publishQueues();
      hosts.values().forEach(this::allocate);
      // Real homes race for capacity that is offered to several of them.
      List<BatchHome> pendingHomes = new ArrayList<>(nextJobs.keySet());
      Collections.shuffle(pendingHomes, random);
      hasChanged = false;
      for (BatchHome home : pendingHomes) {
        hasChanged |= place(home);
      }
    }
    long quietMillis = cluster.nowMillis() - changedAtMillis;
    if (quietMillis > STALL_MILLIS
        && !nextJobs.isEmpty()
        && Stream.of(cluster.machines).allMatch(machine -> machine.demandCores == 0)) {
      throw new Violation("jobs are pending although all machines are idle", cluster.nowMillis());
    }
    if (!driver.skipsIdleTime()) {
      alarm.setAfter(HomeFairShare.HOLD_TIMEOUT_MILLIS);
    } else if (nextJobs.keySet().stream()
        .flatMap(home -> home.heads().stream())
        .anyMatch(this::fitsSomewhere)) {
      // The job can start without another event, if a hold expires or the order of users changes.
      alarm.setAfter(Math.max(HomeFairShare.HOLD_TIMEOUT_MILLIS, quietMillis));
    }
    if (quietMillis == 0) {
      driver.onActivity();
    }
  }

  private void publishQueues() {
    nextJobs.clear();
    Map<String, Double> usageByUser = new HashMap<>();
    for (BatchHome home : homes.values()) {
      if (home.pendingCount() > 0) {
        nextJobs.put(home, home.nextJobSelector.select(home.heads()));
        usageByUser.putAll(home.usageByUser());
      }
    }
    usage = new ClusterUsage(usageByUser, Map.of());
  }

  private void allocate(BatchHost host) {
    host.allocate(driver.currentState(host.node), nextJobs, usage);
  }

  private boolean fitsSomewhere(QueueHead head) {
    int task = BatchHome.firstTaskOf(head.id().number());
    for (Machine machine : cluster.machines) {
      if (cluster.fits(task, machine)) {
        return true;
      }
    }
    return false;
  }

  private List<OfferedCapacity> offersFor(BatchHome home) {
    return hosts.values().stream().map(host -> host.offerFor(home)).toList();
  }

  /** Runs one round for a home. Returns true if a task started or a reservation changed. */
  private boolean place(BatchHome home) {
    List<QueueHead> heads = home.heads();
    if (heads.stream().noneMatch(this::fitsSomewhere)) {
      return updateReservation(home, heads);
    }
    List<OfferedCapacity> offers =
        offersFor(home).stream()
            .filter(offer -> offer.reservation() != null || offer.slots() > 0)
            .toList();
    Placement.Matches matches =
        Placement.match(
            driver.policy(),
            home.name,
            heads,
            offers,
            LOOK_AHEAD,
            random,
            home.reservationRequests,
            /* recentPlacements= */ Map.of(),
            (_, _) -> false);
    home.nextJobSelector.recordAssignments(heads, matches.assignments());
    matches.assignments().forEach(assignment -> start(home, assignment));
    return updateReservation(home, matches.blockedHeads()) || !matches.assignments().isEmpty();
  }

  private void start(BatchHome home, Assignment assignment) {
    BatchHost host = hosts.get(assignment.host().node());
    home.recordStart(assignment);
    for (Run range : assignment.tasks()) {
      for (int position = range.from(); position <= range.to(); position++) {
        host.start(BatchHome.firstTaskOf(assignment.job()) + position, home);
      }
    }
    allocate(host);
    changedAtMillis = cluster.nowMillis();
    idleRounds = 0;
  }

  private boolean updateReservation(BatchHome home, List<QueueHead> blockedHeads) {
    ReservationRequests.Request request =
        home.reservationRequests.nextRequest(home.name, blockedHeads, offersFor(home)).orElse(null);
    BatchHost host = request == null ? null : hosts.get(request.host());
    boolean hasChanged = false;
    if (home.reservationHost != null && home.reservationHost != host) {
      hasChanged = sendRequest(home, home.reservationHost, /* request= */ null);
    }
    home.reservationHost = host;
    if (host != null) {
      hasChanged |= sendRequest(home, host, home.reservationRequest(request.head()));
    }
    return hasChanged;
  }

  private boolean sendRequest(BatchHome home, BatchHost host, RoomWish request) {
    boolean hasChanged = host.backfill.setRequest(home.name, request, cluster.nowMillis());
    if (hasChanged) {
      allocate(host);
    }
    return hasChanged;
  }
}
