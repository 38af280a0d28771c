package dev.mosey.policy.place;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.balance.ThresholdPolicy;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.queue.QueueHead;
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
  private static final long NOT_STARTED = -1;

  private final List<Home> homes = new ArrayList<>();
  private final List<Host> hosts = new ArrayList<>();
  private final SplittableRandom random = new SplittableRandom(1);
  private long now;

  private static final class SimulatedJob {
    private JobId id;
    private JobSpec spec;
    private long runtime;
    private long submittedAt;
    private long startedAt = NOT_STARTED;

    private long finishTime() {
      return startedAt + runtime;
    }
  }

  private static final class Home {
    private final NodeName name;
    private final List<SimulatedJob> queue = new ArrayList<>();
    private final ReservationRequests reservationRequests = new ReservationRequests();
    private NodeName reservedHost;
    private long jobCount;

    private Home(String name) {
      this.name = NodeName.of(name);
    }
  }

  private static final class Host {
    private final HostId id;
    private final Resources totalResources;
    private final int slots;
    private final List<SimulatedJob> running = new ArrayList<>();
    private final BackfillReservation reservation = new BackfillReservation(Long.MAX_VALUE / 4);

    private Host(String name, int slots, Resources totalResources) {
      this.id = new HostId(NodeName.of(name), 1);
      this.slots = slots;
      this.totalResources = totalResources;
    }

    private Resources free() {
      Resources free = totalResources;
      for (SimulatedJob job : running) {
        free = free.minus(job.spec.resources());
      }
      return free;
    }

    private boolean canAdmit(SimulatedJob job) {
      return running.size() < slots && job.spec.resources().fits(free());
    }
  }

  private static JobSpec spec(Resources request, long timeLimit) {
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
        timeLimit,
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

  private Home addHome(String name) {
    Home home = new Home(name);
    homes.add(home);
    return home;
  }

  private Host addHost(String name, int slots, Resources extraResources) {
    Host host = new Host(name, slots, Resources.of(slots, 16_000).plus(extraResources));
    hosts.add(host);
    return host;
  }

  private SimulatedJob submit(Home home, Resources request, long runtime, long timeLimit) {
    SimulatedJob job = new SimulatedJob();
    job.id = new JobId(home.name, ++home.jobCount);
    job.spec = spec(request, timeLimit);
    job.runtime = runtime;
    job.submittedAt = now;
    home.queue.add(job);
    return job;
  }

  private static Resources cores(int count) {
    return Resources.of(Map.of(Resources.CORES, (double) count));
  }

  private OfferedCapacity capacityOf(Host host) {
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
            .withTotalResources(host.totalResources);
    RoomWish reservationRequest = host.reservation.activeRequest(now).orElse(null);
    if (reservationRequest == null) {
      return new OfferedCapacity(state, slots, free, 0);
    }
    List<BackfillReservation.RunningTask> running =
        host.running.stream()
            .map(job ->
                new BackfillReservation.RunningTask(
                    job.spec.resources(),
                    job.spec.timeLimitMillis() == 0
                        ? KeptRoom.UNKNOWN
                        : job.startedAt + job.spec.timeLimitMillis() - now))
            .toList();
    BackfillReservation.Offer offer =
        BackfillReservation.backfillOffer(reservationRequest, free, slots, running);
    return new OfferedCapacity(state, offer.slots(), offer.free(), 0, offer.reservation());
  }

  /** Repeats placement rounds until no assignment or reservation changes. */
  private void settle() {
    boolean hasChanged = true;
    while (hasChanged) {
      hasChanged = false;
      // Hosts make the same offer to every home with pending work, so the order is random.
      Collections.shuffle(homes, random);
      for (Home home : homes) {
        hasChanged |= place(home);
      }
    }
  }

  private boolean place(Home home) {
    List<OfferedCapacity> capacities = hosts.stream().map(this::capacityOf).toList();
    List<QueueHead> heads =
        home.queue.stream()
            .limit(64)
            .map(job ->
                new QueueHead(
                    job.id, job.spec, List.of(Run.of(0)), 1, 50, 0, job.submittedAt, Set.of()))
            .toList();
    Placement.Matches matches =
        Placement.match(
            POLICY,
            home.name,
            heads,
            capacities,
            64,
            random,
            home.reservationRequests,
            Map.of(),
            (_, _) -> false);
    for (Assignment assignment : matches.assignments()) {
      SimulatedJob job =
          home.queue.stream()
              .filter(pendingJob -> pendingJob.id.number() == assignment.job())
              .findFirst()
              .get();
      Host host =
          hosts.stream()
              .filter(candidateHost -> candidateHost.id.equals(assignment.host()))
              .findFirst()
              .get();
      assertThat(host.canAdmit(job)).as("a home never exceeds a host's capacity").isTrue();
      job.startedAt = now;
      host.running.add(job);
      home.queue.remove(job);
    }
    Optional<ReservationRequests.Request> reservationRequest =
        home.reservationRequests.nextRequest(
            home.name, matches.blockedHeads(), hosts.stream().map(this::capacityOf).toList());
    NodeName targetHost = reservationRequest.map(PlacementFixtures::onlyHost).orElse(null);
    boolean changed = false;
    for (Host host : hosts) {
      NodeName name = host.id.node();
      if (name.equals(targetHost)) {
        QueueHead head = reservationRequest.get().head();
        RoomWish message =
            new RoomWish(head.id(), head.spec().resources(), 50, now - head.sinceMillis());
        changed |= host.reservation.setRequest(home.name, message, now);
      } else if (name.equals(home.reservedHost)) {
        changed |= host.reservation.setRequest(home.name, null, now);
      }
    }
    home.reservedHost = targetHost;
    return changed || !matches.assignments().isEmpty();
  }

  /**
   * Places jobs, then advances the clock to the next job exit. Returns false if no job is running.
   */
  private boolean advanceToNextExit() {
    settle();
    Optional<SimulatedJob> nextToFinish =
        hosts.stream()
            .flatMap(host -> host.running.stream())
            .min(Comparator.comparingLong(SimulatedJob::finishTime));
    nextToFinish.ifPresent(job -> {
      now = job.finishTime();
      hosts.forEach(host -> host.running.removeIf(runningJob -> runningJob.finishTime() <= now));
    });
    return nextToFinish.isPresent();
  }

  @Test
  void largeJobStartsBeforeLaterSmallJobs() {
    Home alpha = addHome("alpha");
    addHost("alpha", 4, Resources.NONE);
    for (int runtime = 10; runtime <= 40; runtime += 10) {
      submit(alpha, cores(1), runtime, 0);
    }
    settle();
    SimulatedJob largeJob = submit(alpha, cores(4), 10, 0);
    List<SimulatedJob> smallJobs = new ArrayList<>();
    for (int i = 0; i < 40; i++) {
      smallJobs.add(submit(alpha, cores(1), 5, 0));
    }
    while (advanceToNextExit()) {
      assertThat(now).isLessThan(10_000);
    }
    assertThat(largeJob.startedAt).isEqualTo(40);
    assertThat(smallJobs).allMatch(job -> job.startedAt >= 50);
  }

  @Test
  void backfillsJobsWhoseTimeLimitPrecedesReservation() {
    Home alpha = addHome("alpha");
    addHost("alpha", 4, Resources.NONE);
    submit(alpha, cores(3), 100, 100);
    settle();
    SimulatedJob largeJob = submit(alpha, cores(4), 10, 0);
    SimulatedJob unlimitedJob = submit(alpha, cores(1), 20, 0);
    SimulatedJob tooLongJob = submit(alpha, cores(1), 20, 101);
    SimulatedJob first = submit(alpha, cores(1), 20, 60);
    SimulatedJob second = submit(alpha, cores(1), 20, 60);
    SimulatedJob third = submit(alpha, cores(1), 20, 61);
    while (advanceToNextExit()) {
      assertThat(now).isLessThan(10_000);
    }
    assertThat(first.startedAt).isZero();
    assertThat(second.startedAt).isEqualTo(20);
    assertThat(largeJob.startedAt).isEqualTo(100);
    assertThat(List.of(unlimitedJob.startedAt, tooLongJob.startedAt, third.startedAt))
        .as("a third would end at 101")
        .containsOnly(110L);
  }

  @Test
  void reservesOnlyRequiredResourcesForGpuJob() {
    Resources gpu = Resources.of(Map.of("gpu", 1.0));
    Home alpha = addHome("alpha");
    addHost("alpha", 4, gpu);
    submit(alpha, cores(1).plus(gpu), 100, 0);
    settle();
    SimulatedJob gpuJob = submit(alpha, cores(1).plus(gpu), 10, 0);
    SimulatedJob first = submit(alpha, cores(1), 50, 0);
    SimulatedJob second = submit(alpha, cores(1), 50, 0);
    SimulatedJob third = submit(alpha, cores(1), 50, 0);
    while (advanceToNextExit()) {
      assertThat(now).isLessThan(10_000);
    }
    assertThat(List.of(first.startedAt, second.startedAt)).containsOnly(0L);
    assertThat(third.startedAt).as("the last core is reserved for the next GPU job").isEqualTo(50);
    assertThat(gpuJob.startedAt).isEqualTo(100);
  }

  /**
   * Every job that fits on some host eventually starts, however many small jobs the homes submit.
   */
  @Property(seed = "1", tries = 30)
  void largeJobsAreNeverStarved(
      @ForAll long seed, @ForAll @IntRange(min = 1, max = 3) int homeCount) {
    SplittableRandom workloadRandom = new SplittableRandom(seed);
    homes.clear();
    hosts.clear();
    now = 0;
    for (int i = 0; i < homeCount; i++) {
      addHome("h" + i);
      addHost("h" + i, 2 + workloadRandom.nextInt(4), Resources.NONE);
    }
    addHost("large", 8, Resources.of(Map.of("gpu", 2.0)));
    List<SimulatedJob> largeJobs = new ArrayList<>();
    boolean hasPendingLargeJob = true;
    for (int step = 0; hasPendingLargeJob && step < 5_000; step++) {
      for (Home home : homes) {
        while (home.queue.size() < 6) {
          int runtime = 1 + workloadRandom.nextInt(10);
          submit(
              home,
              cores(1),
              runtime,
              workloadRandom.nextBoolean() ? runtime + workloadRandom.nextInt(5) : 0);
        }
        if (step < 60 && workloadRandom.nextInt(10) == 0) {
          Resources request = cores(2 + workloadRandom.nextInt(7));
          boolean needsGpu = workloadRandom.nextInt(4) == 0;
          Resources gpu = Resources.of(Map.of("gpu", 1.0 + workloadRandom.nextInt(2)));
          largeJobs.add(
              submit(
                  home, needsGpu ? request.plus(gpu) : request, 1 + workloadRandom.nextInt(10), 0));
        }
      }
      settle();
      if (hosts.stream().noneMatch(host -> host.reservation.activeRequest(now).isPresent())) {
        for (Home home : homes) {
          assertThat(home.queue)
              .as("no unreserved capacity is idle")
              .noneMatch(job -> hosts.stream().anyMatch(host -> host.canAdmit(job)));
        }
      }
      advanceToNextExit();
      hasPendingLargeJob =
          step < 60 || largeJobs.stream().anyMatch(job -> job.startedAt == NOT_STARTED);
    }
    assertThat(hasPendingLargeJob).as("small jobs starve a large job").isFalse();
  }
}
