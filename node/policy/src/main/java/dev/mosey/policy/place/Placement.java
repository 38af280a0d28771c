package dev.mosey.policy.place;

import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.home.Assignment;
import dev.mosey.policy.home.QueueHead;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiPredicate;
import java.util.function.ToIntFunction;
import java.util.random.RandomGenerator;

/**
 * Matches a home's queue heads with the capacity that hosts have offered. A single task goes to the
 * host with the lowest price, where it should finish soonest. Ties go to the least loaded host,
 * then to the home, which needs no lease or transfer, then to a random host. Immediate tasks, which
 * start regardless of load, rotate among equal hosts. An array's tasks are distributed in one step,
 * in proportion to capacity.
 */
public final class Placement {
  private final BalancePolicy policy;
  private final NodeName home;
  private final int lookAhead;
  private final RandomGenerator random;
  private final ReservationRequests wishes;
  private final BiPredicate<JobSpec, NodeName> isWarm;
  private final Map<NodeName, Integer> given;
  private final Map<NodeName, OfferedCapacity> rooms = new LinkedHashMap<>();
  private final List<Assignment> assignments = new ArrayList<>();
  private final List<QueueHead> blocked = new ArrayList<>();

  private Placement(
      BalancePolicy policy,
      NodeName home,
      List<OfferedCapacity> rooms,
      int lookAhead,
      RandomGenerator random,
      ReservationRequests wishes,
      Map<NodeName, Integer> given,
      BiPredicate<JobSpec, NodeName> isWarm) {
    this.isWarm = isWarm;
    this.policy = policy;
    this.home = home;
    this.lookAhead = lookAhead;
    this.random = random;
    this.wishes = wishes;
    this.given = new HashMap<>(given);
    rooms.forEach(room -> this.rooms.put(room.state().name(), room));
  }

  /**
   * The result of one matching round.
   *
   * @param assignments the assignments to send to the home, in queue order
   * @param blocked the heads that currently fit nowhere, in order; heads beyond the look-ahead were
   *     not tried
   */
  public record Matches(List<Assignment> assignments, List<QueueHead> blocked) {}

  /**
   * Runs one matching round without reservations.
   *
   * @param policy the policy that prices the hosts
   * @param home the node that owns the queue
   * @param heads the queue heads, in order
   * @param rooms the capacity of each open, reachable host. Include full hosts, because a task that
   *     failed elsewhere waits for them.
   * @param lookAhead the number of heads to try after the first blocked one, which lets smaller
   *     jobs start and bounds the work per round
   * @param random used to break ties
   */
  public static Matches match(
      BalancePolicy policy,
      NodeName home,
      List<QueueHead> heads,
      List<OfferedCapacity> rooms,
      int lookAhead,
      RandomGenerator random) {
    return match(
        policy, home, heads, rooms, lookAhead, random, null, Map.of(), (job, host) -> false);
  }

  /**
   * Runs one matching round in which later jobs do not delay the first blocked job.
   *
   * @param wishes the home's reservation requests; null lets smaller jobs use all free capacity
   * @param given the recent immediate placements by host, used to rotate among equal hosts
   */
  public static Matches match(
      BalancePolicy policy,
      NodeName home,
      List<QueueHead> heads,
      List<OfferedCapacity> rooms,
      int lookAhead,
      RandomGenerator random,
      ReservationRequests wishes,
      Map<NodeName, Integer> given,
      BiPredicate<JobSpec, NodeName> isWarm) {
    Placement round = new Placement(policy, home, rooms, lookAhead, random, wishes, given, isWarm);
    round.run(heads);
    return new Matches(List.copyOf(round.assignments), List.copyOf(round.blocked));
  }

  private void run(List<QueueHead> heads) {
    int behind = 0;
    for (QueueHead head : heads) {
      if (!blocked.isEmpty() && behind++ >= lookAhead) {
        return;
      }
      if (!place(head)) {
        if (blocked.isEmpty() && wishes != null) {
          // Reserve locally, because the host receives the request only after this round.
          wishes
              .firstHost(home, head, List.copyOf(rooms.values()))
              .ifPresent(room -> rooms.put(room.state().name(), room.keeping(head)));
        }
        blocked.add(head);
      }
    }
  }

  /** Places the head's eligible tasks and returns true if all of them were placed. */
  private boolean place(QueueHead head) {
    Resources request = head.spec().resources();
    int listed = head.tasks().stream().mapToInt(Run::size).sum();
    int tasks = Math.min(head.count(), listed);
    if (head.now()) {
      // Immediate tasks ignore load, but still need a host that can run them.
      return spread(
              head,
              0,
              tasks,
              room -> lacks(room, request) || room.state().hostsNothing() ? 0 : tasks)
          == tasks;
    }
    int placed = spread(head, 0, tasks, room -> room.fits(head.id(), head.spec()));
    if (placed < tasks) {
      placed += spread(head, placed, tasks - placed, room -> room.fitsAhead(request));
    }
    return placed == tasks;
  }

  private static boolean lacks(OfferedCapacity room, Resources request) {
    return request.lackedBy(room.state().has()) != null;
  }

  /**
   * Places up to {@code tasks} tasks, skipping the first {@code done}, and returns the number
   * placed.
   */
  private int spread(QueueHead head, int done, int tasks, ToIntFunction<OfferedCapacity> most) {
    Map<NodeName, Integer> fits = new LinkedHashMap<>();
    Set<NodeName> shunned = shunned(head);
    int room = 0;
    for (OfferedCapacity one : rooms.values()) {
      NodeName name = one.state().name();
      boolean allowed =
          head.spec().mayRunOn(name) && !head.avoids(one.state()) && !shunned.contains(name);
      int here = allowed ? most.applyAsInt(one) : 0;
      if (here > 0) {
        fits.put(name, here);
        room = (int) Math.min(Integer.MAX_VALUE, (long) room + here);
      }
    }
    int placed = Math.min(tasks, room);
    if (placed > 0) {
      List<Run> runs = behind(head.tasks(), done);
      for (Map.Entry<NodeName, Integer> share : shares(head, fits, room, placed).entrySet()) {
        int count = share.getValue();
        if (head.now()) {
          given.merge(share.getKey(), count, Integer::sum);
        }
        OfferedCapacity host = rooms.get(share.getKey());
        assignments.add(
            new Assignment(head.id().number(), first(runs, count), host.state().host()));
        runs = behind(runs, count);
        rooms.put(share.getKey(), host.with(head.id(), head.spec(), count));
      }
    }
    return placed;
  }

  /**
   * Returns the hosts to avoid because the job failed there, or none if no other host is eligible.
   */
  private Set<NodeName> shunned(QueueHead head) {
    if (head.shun().isEmpty() || head.now()) {
      return Set.of();
    }
    boolean other =
        rooms.keySet().stream()
            .anyMatch(
                name ->
                    head.spec().mayRunOn(name)
                        && !lacks(rooms.get(name), head.spec().resources())
                        && !head.avoids(rooms.get(name).state())
                        && !head.shun().contains(name));
    return other ? head.shun() : Set.of();
  }

  /** Divides the tasks among the hosts in proportion to how many fit. Omits hosts that get none. */
  private Map<NodeName, Integer> shares(
      QueueHead head, Map<NodeName, Integer> fits, int room, int tasks) {
    if (tasks == 1) {
      return Map.of(order(head, fits).getFirst(), 1);
    }
    Map<NodeName, Integer> shares = new TreeMap<>();
    int given = 0;
    for (Map.Entry<NodeName, Integer> fit : fits.entrySet()) {
      int whole = (int) ((long) tasks * fit.getValue() / room);
      shares.put(fit.getKey(), whole);
      given += whole;
    }
    // Distribute the leftover tasks by largest remainder, breaking ties by host rank.
    List<NodeName> rest = order(head, fits);
    rest.sort(Comparator.comparingLong(name -> -((long) tasks * fits.get(name) % room)));
    for (NodeName name : rest) {
      if (given < tasks && shares.get(name) < fits.get(name)) {
        shares.merge(name, 1, Integer::sum);
        given++;
      }
    }
    shares.values().removeIf(count -> count == 0);
    return shares;
  }

  /** Ranks the hosts for one more task, best first. */
  private List<NodeName> order(QueueHead head, Map<NodeName, Integer> fits) {
    List<NodeState> states = fits.keySet().stream().map(name -> rooms.get(name).state()).toList();
    return HostRanking.of(
        policy,
        home,
        states,
        head.spec().resources(),
        head.id().number(),
        head.now() ? given : Map.of(),
        host -> isWarm.test(head.spec(), host),
        random);
  }

  private static List<Run> first(List<Run> runs, int count) {
    List<Run> taken = new ArrayList<>();
    int left = count;
    for (Run run : runs) {
      if (left > 0) {
        int here = Math.min(left, run.size());
        taken.add(new Run(run.from(), run.from() + here - 1));
        left -= here;
      }
    }
    return taken;
  }

  private static List<Run> behind(List<Run> runs, int count) {
    List<Run> rest = new ArrayList<>();
    int skip = count;
    for (Run run : runs) {
      int here = Math.min(skip, run.size());
      skip -= here;
      if (here < run.size()) {
        rest.add(new Run(run.from() + here, run.to()));
      }
    }
    return rest;
  }
}
