package dev.mosey.policy.balance;

import dev.mosey.policy.gossip.GossipPolicy;
import dev.mosey.policy.load.LoadReportBuilder;
import dev.mosey.policy.load.LoadTable;
import dev.mosey.policy.load.Loads;
import dev.mosey.policy.load.SmoothedLoads;
import dev.mosey.policy.tune.Tune;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;

/**
 * Runs the production balancer on simulated nodes with a virtual clock. Nodes sample their load and
 * decide every second, and gossip twice a second. A migration takes time, but reserves capacity on
 * the target immediately.
 */
final class BalancerHarness {
  static final NodeName HOME = NodeName.of("alpha");

  final Map<NodeName, Node> nodes = new TreeMap<>();
  final List<Move> moves = new ArrayList<>();
  final RandomGenerator random;
  Tunes tunes = Tunes.DEFAULTS;
  long moveMillis = 800;
  double noise;
  long now = 1_000_000;
  private int lastJobNumber;

  BalancerHarness(long seed) {
    this.random = new SplittableRandom(seed);
  }

  /** A migration that has been started. */
  record Move(
      ProcessId id,
      NodeName from,
      NodeName to,
      long startedAt,
      long residentMillis,
      boolean isOnFirstHost) {}

  static final class Task {
    final ProcessId id;
    long arrivedAt;
    boolean isOnFirstHost = true;
    NodeName movingTo;
    long moveStartedAt;

    Task(ProcessId id, long arrivedAt) {
      this.id = id;
      this.arrivedAt = arrivedAt;
    }
  }

  static final class Node {
    final NodeName name;
    final int cores;
    final double speed;
    final int slots;
    final List<Task> tasks = new ArrayList<>();
    final LoadTable table = new LoadTable(1_024, 3);
    final InFlightLoad<ProcessId> inFlightLoad = new InFlightLoad<>(500, 10_000, 1_000);
    SmoothedLoads loads = SmoothedLoads.NONE;
    int incomingCount;
    NodeName lastGossipTarget;
    long seq;

    Node(NodeName name, int cores, double speed, int slots) {
      this.name = name;
      this.cores = cores;
      this.speed = speed;
      this.slots = slots;
    }

    int stayingCount() {
      return (int) tasks.stream().filter(task -> task.movingTo == null).count();
    }

    double trueLoad() {
      return Loads.load(stayingCount() + incomingCount, cores, speed);
    }
  }

  Node addNode(String name, int cores, double speed, int slots) {
    Node node = new Node(NodeName.of(name), cores, speed, slots);
    nodes.put(node.name, node);
    return node;
  }

  void startTasks(Node node, int count) {
    for (int i = 0; i < count; i++) {
      node.tasks.add(new Task(new ProcessId(HOME, ++lastJobNumber, ProcessId.SINGLE), now));
    }
  }

  void run(int seconds) {
    for (int tick = 0; tick < 2 * seconds; tick++) {
      nodes.values().forEach(this::finishMoves);
      if (tick % 2 == 0) {
        nodes.values().forEach(this::sample);
      }
      gossip();
      if (tick % 2 == 1) {
        nodes.values().forEach(this::decide);
      }
      now += 500;
    }
  }

  private void finishMoves(Node node) {
    for (Task task : List.copyOf(node.tasks)) {
      if (task.movingTo != null && now - task.moveStartedAt >= moveMillis) {
        Node target = nodes.get(task.movingTo);
        node.tasks.remove(task);
        task.movingTo = null;
        task.arrivedAt = now;
        task.isOnFirstHost = false;
        target.incomingCount--;
        target.tasks.add(task);
      }
    }
  }

  private void sample(Node node) {
    double externalDemand = noise == 0 ? 0 : Math.max(0, noise * random.nextGaussian());
    node.loads =
        node.loads.withSample(node.trueLoad() + Loads.load(externalDemand, node.cores, node.speed));
    int running = node.tasks.size() + node.incomingCount;
    node.table.merge(
        new LoadReportBuilder(new HostId(node.name, 1))
            .seq(++node.seq)
            .load(node.loads.exported())
            .speed(node.speed)
            .cores(node.cores)
            .slots(node.slots)
            .running(running)
            .free(Resources.of(1_000, 1_000))
            .memoryMb(16_000, 8_000)
            .build(),
        now);
  }

  private void gossip() {
    GossipPolicy policy = new GossipPolicy(6, 4, 64);
    List<NodeName> nodeNames = List.copyOf(nodes.keySet());
    for (Node node : nodes.values()) {
      List<NodeName> peers = nodeNames.stream().filter(name -> !name.equals(node.name)).toList();
      NodeName target = policy.nextRecipient(node.lastGossipTarget, peers, List.of(), random);
      node.lastGossipTarget = target;
      if (target != null) {
        for (LoadReport report : policy.window(node.table, node.name, nodeNames.size(), now)) {
          nodes.get(target).table.merge(report.aged(5), now);
        }
      }
    }
  }

  private void decide(Node node) {
    Map<NodeName, NodeState> states =
        node.table.reports(now).stream()
            .map(report -> NodeState.of(report, node.table.knownMillis(report.host().node(), now)))
            .collect(Collectors.toMap(NodeState::name, Function.identity()));
    NodeState self = states.remove(node.name);
    if (self == null) {
      return;
    }
    int outgoingCount = node.tasks.size() - node.stayingCount();
    BalanceInput input =
        new BalanceInput(
            self.withLoad(node.loads.internal()),
            List.copyOf(node.inFlightLoad.applyTo(states, now).values()),
            node.tasks.stream().map(this::candidate).toList(),
            MoveCosts.of(tunes, Map.of()),
            24 - outgoingCount,
            false);
    BalanceDecision decision = BalancePolicy.of(tunes).decide(input, random);
    Map<ProcessId, Task> byId = new HashMap<>();
    node.tasks.forEach(task -> byId.put(task.id, task));
    for (BalanceDecision.Departure departure : decision.departures()) {
      Task task = byId.get(departure.id());
      moves.add(
          new Move(
              task.id,
              node.name,
              departure.target(),
              now,
              now - task.arrivedAt,
              task.isOnFirstHost));
      task.movingTo = departure.target();
      task.moveStartedAt = now;
      nodes.get(departure.target()).incomingCount++;
      node.inFlightLoad.add(task.id, departure.target(), departure.request(), now);
    }
  }

  private Candidate candidate(Task task) {
    return new Candidate(
        task.id,
        Resources.NONE,
        now - task.arrivedAt,
        task.isOnFirstHost,
        1 << 20,
        1 << 16,
        MoveMode.CHECKPOINT,
        false,
        task.movingTo == null,
        false);
  }

  /** Returns true if the current policy should still migrate at least one task. */
  boolean isImbalanced() {
    double differential = tunes.number(Tune.DIFFERENTIAL);
    for (Node from : nodes.values()) {
      for (Node to : nodes.values()) {
        double unit = Loads.load(1, to.cores, to.speed);
        double sourceLoad = from.trueLoad();
        double targetLoad = to.trueLoad() + unit;
        boolean isWorthwhile =
            Loads.slowdown(targetLoad, to.speed) < 0.9 * Loads.slowdown(sourceLoad, from.speed);
        if (from != to
            && from.stayingCount() > 0
            && to.tasks.size() + to.incomingCount < to.slots
            && sourceLoad - targetLoad >= differential * unit + 1e-9
            && isWorthwhile
            && (tunes.text(Tune.POLICY).equals("threshold") || lowersTotalSlowdown(from, to))) {
          return true;
        }
      }
    }
    return false;
  }

  /**
   * Returns true if a migration would lower the total slowdown, as the opportunity-cost policy
   * requires.
   */
  private static boolean lowersTotalSlowdown(Node from, Node to) {
    double sourceDecrease =
        totalSlowdown(from, from.stayingCount()) - totalSlowdown(from, from.stayingCount() - 1);
    double targetIncrease =
        totalSlowdown(to, to.stayingCount() + 1) - totalSlowdown(to, to.stayingCount());
    return targetIncrease < 0.95 * sourceDecrease;
  }

  private static double totalSlowdown(Node node, int taskCount) {
    return taskCount * Loads.slowdown(Loads.load(taskCount, node.cores, node.speed), node.speed);
  }

  void selectPolicy(boolean useThresholdPolicy) {
    tunes = tunes.with(Map.of("policy", useThresholdPolicy ? "threshold" : ""), HOME);
  }

  Map<String, Long> taskCounts() {
    Map<String, Long> counts = new TreeMap<>();
    nodes.values().forEach(node -> counts.put(node.name.value(), (long) node.tasks.size()));
    return counts;
  }

  Map<ProcessId, Long> moveCountsByTask() {
    return moves.stream().collect(Collectors.groupingBy(Move::id, Collectors.counting()));
  }
}
