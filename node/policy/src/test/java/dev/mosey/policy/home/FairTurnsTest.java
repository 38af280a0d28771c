package dev.mosey.policy.home;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.balance.ThresholdPolicy;
import dev.mosey.policy.gossip.UsageTable;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.policy.place.BackfillReservation;
import dev.mosey.policy.place.FreeCapacity;
import dev.mosey.policy.place.HomeFairShare;
import dev.mosey.policy.place.HomeFairShare.Claim;
import dev.mosey.policy.place.HomeFairShare.Division;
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
class FairTurnsTest {
  private static final BalancePolicy POLICY = new ThresholdPolicy(Tunes.DEFAULTS);
  private static final int SLOTS = 4;
  private static final long SECOND = 1_000;
  private static final long SMALL_MILLIS = 5 * SECOND;

  private final SplittableRandom random = new SplittableRandom(1);
  private final List<Node> nodes = new ArrayList<>();
  private final Map<String, Integer> begun = new HashMap<>();
  private final Map<JobId, Long> firstBegun = new HashMap<>();
  private final Map<String, Long> lengths = new HashMap<>();
  private long millis = 1_000_000;

  private record Guest(ProcessId id, int incarnation, JobSpec spec, long endsMillis) {}

  private final class Node {
    private final HostId id;
    private final HomeMachine home;
    private final UsageTable use;
    private final ReservationRequests wishes = new ReservationRequests();
    private NodeName wishedAt;
    private final BackfillReservation keeping = new BackfillReservation(10 * SECOND);
    private final List<Guest> guests = new ArrayList<>();
    private Set<NodeName> invited = Set.of();
    private Map<NodeName, Share> offers = Map.of();
    private final HomeFairShare turns;
    private final NextJobSelector line = new NextJobSelector();
    private final Map<NodeName, Long> placed = new HashMap<>();
    private long reports;

    private Node(String name) {
      id = new HostId(NodeName.of(name), 1);
      Books books = new Books(id.node(), BooksLimits.USUAL);
      home = new HomeMachine(books, HomeMachineFixture.RULES, SafetyRules.SAFE, now());
      use = new UsageTable(id);
      turns = new HomeFairShare(id.node(), keeping);
      turn(new BooksCommand.Open(id, "store", false));
    }

    private BooksReply turn(BooksCommand command) {
      return home.turn(List.of(command), now()).replies().getFirst();
    }

    private JobId submit(HomeSamples job) {
      BooksCommand.Submit submit = new BooksCommand.Submit(null, job.spec(), false);
      return ((BooksReply.Accepted) turn(submit)).id();
    }

    private List<QueueHead> heads() {
      return home.view().heads(64, use.elsewhere(), now());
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
      return new LoadReport(
          id,
          ++reports,
          0,
          guests.size() / (double) SLOTS,
          1,
          SLOTS,
          SLOTS,
          guests.size(),
          free(),
          0,
          0,
          -1,
          -1,
          -1,
          "open",
          home.books().waitingTasks(),
          heads.isEmpty() ? 0 : heads.getFirst().priority(),
          heads.isEmpty() ? 0 : now().epochMillis() - heads.getFirst().sinceMillis(),
          null,
          0);
    }

    /** Returns the capacity that this host currently offers to the given home. */
    private OfferedCapacity room(Node to) {
      NodeState state = NodeState.of(report(), 60 * SECOND);
      Share share = offers.getOrDefault(to.id.node(), Division.CLOSED.unclaimed());
      int slots = Math.min(share.slots(), SLOTS - guests.size());
      KeptRoom kept = share.kept();
      if (kept != null) { // A real host refuses tasks that arrive after its slots have filled.
        int left = Math.min(kept.slots(), SLOTS - guests.size());
        kept = new KeptRoom(kept.job(), kept.waitedMillis(), free(), left, kept.startsInMillis());
      }
      return new OfferedCapacity(state, slots, share.free().least(free()), 0, kept);
    }

    private void invite(List<LoadReport> reports) {
      List<Claim> claims = new ArrayList<>();
      for (LoadReport report : reports) {
        NodeName name = report.host().node();
        NextJob next = use.all().next(report);
        if (next != null) {
          claims.add(new Claim(name, next, report.waiting(), placed.getOrDefault(name, 0L)));
        }
      }
      FreeCapacity free = new FreeCapacity(SLOTS - guests.size(), free(), 0);
      Division division = turns.divide(free, List::of, claims, use.all(), millis);
      List<NodeName> others =
          nodes.stream().filter(node -> node != this).map(node -> node.id.node()).toList();
      offers = OfferRecipients.choose(id.node(), division, others, invited, 4, random);
      invited = new HashSet<>(offers.keySet());
    }
  }

  private ClockReading now() {
    return new ClockReading(millis + 1_000_000_000, millis);
  }

  private Node node(NodeName name) {
    return nodes.stream().filter(node -> node.id.node().equals(name)).findFirst().orElseThrow();
  }

  /**
   * Advances one second: hosts report exits, homes gossip usage, and free capacity is offered and
   * filled.
   */
  private void second() {
    millis += SECOND;
    for (Node host : nodes) {
      for (Node home : nodes) {
        Report.Guest[] guests =
            host.guests.stream()
                .filter(guest -> guest.id().home().equals(home.id.node()))
                .map(this::state)
                .toArray(Report.Guest[]::new);
        Report report = new Report(host.id, ++host.reports, null, List.of(guests));
        home.turn(new BooksCommand.HostReport(report));
      }
      host.guests.removeIf(guest -> guest.endsMillis() <= millis);
    }
    for (Node node : nodes) {
      node.use.own(node.home.view().used(32, now()), Map.of());
      node.use.own(node.line.of(node.heads()));
      nodes.forEach(other -> node.use.window(random).forEach(other.use::merge));
    }
    List<LoadReport> reports = nodes.stream().map(Node::report).toList();
    nodes.forEach(host -> host.invite(reports));
    nodes.forEach(this::place);
    nodes.forEach(host -> host.invite(reports));
  }

  private Report.Guest state(Guest guest) {
    boolean ended = guest.endsMillis() <= millis;
    return Report.Guest.of(
        guest.id(),
        guest.incarnation(),
        ended ? HomeMachineFixture.ended(0) : HomeMachineFixture.running());
  }

  private void place(Node home) {
    NodeName name = home.id.node();
    List<OfferedCapacity> rooms = nodes.stream().map(host -> host.room(home)).toList();
    Placement.Matches matches =
        Placement.match(
            POLICY, name, home.heads(), rooms, 64, random, home.wishes, Map.of(), (_, _) -> false);
    home.line.placed(home.heads(), matches.assignments());
    BooksReply.Placed placed =
        (BooksReply.Placed) home.turn(new BooksCommand.Place(matches.assignments()));
    placed.taken().forEach(assignment -> begin(home, assignment));
    ReservationRequests.Wish wish = home.wishes.next(name, matches.blocked(), rooms).orElse(null);
    if (home.wishedAt != null && (wish == null || !wish.host().equals(home.wishedAt))) {
      node(home.wishedAt).keeping.wish(name, null, millis);
    }
    home.wishedAt = wish == null ? null : wish.host();
    if (wish != null) {
      QueueHead head = wish.head();
      long waited = now().epochMillis() - head.sinceMillis();
      RoomWish told =
          new RoomWish(
              head.id(), head.spec().resources(), head.priority(), waited, head.spec().user());
      node(wish.host()).keeping.wish(name, told, millis);
    }
  }

  private void begin(Node home, Assignment assignment) {
    Job job = home.home.books().job(assignment.job());
    Node host = node(assignment.host().node());
    for (Run run : assignment.tasks()) {
      for (int position = run.from(); position <= run.to(); position++) {
        int index = job.spec().array() == null ? ProcessId.SINGLE : position + 1;
        ProcessId id = new ProcessId(home.id.node(), job.number(), index);
        int incarnation = job.element(position).incarnation();
        long takes = lengths.getOrDefault(job.spec().user(), SMALL_MILLIS);
        host.guests.add(new Guest(id, incarnation, job.spec(), millis + takes));
        host.placed.merge(home.id.node(), 1L, Long::sum);
        begun.merge(job.spec().user(), 1, Integer::sum);
        firstBegun.putIfAbsent(new JobId(home.id.node(), job.number()), millis);
      }
    }
    assertThat(host.guests).as("no host exceeds its capacity").hasSizeLessThanOrEqualTo(4);
    assertThat(host.free().cores()).isNotNegative();
  }

  private int begun(String user) {
    return begun.getOrDefault(user, 0);
  }

  @Test
  void twoUsersShareAllNodesAndALargeJobHasItsTurnAmongTheirSmallOnes() {
    Stream.of("alpha", "beta", "gamma").map(Node::new).forEach(nodes::add);
    Node alpha = nodes.getFirst();
    alpha.submit(HomeSamples.job().user("ann").array("1-300"));
    nodes.get(1).submit(HomeSamples.job().user("ann").array("1-300"));
    for (int i = 0; i < 20; i++) {
      second();
    }
    int alone = begun("ann");
    assertThat(alone).as("no competing user").isEqualTo(4 * nodes.size() * SLOTS);
    long since = millis;
    alpha.submit(HomeSamples.job().user("bob").array("1-100"));
    HomeSamples wide = HomeSamples.job().user("bob").resources(Resources.of(SLOTS, 0));
    JobId large = nodes.getLast().submit(wide);
    int most = 0;
    while (begun("bob") <= 100) {
      second();
      most = Math.max(most, Math.abs(begun("ann") - alone - begun("bob")));
      assertThat(millis - since).as("no user is starved").isLessThan(100 * SECOND);
    }
    assertThat(most)
        .as("Bob's lead compensates for Ann's head start")
        .isBetween(alone / 2, alone + nodes.size() * SLOTS);
    assertThat(firstBegun.get(large) - since).isLessThanOrEqualTo(2 * SMALL_MILLIS);
  }

  /** Submits more tasks of the given duration than the cluster can run. */
  private void floods(int node, String user, int seconds, Resources each) {
    lengths.put(user, seconds * SECOND);
    nodes.get(node).submit(HomeSamples.job().user(user).array("1-9000").resources(each));
  }

  private void cluster(int size) {
    IntStream.range(0, size).mapToObj(i -> new Node("pc" + i)).forEach(nodes::add);
  }

  /**
   * Runs for five minutes and asserts that every user received over 90% of an equal share of the
   * slots.
   */
  private void allHaveTheirShareOf(int places) {
    int seconds = 300;
    IntStream.range(0, seconds).forEach(i -> second());
    double share = (double) places * seconds * SECOND / lengths.size();
    Map<String, Double> had = new TreeMap<>();
    lengths.forEach((user, takes) -> had.put(user, begun(user) * takes / share));
    assertThat(had.values()).as("%s", had).allMatch(part -> part > 0.9);
  }

  @Test
  void eightPeopleAtTheirOwnDesksHaveEqualSharesHoweverLongTheirTasksAre() {
    cluster(8);
    IntStream.range(0, 8).forEach(i -> floods(i, "user" + i, 1 + i / 2, Resources.NONE));
    allHaveTheirShareOf(8 * SLOTS);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 4})
  void whoSubmitsOnManyMachinesGetsNoMoreThanTwoWhoShareOne(int cores) {
    cluster(5);
    Resources each = Resources.of(cores, 100);
    IntStream.range(0, 3).forEach(i -> floods(i, "ann", 5, each));
    floods(3, "bob", 3, each);
    floods(3, "cy", 4, each);
    allHaveTheirShareOf(5 * SLOTS / cores);
  }

  @Test
  void aJobThatFitsNowhereWinsNoTurnsForThoseBehindItAndHoldsUpNobody() {
    cluster(3);
    Resources gpu = Resources.of(Map.of("gpu", 1.0));
    nodes.get(0).submit(HomeSamples.job().user("cy").resources(gpu));
    nodes.get(2).submit(HomeSamples.job().user("di").array("1-100").resources(gpu));
    floods(0, "ann", 5, Resources.NONE);
    floods(1, "bob", 3, Resources.NONE);
    allHaveTheirShareOf(3 * SLOTS);
  }
}
