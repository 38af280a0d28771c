package dev.mosey.policy.home;

import static dev.mosey.policy.place.PlacementFixtures.onlyHost;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.balance.ThresholdPolicy;
import dev.mosey.policy.gossip.UsageTable;
import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.policy.load.LoadReportBuilder;
import dev.mosey.policy.place.BackfillReservation;
import dev.mosey.policy.place.FreeCapacity;
import dev.mosey.policy.place.HomeFairShare;
import dev.mosey.policy.place.HomeFairShare.Allocation;
import dev.mosey.policy.place.HomeFairShare.Claim;
import dev.mosey.policy.place.HomeFairShare.Share;
import dev.mosey.policy.place.NextJobSelector;
import dev.mosey.policy.place.OfferRecipients;
import dev.mosey.policy.place.OfferedCapacity;
import dev.mosey.policy.place.Placement;
import dev.mosey.policy.place.ReservationRequests;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import dev.mosey.protocol.wire.KeptRoom;
import dev.mosey.protocol.wire.NextJob;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.RoomWish;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Simulates an oversubscribed cluster, in which every node is both a home and a host, and checks
 * the share that each user receives over time.
 */
class ClusterFairShareTest {
  private static final BalancePolicy POLICY = new ThresholdPolicy(Tunes.DEFAULTS);
  private static final int SLOTS = 4;
  private static final long SECOND = 1_000;
  private static final long DEFAULT_TASK_MILLIS = 5 * SECOND;

  private final SplittableRandom random = new SplittableRandom(1);
  private final List<Node> nodes = new ArrayList<>();
  private final Map<String, Integer> startCountsByUser = new HashMap<>();
  private final Map<JobId, Long> firstStartMillis = new HashMap<>();
  private final Map<String, Long> taskMillisByUser = new HashMap<>();
  private long nowMillis = 1_000_000;

  private record Guest(ProcessId id, int incarnation, JobSpec spec, long finishMillis) {}

  private final class Node {
    private final HostId id;
    private final HomeMachine home;
    private final UsageTable usageTable;
    private final ReservationRequests reservationRequests = new ReservationRequests();
    private NodeName reservedHost;
    private final BackfillReservation reservation = new BackfillReservation(10 * SECOND);
    private final List<Guest> guests = new ArrayList<>();
    private Set<NodeName> offerRecipients = Set.of();
    private Map<NodeName, Share> offers = Map.of();
    private final HomeFairShare fairShare;
    private final NextJobSelector nextJobSelector = new NextJobSelector();
    private final Map<NodeName, Long> placementsByHome = new HashMap<>();
    private long reportSeq;

    private Node(String name) {
      id = new HostId(NodeName.of(name), 1);
      Books books = new Books(id.node(), BooksLimits.DEFAULTS);
      home = new HomeMachine(books, HomeMachineFixture.LEASE_RULES, SafetyRules.SAFE, now());
      usageTable = new UsageTable(id);
      fairShare = new HomeFairShare(id.node(), reservation);
      execute(new BooksCommand.Open(id, "store", false));
    }

    private BooksReply execute(BooksCommand command) {
      return home.processBatch(List.of(command), now()).replies().getFirst();
    }

    private JobId submit(JobFixtures job) {
      BooksCommand.Submit submit = new BooksCommand.Submit(null, job.spec(), false);
      return ((BooksReply.Accepted) execute(submit)).id();
    }

    private List<QueueHead> heads() {
      return home.view().heads(64, usageTable.remoteUsage(), now());
    }

    private Resources free() {
      Resources free = Resources.of(SLOTS, 16_000);
      for (Guest guest : guests) {
        free = free.minus(guest.spec().resources());
      }
      return free;
    }

    private LoadReport report() {
      List<QueueHead> heads = heads();
      return new LoadReportBuilder(id)
          .seq(++reportSeq)
          .load(guests.size() / (double) SLOTS)
          .cores(SLOTS)
          .slots(SLOTS)
          .running(guests.size())
          .free(free())
          .pressure(-1, -1, -1)
          .queue(
              home.books().waitingTasks(),
              heads.isEmpty() ? 0 : heads.getFirst().priority(),
              heads.isEmpty() ? 0 : now().epochMillis() - heads.getFirst().sinceMillis())
          .build();
    }

    /** Returns the capacity that this host currently offers to the given home. */
    private OfferedCapacity offerFor(Node recipient) {
      NodeState state = NodeState.of(report(), 60 * SECOND);
      Share share = offers.getOrDefault(recipient.id.node(), Allocation.CLOSED.defaultShare());
      int slots = Math.min(share.slots(), SLOTS - guests.size());
      KeptRoom reservedCapacity = share.reservation();
      if (reservedCapacity
          != null) { // A real host refuses tasks that arrive after its slots have filled.
        int remainingSlots = Math.min(reservedCapacity.slots(), SLOTS - guests.size());
        reservedCapacity =
            new KeptRoom(
                reservedCapacity.job(),
                reservedCapacity.waitedMillis(),
                free(),
                remainingSlots,
                reservedCapacity.startsInMillis());
      }
      return new OfferedCapacity(state, slots, share.free().least(free()), 0, reservedCapacity);
    }

    private void updateOffers(List<LoadReport> loadReports) {
      List<Claim> claims = new ArrayList<>();
      for (LoadReport report : loadReports) {
        NodeName name = report.host().node();
        NextJob next = usageTable.snapshot().nextJob(report);
        if (next != null) {
          claims.add(
              new Claim(name, next, report.waiting(), placementsByHome.getOrDefault(name, 0L)));
        }
      }
      FreeCapacity free = new FreeCapacity(SLOTS - guests.size(), free(), 0);
      Allocation allocation =
          fairShare.allocate(free, List::of, claims, usageTable.snapshot(), nowMillis);
      List<NodeName> peers =
          nodes.stream().filter(node -> node != this).map(node -> node.id.node()).toList();
      offers = OfferRecipients.choose(id.node(), allocation, peers, offerRecipients, 4, random);
      offerRecipients = new HashSet<>(offers.keySet());
    }
  }

  private ClockReading now() {
    return new ClockReading(nowMillis + 1_000_000_000, nowMillis);
  }

  private Node node(NodeName name) {
    return nodes.stream().filter(node -> node.id.node().equals(name)).findFirst().orElseThrow();
  }

  /**
   * Advances one second: hosts report exits, homes gossip usage, and free capacity is offered and
   * filled.
   */
  private void advanceOneSecond() {
    nowMillis += SECOND;
    for (Node host : nodes) {
      for (Node home : nodes) {
        Report.Guest[] guests =
            host.guests.stream()
                .filter(guest -> guest.id().home().equals(home.id.node()))
                .map(this::reportEntry)
                .toArray(Report.Guest[]::new);
        Report report = new Report(host.id, ++host.reportSeq, null, List.of(guests));
        home.execute(new BooksCommand.HostReport(report));
      }
      host.guests.removeIf(guest -> guest.finishMillis() <= nowMillis);
    }
    for (Node node : nodes) {
      node.usageTable.updateLocalUsage(node.home.view().fairShareWeights(32, now()), Map.of());
      node.usageTable.updateLocalNextJob(node.nextJobSelector.select(node.heads()));
      nodes.forEach(other -> node.usageTable.window(random).forEach(other.usageTable::merge));
    }
    List<LoadReport> reports = nodes.stream().map(Node::report).toList();
    nodes.forEach(host -> host.updateOffers(reports));
    nodes.forEach(this::place);
    nodes.forEach(host -> host.updateOffers(reports));
  }

  private Report.Guest reportEntry(Guest guest) {
    boolean isFinished = guest.finishMillis() <= nowMillis;
    return Report.Guest.of(
        guest.id(),
        guest.incarnation(),
        isFinished ? HomeMachineFixture.exited(0) : HomeMachineFixture.running());
  }

  private void place(Node home) {
    NodeName name = home.id.node();
    List<OfferedCapacity> capacities = nodes.stream().map(host -> host.offerFor(home)).toList();
    Placement.Matches matches =
        Placement.match(
            POLICY,
            name,
            home.heads(),
            capacities,
            64,
            random,
            home.reservationRequests,
            Map.of(),
            (_, _) -> false);
    home.nextJobSelector.recordAssignments(home.heads(), matches.assignments());
    BooksReply.Placed reply =
        (BooksReply.Placed) home.execute(new BooksCommand.Place(matches.assignments()));
    reply.assignments().forEach(assignment -> startTasks(home, assignment));
    ReservationRequests.Request request =
        home.reservationRequests.nextRequest(name, matches.blockedHeads(), capacities).orElse(null);
    if (home.reservedHost != null
        && (request == null || !onlyHost(request).equals(home.reservedHost))) {
      node(home.reservedHost).reservation.setRequest(name, null, nowMillis);
    }
    home.reservedHost = request == null ? null : onlyHost(request);
    if (request != null) {
      QueueHead head = request.head();
      long waitedMillis = now().epochMillis() - head.sinceMillis();
      RoomWish message =
          new RoomWish(
              head.id(),
              head.spec().resources(),
              head.priority(),
              waitedMillis,
              head.spec().user());
      node(onlyHost(request)).reservation.setRequest(name, message, nowMillis);
    }
  }

  private void startTasks(Node home, Assignment assignment) {
    Job job = home.home.books().job(assignment.job());
    Node host = node(assignment.host().node());
    for (Run range : assignment.tasks()) {
      for (int position = range.from(); position <= range.to(); position++) {
        int index = job.spec().array() == null ? ProcessId.SINGLE : position + 1;
        ProcessId id = new ProcessId(home.id.node(), job.number(), index);
        int incarnation = job.taskState(position).incarnation();
        long durationMillis = taskMillisByUser.getOrDefault(job.spec().user(), DEFAULT_TASK_MILLIS);
        host.guests.add(new Guest(id, incarnation, job.spec(), nowMillis + durationMillis));
        host.placementsByHome.merge(home.id.node(), 1L, Long::sum);
        startCountsByUser.merge(job.spec().user(), 1, Integer::sum);
        firstStartMillis.putIfAbsent(new JobId(home.id.node(), job.number()), nowMillis);
      }
    }
    assertThat(host.guests).as("no host exceeds its capacity").hasSizeLessThanOrEqualTo(4);
    assertThat(host.free().cores()).isNotNegative();
  }

  private int startCount(String user) {
    return startCountsByUser.getOrDefault(user, 0);
  }

  @Test
  void twoUsersShareClusterAndLargeJobIsNotStarved() {
    Stream.of("alpha", "beta", "gamma").map(Node::new).forEach(nodes::add);
    Node alpha = nodes.getFirst();
    alpha.submit(JobFixtures.job().user("ann").array("1-300"));
    nodes.get(1).submit(JobFixtures.job().user("ann").array("1-300"));
    for (int i = 0; i < 20; i++) {
      advanceOneSecond();
    }
    int annHeadStart = startCount("ann");
    assertThat(annHeadStart).as("no competing user").isEqualTo(4 * nodes.size() * SLOTS);
    long startMillis = nowMillis;
    alpha.submit(JobFixtures.job().user("bob").array("1-100"));
    JobFixtures wholeNodeJob = JobFixtures.job().user("bob").resources(Resources.of(SLOTS, 0));
    JobId largeJobId = nodes.getLast().submit(wholeNodeJob);
    int maxLead = 0;
    while (startCount("bob") <= 100) {
      advanceOneSecond();
      maxLead = Math.max(maxLead, Math.abs(startCount("ann") - annHeadStart - startCount("bob")));
      assertThat(nowMillis - startMillis).as("no user is starved").isLessThan(100 * SECOND);
    }
    assertThat(maxLead)
        .as("Bob's lead compensates for Ann's head start")
        .isBetween(annHeadStart / 2, annHeadStart + nodes.size() * SLOTS);
    assertThat(firstStartMillis.get(largeJobId) - startMillis)
        .isLessThanOrEqualTo(2 * DEFAULT_TASK_MILLIS);
  }

  /** Submits more tasks of the given duration than the cluster can run. */
  private void submitBacklog(int node, String user, int seconds, Resources taskResources) {
    taskMillisByUser.put(user, seconds * SECOND);
    nodes.get(node).submit(JobFixtures.job().user(user).array("1-9000").resources(taskResources));
  }

  private void createCluster(int size) {
    IntStream.range(0, size).mapToObj(i -> new Node("pc" + i)).forEach(nodes::add);
  }

  /**
   * Runs for five minutes and asserts that every user received over 90% of an equal share of the
   * slots.
   */
  private void assertEqualShares(int slots) {
    int seconds = 300;
    IntStream.range(0, seconds).forEach(i -> advanceOneSecond());
    double share = (double) slots * seconds * SECOND / taskMillisByUser.size();
    Map<String, Double> fractionsByUser = new TreeMap<>();
    taskMillisByUser.forEach((user, durationMillis) ->
        fractionsByUser.put(user, startCount(user) * durationMillis / share));
    assertThat(fractionsByUser.values())
        .as("%s", fractionsByUser)
        .allMatch(fraction -> fraction > 0.9);
  }

  @Test
  void usersOnSeparateHomesGetEqualSharesForAnyTaskLength() {
    createCluster(8);
    IntStream.range(0, 8).forEach(i -> submitBacklog(i, "user" + i, 1 + i / 2, Resources.NONE));
    assertEqualShares(8 * SLOTS);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 4})
  void submittingFromManyHomesDoesNotIncreaseShare(int cores) {
    createCluster(5);
    Resources taskResources = Resources.of(cores, 100);
    IntStream.range(0, 3).forEach(i -> submitBacklog(i, "ann", 5, taskResources));
    submitBacklog(3, "bob", 3, taskResources);
    submitBacklog(3, "cy", 4, taskResources);
    assertEqualShares(5 * SLOTS / cores);
  }

  @Test
  void unschedulableJobDoesNotAffectShares() {
    createCluster(3);
    Resources gpu = Resources.of(Map.of("gpu", 1.0));
    nodes.get(0).submit(JobFixtures.job().user("cy").resources(gpu));
    nodes.get(2).submit(JobFixtures.job().user("di").array("1-100").resources(gpu));
    submitBacklog(0, "ann", 5, Resources.NONE);
    submitBacklog(1, "bob", 3, Resources.NONE);
    assertEqualShares(3 * SLOTS);
  }
}
