package dev.mosey.node.schedule;

import dev.mosey.node.config.ScheduleSettings;
import dev.mosey.node.host.MoveOutcome;
import dev.mosey.node.metrics.Histogram;
import dev.mosey.node.schedule.NodeModeFile.Switches;
import dev.mosey.policy.balance.BalanceDecision;
import dev.mosey.policy.balance.BalanceDecision.Departure;
import dev.mosey.policy.balance.BalanceDecision.Stay;
import dev.mosey.policy.balance.BalanceInput;
import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.Candidate;
import dev.mosey.policy.balance.Evacuation;
import dev.mosey.policy.balance.LinkMeasurement;
import dev.mosey.policy.balance.MoveCosts;
import dev.mosey.policy.balance.MoveEstimate;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.balance.StayReason;
import dev.mosey.policy.eligibility.Eligibility;
import dev.mosey.policy.eligibility.Eligibility.Check;
import dev.mosey.policy.eligibility.LiveDefault;
import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.policy.files.DirectoryRules;
import dev.mosey.policy.host.FileUse;
import dev.mosey.policy.host.GuestActivity;
import dev.mosey.policy.host.GuestView;
import dev.mosey.policy.host.Guests;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.schedule.ClusterView;
import dev.mosey.policy.tune.Tune;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.api.MoveView;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import org.apache.pekko.actor.typed.ActorRef;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Plans and tracks all migrations away from this node, and records their outcomes. Used by the
 * scheduler.
 */
final class OutgoingMigrations {
  private static final Logger LOG = LoggerFactory.getLogger(Scheduler.class);
  private static final Set<GuestActivity> PHASES_BEFORE_ACCEPTANCE =
      EnumSet.of(GuestActivity.RUNNING, GuestActivity.SUSPENDED, GuestActivity.OFFERED);

  /** The phases in which a migration can be planned for a guest. */
  private static final Set<GuestActivity> SETTLED_PHASES =
      EnumSet.of(GuestActivity.RUNNING, GuestActivity.SUSPENDED);

  /** The averaging window of the kernel's pressure metric (PSI avg10). */
  private static final long PRESSURE_WINDOW_MILLIS = 10_000;

  private static final Duration RETURN_WINDOW = Duration.ofSeconds(30);
  private static final Duration RETURN_BACK_OFF_MAX = Duration.ofHours(1);

  private final NodeName self;
  private final ScheduleSettings settings;
  private final MoveLedger ledger;
  private final MigrationAuditor auditor;
  private final BackOff<ProcessId> taskBackOff;
  private final BackOff<NodeName> targetBackOff;

  /** Targets that declined an automatic migration. They remain eligible for evacuations. */
  private final BackOff<NodeName> declineBackOff;

  /**
   * Tasks that came back right after they had left, as they do when an older target cannot restore
   * them.
   */
  private final BackOff<ProcessId> returnBackOff;

  private final Map<ProcessId, RecentDeparture> recentDepartures = new HashMap<>();

  /** Targets that could not restore one task. They remain eligible for other tasks. */
  private final BackOff<Route> restoreBackOff = new BackOff<>(RETURN_WINDOW, RETURN_BACK_OFF_MAX);

  private record Route(ProcessId task, NodeName target) {}

  private record RecentDeparture(int incarnation, long atMillis) {}

  private final Map<ProcessId, ActiveMigration> activeMigrations = new LinkedHashMap<>();
  private Map<ProcessId, GuestView> guests = Map.of();
  private Map<ProcessId, Stay> stays = Map.of();
  private final MigrationCostFile costs;
  private Tunes tunes;
  private Map<NodeName, Double> setupByTarget;
  private Map<NodeName, LinkMeasurement> links;
  private long startedCount;
  private long completedCount;
  private long failedCount;
  private long roundCount;
  private double totalDowntimeSeconds;
  private final Histogram downtime =
      new Histogram(
          "mosey_migration_downtime_seconds",
          "",
          0.01,
          0.025,
          0.05,
          0.1,
          0.25,
          0.5,
          1,
          2.5,
          5,
          15,
          60,
          300);
  private long lastMemoryReliefMillis = -PRESSURE_WINDOW_MILLIS;

  /**
   * A migration in progress.
   *
   * @param departure the decision to migrate
   * @param startedAtMillis the start time on the boot clock
   * @param automatic true if the balancer started the migration, which counts against its
   *     concurrency limit
   * @param requesters the actors to notify of the outcome
   */
  record ActiveMigration(
      Departure departure,
      long startedAtMillis,
      boolean automatic,
      List<ActorRef<MoveOutcome>> requesters) {
    boolean isMemoryRelief() {
      return departure.reason().equals(Departure.MEMORY);
    }
  }

  OutgoingMigrations(
      NodeName self,
      ScheduleSettings settings,
      MoveLedger ledger,
      MigrationCostFile costs,
      Instant now) {
    this.self = self;
    this.costs = costs;
    this.setupByTarget = costs.setupTimes(now);
    this.links = costs.links(now);
    this.settings = settings;
    this.ledger = ledger;
    this.auditor = new MigrationAuditor(ledger);
    this.taskBackOff = new BackOff<>(settings.backOff(), settings.backOffMax());
    this.targetBackOff = new BackOff<>(settings.backOff(), settings.backOffMax());
    this.returnBackOff = new BackOff<>(RETURN_WINDOW, RETURN_BACK_OFF_MAX);
    this.declineBackOff = new BackOff<>(settings.backOff(), settings.backOffMax());
  }

  void setGuests(Guests newGuests) {
    Map<ProcessId, GuestView> guestsById = new TreeMap<>();
    newGuests.guests().forEach(guest -> guestsById.put(guest.id(), guest));
    guests = guestsById;
  }

  GuestView guest(ProcessId id) {
    return guests.get(id);
  }

  /** Returns all guests as last reported by the host. */
  List<GuestView> guestViews() {
    return List.copyOf(guests.values());
  }

  /** Returns the tasks on this node, excluding those that are still arriving or have left. */
  List<ProcessId> localTasks() {
    return guests.values().stream()
        .filter(
            guest -> guest.phase() != GuestActivity.LEFT && guest.phase() != GuestActivity.ARRIVING)
        .map(GuestView::id)
        .toList();
  }

  Set<ProcessId> migratingTasks() {
    return Set.copyOf(activeMigrations.keySet());
  }

  boolean isMigrating(ProcessId id) {
    return activeMigrations.containsKey(id);
  }

  Map<ProcessId, Stay> stays() {
    return stays;
  }

  /** Runs one balancing round and returns the migrations to start. */
  List<Departure> balance(
      ClusterView cluster,
      BalancePolicy policy,
      Tunes tunes,
      Switches switches,
      RandomGenerator random,
      ClockReading now) {
    costs.write(now.bootMillis());
    renewInFlight(cluster, now);
    backOffReturnedTasks(now.bootMillis());
    Map<NodeName, NodeState> states = cluster.migrationStates(now.bootMillis());
    NodeState localState = states.get(self);
    if (localState != null) {
      auditor.sampleLoads(localState, states, now);
    }
    if (localState == null || guests.isEmpty()) {
      stays = Map.of();
      return List.of();
    }
    roundCount++;
    Map<ProcessId, Stay> newStays = pinnedLocalTasks(switches);
    guests.values().stream()
        .filter(guest -> guest.phase() == GuestActivity.SUSPENDED)
        .forEach(guest -> newStays.put(guest.id(), Stay.because(StayReason.FOR_OWNER)));
    localTasks().stream()
        .filter(id -> !cluster.isReachable(id.home()) && guests.get(id).spec().movesBy().moves())
        .forEach(id -> newStays.put(id, Stay.because(StayReason.HOME_UNREACHABLE)));
    guestsWithFileUse(FileUse.RETURNED)
        .forEach(id -> newStays.putIfAbsent(id, Stay.because(StayReason.NEAR_FILES)));
    long automaticCount =
        activeMigrations.values().stream().filter(ActiveMigration::automatic).count();
    List<NodeState> peers = peers(states, now.bootMillis());
    List<NodeState> acceptingPeers =
        peers.stream()
            .filter(peer -> !declineBackOff.isBackingOff(peer.name(), now.bootMillis()))
            .toList();
    BalanceInput input =
        new BalanceInput(
            withDepartingMemoryFreed(localState, now.bootMillis()),
            acceptingPeers,
            localTasks().stream()
                .filter(id -> !newStays.containsKey(id))
                .map(id -> candidate(guests.get(id), cluster, now))
                .toList(),
            costModel(tunes),
            (int) Math.max(0, settings.concurrentMigrationsMax() - automaticCount),
            switches.migrationDisabled(),
            auditor.marginFactor(),
            guestsWithFileUse(FileUse.WAITING));
    BalanceDecision decision = policy.decide(input, random);
    newStays.putAll(decision.stays());
    if (acceptingPeers.size() < peers.size()) {
      newStays.replaceAll((id, stay) ->
          stay.reason() == StayReason.NO_FRESH_PEER ? Stay.because(StayReason.NO_ROOM) : stay);
    }
    newStays.replaceAll((id, stay) -> withDetail(guests.get(id), stay, now));
    stays = newStays;
    return decision.departures();
  }

  private static Stay cannotMove(GuestView guest) {
    return Stay.because(StayReason.CANNOT_MOVE, LiveDefault.obstacle(guest.spec()));
  }

  private Stay withDetail(GuestView guest, Stay stay, ClockReading now) {
    if (stay.reason() == StayReason.CANNOT_MOVE) {
      return cannotMove(guest);
    }
    String failure = taskBackOff.reason(guest.id(), now.bootMillis());
    return stay.reason() == StayReason.BACKING_OFF && failure != null
        ? Stay.because(
            stay.reason(),
            "the last migration failed (" + failure + "); waiting before the next try")
        : stay;
  }

  private Set<ProcessId> guestsWithFileUse(FileUse fileUse) {
    return guests.values().stream()
        .filter(guest -> guest.fileUse() == fileUse)
        .map(GuestView::id)
        .collect(Collectors.toSet());
  }

  /**
   * Backs off tasks that returned soon after leaving. Their attempt number has grown by at least
   * two: one for the refused restore, and one for the start from the queue.
   */
  private void backOffReturnedTasks(long bootMillis) {
    recentDepartures
        .values()
        .removeIf(departure -> bootMillis - departure.atMillis() > RETURN_WINDOW.toMillis());
    for (GuestView guest : guests.values()) {
      RecentDeparture departure = recentDepartures.get(guest.id());
      if (departure != null && guest.incarnation() > departure.incarnation() + 1) {
        recentDepartures.remove(guest.id());
        returnBackOff.recordFailure(guest.id(), bootMillis);
      }
    }
  }

  /**
   * Estimates the task's migration to each peer. Returns an empty list if the task is not on this
   * node.
   */
  List<MoveEstimate> estimateMoves(
      ProcessId id, ClusterView cluster, BalancePolicy policy, ClockReading now) {
    Map<NodeName, NodeState> states = cluster.migrationStates(now.bootMillis());
    GuestView guest = guests.get(id);
    NodeState localState = states.get(self);
    return guest == null || localState == null || tunes == null
        ? List.of()
        : policy.estimateMoves(
            new BalanceInput(
                localState,
                peers(states, now.bootMillis()),
                List.of(candidate(guest, cluster, now)),
                costModel(tunes),
                /* migrationBudget= */ 1,
                /* migrationDisabled= */ false));
  }

  /**
   * Counts the memory of departing tasks as free, so that one shortage does not evict extra tasks.
   */
  private NodeState withDepartingMemoryFreed(NodeState localState, long bootMillis) {
    long departingBytes = 0;
    boolean isPressureCurrent = bootMillis - lastMemoryReliefMillis >= PRESSURE_WINDOW_MILLIS;
    for (ActiveMigration migration : activeMigrations.values()) {
      GuestView guest = guests.get(migration.departure().id());
      departingBytes += guest == null ? 0 : guest.rssBytes();
      isPressureCurrent &= !migration.isMemoryRelief();
    }
    return localState.withMemoryFreed(departingBytes >> 20, isPressureCurrent);
  }

  private Map<ProcessId, Stay> pinnedLocalTasks(Switches switches) {
    Map<ProcessId, Stay> newStays = new TreeMap<>();
    if (switches.localMigrationDisabled()) {
      localTasks().stream()
          .filter(id -> id.home().equals(self))
          .forEach(id -> newStays.put(id, Stay.because(StayReason.NODE_STAYS)));
    }
    return newStays;
  }

  private MoveCosts costModel(Tunes effectiveTunes) {
    return MoveCosts.of(effectiveTunes, setupByTarget, links);
  }

  /** Returns the stored migration costs and link measurements. */
  MigrationCostFile costs() {
    return costs;
  }

  /** Records a new measurement of the link to a node. */
  void onLinkMeasured(NodeName target, LinkMeasurement link, ClockReading now) {
    Instant measuredAt = Instant.ofEpochMilli(now.epochMillis());
    costs.recordLink(target, link, measuredAt);
    links = costs.links(measuredAt);
  }

  /**
   * Renews the in-flight entries of migrations that their targets have not accepted yet. A target
   * may have to fetch and load a program before it reserves capacity, and until then even its
   * newest report omits the task.
   */
  private void renewInFlight(ClusterView cluster, ClockReading now) {
    for (ActiveMigration migration : activeMigrations.values()) {
      Departure departure = migration.departure();
      GuestView guest = guests.get(departure.id());
      if (guest != null && PHASES_BEFORE_ACCEPTANCE.contains(guest.phase())) {
        cluster.inFlight().add(departure.id(), departure, now.bootMillis());
      }
    }
  }

  /** Selects targets for the tasks regardless of gain, for drain, expel and manual migration. */
  BalanceDecision planEvacuation(
      List<ProcessId> ids,
      ClusterView cluster,
      BalancePolicy policy,
      Tunes tunes,
      String reason,
      ClockReading now) {
    return Evacuation.plan(
        policy,
        peers(cluster.placementStates(now.bootMillis()), now.bootMillis()),
        ids.stream().map(id -> candidate(guests.get(id), cluster, now)).toList(),
        costModel(tunes),
        tunes.millis(Tune.REPORT_AGE_MAX),
        reason);
  }

  private List<NodeState> peers(Map<NodeName, NodeState> states, long bootMillis) {
    return states.values().stream()
        .filter(state ->
            !state.name().equals(self) && !targetBackOff.isBackingOff(state.name(), bootMillis))
        .toList();
  }

  private Candidate candidate(GuestView guest, ClusterView cluster, ClockReading now) {
    MachineCompatibility requirements = requirements(guest, cluster);
    long residentMillis = Math.max(0, now.epochMillis() - guest.arrivedAtMillis());
    return new Candidate(
        guest.id(),
        guest.spec().resources(),
        residentMillis,
        guest.incarnation() == 1,
        guest.rssBytes(),
        guest.imageBytes(),
        guest.spec().movesBy(),
        guest.spec().lock(),
        SETTLED_PHASES.contains(guest.phase()) && !activeMigrations.containsKey(guest.id()),
        taskBackOff.isBackingOff(guest.id(), now.bootMillis())
            || returnBackOff.isBackingOff(guest.id(), now.bootMillis()),
        eligibility(guest, cluster)
            .withRestoreFailures(
                node -> restoreBackOff.reason(new Route(guest.id(), node), now.bootMillis())),
        // A workload inside the daemon reports neither memory nor CPU time.
        guest.rssBytes() == 0 ? Candidate.UNKNOWN : guest.cpuUsage().busyCores(),
        guest.dirtyBytes(),
        guest.demand(),
        guest.forced(),
        requirements == null ? Candidate.NEVER_ONE_WAY : requirements::isOneWayTrip,
        guest.writeRate());
  }

  /** Returns null unless the guest is a live command. */
  MachineCompatibility requirements(GuestView guest, ClusterView cluster) {
    return guest.spec().movesAsItIs()
        ? cluster.restoreRequirements(self, guest.spec(), guest.code())
        : null;
  }

  private Eligibility eligibility(GuestView guest, ClusterView cluster) {
    Eligibility checks =
        cluster
            .eligibility(guest.id().home(), guest.spec())
            .withCheckpoint(requirements(guest, cluster));
    return guest.forced() ? checks.without(Check.SIZE) : checks;
  }

  /** Records the start of a migration. */
  void onStarted(
      Departure departure,
      boolean automatic,
      ActorRef<MoveOutcome> requester,
      ClusterView cluster,
      ClockReading now) {
    LOG.info(
        "event=move id={} to={} reason={} gain={}s cost={}s",
        departure.id(),
        departure.target(),
        departure.reason(),
        Math.round(departure.gainSeconds() * 100) / 100.0,
        Math.round(departure.costSeconds() * 100) / 100.0);
    startedCount++;
    List<ActorRef<MoveOutcome>> requesters = new ArrayList<>();
    if (requester != null) {
      requesters.add(requester);
    }
    activeMigrations.put(
        departure.id(), new ActiveMigration(departure, now.bootMillis(), automatic, requesters));
    cluster.inFlight().add(departure.id(), departure, now.bootMillis());
  }

  /**
   * Records a migration's outcome in the ledger and notifies the requesters. Ignores unknown
   * migrations.
   */
  void onFinished(MoveOutcome outcome, ClusterView cluster, Tunes tunes, ClockReading now) {
    ActiveMigration migration = activeMigrations.remove(outcome.id());
    if (migration == null) {
      return;
    }
    LOG.info(
        "event=move-ended id={} to={} failed={} pause={}ms",
        outcome.id(),
        outcome.target(),
        outcome.failure(),
        outcome.pauseMillis());
    Departure departure = migration.departure();
    if (outcome.failure() == null) {
      completedCount++;
      lastMemoryReliefMillis =
          migration.isMemoryRelief() ? now.bootMillis() : lastMemoryReliefMillis;
      totalDowntimeSeconds += outcome.pauseMillis() / 1_000;
      downtime.observe(outcome.pauseMillis() / 1_000);
      taskBackOff.recordSuccess(outcome.id());
      targetBackOff.recordSuccess(departure.target());
      declineBackOff.recordSuccess(departure.target());
      // The pause of a direct migration depends on the task's write rate, not on its image.
      if (!isCopying(outcome.id())) {
        recordSetupTime(outcome, departure, tunes, now);
      }
      GuestView guest = guests.get(outcome.id());
      if (guest != null && migration.automatic()) {
        recentDepartures.put(
            outcome.id(), new RecentDeparture(guest.incarnation(), now.bootMillis()));
      }
      Map<ProcessId, GuestView> remainingGuests = new TreeMap<>(guests);
      remainingGuests.remove(outcome.id());
      guests = remainingGuests;
    } else {
      failedCount++;
      taskBackOff.recordFailure(outcome.id(), now.bootMillis(), outcome.failure());
      boolean wasDeclined = outcome.target() != null && outcome.pauseMillis() == 0;
      if (outcome.stayReason() == StayReason.OTHER_MACHINES) {
        restoreBackOff.recordFailure(
            new Route(outcome.id(), departure.target()), now.bootMillis(), outcome.failure());
      } else if (outcome.stayReason() != StayReason.CANNOT_MOVE) {
        (migration.automatic() && wasDeclined ? declineBackOff : targetBackOff)
            .recordFailure(departure.target(), now.bootMillis());
      }
      cluster.inFlight().remove(outcome.id());
    }
    MoveView entry = ledgerEntry(outcome, departure, now);
    ledger.append(entry);
    if (outcome.failure() == null) {
      auditor.track(departure, entry, outcome.pauseMillis() / 1_000, now.bootMillis());
    }
    migration.requesters().forEach(requester -> requester.tell(outcome));
  }

  private void recordSetupTime(
      MoveOutcome outcome, Departure departure, Tunes tunes, ClockReading now) {
    setupByTarget =
        costModel(tunes)
            .withMeasurement(
                departure.target(),
                outcome.imageBytes(),
                dirtyBytes(outcome),
                outcome.pauseMillis() / 1_000)
            .setupByTarget();
    Double setupSeconds = setupByTarget.get(departure.target());
    if (setupSeconds != null) {
      costs.recordMigration(
          departure.target(), setupSeconds, Instant.ofEpochMilli(now.epochMillis()));
    }
  }

  /** Returns the changed bytes of the transferred image, or its full size if they are unknown. */
  private long dirtyBytes(MoveOutcome outcome) {
    GuestView guest = guests.get(outcome.id());
    boolean isKnown = guest != null && guest.dirtyBytes() < guest.imageBytes();
    return isKnown ? Math.min(guest.dirtyBytes(), outcome.imageBytes()) : outcome.imageBytes();
  }

  private MoveView ledgerEntry(MoveOutcome outcome, Departure departure, ClockReading now) {
    Map<String, Double> factors = new HashMap<>(departure.factors());
    factors.put("cost_seconds", departure.costSeconds());
    return new MoveView(
        outcome.id().toString(),
        self.value(),
        departure.target().value(),
        Instant.ofEpochMilli(now.epochMillis()),
        outcome.failure() == null ? outcome.pauseMillis() / 1_000 : null,
        departure.reason(),
        departure.gainSeconds(),
        /* realisedGainSeconds= */ null,
        outcome.failure() == null ? "moved" : outcome.failure(),
        new TreeMap<>(factors));
  }

  /**
   * Applies new tunes. A change made on this node is recorded in the ledger, so that the gains
   * before and after it can be compared. The initial tunes predate this run and are not recorded.
   */
  void onTunesChanged(Tunes newTunes, ClockReading now) {
    String changes = tunes == null ? "" : newTunes.changesSince(tunes);
    boolean isLocalChange = self.equals(newTunes.tuneSet().by());
    if (!changes.isEmpty() && isLocalChange && newTunes.tuneSet().beats(tunes.tuneSet())) {
      ledger.append(
          MoveView.tuned(
              self.value(),
              Instant.ofEpochMilli(now.epochMillis()),
              changes
                  + (newTunes.tuneSet().user() == null ? "" : ", by " + newTunes.tuneSet().user()),
              newTunes.tuneSet().version()));
    }
    tunes = newTunes;
  }

  /** Returns a failure outcome for each migration that has timed out. */
  List<MoveOutcome> findTimedOut(long bootMillis) {
    return activeMigrations.values().stream()
        .filter(migration ->
            bootMillis - migration.startedAtMillis()
                > settings.placement().migrationTimeout().toMillis())
        .filter(migration -> !isCopying(migration.departure().id()))
        .map(migration ->
            MoveOutcome.refused(
                migration.departure().id(), "timed out waiting for the result of the migration"))
        .toList();
  }

  /** A copy can take any time, and the host ends one that makes no progress. */
  private boolean isCopying(ProcessId id) {
    return guests.containsKey(id) && guests.get(id).isCopying();
  }

  MigrationAuditor auditor() {
    return auditor;
  }

  /**
   * Validates a manual migration request. Returns the refusal, or null if the request may proceed.
   */
  MoveOutcome validateRequest(Scheduler.Move request, ClusterView cluster) {
    GuestView guest = guests.get(request.id());
    if (guest == null || guest.phase() == GuestActivity.LEFT) {
      // The home lists the task on this node, so it is about to arrive or has just left.
      return MoveOutcome.refused(request.id(), Stay.because(StayReason.NOT_SETTLED));
    }
    if (!guest.spec().movesBy().moves()) {
      return MoveOutcome.refused(request.id(), cannotMove(guest));
    }
    if (isMigrating(request.id()) || !SETTLED_PHASES.contains(guest.phase())) {
      return MoveOutcome.refused(request.id(), Stay.because(StayReason.NOT_SETTLED));
    }
    if (self.equals(request.target())) {
      return MoveOutcome.refused(request.id(), "the task is already running on " + self);
    }
    if (request.target() != null && !cluster.isReachable(request.target())) {
      return MoveOutcome.refused(
          request.id(), request.target() + " is unreachable or not a cluster member");
    }
    if (request.target() == null) {
      boolean isAtOrigin =
          guest.spec().origin() != null && guest.spec().origin().node().equals(self);
      return DirectoryRules.singleNodeNotice(guest.spec())
          .filter(reason ->
              isAtOrigin
                  && cluster.hosts().stream()
                      .filter(host -> !host.equals(self))
                      .noneMatch(Eligibility.of(guest.spec())::allowsName))
          .map(reason -> MoveOutcome.refused(request.id(), reason))
          .orElse(null);
    }
    // A named target replaces the nodes of --on and of mosrun -r, which chose where the job
    // started.
    return eligibility(guest, cluster)
        .without(Check.NAMED_NODES)
        .findObstacle(cluster.profileOf(request.target()))
        .map(obstacle -> MoveOutcome.refused(request.id(), obstacle.describe(request.target())))
        .orElse(null);
  }

  Map<String, Double> metrics() {
    Map<String, Double> metrics = new TreeMap<>(auditor.metrics());
    metrics.put("mosey_balance_rounds_total", (double) roundCount);
    metrics.put("mosey_moves_begun_total", (double) startedCount);
    metrics.put("mosey_moves_done_total", (double) completedCount);
    metrics.put("mosey_moves_failed_total", (double) failedCount);
    metrics.put("mosey_moves_under_way", (double) activeMigrations.size());
    metrics.put("mosey_move_pause_seconds_total", totalDowntimeSeconds);
    metrics.putAll(downtime.samples());
    links.forEach((node, link) -> {
      metrics.put("mosey_link_round_trip_seconds{to=\"" + node + "\"}", link.roundTripSeconds());
      metrics.put(
          "mosey_link_carry_bytes_per_second{to=\"" + node + "\"}", link.carryBytesPerSecond());
    });
    return metrics;
  }
}
