package dev.mosey.node.schedule;

import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.host.ProcessHost.GuestView;
import dev.mosey.node.host.ProcessHost.MoveOutcome;
import dev.mosey.node.host.ProcessHost.Phase;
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
import dev.mosey.policy.balance.MachineCompatibility;
import dev.mosey.policy.balance.MoveCosts;
import dev.mosey.policy.balance.MoveEstimate;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.balance.StayReason;
import dev.mosey.policy.files.DirectoryRules;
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
  private static final Set<Phase> NOT_ACCEPTED =
      EnumSet.of(Phase.RUNNING, Phase.RESTING, Phase.OFFERED);

  /** The phases in which a migration can be planned for a guest. */
  private static final Set<Phase> SETTLED = EnumSet.of(Phase.RUNNING, Phase.RESTING);

  /** The averaging window of the kernel's pressure metric (PSI avg10). */
  private static final long PRESSURE_MILLIS = 10_000;

  private static final Duration RETURN_WINDOW = Duration.ofSeconds(30);
  private static final Duration RETURN_BACK_OFF_MAX = Duration.ofHours(1);

  private final NodeName self;
  private final ScheduleSettings settings;
  private final MoveLedger ledger;
  private final MigrationAuditor audit;
  private final BackOff<ProcessId> processes;
  private final BackOff<NodeName> targets;

  /** Targets that declined an automatic migration. They remain eligible for evacuations. */
  private final BackOff<NodeName> declining;

  /**
   * Tasks that came back right after they had left, as they do when the target cannot restore them.
   */
  private final BackOff<ProcessId> returning;

  private final Map<ProcessId, Departed> departed = new HashMap<>();

  private record Departed(int incarnation, long atMillis) {}

  private final Map<ProcessId, Moving> moving = new LinkedHashMap<>();
  private Map<ProcessId, GuestView> guests = Map.of();
  private Map<ProcessId, Stay> stays = Map.of();
  private final MigrationCostFile costs;
  private Tunes tunes;
  private Map<NodeName, Double> measured;
  private Map<NodeName, LinkMeasurement> links;
  private long begun;
  private long done;
  private long failed;
  private long rounds;
  private double pauseSeconds;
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
  private long leftForMemoryAtMillis = -PRESSURE_MILLIS;

  /**
   * A migration in progress.
   *
   * @param departure the decision to migrate
   * @param sinceMillis the start time on the boot clock
   * @param automatic true if the balancer started the migration, which counts against its
   *     concurrency limit
   * @param askers the actors to notify of the outcome
   */
  record Moving(
      Departure departure,
      long sinceMillis,
      boolean automatic,
      List<ActorRef<MoveOutcome>> askers) {
    boolean forMemory() {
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
    this.measured = costs.setups(now);
    this.links = costs.links(now);
    this.settings = settings;
    this.ledger = ledger;
    this.audit = new MigrationAuditor(ledger);
    this.processes = new BackOff<>(settings.backOff(), settings.backOffMax());
    this.targets = new BackOff<>(settings.backOff(), settings.backOffMax());
    this.returning = new BackOff<>(RETURN_WINDOW, RETURN_BACK_OFF_MAX);
    this.declining = new BackOff<>(settings.backOff(), settings.backOffMax());
  }

  void guests(ProcessHost.Guests changed) {
    Map<ProcessId, GuestView> now = new TreeMap<>();
    changed.guests().forEach(guest -> now.put(guest.id(), guest));
    guests = now;
  }

  GuestView guest(ProcessId id) {
    return guests.get(id);
  }

  /** Returns all guests as last reported by the host. */
  List<GuestView> views() {
    return List.copyOf(guests.values());
  }

  /** Returns the tasks on this node, excluding those that are still arriving or have left. */
  List<ProcessId> here() {
    return guests.values().stream()
        .filter(guest -> guest.phase() != Phase.LEFT && guest.phase() != Phase.ARRIVING)
        .map(GuestView::id)
        .toList();
  }

  Set<ProcessId> moving() {
    return Set.copyOf(moving.keySet());
  }

  boolean isMoving(ProcessId id) {
    return moving.containsKey(id);
  }

  Map<ProcessId, Stay> stays() {
    return stays;
  }

  /** Runs one balancing round and returns the migrations to start. */
  List<Departure> balance(
      ClusterView picture,
      BalancePolicy policy,
      Tunes tunes,
      Switches switches,
      RandomGenerator random,
      SchedulerTime now) {
    costs.write(now.boot());
    keepUnderWay(picture, now);
    noteReturns(now.boot());
    Map<NodeName, NodeState> states = picture.believed(now.boot());
    NodeState own = states.get(self);
    if (own != null) {
      audit.look(own, states, now);
    }
    if (own == null || guests.isEmpty()) {
      stays = Map.of();
      return List.of();
    }
    rounds++;
    Map<ProcessId, Stay> staying = ownStaying(switches);
    guests.values().stream()
        .filter(guest -> guest.phase() == Phase.RESTING)
        .forEach(guest -> staying.put(guest.id(), Stay.because(StayReason.FOR_OWNER)));
    guestsThatAre(ProcessHost.FileUse.RETURNED)
        .forEach(id -> staying.putIfAbsent(id, Stay.because(StayReason.NEAR_FILES)));
    long automatic = moving.values().stream().filter(Moving::automatic).count();
    List<NodeState> peers = peers(states, now.boot());
    List<NodeState> willing =
        peers.stream().filter(peer -> !declining.holds(peer.name(), now.boot())).toList();
    BalanceInput situation =
        new BalanceInput(
            relieved(own, now.boot()),
            willing,
            here().stream()
                .filter(id -> !staying.containsKey(id))
                .map(id -> candidate(guests.get(id), picture, now))
                .toList(),
            price(tunes),
            (int) Math.max(0, settings.movesUnderWay() - automatic),
            switches.stay(),
            audit.caution(),
            guestsThatAre(ProcessHost.FileUse.WAITING));
    BalanceDecision decision = policy.decide(situation, random);
    staying.putAll(decision.stays());
    if (willing.size() < peers.size()) {
      staying.replaceAll(
          (id, stay) ->
              stay.reason() == StayReason.NO_FRESH_PEER ? Stay.because(StayReason.NO_ROOM) : stay);
    }
    stays = staying;
    return decision.departures();
  }

  private Set<ProcessId> guestsThatAre(ProcessHost.FileUse use) {
    return guests.values().stream()
        .filter(guest -> guest.files() == use)
        .map(GuestView::id)
        .collect(Collectors.toSet());
  }

  /**
   * Backs off tasks that returned soon after leaving. Their attempt number has grown by at least
   * two: one for the refused restore, and one for the start from the queue.
   */
  private void noteReturns(long bootMillis) {
    departed.values().removeIf(left -> bootMillis - left.atMillis() > RETURN_WINDOW.toMillis());
    for (GuestView guest : guests.values()) {
      Departed left = departed.get(guest.id());
      if (left != null && guest.incarnation() > left.incarnation() + 1) {
        departed.remove(guest.id());
        returning.failed(guest.id(), bootMillis);
      }
    }
  }

  /**
   * Estimates the task's migration to each peer. Returns an empty list if the task is not on this
   * node.
   */
  List<MoveEstimate> prospects(
      ProcessId id, ClusterView picture, BalancePolicy policy, SchedulerTime now) {
    Map<NodeName, NodeState> states = picture.believed(now.boot());
    GuestView guest = guests.get(id);
    NodeState own = states.get(self);
    return guest == null || own == null || tunes == null
        ? List.of()
        : policy.prospects(
            new BalanceInput(
                own,
                peers(states, now.boot()),
                List.of(candidate(guest, picture, now)),
                price(tunes),
                1,
                false));
  }

  /**
   * Counts the memory of departing tasks as free, so that one shortage does not evict extra tasks.
   */
  private NodeState relieved(NodeState own, long bootMillis) {
    long bytes = 0;
    boolean pressureTells = bootMillis - leftForMemoryAtMillis >= PRESSURE_MILLIS;
    for (Moving move : moving.values()) {
      GuestView guest = guests.get(move.departure().id());
      bytes += guest == null ? 0 : guest.rssBytes();
      pressureTells &= !move.forMemory();
    }
    return own.relieved(bytes >> 20, pressureTells);
  }

  private Map<ProcessId, Stay> ownStaying(Switches switches) {
    Map<ProcessId, Stay> staying = new TreeMap<>();
    if (switches.ownStay()) {
      here().stream()
          .filter(id -> id.home().equals(self))
          .forEach(id -> staying.put(id, Stay.because(StayReason.NODE_STAYS)));
    }
    return staying;
  }

  private MoveCosts price(Tunes inForce) {
    return MoveCosts.of(inForce, measured, links);
  }

  /** Returns the stored migration costs and link measurements. */
  MigrationCostFile costs() {
    return costs;
  }

  /** Records a new measurement of the link to a node. */
  void linked(NodeName target, LinkMeasurement link, SchedulerTime now) {
    Instant at = Instant.ofEpochMilli(now.wall());
    costs.linked(target, link, at);
    links = costs.links(at);
  }

  /**
   * Renews the in-flight entries of migrations that their targets have not accepted yet. A target
   * may have to fetch and load a program before it reserves capacity, and until then even its
   * newest report omits the task.
   */
  private void keepUnderWay(ClusterView picture, SchedulerTime now) {
    for (Moving move : moving.values()) {
      Departure departure = move.departure();
      GuestView guest = guests.get(departure.id());
      if (guest != null && NOT_ACCEPTED.contains(guest.phase())) {
        picture.underway().add(departure.id(), departure.target(), departure.request(), now.boot());
      }
    }
  }

  /** Selects targets for the tasks regardless of gain, for drain, expel and manual migration. */
  BalanceDecision evacuate(
      List<ProcessId> ids,
      ClusterView picture,
      BalancePolicy policy,
      Tunes tunes,
      String reason,
      SchedulerTime now) {
    return Evacuation.plan(
        policy,
        peers(picture.exported(now.boot()), now.boot()),
        ids.stream().map(id -> candidate(guests.get(id), picture, now)).toList(),
        price(tunes),
        tunes.millis(Tune.REPORT_AGE_MAX),
        reason);
  }

  private List<NodeState> peers(Map<NodeName, NodeState> states, long bootMillis) {
    return states.values().stream()
        .filter(state -> !state.name().equals(self) && !targets.holds(state.name(), bootMillis))
        .toList();
  }

  private Candidate candidate(GuestView guest, ClusterView picture, SchedulerTime now) {
    List<NodeName> not = new ArrayList<>(guest.spec().excludedNodes());
    not.addAll(picture.forbidden(guest.id().home()));
    long resident = Math.max(0, now.wall() - guest.arrivedAtMillis());
    return new Candidate(
        guest.id(),
        guest.spec().resources(),
        resident,
        guest.incarnation() == 1,
        guest.rssBytes(),
        guest.imageBytes(),
        guest.spec().movesBy(),
        guest.spec().lock(),
        SETTLED.contains(guest.phase()) && !moving.containsKey(guest.id()),
        processes.holds(guest.id(), now.boot()) || returning.holds(guest.id(), now.boot()),
        guest.spec().on(),
        not,
        busyCores(guest, resident),
        guest.dirtyBytes(),
        needs(guest, picture));
  }

  /** Returns the requirements for a machine to restore the guest, or null if there are none. */
  private MachineCompatibility needs(GuestView guest, ClusterView picture) {
    return guest.spec().movesAsItIs() ? picture.needsAt(self) : null;
  }

  /** A workload that runs inside the daemon reports no memory, and its CPU usage is unknown too. */
  private static double busyCores(GuestView guest, long residentMillis) {
    return guest.rssBytes() == 0 || residentMillis == 0
        ? Candidate.UNKNOWN
        : guest.cpuMillis() / (double) residentMillis;
  }

  /** Records the start of a migration. */
  void begun(
      Departure departure,
      boolean automatic,
      ActorRef<MoveOutcome> asker,
      ClusterView picture,
      SchedulerTime now) {
    LOG.info(
        "event=move id={} to={} reason={} gain={}s cost={}s",
        departure.id(),
        departure.target(),
        departure.reason(),
        Math.round(departure.gainSeconds() * 100) / 100.0,
        Math.round(departure.costSeconds() * 100) / 100.0);
    begun++;
    List<ActorRef<MoveOutcome>> askers = new ArrayList<>();
    if (asker != null) {
      askers.add(asker);
    }
    moving.put(departure.id(), new Moving(departure, now.boot(), automatic, askers));
    picture.underway().add(departure.id(), departure.target(), departure.request(), now.boot());
  }

  /**
   * Records a migration's outcome in the ledger and notifies the requesters. Ignores unknown
   * migrations.
   */
  void ended(MoveOutcome outcome, ClusterView picture, Tunes tunes, SchedulerTime now) {
    Moving ended = moving.remove(outcome.id());
    if (ended == null) {
      return;
    }
    LOG.info(
        "event=move-ended id={} to={} failed={} pause={}ms",
        outcome.id(),
        outcome.target(),
        outcome.failed(),
        outcome.pauseMillis());
    Departure departure = ended.departure();
    if (outcome.failed() == null) {
      done++;
      leftForMemoryAtMillis = ended.forMemory() ? now.boot() : leftForMemoryAtMillis;
      pauseSeconds += outcome.pauseMillis() / 1_000;
      downtime.observe(outcome.pauseMillis() / 1_000);
      processes.succeeded(outcome.id());
      targets.succeeded(departure.target());
      declining.succeeded(departure.target());
      measured =
          price(tunes)
              .measuredTo(
                  departure.target(),
                  outcome.imageBytes(),
                  dirtyBytes(outcome),
                  outcome.pauseMillis() / 1_000)
              .measured();
      Double setup = measured.get(departure.target());
      if (setup != null) {
        costs.measured(departure.target(), setup, Instant.ofEpochMilli(now.wall()));
      }
      GuestView left = guests.get(outcome.id());
      if (left != null && ended.automatic()) {
        departed.put(outcome.id(), new Departed(left.incarnation(), now.boot()));
      }
      Map<ProcessId, GuestView> rest = new TreeMap<>(guests);
      rest.remove(outcome.id());
      guests = rest;
    } else {
      failed++;
      processes.failed(outcome.id(), now.boot());
      boolean declined = outcome.target() != null && outcome.pauseMillis() == 0;
      if (outcome.stays() != StayReason.CANNOT_MOVE) {
        (ended.automatic() && declined ? declining : targets)
            .failed(departure.target(), now.boot());
      }
      picture.underway().remove(outcome.id());
    }
    MoveView line = line(outcome, departure, now);
    ledger.append(line);
    if (outcome.failed() == null) {
      audit.moved(departure, line, outcome.pauseMillis() / 1_000, now.boot());
    }
    ended.askers().forEach(asker -> asker.tell(outcome));
  }

  /** Returns the changed bytes of the transferred image, or its full size if they are unknown. */
  private long dirtyBytes(MoveOutcome outcome) {
    GuestView guest = guests.get(outcome.id());
    boolean known = guest != null && guest.dirtyBytes() < guest.imageBytes();
    return known ? Math.min(guest.dirtyBytes(), outcome.imageBytes()) : outcome.imageBytes();
  }

  private MoveView line(MoveOutcome outcome, Departure departure, SchedulerTime now) {
    Map<String, Double> figures = new HashMap<>(departure.figures());
    figures.put("cost_seconds", departure.costSeconds());
    return new MoveView(
        outcome.id().toString(),
        self.value(),
        departure.target().value(),
        Instant.ofEpochMilli(now.wall()),
        outcome.failed() == null ? outcome.pauseMillis() / 1_000 : null,
        departure.reason(),
        departure.gainSeconds(),
        null,
        outcome.failed() == null ? "moved" : outcome.failed(),
        new TreeMap<>(figures));
  }

  /**
   * Applies new tunes. A change made on this node is recorded in the ledger, so that the gains
   * before and after it can be compared. The initial tunes predate this run and are not recorded.
   */
  void tuned(Tunes newer, SchedulerTime now) {
    String changes = tunes == null ? "" : newer.changesSince(tunes);
    boolean here = self.equals(newer.set().by());
    if (!changes.isEmpty() && here && newer.set().beats(tunes.set())) {
      ledger.append(
          MoveView.tuned(
              self.value(),
              Instant.ofEpochMilli(now.wall()),
              changes + (newer.set().user() == null ? "" : ", by " + newer.set().user()),
              newer.set().version()));
    }
    tunes = newer;
  }

  /** Returns a failure outcome for each migration that has timed out. */
  List<MoveOutcome> silent(long bootMillis) {
    return moving.values().stream()
        .filter(move -> bootMillis - move.sinceMillis() > settings.movePatience().toMillis())
        .map(
            move ->
                MoveOutcome.refused(
                    move.departure().id(), "timed out waiting for the result of the migration"))
        .toList();
  }

  MigrationAuditor audit() {
    return audit;
  }

  /**
   * Validates a manual migration request. Returns the refusal, or null if the request may proceed.
   */
  MoveOutcome refusal(Scheduler.Move wish, ClusterView picture) {
    GuestView guest = guests.get(wish.id());
    if (guest == null || guest.phase() == Phase.LEFT) {
      // The home lists the task on this node, so it is about to arrive or has just left.
      return MoveOutcome.refused(wish.id(), Stay.because(StayReason.NOT_SETTLED));
    }
    if (!guest.spec().movesBy().moves()) {
      return MoveOutcome.refused(wish.id(), Stay.because(StayReason.CANNOT_MOVE));
    }
    if (isMoving(wish.id()) || !SETTLED.contains(guest.phase())) {
      return MoveOutcome.refused(wish.id(), Stay.because(StayReason.NOT_SETTLED));
    }
    if (self.equals(wish.target())) {
      return MoveOutcome.refused(wish.id(), "the task is already running on " + self);
    }
    if (wish.target() != null && !picture.answers(wish.target())) {
      return MoveOutcome.refused(
          wish.id(), wish.target() + " is unreachable or not a cluster member");
    }
    if (wish.target() == null) {
      boolean isAtOrigin =
          guest.spec().origin() != null && guest.spec().origin().node().equals(self);
      return DirectoryRules.confinement(guest.spec())
          .filter(
              line ->
                  isAtOrigin
                      && picture.hosts().stream()
                          .noneMatch(host -> !host.equals(self) && guest.spec().mayRunOn(host)))
          .map(line -> MoveOutcome.refused(wish.id(), line))
          .orElse(null);
    }
    String excluded = DirectoryRules.exclusion(guest.spec().origin(), wish.target());
    if (excluded != null) {
      return MoveOutcome.refused(wish.id(), wish.target() + ": " + excluded);
    }
    MachineCompatibility needs = needs(guest, picture);
    MachineCompatibility there = MachineCompatibility.in(picture.has(wish.target()));
    String refusal = picture.refusal(wish.id().home(), wish.target());
    if (refusal == null && needs != null && there != null) {
      refusal = needs.obstacle(wish.target().value(), there);
    }
    return refusal == null ? null : MoveOutcome.refused(wish.id(), refusal);
  }

  Map<String, Double> metrics() {
    Map<String, Double> metrics = new TreeMap<>(audit.metrics());
    metrics.put("mosey_balance_rounds_total", (double) rounds);
    metrics.put("mosey_moves_begun_total", (double) begun);
    metrics.put("mosey_moves_done_total", (double) done);
    metrics.put("mosey_moves_failed_total", (double) failed);
    metrics.put("mosey_moves_under_way", (double) moving.size());
    metrics.put("mosey_move_pause_seconds_total", pauseSeconds);
    metrics.putAll(downtime.samples());
    links.forEach(
        (node, link) -> {
          metrics.put(
              "mosey_link_round_trip_seconds{to=\"" + node + "\"}", link.roundTripSeconds());
          metrics.put(
              "mosey_link_carry_bytes_per_second{to=\"" + node + "\"}", link.carryBytesPerSecond());
        });
    return metrics;
  }
}
