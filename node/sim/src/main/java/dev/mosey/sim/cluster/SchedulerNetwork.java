package dev.mosey.sim.cluster;

import dev.mosey.policy.gossip.ClusterUsage;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.schedule.LoadSnapshot;
import dev.mosey.policy.schedule.PlacementSettings;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.load.LoadReport;
import dev.mosey.protocol.wire.HomeUse;
import dev.mosey.protocol.wire.NextJob;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Delivers the messages of the {@link SimulatedScheduler}s, in order and without delay. */
final class SchedulerNetwork {
  /** More messages than this in one instant mean that nodes answer each other endlessly. */
  private static final int MESSAGES_MAX = 5_000_000;

  private static final long STALL_MILLIS = 60_000;

  /**
   * Offers are not renewed during skipped time, so they must not expire. Their renewal just before
   * the next event must not start a pause that delays this event.
   */
  private static final PlacementSettings SKIPPING_SETTINGS =
      PlacementSettings.withOfferTiming(Duration.ZERO, ChronoUnit.MILLENNIA.getDuration());

  final PlacementSettings settings;
  final Set<NodeName> members;
  private final SimulatedCluster cluster;
  private final LiveDriver driver;
  private final Queue<Runnable> messages = new ArrayDeque<>();
  private final Map<NodeName, HomeUse> pendingHomes = new TreeMap<>();
  private final Alarm deliveryAlarm;
  private final Alarm retryAlarm;
  private boolean hasTaskChanges;
  private long changedAtMillis;

  /** The cached fair-share usage, or null. */
  private ClusterUsage usage;

  private long usageAtMillis;

  /** The load table of the node that is running, or null. One per node would not fit in memory. */
  private LoadSnapshot loads;

  SchedulerNetwork(SimulatedCluster cluster, LiveDriver driver, Set<NodeName> members) {
    this.cluster = cluster;
    this.driver = driver;
    this.members = members;
    this.settings = driver.skipsIdleTime() ? SKIPPING_SETTINGS : PlacementSettings.DEFAULTS;
    this.deliveryAlarm = new Alarm(cluster, this::deliver);
    this.retryAlarm = new Alarm(cluster, this::retryBlockedJobs);
  }

  void post(Runnable message) {
    messages.add(message);
    deliveryAlarm.setAfter(0);
  }

  /** Delivers messages until none is left. */
  void deliver() {
    for (int count = 0; !messages.isEmpty(); count++) {
      if (count > MESSAGES_MAX) {
        throw new Violation("the schedulers exchange messages endlessly", cluster.nowMillis());
      }
      messages.remove().run();
    }
    if (hasTaskChanges) {
      hasTaskChanges = false;
      scheduleRetry();
      driver.onActivity();
    }
  }

  /** Called when a task has arrived, started, migrated or finished. */
  void onTasksChanged() {
    hasTaskChanges = true;
    changedAtMillis = cluster.nowMillis();
    usage = null;
    onLoadsChanged();
    deliveryAlarm.setAfter(0);
  }

  void onLoadsChanged() {
    loads = null;
  }

  /**
   * A job that fits can start without another event, so skipped time ends at doubling intervals.
   */
  private void scheduleRetry() {
    boolean mayStart =
        pendingHomes.keySet().stream()
            .flatMap(name -> driver.node(name).home.heads().stream())
            .anyMatch(this::fitsSomewhere);
    if (mayStart) {
      retryAlarm.setAfter(
          Math.max(LiveDriver.CATCH_UP_MILLIS, cluster.nowMillis() - changedAtMillis));
    } else {
      retryAlarm.cancel();
    }
  }

  private boolean fitsSomewhere(QueueHead head) {
    return Stream.of(cluster.machines)
        .anyMatch(machine -> cluster.fits((int) head.id().number() - 1, machine));
  }

  private void retryBlockedJobs() {
    driver.catchUp();
    if (cluster.nowMillis() - changedAtMillis > STALL_MILLIS
        && Stream.of(cluster.machines).allMatch(machine -> machine.demandCores == 0)) {
      throw new Violation("jobs are pending although all machines are idle", cluster.nowMillis());
    }
    scheduleRetry();
  }

  /** Publishes a home's next job. Only batch jobs have different users, who need this. */
  void setNextJob(SimulatedNode node, NextJob nextJob) {
    if (cluster.tasks.isBatch()) {
      pendingHomes.compute(
          node.name,
          (_, _) ->
              nextJob == null ? null : new HomeUse(node.host, 0, Map.of(), Map.of(), nextJob));
      usage = null;
      onLoadsChanged();
    }
  }

  LoadSnapshot loadsOf(SimulatedNode node) {
    long now = cluster.nowMillis();
    if (loads == null
        || loads.atMillis() != now
        || !loads.exportedReport().host().equals(node.host)) {
      List<LoadSnapshot.Peer> peers = new ArrayList<>(node.table.size());
      node.table.forEach(
          Long.MAX_VALUE,
          now,
          (report, knownMillis) -> {
            if (!report.host().node().equals(node.name)) {
              peers.add(new LoadSnapshot.Peer(report, knownMillis));
            }
          });
      LoadReport exported = driver.report(node);
      LoadReport internal =
          exported.counting(
              node.localLoad(cluster.load(node.machine)), exported.running(), exported.free());
      loads = new LoadSnapshot(exported, internal, peers, usage(), now);
    }
    return loads;
  }

  private ClusterUsage usage() {
    if (usage == null || cluster.nowMillis() - usageAtMillis >= LiveDriver.CATCH_UP_MILLIS) {
      Map<String, Double> usageByUser = new HashMap<>();
      pendingHomes
          .keySet()
          .forEach(name -> usageByUser.putAll(driver.node(name).home.usageByUser()));
      usage = new ClusterUsage(usageByUser, pendingHomes);
      usageAtMillis = cluster.nowMillis();
    }
    return usage;
  }
}
