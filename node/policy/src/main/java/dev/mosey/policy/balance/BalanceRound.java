package dev.mosey.policy.balance;

import dev.mosey.policy.balance.BalanceDecision.Departure;
import dev.mosey.policy.balance.BalanceDecision.Stay;
import dev.mosey.policy.load.LoadTable;
import dev.mosey.policy.tune.Tune;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;

/**
 * Runs one round of a migrating policy and accounts for the departures chosen so far. Policies
 * differ only in their gain function and guard; this class handles eligibility, capacity, memory
 * shortage, herd avoidance and migration limits for all of them.
 */
final class BalanceRound {
  /** The number of least loaded nodes that are considered for each task. */
  private static final int TARGETS_MAX = 32;

  /**
   * The delay before a new node becomes a target. Nodes that join during the delay become targets
   * with it; otherwise the first node to be discovered would receive the work meant for all.
   */
  private static final long SETTLE_MILLIS = 2_000;

  /** A node known for less than this time counts as new and may receive a batch of migrations. */
  private static final long NEW_NODE_MILLIS = 15_000;

  /** The tolerance for floating-point error when comparing loads. */
  private static final double EPSILON = 1e-9;

  /**
   * The allowance for the load that serving the task's files puts on the home. That load disappears
   * when the task returns.
   */
  private static final double FILE_SERVING_CORES = 0.5;

  /** A task is sleeping if it uses less than this part of what a CPU-bound task would get here. */
  private static final double SLEEPING_FRACTION = 0.05;

  static final Comparator<NodeState> BEST_FIRST =
      Comparator.comparingDouble(NodeState::slowdownAfterArrival)
          .thenComparingDouble(peer -> peer.load() + peer.loadPerTask());

  private final Tunes tunes;
  private final GainFunction gainFunction;
  private final BalanceInput input;
  private final RandomGenerator random;
  private final double differential;
  private final double margin;
  private final double imageBytesMax;
  private final MemoryThresholds memoryThresholds;
  private final PricingContext pricing;
  private final WideJobGuard wideJobGuard;

  private NodeState self;
  private double busyCoresMax;
  private long sleepingCount;
  private final List<NodeState> targets;
  private final List<Candidate> movableTasks = new ArrayList<>();
  private final List<Departure> departures = new ArrayList<>();
  private final Map<ProcessId, Stay> stays = new HashMap<>();
  private final Map<NodeName, Boolean> acceptsBatch = new HashMap<>();

  BalanceRound(
      Tunes tunes,
      GainFunction gainFunction,
      WideJobGuard wideJobGuard,
      BalanceInput input,
      RandomGenerator random) {
    this.tunes = tunes;
    this.gainFunction = gainFunction;
    this.input = input;
    this.random = random;
    this.differential = tunes.number(Tune.DIFFERENTIAL);
    this.margin = tunes.number(Tune.COST_MARGIN) * input.marginFactor();
    this.imageBytesMax = tunes.bytes(Tune.COST_IMAGE_MAX);
    this.memoryThresholds = MemoryThresholds.of(tunes);
    this.self = input.self();
    this.targets = new ArrayList<>(freshPeers());
    this.pricing = new PricingContext(input.peers().size() + 1);
    this.wideJobGuard = wideJobGuard;
    for (NodeState peer : targets) {
      acceptsBatch.put(peer.name(), peer.running() == 0 || peer.knownMillis() < NEW_NODE_MILLIS);
    }
  }

  /**
   * True if no migration is possible: this node has enough memory, and no known node can be faster
   * or less loaded by the differential.
   */
  static boolean canSkipRound(Tunes tunes, NodeState self, LoadTable loadTable, double demand) {
    boolean hasEnoughMemory = !MemoryThresholds.of(tunes).isShort(self);
    double differential = tunes.number(Tune.DIFFERENTIAL);
    return hasEnoughMemory
        && !isFaster(loadTable.speedMax(), self.currentSpeed(), differential)
        && self.effectiveLoad(self.load())
            < loadTable.minLoadAfter(self.name(), demand + differential) - 2 * EPSILON;
  }

  /** The policy-specific estimate of a migration's benefit. */
  interface GainFunction {
    /**
     * Returns the fraction of its remaining time that the task would save, or 0 or less if the task
     * must not migrate.
     *
     * @param self the source node, including the task's load and memory
     * @param target the target node, not yet including the task
     */
    double gain(NodeState self, Candidate candidate, NodeState target, PricingContext pricing);
  }

  /** A possible migration, with its gain and cost in seconds. */
  private record MoveOption(Candidate candidate, NodeState target, double gain, double cost) {
    double netGain() {
      return gain - cost;
    }

    double costPerMb(double shortfallMb) {
      return cost / Math.min(candidate.rssMb(), shortfallMb);
    }

    double sizeMismatchMb(double shortfallMb) {
      return Math.abs(candidate.rssMb() - shortfallMb);
    }
  }

  /** Estimates the first candidate's migration to each target. Uses no randomness. */
  static List<MoveEstimate> estimateMoves(
      Tunes tunes, GainFunction gainFunction, BalanceInput input) {
    BalanceRound round =
        new BalanceRound(tunes, gainFunction, WideJobGuard.NONE, input, new SplittableRandom(0));
    return round.targets.stream()
        .map(target -> round.evaluate(input.candidates().getFirst(), target))
        .map(option -> new MoveEstimate(option.target().name(), option.gain(), option.cost()))
        .toList();
  }

  BalanceDecision decide() {
    for (Candidate candidate : input.candidates()) {
      StayReason reason = findStayReason(candidate);
      if (reason == null) {
        movableTasks.add(candidate);
      } else if (reason == StayReason.RESIDENT_TOO_SHORT) {
        String text = "arrived less than " + tunes.text(Tune.RESIDENCY) + " s ago (residency)";
        stays.put(candidate.id(), Stay.because(reason, text));
      } else {
        stays.put(candidate.id(), Stay.because(reason).withClosedNodes(input.peers()));
      }
    }
    busyCoresMax = movableTasks.stream().mapToDouble(Candidate::busyCores).max().orElse(0);
    sleepingCount =
        input.candidates().stream().filter(Candidate::settled).filter(this::isSleeping).count();
    relieveMemory();
    sendFileBoundTasksHome();

    balanceLoad();
    for (Candidate candidate : movableTasks) {
      stays.computeIfAbsent(candidate.id(), id -> explainStay(candidate));
    }
    return new BalanceDecision(departures, stays);
  }

  private StayReason findStayReason(Candidate candidate) {
    if (!candidate.moveMode().moves()) {
      return StayReason.CANNOT_MOVE;
    }
    if (!candidate.settled()) {
      return StayReason.NOT_SETTLED;
    }
    if (input.migrationDisabled()) {
      return StayReason.NODE_STAYS;
    }
    if (candidate.locked()) {
      return StayReason.LOCKED;
    }
    if (!candidate.onFirstHost() && candidate.residentMillis() < tunes.millis(Tune.RESIDENCY)) {
      return StayReason.RESIDENT_TOO_SHORT;
    }
    if (isTooBig(candidate)) {
      return StayReason.TOO_BIG;
    }
    if (candidate.backingOff()) {
      return StayReason.BACKING_OFF;
    }
    return targets.isEmpty() ? StayReason.NO_FRESH_PEER : null;
  }

  private boolean isTooBig(Candidate candidate) {
    return candidate.limitedBytes() > imageBytesMax;
  }

  private List<NodeState> freshPeers() {
    long ageMaxMillis = tunes.millis(Tune.REPORT_AGE_MAX);
    long newestSettledMillis =
        input.peers().stream()
            .mapToLong(NodeState::knownMillis)
            .filter(knownMillis -> knownMillis >= SETTLE_MILLIS)
            .min()
            .orElse(Long.MAX_VALUE);
    return input.peers().stream()
        .filter(peer -> peer.open() && peer.ageMillis() <= ageMaxMillis)
        .filter(peer -> peer.knownMillis() > newestSettledMillis - SETTLE_MILLIS)
        .sorted(BEST_FIRST.thenComparing(NodeState::name))
        .toList();
  }

  /**
   * Migrates tasks that mostly wait for remote files to a free core on their home, which is assumed
   * to halve their remaining time.
   */
  private void sendFileBoundTasksHome() {
    for (Candidate candidate : List.copyOf(movableTasks)) {
      if (!input.waitingForFiles().contains(candidate.id()) || !candidate.moveMode().saves()) {
        continue;
      }
      targets.stream()
          .filter(
              target -> target.name().equals(candidate.id().home()) && canAccept(target, candidate))
          .filter(home ->
              candidate.loadOn(home) * home.speed() <= 1 + FILE_SERVING_CORES / home.cores())
          .map(home ->
              new MoveOption(
                  candidate, home, candidate.remainingSeconds() / 2, cost(candidate, home)))
          .filter(option -> isWorthwhile(option, margin) && departures.size() < budget())
          .findAny()
          .ifPresent(option ->
              addDeparture(option, Departure.FILES, decisionFactors(option.target(), candidate)));
    }
  }

  private void relieveMemory() {
    if (!memoryThresholds.isShort(self)) {
      return;
    }
    boolean isNearlyExhausted = memoryThresholds.isNearlyExhausted(self);
    double shortfallMb = memoryThresholds.shortfallMb(self);
    while (shortfallMb > 0 && departures.size() < budget()) {
      MoveOption option = selectMemoryVictim(shortfallMb, isNearlyExhausted);
      if (option == null) {
        return;
      }
      Map<String, Double> factors = decisionFactors(option.target(), option.candidate());
      factors.put("memory_free_mb", (double) self.memoryFreeMb());
      factors.put("memory_wanted_mb", shortfallMb);
      factors.put("memory_pressure", self.memoryPressure());
      addDeparture(option, Departure.MEMORY, factors);
      shortfallMb -= option.candidate().rssMb();
    }
  }

  /**
   * Selects the task to migrate to free memory, or null. Prefers tasks that checkpoint over tasks
   * that restart, then the lowest cost per freed MiB, then the closest size. Tasks are restarted
   * only if memory is nearly exhausted, because a slow machine costs less than hours of lost work.
   */
  private MoveOption selectMemoryVictim(double shortfallMb, boolean isNearlyExhausted) {
    return movableTasks.stream()
        .filter(candidate -> candidate.moveMode().saves() || isNearlyExhausted)
        .filter(candidate -> candidate.rssBytes() > 0)
        .map(this::memoryReliefOption)
        .filter(Objects::nonNull)
        .min(
            Comparator.comparing((MoveOption option) -> !option.candidate().moveMode().saves())
                .thenComparingDouble(option -> option.costPerMb(shortfallMb))
                .thenComparingDouble(option -> option.sizeMismatchMb(shortfallMb))
                .thenComparing(option -> option.candidate().id()))
        .orElse(null);
  }

  /** Returns the migration to the node with the most free memory, or null if no node has enough. */
  private MoveOption memoryReliefOption(Candidate candidate) {
    return targets.stream()
        .filter(target -> target.memoryTotalMb() > 0 && canAccept(target, candidate))
        .max(
            Comparator.comparingLong(NodeState::memoryFreeMb)
                .thenComparing(NodeState::name, Comparator.reverseOrder()))
        .map(target -> new MoveOption(candidate, target, 0, cost(candidate, target)))
        .orElse(null);
  }

  private double cost(Candidate candidate, NodeState target) {
    return input.costs().estimateSeconds(candidate.towards(target), target.name());
  }

  private boolean canAccept(NodeState target, Candidate candidate) {
    return candidate.fits(target)
        && !isTooBig(candidate.towards(target))
        && memoryThresholds.canFit(target, candidate.rssMb());
  }

  private void balanceLoad() {
    HerdAvoidance herdAvoidance =
        HerdAvoidance.of(self, input.peers(), targets, differential, tunes.millis(Tune.ROUND));
    int quota = herdAvoidance.roundedQuota(random);
    int departureCount = 0;
    while (departureCount < quota && !movableTasks.isEmpty()) {
      boolean batchOnly = departures.size() >= budget();
      if (departures.size() >= batchBudget()) {
        keepRemainingTasks(StayReason.ROUND_FULL);
        return;
      }
      MoveOption best = bestOption(herdAvoidance, batchOnly);
      if (best == null) {
        if (batchOnly) {
          keepRemainingTasks(StayReason.ROUND_FULL);
        }
        return;
      }
      Map<String, Double> factors = decisionFactors(best.target(), best.candidate());
      factors.put("rivals", (double) herdAvoidance.competitorCount());
      addDeparture(best, Departure.BALANCE, factors);
      departureCount++;
    }
    if (departureCount >= quota && herdAvoidance.competitorCount() > 0) {
      keepRemainingTasks(StayReason.LEFT_TO_OTHERS);
    }
  }

  /** Returns the number of departures allowed in this round, unless tasks migrate as a batch. */
  private int budget() {
    return (int) Math.min(tunes.number(Tune.MOVES_PER_ROUND), input.migrationBudget());
  }

  /** Returns the total number of departures allowed in this round, including a batch. */
  private int batchBudget() {
    double limit = Math.max(tunes.number(Tune.MOVES_PER_ROUND), tunes.number(Tune.BATCH_PER_ROUND));
    return (int) Math.min(limit, input.migrationBudget());
  }

  /**
   * Keeps all remaining tasks here. Those that would otherwise have migrated get the given reason.
   */
  private void keepRemainingTasks(StayReason reason) {
    for (Candidate candidate : movableTasks) {
      Stay stay = explainStay(candidate);
      boolean wouldMigrate = stay.reason() == StayReason.ROUND_FULL;
      stays.put(
          candidate.id(),
          wouldMigrate ? new Stay(reason, stay.bestTarget(), stay.factors()) : stay);
    }
  }

  private MoveOption bestOption(HerdAvoidance herdAvoidance, boolean batchOnly) {
    NodeName drawnTarget = herdAvoidance.drawTarget(targets, self, random);
    MoveOption best = null;
    for (Candidate candidate : movableTasks) {
      MoveOption option = bestWorthwhileOption(candidate, batchOnly, drawnTarget);
      if (option != null && isBetter(option, best)) {
        best = option;
      }
    }
    return best == null && drawnTarget != null ? bestOption(HerdAvoidance.NONE, batchOnly) : best;
  }

  /** The largest net gain wins, which favors long-running, CPU-bound tasks with small images. */
  private boolean isBetter(MoveOption option, MoveOption best) {
    if (best == null) {
      return true;
    }
    double difference = weightedNetGain(option) - weightedNetGain(best);
    if (Math.abs(difference) > EPSILON) {
      return difference > 0;
    }
    return option.candidate().id().compareTo(best.candidate().id()) < 0;
  }

  /**
   * Returns the net gain, with the gain scaled by the task's CPU usage: a sleeping task neither
   * benefits from a faster node nor frees capacity. Usage is relative to the busiest local task,
   * because no task gets a full core on an overloaded node. Unknown usage counts as CPU-bound.
   */
  private double weightedNetGain(MoveOption option) {
    double busyCores = option.candidate().busyCores();
    double busyFraction =
        busyCores < 0 || busyCoresMax <= 0 ? 1 : Math.min(1, busyCores / busyCoresMax);
    return busyFraction * option.gain() - option.cost();
  }

  private MoveOption bestWorthwhileOption(
      Candidate candidate, boolean batchOnly, NodeName requiredTarget) {
    MoveOption best =
        bestWorthwhileOption(
            candidate,
            target ->
                (requiredTarget == null || requiredTarget.equals(target.name()))
                    && (!batchOnly || acceptsBatch.get(target.name())));
    if (best == null || !candidate.isOneWay().test(best.target())) {
      return best;
    }
    MoveOption reversible = bestWorthwhileOption(candidate, candidate.isOneWay().negate());
    if (reversible == null || reversible.netGain() < Candidate.NEARLY_AS_GOOD * best.netGain()) {
      return best;
    }
    return batchOnly && !acceptsBatch.get(reversible.target().name()) ? null : reversible;
  }

  private MoveOption bestWorthwhileOption(Candidate candidate, Predicate<NodeState> isAllowed) {
    MoveOption best = null;
    for (NodeState target : targetsOf(candidate)) {
      if (!isAllowed.test(target)
          || !crossesDifferential(candidate, target)
          || wideJobGuard.forbids(self, candidate.request(), target)
          || staysAsleep(candidate, target)) {
        continue;
      }
      MoveOption option = evaluate(candidate, target);
      if (isWorthwhile(option, margin)
          && (best == null || option.netGain() > best.netGain() + EPSILON)) {
        best = option;
      }
    }
    return best;
  }

  private boolean isSleeping(Candidate candidate) {
    double runnableShare = 1 / Math.max(1, input.self().load() * input.self().speed());
    return candidate.busyCores() >= 0 && candidate.busyCores() < SLEEPING_FRACTION * runnableShare;
  }

  /**
   * A sleeping task runs no faster elsewhere, but counts as load. It therefore leaves only if
   * sleeping tasks alone outnumber the cores, and only for a node with fewer tasks per core. These
   * counts do not fluctuate with the measured load.
   */
  private boolean staysAsleep(Candidate candidate, NodeState target) {
    return isSleeping(candidate)
        && (double) sleepingCount / self.cores()
            <= Math.max(1, (target.running() + 1.0) / target.cores());
  }

  private static boolean isWorthwhile(MoveOption option, double requiredRatio) {
    return option.gain() > 0 && option.gain() >= requiredRatio * option.cost();
  }

  private List<NodeState> targetsOf(Candidate candidate) {
    return targets.stream()
        .filter(target -> canAccept(target, candidate))
        .limit(TARGETS_MAX)
        .toList();
  }

  /**
   * True if the target is less loaded or faster by the differential. A parallel task needs a larger
   * difference in load, or noise would drive it from node to node.
   */
  private boolean crossesDifferential(Candidate candidate, NodeState target) {
    double loadAfter = candidate.loadOn(target);
    double difference = self.effectiveLoad(self.load()) - target.effectiveLoad(loadAfter);
    return difference >= requiredDifference(candidate, target) - EPSILON && difference > 0
        || !isSleeping(candidate)
            && isFaster(1 / target.slowdownAt(loadAfter), self.currentSpeed(), differential);
  }

  private double requiredDifference(Candidate candidate, NodeState target) {
    return differential * target.loadPerTask() * (1 + candidate.undeclaredDemand());
  }

  static boolean isFaster(double speed, double otherSpeed, double differential) {
    return speed > otherSpeed && speed >= otherSpeed * (1 + differential) - EPSILON;
  }

  private MoveOption evaluate(Candidate candidate, NodeState target) {
    // The task stays here while its memory is copied.
    double secondsOnTarget =
        Math.max(
            0,
            candidate.remainingSeconds()
                - input.costs().copySeconds(candidate.towards(target), target.name()));
    double gain = secondsOnTarget * gainFunction.gain(self, candidate, target, pricing);
    return new MoveOption(candidate, target, gain, cost(candidate, target));
  }

  private void addDeparture(MoveOption option, String reason, Map<String, Double> factors) {
    Candidate candidate = option.candidate();
    departures.add(
        new Departure(
            candidate.id(),
            option.target().name(),
            candidate.request(),
            reason,
            option.gain(),
            option.cost(),
            Map.copyOf(factors)));
    movableTasks.remove(candidate);
    sleepingCount -= isSleeping(candidate) ? 1 : 0;
    self =
        self.withDeparture(candidate.request())
            .minusUsage(candidate.undeclaredDemand() * self.loadPerTask(), 0);
    targets.replaceAll(target ->
        target.name().equals(option.target().name()) ? candidate.addedTo(target) : target);
    targets.sort(BEST_FIRST.thenComparing(NodeState::name));
  }

  private Stay explainStay(Candidate candidate) {
    List<NodeState> eligibleTargets = targetsOf(candidate);
    if (eligibleTargets.isEmpty()) {
      if (targets.stream()
          .filter(candidate::fits)
          .map(candidate::towards)
          .anyMatch(this::isTooBig)) {
        return Stay.because(StayReason.TOO_BIG);
      }
      return candidate
          .explainNoTarget(targets)
          .withClosedNodes(input.peers().stream().filter(candidate.eligibility()::allows).toList());
    }
    NodeState leastLoaded = eligibleTargets.getFirst();
    MoveOption best = null;
    for (NodeState target : eligibleTargets) {
      if (crossesDifferential(candidate, target)) {
        MoveOption option = evaluate(candidate, target);
        best = best == null || option.netGain() > best.netGain() ? option : best;
      }
    }
    if (best == null) {
      return createStay(StayReason.BELOW_DIFFERENTIAL, candidate, leastLoaded);
    }
    if (staysAsleep(candidate, best.target())) {
      return Stay.because(StayReason.SLEEPING);
    }
    if (isWorthwhile(best, margin)
        && wideJobGuard.forbids(self, candidate.request(), best.target())) {
      return createStay(StayReason.WIDE_JOBS, candidate, best.target());
    }
    StayReason reason =
        isWorthwhile(best, margin)
            ? StayReason.ROUND_FULL
            : isWorthwhile(best, tunes.number(Tune.COST_MARGIN))
                ? StayReason.CAUTIOUS
                : StayReason.GAIN_TOO_SMALL;
    return createStay(reason, candidate, best.target());
  }

  private Stay createStay(StayReason reason, Candidate candidate, NodeState target) {
    return new Stay(reason, target.name(), Map.copyOf(decisionFactors(target, candidate)));
  }

  private Map<String, Double> decisionFactors(NodeState target, Candidate candidate) {
    MoveOption option = evaluate(candidate, target);
    Map<String, Double> factors = new HashMap<>();
    factors.put("load_here", self.load());
    factors.put("load_there", target.load());
    factors.put("load_there_after", candidate.loadOn(target));
    factors.put("age_there_seconds", target.ageMillis() / 1_000.0);
    factors.put("differential", requiredDifference(candidate, target));
    if (candidate.undeclaredDemand() > 0) {
      factors.put(Departure.UNDECLARED_CORES, candidate.undeclaredDemand());
    }
    factors.put("gain_seconds", option.gain());
    factors.put("cost_seconds", option.cost());
    factors.put("margin", margin);
    factors.put("image_mb", candidate.imageMb());
    factors.put("dirty_mb", candidate.dirtyMb());
    if (candidate.writeRate() != null) {
      factors.put(
          "written_mb_per_second", candidate.writeRate().shortTermBytes() / (double) (1 << 20));
    }
    factors.put("resident_seconds", candidate.remainingSeconds());
    return factors;
  }
}
