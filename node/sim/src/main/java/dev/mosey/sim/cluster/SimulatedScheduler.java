package dev.mosey.sim.cluster;

import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.host.GuestActivity;
import dev.mosey.policy.host.GuestView;
import dev.mosey.policy.host.Guests;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.place.BackfillReservation;
import dev.mosey.policy.place.BackfillReservation.RunningTask;
import dev.mosey.policy.schedule.PlacementLoop;
import dev.mosey.policy.schedule.PlacementLoop.Timer;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.NextJob;
import dev.mosey.protocol.wire.RoomWish;
import dev.mosey.protocol.wire.WireMessage;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/** Connects the daemon's {@link PlacementLoop} to one session of a simulated node. */
final class SimulatedScheduler implements PlacementLoop.Environment {
  final PlacementLoop loop;
  private final SimulatedNode node;
  private final SimulatedCluster cluster;
  private final LiveDriver driver;
  private final SchedulerNetwork network;
  private final Map<Timer, Alarm> alarms = new EnumMap<>(Timer.class);
  private final Map<NodeName, Long> acceptedByHome = new HashMap<>();
  private Set<NodeName> unreachable = Set.of();
  private RoomWish reservation;
  private long refreshedInterval;

  SimulatedScheduler(
      SimulatedNode node, SimulatedCluster cluster, LiveDriver driver, SchedulerNetwork network) {
    this.node = node;
    this.cluster = cluster;
    this.driver = driver;
    this.network = network;
    this.loop =
        new PlacementLoop(
            node.host,
            network.settings,
            name -> driver.node(name).totalResources,
            driver.random,
            this);
    loop.cluster().setLoads(() -> network.loadsOf(node));
    loop.onMembersChanged(network.members, unreachable);
    publishGuests();
    publishQueue();
  }

  void setUnreachable(Set<NodeName> nodes) {
    if (!nodes.equals(unreachable)) {
      unreachable = nodes;
      loop.onMembersChanged(network.members, nodes);
    }
  }

  /** Stands in for the daemon's periodic timer, whose phase differs between nodes. */
  void refreshIfDue() {
    long intervalMillis = network.settings.invitationInterval().toMillis();
    long offsetMillis = intervalMillis * node.machine.number / cluster.machines.length;
    long interval = (cluster.nowMillis() + offsetMillis) / intervalMillis;
    if (interval != refreshedInterval) {
      refreshedInterval = interval;
      loop.refresh();
      if (node.home.pendingCount() > 0) {
        publishQueue(); // The order of the users changes with time.
      }
    }
  }

  void publishQueue() {
    loop.onQueueChanged(node.home.heads(), node.home.pendingCount(), Set.of());
  }

  void publishGuests() {
    List<GuestView> guests = guests();
    loop.onGuestsChanged(
        new Guests(
            guests,
            driver.freeResources(node.machine),
            freeSlots(),
            /* prefetchSlots= */ 0,
            acceptedByHome));
  }

  private int freeSlots() {
    return Math.max(
        0, node.machine.spec.slots() - node.machine.runningCount() - node.migratingTasks.size());
  }

  private List<GuestView> guests() {
    return Stream.concat(node.machine.runningTasks().boxed(), node.migratingTasks.stream())
        .map(this::guest)
        .toList();
  }

  private GuestView guest(int task) {
    return new GuestView(
        driver.idOf(task),
        /* incarnation= */ 1,
        specOf(task),
        cluster.isMigrating(task) ? GuestActivity.MOVING : GuestActivity.RUNNING,
        now().epochMillis() - cluster.residentMillis(task),
        cluster.usage(task),
        /* rssBytes= */ 0,
        /* imageBytes= */ 0);
  }

  private JobSpec specOf(int task) {
    return driver.homeOf(task).home.specOf(task);
  }

  /** True if the host can accept a migrating task without using reserved capacity. */
  boolean canBackfill(int task) {
    if (reservation == null) {
      return true;
    }
    List<RunningTask> running =
        guests().stream()
            .map(
                guest -> RunningTask.of(guest.spec(), guest.arrivedAtMillis(), now().epochMillis()))
            .toList();
    return BackfillReservation.backfillOffer(
            reservation, driver.freeResources(node.machine), freeSlots(), running)
        .canBackfill(specOf(task));
  }

  /** Starts the assigned tasks. A host refuses a task if another home has taken its capacity. */
  private void start(List<Assignment> assignments) {
    Map<NodeName, NodeState> states = loop.cluster().placementStates(cluster.nowMillis());
    Set<Long> refusedJobs = new HashSet<>();
    Set<NodeName> unresponsiveHosts = new HashSet<>();
    for (Assignment assignment : assignments) {
      if (!assignment.shares().isEmpty()) {
        if (!startOnAllNodes(assignment)) {
          refusedJobs.add(assignment.job());
        }
        continue;
      }
      SimulatedNode host = driver.node(assignment.host().node());
      if (states.containsKey(host.name)) {
        cluster.recorder.recordReportAge(states.get(host.name).ageMillis());
      }
      if (!cluster.canReach(node.machine.number, host.machine.number)) {
        unresponsiveHosts.add(host.name);
      }
      for (Run range : assignment.tasks()) {
        for (int position = range.from(); position <= range.to(); position++) {
          if (!host.scheduler.accept((int) assignment.job() - 1 + position, node)) {
            refusedJobs.add(assignment.job());
          }
        }
      }
      host.scheduler.publishGuests();
    }
    if (!refusedJobs.isEmpty()) {
      // A refused task leaves the queue, and then returns to it.
      List<QueueHead> heads = new ArrayList<>(node.home.heads());
      heads.removeIf(head -> refusedJobs.contains(head.id().number()));
      loop.onQueueChanged(heads, node.home.pendingCount(), unresponsiveHosts);
    }
    publishQueue();
  }

  /** If one host refuses, the others accept the task and release it at once. */
  private boolean startOnAllNodes(Assignment assignment) {
    int firstTask = (int) assignment.job() - 1;
    List<SimulatedNode> hosts =
        assignment.hosts().stream().map(host -> driver.node(host.node())).toList();
    List<SimulatedNode> accepting =
        hosts.stream().filter(host -> driver.canAdmit(host.name, firstTask)).toList();
    boolean isComplete = accepting.size() == hosts.size();
    if (isComplete) {
      cluster.synchronize(firstTask, hosts.stream().map(host -> host.machine).toList());
    }
    for (int i = 0; i < accepting.size(); i++) {
      SimulatedScheduler host = accepting.get(i).scheduler;
      if (!isComplete) {
        host.acceptedByHome.merge(node.name, 1L, Long::sum);
      } else if (!host.accept(firstTask + i, node)) {
        throw new Violation(
            "task " + firstTask + " started on only some nodes", cluster.nowMillis());
      }
    }
    hosts.forEach(host -> host.scheduler.publishGuests());
    return isComplete;
  }

  private boolean accept(int task, SimulatedNode sender) {
    if (!driver.canAdmit(node.name, task)
        || !cluster.start(task, sender.machine.number, node.machine.number)) {
      return false;
    }
    sender.home.recordStart(task, node.host);
    acceptedByHome.merge(sender.name, 1L, Long::sum);
    network.onTasksChanged();
    return true;
  }

  /** Queues work for this session, which is dropped if the machine is down. */
  private void post(Runnable work) {
    network.post(() -> {
      if (node.machine.isUp && node.scheduler == this) {
        work.run();
      }
    });
  }

  @Override
  public ClockReading now() {
    return cluster.now();
  }

  @Override
  public BalancePolicy policy() {
    return driver.policy();
  }

  @Override
  public void send(NodeName recipient, WireMessage message) {
    SimulatedScheduler peer = driver.node(recipient).scheduler;
    if (cluster.canReach(node.machine.number, peer.node.machine.number)) {
      peer.post(() -> peer.loop.onMessage(node.name, message));
    }
  }

  @Override
  public void tellHome(BooksCommand command) {
    // The other commands concern missing programs and images, which are not modelled.
    post(() -> start(((BooksCommand.Place) command).assignments()));
  }

  @Override
  public void reserve(RoomWish newReservation) {
    reservation = newReservation;
  }

  @Override
  public void publishNextJob(NextJob nextJob) {
    network.setNextJob(node, nextJob);
  }

  @Override
  public void schedule(Timer timer, long delayMillis) {
    if (delayMillis == 0) {
      post(() -> loop.onTimer(timer));
    } else {
      alarms
          .computeIfAbsent(timer, _ -> new Alarm(cluster, () -> schedule(timer, 0)))
          .setAfter(delayMillis);
    }
  }
}
