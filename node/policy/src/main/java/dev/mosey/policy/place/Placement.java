package dev.mosey.policy.place;

import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.balance.PricingContext;
import dev.mosey.policy.eligibility.Eligibility;
import dev.mosey.policy.eligibility.Eligibility.Check;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.NodeRequest;
import dev.mosey.protocol.job.NodeShare;
import dev.mosey.protocol.job.Resources;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiPredicate;
import java.util.function.ToIntFunction;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;

/**
 * Matches a home's queue heads with the capacity that hosts have offered. A single task goes to the
 * host with the lowest price, where it should finish soonest. Ties go to the least loaded host,
 * then to the home, which needs no lease or transfer, then to a random host. Immediate tasks, which
 * start regardless of load, rotate among equal hosts. An array's tasks are distributed in one step,
 * in proportion to capacity. Tasks that are {@linkplain HostRanking#packs packed} instead fill the
 * best hosts in turn, and ties go to the fullest host.
 */
public final class Placement {
  private final BalancePolicy policy;
  private final NodeName home;
  private final int lookAhead;
  private final RandomGenerator random;
  private final ReservationRequests reservationRequests;
  private final BiPredicate<JobSpec, NodeName> isWarm;
  private final Map<NodeName, Integer> recentPlacements;
  private final Map<NodeName, OfferedCapacity> capacities = new LinkedHashMap<>();
  private final List<Assignment> assignments = new ArrayList<>();
  private final List<QueueHead> blockedHeads = new ArrayList<>();

  private Placement(
      BalancePolicy policy,
      NodeName home,
      List<OfferedCapacity> capacities,
      int lookAhead,
      RandomGenerator random,
      ReservationRequests reservationRequests,
      Map<NodeName, Integer> recentPlacements,
      BiPredicate<JobSpec, NodeName> isWarm) {
    this.isWarm = isWarm;
    this.policy = policy;
    this.home = home;
    this.lookAhead = lookAhead;
    this.random = random;
    this.reservationRequests = reservationRequests;
    this.recentPlacements = new HashMap<>(recentPlacements);
    capacities.forEach(capacity -> this.capacities.put(capacity.state().name(), capacity));
  }

  /**
   * The result of one matching round.
   *
   * @param assignments the assignments to send to the home, in queue order
   * @param blockedHeads the heads that currently fit nowhere, in order; heads beyond the look-ahead
   *     were not tried
   */
  public record Matches(List<Assignment> assignments, List<QueueHead> blockedHeads) {}

  /**
   * Runs one matching round without reservations.
   *
   * @param policy the policy that prices the hosts
   * @param home the node that owns the queue
   * @param heads the queue heads, in order
   * @param capacities the capacity of each open, reachable host. Include full hosts, because a task
   *     that failed elsewhere waits for them.
   * @param lookAhead the number of heads to try after the first blocked one, which lets smaller
   *     jobs start and bounds the work per round
   * @param random used to break ties
   */
  public static Matches match(
      BalancePolicy policy,
      NodeName home,
      List<QueueHead> heads,
      List<OfferedCapacity> capacities,
      int lookAhead,
      RandomGenerator random) {
    return match(
        policy,
        home,
        heads,
        capacities,
        lookAhead,
        random,
        /* reservationRequests= */ null,
        /* recentPlacements= */ Map.of(),
        (spec, host) -> false);
  }

  /**
   * Runs one matching round in which later jobs do not delay the first blocked job.
   *
   * @param reservationRequests the home's reservation requests; null lets smaller jobs use all free
   *     capacity
   * @param recentPlacements the recent immediate placements by host, used to rotate among equal
   *     hosts
   */
  public static Matches match(
      BalancePolicy policy,
      NodeName home,
      List<QueueHead> heads,
      List<OfferedCapacity> capacities,
      int lookAhead,
      RandomGenerator random,
      ReservationRequests reservationRequests,
      Map<NodeName, Integer> recentPlacements,
      BiPredicate<JobSpec, NodeName> isWarm) {
    Placement round =
        new Placement(
            policy,
            home,
            capacities,
            lookAhead,
            random,
            reservationRequests,
            recentPlacements,
            isWarm);
    round.run(heads);
    return new Matches(List.copyOf(round.assignments), List.copyOf(round.blockedHeads));
  }

  private void run(List<QueueHead> heads) {
    int lookedAhead = 0;
    for (QueueHead head : heads) {
      if (!blockedHeads.isEmpty() && lookedAhead++ >= lookAhead) {
        return;
      }
      if (!place(head)) {
        if (blockedHeads.isEmpty() && reservationRequests != null) {
          // Reserve locally, because the host receives the request only after this round.
          reservationRequests
              .initialShares(home, head, List.copyOf(capacities.values()))
              .forEach((host, share) ->
                  capacities.put(host, capacities.get(host).withReservationFor(head, share)));
        }
        blockedHeads.add(head);
      }
    }
  }

  /** Places the head's eligible tasks and returns true if all of them were placed. */
  private boolean place(QueueHead head) {
    Resources request = head.spec().resources();
    int listedCount = head.tasks().stream().mapToInt(Run::size).sum();
    int taskCount = Math.min(head.count(), listedCount);
    if (head.spec().options().isMultiNode()) {
      return IntStream.range(0, taskCount).allMatch(offset -> placeOnSeveralNodes(head, offset));
    }
    if (ignoresLoad(head)) {
      // Immediate tasks join an exclusive task only as a last resort: waiting would deadlock a job
      // that calls mosrun on its only node.
      return spread(
                  head,
                  0,
                  taskCount,
                  capacity -> capacity.state().runsExclusiveTask() ? 0 : taskCount)
              == taskCount
          || spread(head, 0, taskCount, capacity -> taskCount) == taskCount;
    }
    int placedCount =
        spread(head, 0, taskCount, capacity -> capacity.fitCount(head.id(), head.spec()));
    // A failure limit cancels only the tasks that the home still has.
    if (placedCount < taskCount && head.spec().options().failuresMax() == 0) {
      placedCount +=
          spread(
              head,
              placedCount,
              taskCount - placedCount,
              capacity -> capacity.prefetchCount(request));
    }
    return placedCount == taskCount;
  }

  /** Places one task on all its nodes, or returns false. */
  private boolean placeOnSeveralNodes(QueueHead head, int offset) {
    JobSpec smallest = NodeRequest.smallestShare(head.spec());
    List<NodeState> hosts =
        capacities.values().stream()
            .filter(capacity -> capacity.fitCount(head.id(), smallest) > 0)
            .map(OfferedCapacity::state)
            .toList();
    if (hosts.size() < head.spec().options().nodeCount()) {
      return false;
    }
    NodeSets sets = new NodeSets(head.spec());
    List<OfferedCapacity> ranked =
        HostRanking.rank(
                policy, home, hosts, sets.evenShare().resources(), head.id().number(), random)
            .stream()
            .map(capacities::get)
            .toList();
    // The command runs on the first node, and its files are fastest on the home.
    List<OfferedCapacity> chosen =
        sets.onFreeHosts(head.id(), head.eligibility(), ranked).stream()
            .map(share -> share.host().node())
            .sorted(
                Comparator.comparing((NodeName name) -> !name.equals(home))
                    .thenComparing(Comparator.naturalOrder()))
            .map(capacities::get)
            .toList();
    List<NodeShare> shares = sets.onFreeHosts(head.id(), head.eligibility(), chosen);
    if (shares.isEmpty()) {
      return false;
    }
    assignments.add(
        new Assignment(
            head.id().number(),
            takeTasks(skipTasks(head.tasks(), offset), 1),
            shares.getFirst().host(),
            shares));
    for (NodeShare share : shares) {
      JobSpec spec = smallest.toBuilder().resources(share.resources()).build();
      capacities.compute(
          share.host().node(), (_, capacity) -> capacity.afterPlacing(head.id(), spec, 1));
    }
    return true;
  }

  /**
   * True if the head starts without free capacity, which exclusive and multi-node tasks never do.
   */
  static boolean ignoresLoad(QueueHead head) {
    return head.runsNow()
        && !head.spec().resources().exclusive()
        && !head.spec().options().isMultiNode();
  }

  /**
   * Places up to {@code taskCount} tasks, skipping the first {@code offset}, and returns the number
   * placed.
   */
  private int spread(
      QueueHead head, int offset, int taskCount, ToIntFunction<OfferedCapacity> hostLimit) {
    Map<NodeName, Integer> fitCounts = new LinkedHashMap<>();
    Set<NodeName> avoidedHosts = hostsToAvoid(head);
    // The offers decide whether cores and memory suffice, and immediate tasks oversubscribe them.
    Eligibility eligibility = head.eligibility().without(Check.SIZE);
    int totalFitCount = 0;
    for (OfferedCapacity capacity : capacities.values()) {
      NodeName name = capacity.state().name();
      int fitCount = avoidedHosts.contains(name) ? 0 : hostLimit.applyAsInt(capacity);
      if (fitCount > 0 && eligibility.allows(capacity.state())) {
        fitCounts.put(name, fitCount);
        totalFitCount = (int) Math.min(Integer.MAX_VALUE, (long) totalFitCount + fitCount);
      }
    }
    int placedCount = Math.min(taskCount, totalFitCount);
    if (placedCount > 0) {
      List<Run> ranges = skipTasks(head.tasks(), offset);
      for (Map.Entry<NodeName, Integer> share :
          divideTasks(head, fitCounts, totalFitCount, placedCount).entrySet()) {
        int count = share.getValue();
        if (head.runsNow()) {
          recentPlacements.merge(share.getKey(), count, Integer::sum);
        }
        OfferedCapacity capacity = capacities.get(share.getKey());
        assignments.add(
            new Assignment(head.id().number(), takeTasks(ranges, count), capacity.state().host()));
        ranges = skipTasks(ranges, count);
        capacities.put(share.getKey(), capacity.afterPlacing(head.id(), head.spec(), count));
      }
    }
    return placedCount;
  }

  /**
   * Returns the hosts to avoid because the job failed there, or none if no other host is eligible.
   */
  private Set<NodeName> hostsToAvoid(QueueHead head) {
    if (head.failedNodes().isEmpty() || head.runsNow()) {
      return Set.of();
    }
    boolean hasAlternative =
        capacities.values().stream().map(OfferedCapacity::state).anyMatch(head::prefers);
    return hasAlternative ? head.failedNodes() : Set.of();
  }

  /** Packs the tasks, or divides them in proportion to how many fit. Omits hosts that get none. */
  private Map<NodeName, Integer> divideTasks(
      QueueHead head, Map<NodeName, Integer> fitCounts, int totalFitCount, int taskCount) {
    if (taskCount == 1) {
      return Map.of(rankHosts(head, fitCounts).getFirst(), 1);
    }
    Optional<Map<NodeName, Integer>> packedShares =
        taskCount < totalFitCount && isPacked(head)
            ? fillBestHosts(head, fitCounts, taskCount)
            : Optional.empty();
    if (packedShares.isPresent()) {
      return packedShares.get();
    }
    Map<NodeName, Integer> shares = new TreeMap<>();
    int assignedCount = 0;
    for (Map.Entry<NodeName, Integer> entry : fitCounts.entrySet()) {
      int baseShare = (int) ((long) taskCount * entry.getValue() / totalFitCount);
      shares.put(entry.getKey(), baseShare);
      assignedCount += baseShare;
    }
    // Distribute the leftover tasks by largest remainder, breaking ties by host rank.
    List<NodeName> rankedHosts = rankHosts(head, fitCounts);
    rankedHosts.sort(
        Comparator.comparingLong(
            name -> -((long) taskCount * fitCounts.get(name) % totalFitCount)));
    for (NodeName name : rankedHosts) {
      if (assignedCount < taskCount && shares.get(name) < fitCounts.get(name)) {
        shares.merge(name, 1, Integer::sum);
        assignedCount++;
      }
    }
    shares.values().removeIf(count -> count == 0);
    return shares;
  }

  /** Fills hosts in rank order. Returns empty if the tasks would then compete for CPU or memory. */
  private Optional<Map<NodeName, Integer>> fillBestHosts(
      QueueHead head, Map<NodeName, Integer> fitCounts, int taskCount) {
    PricingContext pricing = PricingContext.of(statesOf(fitCounts.keySet()));
    Map<NodeName, Integer> shares = new LinkedHashMap<>();
    int remaining = taskCount;
    for (NodeName name : rankHosts(head, fitCounts)) {
      int share =
          HostRanking.countAtSamePrice(
              policy,
              capacities.get(name).state(),
              head.spec().resources(),
              Math.min(fitCounts.get(name), remaining),
              pricing);
      shares.put(name, share);
      remaining -= share;
      if (remaining == 0) {
        return Optional.of(shares);
      }
    }
    return Optional.empty();
  }

  private List<NodeState> statesOf(Set<NodeName> hosts) {
    return hosts.stream().map(name -> capacities.get(name).state()).toList();
  }

  private boolean isPacked(QueueHead head) {
    return !head.runsNow()
        && HostRanking.packs(
            policy,
            head.spec().resources(),
            capacities.values().stream().map(OfferedCapacity::state));
  }

  /** Ranks the hosts for one more task, best first. */
  private List<NodeName> rankHosts(QueueHead head, Map<NodeName, Integer> fitCounts) {
    return HostRanking.rank(
        policy,
        home,
        statesOf(fitCounts.keySet()),
        head.spec().resources(),
        isPacked(head),
        head.id().number() + head.tasks().getFirst().from(),
        head.runsNow() ? recentPlacements : Map.of(),
        host -> isWarm.test(head.spec(), host),
        random);
  }

  private static List<Run> takeTasks(List<Run> ranges, int count) {
    List<Run> result = new ArrayList<>();
    int remaining = count;
    for (Run range : ranges) {
      if (remaining > 0) {
        int takenCount = Math.min(remaining, range.size());
        result.add(new Run(range.from(), range.from() + takenCount - 1));
        remaining -= takenCount;
      }
    }
    return result;
  }

  private static List<Run> skipTasks(List<Run> ranges, int count) {
    List<Run> remainingRanges = new ArrayList<>();
    int toSkip = count;
    for (Run range : ranges) {
      int skippedCount = Math.min(toSkip, range.size());
      toSkip -= skippedCount;
      if (skippedCount < range.size()) {
        remainingRanges.add(new Run(range.from() + skippedCount, range.to()));
      }
    }
    return remainingRanges;
  }
}
