package dev.mosey.policy.place;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.balance.ThresholdPolicy;
import dev.mosey.policy.home.Assignment;
import dev.mosey.policy.home.QueueHead;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.KeptRoom;
import dev.mosey.protocol.wire.RoomWish;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import org.junit.jupiter.api.Test;

/** Simulates queues and hosts over time, using the production placement and reservation logic. */
class BackfillTest {
  private static final BalancePolicy POLICY = new ThresholdPolicy(Tunes.DEFAULTS);
  private static final long NEVER = -1;

  private final List<Home> homes = new ArrayList<>();
  private final List<Host> hosts = new ArrayList<>();
  private final SplittableRandom random = new SplittableRandom(1);
  private long now;

  private static final class Work {
    private JobId id;
    private JobSpec spec;
    private long runs;
    private long since;
    private long started = NEVER;

    private long ends() {
      return started + runs;
    }
  }

  private static final class Home {
    private final NodeName name;
    private final List<Work> queue = new ArrayList<>();
    private final ReservationRequests wishes = new ReservationRequests();
    private NodeName wishedAt;
    private long jobs;

    private Home(String name) {
      this.name = NodeName.of(name);
    }
  }

  private static final class Host {
    private final HostId id;
    private final Resources has;
    private final int slots;
    private final List<Work> running = new ArrayList<>();
    private final BackfillReservation keeping = new BackfillReservation(Long.MAX_VALUE / 4);

    private Host(String name, int slots, Resources has) {
      this.id = new HostId(NodeName.of(name), 1);
      this.slots = slots;
      this.has = has;
    }

    private Resources free() {
      Resources free = has;
      for (Work work : running) {
        free = free.minus(work.spec.resources());
      }
      return free;
    }

    private boolean admits(Work work) {
      return running.size() < slots && work.spec.resources().fits(free());
    }
  }

  private static JobSpec spec(Resources request, long limit) {
    return new JobSpec(
        Kind.COMMAND,
        "",
        "ann",
        List.of("true"),
        "/",
        request,
        50,
        null,
        null,
        null,
        null,
        null,
        null,
        limit,
        0,
        10_000,
        0,
        MoveMode.NEVER,
        NodeLoss.RESTART,
        false,
        List.of(),
        List.of(),
        List.of(),
        0,
        null,
        null);
  }

  private Home home(String name) {
    Home home = new Home(name);
    homes.add(home);
    return home;
  }

  private Host host(String name, int slots, Resources more) {
    Host host = new Host(name, slots, Resources.of(slots, 16_000).plus(more));
    hosts.add(host);
    return host;
  }

  private Work submit(Home home, Resources request, long runs, long limit) {
    Work work = new Work();
    work.id = new JobId(home.name, ++home.jobs);
    work.spec = spec(request, limit);
    work.runs = runs;
    work.since = now;
    home.queue.add(work);
    return work;
  }

  private static Resources cores(int count) {
    return Resources.of(Map.of(Resources.CORES, (double) count));
  }

  private OfferedCapacity room(Host host) {
    Resources free = host.free();
    int slots = host.slots - host.running.size();
    NodeState state =
        new NodeState(
                host.id,
                host.running.size() / (double) host.slots,
                1,
                host.slots,
                host.slots,
                host.running.size(),
                free,
                0,
                0,
                true,
                0,
                60_000)
            .having(host.has);
    RoomWish wish = host.keeping.first(now).orElse(null);
    if (wish == null) {
      return new OfferedCapacity(state, slots, free, 0);
    }
    List<BackfillReservation.Running> running =
        host.running.stream()
            .map(
                work ->
                    new BackfillReservation.Running(
                        work.spec.resources(),
                        work.spec.timeLimitMillis() == 0
                            ? KeptRoom.UNKNOWN
                            : work.started + work.spec.timeLimitMillis() - now))
            .toList();
    BackfillReservation.Offer offer = BackfillReservation.offer(wish, free, slots, running);
    return new OfferedCapacity(state, offer.slots(), offer.free(), 0, offer.kept());
  }

  /** Repeats placement rounds until no assignment or reservation changes. */
  private void settle() {
    boolean news = true;
    while (news) {
      news = false;
      // Hosts make the same offer to every home with pending work, so the order is random.
      Collections.shuffle(homes, random);
      for (Home home : homes) {
        news |= place(home);
      }
    }
  }

  private boolean place(Home home) {
    List<OfferedCapacity> rooms = hosts.stream().map(this::room).toList();
    List<QueueHead> heads =
        home.queue.stream()
            .limit(64)
            .map(
                work ->
                    new QueueHead(
                        work.id, work.spec, List.of(Run.of(0)), 1, 50, 0, work.since, Set.of()))
            .toList();
    Placement.Matches matches =
        Placement.match(
            POLICY, home.name, heads, rooms, 64, random, home.wishes, Map.of(), (_, _) -> false);
    for (Assignment assignment : matches.assignments()) {
      Work work =
          home.queue.stream().filter(w -> w.id.number() == assignment.job()).findFirst().get();
      Host host = hosts.stream().filter(h -> h.id.equals(assignment.host())).findFirst().get();
      assertThat(host.admits(work)).as("a home never exceeds a host's capacity").isTrue();
      work.started = now;
      host.running.add(work);
      home.queue.remove(work);
    }
    Optional<ReservationRequests.Wish> wish =
        home.wishes.next(home.name, matches.blocked(), hosts.stream().map(this::room).toList());
    NodeName at = wish.map(ReservationRequests.Wish::host).orElse(null);
    boolean changed = false;
    for (Host host : hosts) {
      NodeName name = host.id.node();
      if (name.equals(at)) {
        QueueHead head = wish.get().head();
        RoomWish wanted =
            new RoomWish(head.id(), head.spec().resources(), 50, now - head.sinceMillis());
        changed |= host.keeping.wish(home.name, wanted, now);
      } else if (name.equals(home.wishedAt)) {
        changed |= host.keeping.wish(home.name, null, now);
      }
    }
    home.wishedAt = at;
    return changed || !matches.assignments().isEmpty();
  }

  /**
   * Places jobs, then advances the clock to the next job exit. Returns false if no job is running.
   */
  private boolean next() {
    settle();
    Optional<Work> next =
        hosts.stream().flatMap(host -> host.running.stream()).min(Comparator.comparing(Work::ends));
    next.ifPresent(
        work -> {
          now = work.ends();
          hosts.forEach(host -> host.running.removeIf(each -> each.ends() <= now));
        });
    return next.isPresent();
  }

  @Test
  void aLargeJobStartsBeforeTheSmallOnesThatCameAfterIt() {
    Home alpha = home("alpha");
    host("alpha", 4, Resources.NONE);
    for (int runs = 10; runs <= 40; runs += 10) {
      submit(alpha, cores(1), runs, 0);
    }
    settle();
    Work big = submit(alpha, cores(4), 10, 0);
    List<Work> small = new ArrayList<>();
    for (int i = 0; i < 40; i++) {
      small.add(submit(alpha, cores(1), 5, 0));
    }
    while (next()) {
      assertThat(now).isLessThan(10_000);
    }
    assertThat(big.started).isEqualTo(40);
    assertThat(small).allMatch(work -> work.started >= 50);
  }

  @Test
  void whatHasSurelyEndedBeforeItCanStartFillsTheRoomMeanwhile() {
    Home alpha = home("alpha");
    host("alpha", 4, Resources.NONE);
    submit(alpha, cores(3), 100, 100);
    settle();
    Work big = submit(alpha, cores(4), 10, 0);
    Work endless = submit(alpha, cores(1), 20, 0);
    Work tooLong = submit(alpha, cores(1), 20, 101);
    Work first = submit(alpha, cores(1), 20, 60);
    Work second = submit(alpha, cores(1), 20, 60);
    Work third = submit(alpha, cores(1), 20, 61);
    while (next()) {
      assertThat(now).isLessThan(10_000);
    }
    assertThat(first.started).isZero();
    assertThat(second.started).isEqualTo(20);
    assertThat(big.started).isEqualTo(100);
    assertThat(List.of(endless.started, tooLong.started, third.started))
        .as("a third would end at 101")
        .containsOnly(110L);
  }

  @Test
  void onlyWhatItLacksIsKeptForAJobThatWaitsForADevice() {
    Resources gpu = Resources.of(Map.of("gpu", 1.0));
    Home alpha = home("alpha");
    host("alpha", 4, gpu);
    submit(alpha, cores(1).plus(gpu), 100, 0);
    settle();
    Work next = submit(alpha, cores(1).plus(gpu), 10, 0);
    Work first = submit(alpha, cores(1), 50, 0);
    Work second = submit(alpha, cores(1), 50, 0);
    Work third = submit(alpha, cores(1), 50, 0);
    while (next()) {
      assertThat(now).isLessThan(10_000);
    }
    assertThat(List.of(first.started, second.started)).containsOnly(0L);
    assertThat(third.started).as("the last core is reserved for the next GPU job").isEqualTo(50);
    assertThat(next.started).isEqualTo(100);
  }

  /**
   * Every job that fits on some host eventually starts, however many small jobs the homes submit.
   */
  @Property(seed = "1", tries = 30)
  void nobodyIsPassedForEver(@ForAll long seed, @ForAll @IntRange(min = 1, max = 3) int count) {
    SplittableRandom draw = new SplittableRandom(seed);
    homes.clear();
    hosts.clear();
    now = 0;
    for (int i = 0; i < count; i++) {
      home("h" + i);
      host("h" + i, 2 + draw.nextInt(4), Resources.NONE);
    }
    host("large", 8, Resources.of(Map.of("gpu", 2.0)));
    List<Work> large = new ArrayList<>();
    boolean waits = true;
    for (int step = 0; waits && step < 5_000; step++) {
      for (Home home : homes) {
        while (home.queue.size() < 6) {
          int runs = 1 + draw.nextInt(10);
          submit(home, cores(1), runs, draw.nextBoolean() ? runs + draw.nextInt(5) : 0);
        }
        if (step < 60 && draw.nextInt(10) == 0) {
          Resources request = cores(2 + draw.nextInt(7));
          boolean device = draw.nextInt(4) == 0;
          Resources gpu = Resources.of(Map.of("gpu", 1.0 + draw.nextInt(2)));
          large.add(submit(home, device ? request.plus(gpu) : request, 1 + draw.nextInt(10), 0));
        }
      }
      settle();
      if (hosts.stream().noneMatch(host -> host.keeping.first(now).isPresent())) {
        for (Home home : homes) {
          assertThat(home.queue)
              .as("no unreserved capacity is idle")
              .noneMatch(work -> hosts.stream().anyMatch(host -> host.admits(work)));
        }
      }
      next();
      waits = step < 60 || large.stream().anyMatch(work -> work.started == NEVER);
    }
    assertThat(waits).as("small jobs starve a large job").isFalse();
  }
}
