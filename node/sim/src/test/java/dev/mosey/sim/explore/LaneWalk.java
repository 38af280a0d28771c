package dev.mosey.sim.explore;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.host.HostEffect.StartWorkload;
import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.host.HostMachine;
import dev.mosey.policy.host.HostPolicySettings;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.PeerTable;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.ExpiryAction;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.WireMessage;
import dev.mosey.sim.cluster.PlainJob;
import dev.mosey.sim.explore.ModelLane.Ending;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;

/**
 * One seeded walk through the interleavings of an array in lanes with cancellations, promotions,
 * suspensions, lost messages and restarts. The explorer's own states have single tasks only.
 */
final class LaneWalk implements ModelEnvironment {
  private static final NodeName HOME = NodeName.of("h");
  private static final int TASKS = 40;
  private static final int STEPS = 1_500;
  private static final int FAIR_ROUNDS_MAX = 400;

  /** How often the walk has met each situation. */
  final Map<String, Integer> coverage = new TreeMap<>();

  private final Random random;
  private final HomeNode home = new HomeNode(HOME);
  private final List<HostNode> hosts = new ArrayList<>();
  private final List<InFlightMessage> inFlight = new ArrayList<>();
  private final Set<HostNode> ownedHosts = new HashSet<>();

  /** The attempt that has run each task to its end, unless a fault may have lost that result. */
  private final Map<ProcessId, Integer> completions = new HashMap<>();

  private final Set<ProcessId> everCompleted = new HashSet<>();
  private final Set<String> startedAttempts = new HashSet<>();
  private final Set<Integer> cancelledPositions = new HashSet<>();
  private long nowMillis = 1_000_000;
  private long homeSession = 1;

  LaneWalk(long seed) {
    random = new Random(seed);
    for (String name : List.of("a", "b")) {
      HostId id = new HostId(NodeName.of(name), 1);
      hosts.add(
          new HostNode(id.node(), new HostMachine(id, settings(), rules(), List.of(), List.of())));
      hosts.getLast().handle(HostNode.capacityInput(slots()), this);
    }
    home.restart(this, new HostId(HOME, homeSession));
    JobSpec spec =
        PlainJob.of(
                "p",
                Resources.of(1, 0),
                random.nextInt(2) * 1_000L,
                10_000,
                MoveMode.NEVER,
                NodeLoss.RESTART)
            .toBuilder()
            .array(ArraySpec.parse("1-" + TASKS))
            .onExpiry(random.nextBoolean() ? ExpiryAction.SUSPEND : null)
            .build();
    tell(new BooksCommand.Submit("k", spec, false));
  }

  void run() {
    for (int step = 0; step < STEPS && !job().isEnded(); step++) {
      HostNode host = hosts.get(random.nextInt(hosts.size()));
      if (random.nextInt(40) == 0) {
        injectFault(host);
      } else {
        advance(host, /* isFair= */ false);
      }
      checkWorkloads();
    }
    ownedHosts.forEach(host -> host.handle(new HostInput.OwnerActivityChanged(false), this));
    ownedHosts.clear();
    for (int round = 0; round < FAIR_ROUNDS_MAX && !isFinished(); round++) {
      for (int i = 0; i < 100; i++) {
        advance(hosts.get(i % 2), /* isFair= */ true);
        checkWorkloads();
      }
      passTime(500);
      // Two crashes can make a task look poisonous.
      tell(new BooksCommand.Release(1));
    }
    assertThat(isFinished()).as("everything has finished: %s", job().taskStates()).isTrue();
    for (int position = 0; position < TASKS; position++) {
      if (!cancelledPositions.contains(position)) {
        assertThat(job().exitOf(position).outcome()).isEqualTo(Outcome.DONE);
        assertThat(everCompleted).contains(new ProcessId(HOME, 1, position + 1));
      }
    }
  }

  private boolean isFinished() {
    return job().isEnded()
        && hosts.stream()
            .allMatch(host -> host.hostMachine.allGuests().isEmpty() && host.lanes.isEmpty());
  }

  private Job job() {
    return home.books().job(1);
  }

  private void tell(BooksCommand command) {
    home.handle(this, List.of(command));
  }

  private void advance(HostNode host, boolean isFair) {
    switch (random.nextInt(8)) {
      case 0 -> place(host);
      case 1 -> host.handle(new HostInput.ReportDue(HOME), this);
      case 2, 3 -> deliver(isFair);
      case 4 -> exitWorkload(host);
      case 5 -> {
        if (!host.keeperEvents.isEmpty()) {
          host.handle(host.keeperEvents.removeFirst(), this);
        } else if (host.canHandOver()) {
          host.handOver(this);
        }
      }
      default -> stepLane(host, isFair);
    }
  }

  private void place(HostNode host) {
    int count = Math.min(8, host.hostMachine.freeSlots() + host.hostMachine.freePrefetchSlots());
    List<Run> tasks =
        IntStream.range(0, TASKS)
            .filter(job().ready()::contains)
            .limit(count)
            .mapToObj(Run::of)
            .toList();
    if (!tasks.isEmpty()) {
      tell(new BooksCommand.Place(List.of(new Assignment(1, tasks, host.id()))));
    }
  }

  private void deliver(boolean isFair) {
    if (inFlight.isEmpty()) {
      return;
    }
    InFlightMessage envelope = inFlight.remove(isFair ? 0 : random.nextInt(inFlight.size()));
    if (!isFair && random.nextInt(10) == 0) {
      return;
    }
    if (envelope.isForHome()) {
      home.receive(envelope, this);
    } else {
      hosts.get(envelope.to().value().equals("a") ? 0 : 1).handle(envelope.toHostInput(), this);
    }
  }

  private void exitWorkload(HostNode host) {
    for (ModelWorkload workload : List.copyOf(host.workloads)) {
      if (workload.isExecuting() && !ownedHosts.contains(host)) {
        complete(workload.id(), workload.incarnation());
        host.exitWorkload(workload, 0, nowAt(host.name));
      }
    }
  }

  private void complete(ProcessId id, int incarnation) {
    assertThat(completions.put(id, incarnation)).as("an earlier completion of %s", id).isNull();
    everCompleted.add(id);
  }

  /** A recall takes effect only after a while, so a recalled lane may still start tasks. */
  private void stepLane(HostNode host, boolean isFair) {
    if (host.lanes.isEmpty()) {
      return;
    }
    ModelLane lane = host.lanes.get(random.nextInt(host.lanes.size()));
    List<Ending> endings = List.of(Ending.values());
    int choice = random.nextInt(lane.isRecalled() ? 8 : 30);
    if (!lane.canRun(nowAt(host.name))) {
      stop(host, lane, Ending.BETWEEN_TASKS);
    } else if (choice < endings.size() && (!isFair || lane.isRecalled())) {
      Ending ending = endings.get(choice);
      if (ending == Ending.PROMOTION || ending == Ending.DEATH_IN_TASK) {
        start(host, lane.next());
      }
      stop(host, lane, ending);
    } else {
      assertThat(ownedHosts.contains(host) && !lane.isRecalled())
          .as("a lane ignores the owner")
          .isFalse();
      start(host, lane.next());
      complete(lane.next().id(), lane.next().incarnation());
      lane.runNext(0, nowAt(host.name));
      count(lane.isRecalled() ? "run after a recall" : "run");
    }
  }

  private void stop(HostNode host, ModelLane lane, Ending ending) {
    count(ending + (lane.isRecalled() ? " after a recall" : ""));
    host.stopLane(lane, ending, this);
  }

  private void count(String situation) {
    coverage.merge(situation, 1, Integer::sum);
  }

  private void start(HostNode host, StartWorkload task) {
    assertThat(startedAttempts.add(task.id() + "/" + task.incarnation()))
        .as("first start of %s", task.id())
        .isTrue();
    checkAssignment(host, task.id(), task.incarnation());
  }

  private void checkAssignment(HostNode host, ProcessId id, int incarnation) {
    TaskState state = job().taskState(id.task() - 1);
    assertThat(
            state != null
                && state.holdsHost()
                && state.host().node().equals(host.name)
                && state.incarnation() == incarnation)
        .as("%s/%d runs on %s, and the home has %s", id, incarnation, host.name, state)
        .isTrue();
  }

  private void checkWorkloads() {
    for (HostNode host : hosts) {
      List<ModelWorkload> running =
          host.workloads.stream().filter(ModelWorkload::isExecuting).toList();
      running.forEach(workload -> checkAssignment(host, workload.id(), workload.incarnation()));
      // A lane whose first task was evicted has lost its slot, and is about to stop.
      long laneCount = host.lanes.stream().filter(lane -> !lane.isRecalled()).count();
      assertThat(laneCount).as("lanes on %s", host.name).isLessThanOrEqualTo(slots());
    }
  }

  private void injectFault(HostNode host) {
    int position = random.nextInt(TASKS);
    switch (random.nextInt(12)) {
      case 0 -> {
        completions.clear();
        ownedHosts.remove(host);
        host.restart(this);
      }
      case 1 -> home.restart(this, new HostId(HOME, ++homeSession));
      case 2 -> {
        completions.clear();
        passTime(12_000);
      }
      case 3 -> {
        host.handle(new HostInput.OwnerActivityChanged(false), this);
        ownedHosts.remove(host);
        host.handle(new HostInput.HandOver(InterruptionReasons.DAEMON_RESTART), this);
      }
      case 4, 5 -> {
        boolean isActive =
            !ownedHosts.remove(host) && !host.hostMachine.isHandingOver() && ownedHosts.add(host);
        host.handle(new HostInput.OwnerActivityChanged(isActive), this);
      }
      case 6 -> {
        cancelledPositions.add(position);
        host.handle(new HostInput.Cancel(new ProcessId(HOME, 1, position + 1), "u"), this);
        completions.remove(new ProcessId(HOME, 1, position + 1));
      }
      case 7 -> passTime(100);
      default -> {
        cancelledPositions.add(position);
        tell(new BooksCommand.Cancel(1, List.of(Run.of(position)), "u"));
      }
    }
  }

  private void passTime(long millis) {
    nowMillis += millis;
    for (HostNode host : hosts) {
      host.expireLeases(this);
      host.handle(new HostInput.Tick(), this);
    }
    tell(new BooksCommand.Tick());
  }

  @Override
  public ClockReading nowAt(NodeName node) {
    return new ClockReading(nowMillis, nowMillis);
  }

  @Override
  public void send(NodeName from, NodeName to, WireMessage message) {
    inFlight.add(new InFlightMessage(from, to, message));
    if (inFlight.size() > 8) {
      inFlight.removeFirst();
    }
  }

  @Override
  public boolean hasImage(NodeName node, String blob) {
    return false;
  }

  @Override
  public HomeNode home(NodeName name) {
    return home;
  }

  @Override
  public HostPolicySettings settings() {
    return HostPolicySettings.DEFAULTS;
  }

  @Override
  public BooksLimits limits() {
    return BooksLimits.DEFAULTS;
  }

  @Override
  public SafetyRules rules() {
    return SafetyRules.SAFE;
  }

  @Override
  public int slots() {
    return 2;
  }

  @Override
  public long killMillis() {
    return 0;
  }

  @Override
  public PeerTable peersOf(NodeName name) {
    return PeerTable.EMPTY;
  }
}
