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
import java.util.random.RandomGenerator;

/**
 * Runs one round of a migrating policy and accounts for the departures chosen so far. Policies
 * differ only in their gain function; this class handles eligibility, capacity, memory shortage,
 * herd avoidance and migration limits for all of them.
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
  private static final long JOINED_MILLIS = 15_000;

  /** The tolerance for floating-point error when comparing loads. */
  private static final double EQUAL = 1e-9;

  /** Serving the task's files is itself a part of its home's load, and ends when it returns. */
  private static final double SERVING_CORES = 0.5;

  private final Tunes tunes;
  private final Worth worth;
  private final BalanceInput situation;
  private final RandomGenerator random;
  private final double differential;
  private final double margin;
  private final MemoryThresholds memory;
  private final PricingContext market;

  private NodeState self;
  private double busiest;
  private final List<NodeState> targets;
  private final List<Candidate> movable = new ArrayList<>();
  private final List<Departure> departures = new ArrayList<>();
  private final Map<ProcessId, Stay> stays = new HashMap<>();
  private final Map<NodeName, Boolean> roomy = new HashMap<>();

  BalanceRound(Tunes tunes, Worth worth, BalanceInput situation, RandomGenerator random) {
    this.tunes = tunes;
    this.worth = worth;
    this.situation = situation;
    this.random = random;
    this.differential = tunes.number(Tune.DIFFERENTIAL);
    this.margin = tunes.number(Tune.COST_MARGIN) * situation.caution();
    this.memory = MemoryThresholds.of(tunes);
    this.self = situation.self();
    this.targets = new ArrayList<>(freshPeers());
    this.market = new PricingContext(situation.peers().size() + 1);
    for (NodeState peer : targets) {
      roomy.put(peer.name(), peer.running() == 0 || peer.knownMillis() < JOINED_MILLIS);
    }
  }

  /**
   * True if no migration is possible: this node has enough memory, and no known node can be less
   * loaded by the differential.
   */
  static boolean quiet(Tunes tunes, NodeState self, LoadTable known, double demand) {
    boolean roomy = !MemoryThresholds.of(tunes).isShort(self);
    double differential = tunes.number(Tune.DIFFERENTIAL);
    return roomy
        && self.load() < known.leastLoadAfter(self.name(), demand + differential) - 2 * EQUAL;
  }

  /** The policy-specific estimate of a migration's benefit. */
  interface Worth {
    /**
     * Returns the fraction of its remaining time that the task would save, or 0 or less if the task
     * must not migrate.
     *
     * @param self the source node, including the task's load and memory
     * @param target the target node, not yet including the task
     */
    double gain(NodeState self, Candidate candidate, NodeState target, PricingContext market);
  }

  /** A possible migration, with its gain and cost in seconds. */
  private record Option(Candidate candidate, NodeState target, double gain, double cost) {
    double net() {
      return gain - cost;
    }

    double costOfEachMb(double wantedMb) {
      return cost / Math.min(candidate.rssMb(), wantedMb);
    }

    double misfit(double wantedMb) {
      return Math.abs(candidate.rssMb() - wantedMb);
    }
  }

  /** Estimates the first candidate's migration to each target. Uses no randomness. */
  static List<MoveEstimate> prospects(Tunes tunes, Worth worth, BalanceInput situation) {
    BalanceRound round = new BalanceRound(tunes, worth, situation, new SplittableRandom(0));
    return round.targets.stream()
        .map(target -> round.option(situation.candidates().getFirst(), target))
        .map(option -> new MoveEstimate(option.target().name(), option.gain(), option.cost()))
        .toList();
  }

  BalanceDecision decide() {
    for (Candidate candidate : situation.candidates()) {
      StayReason reason = mustStay(candidate);
      if (reason == null) {
        movable.add(candidate);
      } else if (reason == StayReason.RESIDENT_TOO_SHORT) {
        String text = "arrived less than " + tunes.text(Tune.RESIDENCY) + " s ago (residency)";
        stays.put(candidate.id(), new Stay(reason, null, Map.of(), text));
      } else {
        stays.put(candidate.id(), Stay.because(reason));
      }
    }
    busiest = movable.stream().mapToDouble(Candidate::busyCores).max().orElse(0);
    relieveMemory();
    returnToFiles();
    balanceLoad();
    for (Candidate candidate : movable) {
      stays.computeIfAbsent(candidate.id(), id -> explain(candidate));
    }
    return new BalanceDecision(departures, stays);
  }

  private StayReason mustStay(Candidate candidate) {
    if (!candidate.move().moves()) {
      return StayReason.CANNOT_MOVE;
    }
    if (!candidate.settled()) {
      return StayReason.NOT_SETTLED;
    }
    if (situation.stay()) {
      return StayReason.NODE_STAYS;
    }
    if (candidate.locked()) {
      return StayReason.LOCKED;
    }
    if (!candidate.first() && candidate.residentMillis() < tunes.millis(Tune.RESIDENCY)) {
      return StayReason.RESIDENT_TOO_SHORT;
    }
    if (candidate.imageBytes() > tunes.bytes(Tune.COST_IMAGE_MAX)) {
      return StayReason.TOO_BIG;
    }
    if (candidate.backingOff()) {
      return StayReason.BACKING_OFF;
    }
    return targets.isEmpty() ? StayReason.NO_FRESH_PEER : null;
  }

  private List<NodeState> freshPeers() {
    long ageMax = tunes.millis(Tune.REPORT_AGE_MAX);
    long newestSettled =
        situation.peers().stream()
            .mapToLong(NodeState::knownMillis)
            .filter(known -> known >= SETTLE_MILLIS)
            .min()
            .orElse(Long.MAX_VALUE);
    return situation.peers().stream()
        .filter(peer -> peer.open() && peer.ageMillis() <= ageMax)
        .filter(peer -> peer.knownMillis() > newestSettled - SETTLE_MILLIS)
        .sorted(
            Comparator.comparingDouble((NodeState peer) -> peer.load() + peer.unit())
                .thenComparing(NodeState::name))
        .toList();
  }

  /** A task that mostly waits for files gains at least half of its time on a free core at home. */
  private void returnToFiles() {
    for (Candidate candidate : List.copyOf(movable)) {
      if (!situation.waitingForFiles().contains(candidate.id()) || !candidate.move().saves()) {
        continue;
      }
      targets.stream()
          .filter(target -> target.name().equals(candidate.id().home()) && takes(target, candidate))
          .filter(
              home ->
                  home.loadAfter(candidate.request()) * home.speed()
                      <= 1 + SERVING_CORES / home.cores())
          .map(
              home ->
                  new Option(
                      candidate, home, candidate.remainingSeconds() / 2, cost(candidate, home)))
          .filter(option -> pays(option, margin) && departures.size() < budget(false))
          .findAny()
          .ifPresent(
              option -> depart(option, Departure.FILES, figures(option.target(), candidate)));
    }
  }

  private void relieveMemory() {
    if (!memory.isShort(self)) {
      return;
    }
    boolean runsOut = memory.runsOut(self);
    double missing = memory.missingMb(self);
    while (missing > 0 && departures.size() < budget(false)) {
      Option option = victim(missing, runsOut);
      if (option == null) {
        return;
      }
      Map<String, Double> figures = figures(option.target(), option.candidate());
      figures.put("memory_free_mb", (double) self.memoryFreeMb());
      figures.put("memory_wanted_mb", missing);
      figures.put("memory_pressure", self.memoryPressure());
      depart(option, Departure.MEMORY, figures);
      missing -= option.candidate().rssMb();
    }
  }

  /**
   * Selects the task to migrate to free memory, or null. Prefers tasks that checkpoint over tasks
   * that restart, then the lowest cost per freed MiB, then the closest size. Tasks are restarted
   * only if memory is nearly exhausted, because a slow machine costs less than hours of lost work.
   */
  private Option victim(double wantedMb, boolean runsOut) {
    return movable.stream()
        .filter(candidate -> candidate.move().saves() || runsOut)
        .filter(candidate -> candidate.rssBytes() > 0)
        .map(this::forMemory)
        .filter(Objects::nonNull)
        .min(
            Comparator.comparing((Option option) -> !option.candidate().move().saves())
                .thenComparingDouble(option -> option.costOfEachMb(wantedMb))
                .thenComparingDouble(option -> option.misfit(wantedMb))
                .thenComparing(option -> option.candidate().id()))
        .orElse(null);
  }

  /** Returns the migration to the node with the most free memory, or null if no node has enough. */
  private Option forMemory(Candidate candidate) {
    return targets.stream()
        .filter(target -> target.memoryTotalMb() > 0 && takes(target, candidate))
        .max(
            Comparator.comparingLong(NodeState::memoryFreeMb)
                .thenComparing(NodeState::name, Comparator.reverseOrder()))
        .map(target -> new Option(candidate, target, 0, cost(candidate, target)))
        .orElse(null);
  }

  private double cost(Candidate candidate, NodeState target) {
    return situation.costs().seconds(candidate, target.name());
  }

  private boolean takes(NodeState target, Candidate candidate) {
    return candidate.mayGoTo(target)
        && target.fits(candidate.request())
        && memory.suffices(target, candidate.rssMb());
  }

  private void balanceLoad() {
    HerdAvoidance rivals =
        HerdAvoidance.of(self, situation.peers(), targets, differential, tunes.millis(Tune.ROUND));
    int share = rivals.share(random);
    int sent = 0;
    while (sent < share && !movable.isEmpty()) {
      boolean batchOnly = departures.size() >= budget(false);
      if (departures.size() >= budget(true)) {
        stayAll(StayReason.ROUND_FULL);
        return;
      }
      Option best = bestOption(rivals, batchOnly);
      if (best == null) {
        if (batchOnly) {
          stayAll(StayReason.ROUND_FULL);
        }
        return;
      }
      Map<String, Double> figures = figures(best.target(), best.candidate());
      figures.put("rivals", (double) rivals.count());
      depart(best, Departure.BALANCE, figures);
      sent++;
    }
    if (sent >= share && rivals.count() > 0) {
      stayAll(StayReason.LEFT_TO_OTHERS);
    }
  }

  /** Returns the total number of departures allowed in this round. */
  private int budget(boolean batch) {
    double usual = tunes.number(Tune.MOVES_PER_ROUND);
    double most = batch ? Math.max(usual, tunes.number(Tune.BATCH_PER_ROUND)) : usual;
    return (int) Math.min(most, situation.movesFree());
  }

  /**
   * Keeps all remaining tasks here. Those that would otherwise have migrated get the given reason.
   */
  private void stayAll(StayReason reason) {
    for (Candidate candidate : movable) {
      Stay stay = explain(candidate);
      boolean willing = stay.reason() == StayReason.ROUND_FULL;
      stays.put(candidate.id(), willing ? new Stay(reason, stay.best(), stay.figures()) : stay);
    }
  }

  private Option bestOption(HerdAvoidance rivals, boolean batchOnly) {
    NodeName drawn = rivals.draw(targets, self, random);
    Option best = null;
    for (Candidate candidate : movable) {
      Option option = paying(candidate, batchOnly, drawn);
      if (option != null && better(option, best)) {
        best = option;
      }
    }
    return best == null && drawn != null ? bestOption(HerdAvoidance.NONE, batchOnly) : best;
  }

  /** The largest net gain wins, which favors long-running, CPU-bound tasks with small images. */
  private boolean better(Option option, Option best) {
    if (best == null) {
      return true;
    }
    double difference = weighed(option) - weighed(best);
    if (Math.abs(difference) > EQUAL) {
      return difference > 0;
    }
    return option.candidate().id().compareTo(best.candidate().id()) < 0;
  }

  /**
   * Returns the net gain, with the gain scaled by the task's CPU usage: a sleeping task neither
   * benefits from a faster node nor frees capacity. Usage is relative to the busiest local task,
   * because no task gets a full core on an overloaded node. Unknown usage counts as CPU-bound.
   */
  private double weighed(Option option) {
    double busy = option.candidate().busyCores();
    double part = busy < 0 || busiest <= 0 ? 1 : Math.min(1, busy / busiest);
    return part * option.gain() - option.cost();
  }

  private Option paying(Candidate candidate, boolean batchOnly, NodeName only) {
    Option best = null;
    for (NodeState target : targetsOf(candidate)) {
      if (only != null && !only.equals(target.name())
          || batchOnly && !roomy.get(target.name())
          || !crossesDifferential(candidate, target)) {
        continue;
      }
      Option option = option(candidate, target);
      if (pays(option, margin) && (best == null || option.net() > best.net() + EQUAL)) {
        best = option;
      }
    }
    return best;
  }

  private static boolean pays(Option option, double times) {
    return option.gain() > 0 && option.gain() >= times * option.cost();
  }

  private List<NodeState> targetsOf(Candidate candidate) {
    return targets.stream().filter(target -> takes(target, candidate)).limit(TARGETS_MAX).toList();
  }

  private boolean crossesDifferential(Candidate candidate, NodeState target) {
    double after = target.loadAfter(candidate.request());
    return self.load() - after >= differential * target.unit() - EQUAL && self.load() > after;
  }

  private Option option(Candidate candidate, NodeState target) {
    double gain = candidate.remainingSeconds() * worth.gain(self, candidate, target, market);
    return new Option(candidate, target, gain, cost(candidate, target));
  }

  private void depart(Option option, String reason, Map<String, Double> figures) {
    Candidate candidate = option.candidate();
    departures.add(
        new Departure(
            candidate.id(),
            option.target().name(),
            candidate.request(),
            reason,
            option.gain(),
            option.cost(),
            Map.copyOf(figures)));
    movable.remove(candidate);
    self = self.withDeparture(candidate.request());
    targets.replaceAll(
        target ->
            target.name().equals(option.target().name())
                ? target.withArrival(candidate.request())
                : target);
    targets.sort(
        Comparator.comparingDouble((NodeState peer) -> peer.load() + peer.unit())
            .thenComparing(NodeState::name));
  }

  private Stay explain(Candidate candidate) {
    List<NodeState> allowed = targetsOf(candidate);
    if (allowed.isEmpty()) {
      return candidate.nowhere(targets);
    }
    NodeState least = allowed.getFirst();
    Option best = null;
    for (NodeState target : allowed) {
      if (crossesDifferential(candidate, target)) {
        Option option = option(candidate, target);
        best = best == null || option.net() > best.net() ? option : best;
      }
    }
    if (best == null) {
      return stay(StayReason.BELOW_DIFFERENTIAL, candidate, least);
    }
    StayReason reason =
        pays(best, margin)
            ? StayReason.ROUND_FULL
            : pays(best, tunes.number(Tune.COST_MARGIN))
                ? StayReason.CAUTIOUS
                : StayReason.GAIN_TOO_SMALL;
    return stay(reason, candidate, best.target());
  }

  private Stay stay(StayReason reason, Candidate candidate, NodeState target) {
    return new Stay(reason, target.name(), Map.copyOf(figures(target, candidate)));
  }

  private Map<String, Double> figures(NodeState target, Candidate candidate) {
    Option option = option(candidate, target);
    Map<String, Double> figures = new HashMap<>();
    figures.put("load_here", self.load());
    figures.put("load_there", target.load());
    figures.put("load_there_after", target.loadAfter(candidate.request()));
    figures.put("age_there_seconds", target.ageMillis() / 1_000.0);
    figures.put("differential", differential * target.unit());
    figures.put("gain_seconds", option.gain());
    figures.put("cost_seconds", option.cost());
    figures.put("margin", margin);
    figures.put("image_mb", candidate.imageMb());
    figures.put("dirty_mb", candidate.dirtyMb());
    figures.put("resident_seconds", candidate.remainingSeconds());
    return figures;
  }
}
