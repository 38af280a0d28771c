package dev.mosey.sim.explore;

import dev.mosey.policy.home.HostLink;
import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.home.books.CircuitBreakerSettings;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.host.HostMachine;
import dev.mosey.policy.host.HostPolicySettings;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.PeerTable;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.ExpiryAction;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.ImageTaken;
import dev.mosey.protocol.wire.OfferAnswer;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.WireMessage;
import dev.mosey.sim.cluster.PlainJob;
import java.util.ArrayList;
import java.util.List;

/**
 * One state of the model: a home, two hosts, the messages in flight, and the time. States are
 * copy-on-write and share their unchanged parts.
 *
 * <p>The clocks have the maximum allowed drift. In each time step the home's clock advances by 1010
 * ms and the hosts' by 1000 ms, which is the worst case for lease expiry.
 */
final class ExploredState implements ModelEnvironment {
  static final long HOST_STEP_MILLIS = 1_000;
  static final long HOME_STEP_MILLIS = 1_010;
  private static final long START_MILLIS = 1_000_000;

  @Override
  public BooksLimits limits() {
    long lease = profile.leaseSteps * HOST_STEP_MILLIS;
    return new BooksLimits(
        /* jobsMax= */ 10,
        /* tasksMax= */ 10,
        /* arrayMax= */ 10,
        /* commandBytesMax= */ 1_000,
        /* dependenciesMax= */ 10,
        /* idempotencyKeysMax= */ 10,
        /* leaseMillisDefault= */ lease,
        /* leaseMillisMin= */ HOST_STEP_MILLIS,
        /* reportTimeoutMillis= */ 0,
        /* ordersBytesMax= */ 50_000,
        /* renewMillis= */ 0,
        /* refusalMillis= */ 1,
        /* orderResendMillis= */ 1,
        /* fetchAttempts= */ 3,
        /* poisonAfter= */ 0,
        /* poisonWindowMillis= */ 0,
        /* poisonCorrelationMillis= */ 0,
        new BooksLimits.BackupGap(/* jobs= */ 10, /* attempts= */ 10),
        new BooksLimits.Retry(
            /* backoffMillis= */ 0, /* backoffMaxMillis= */ 0, /* avoidNodeMillis= */ 0),
        CircuitBreakerSettings.DISABLED,
        BooksLimits.StartNow.DISABLED,
        BooksLimits.DEFAULTS.shareHalfLifeMillis(),
        BooksLimits.DEFAULTS.users());
  }

  /** The progress of the home's one absence. */
  enum Absence {
    NOT_YET,
    ONGOING,
    OVER
  }

  final Profile profile;
  Absence absence = Absence.NOT_YET;
  HomeNode home;
  HostNode hostA;
  HostNode hostB;
  List<InFlightMessage> inFlight;
  int time;
  int placementsLeft;
  int migrationsLeft;
  int homeCrashesLeft;
  int hostCrashesLeft;
  int handOversLeft;
  int duplicatesLeft;
  int cancelsLeft;
  int signalsSent;
  int exitsLeft;
  int failuresLeft;
  int corruptionsLeft;
  int freezesLeft;
  int stallsLeft;

  private ExploredState(Profile profile) {
    this.profile = profile;
  }

  /** Returns the initial state, in which all jobs are submitted. */
  static ExploredState initial(Profile profile) {
    ExploredState state = new ExploredState(profile);
    state.inFlight = new ArrayList<>();
    state.placementsLeft = profile.placements;
    state.migrationsLeft = profile.migrations;
    state.homeCrashesLeft = profile.homeCrashes;
    state.hostCrashesLeft = profile.hostCrashes;
    state.handOversLeft = profile.handOvers;
    state.duplicatesLeft = profile.duplicates;
    state.cancelsLeft = profile.cancels;
    state.exitsLeft = profile.exits;
    state.failuresLeft = profile.failures;
    state.corruptionsLeft = profile.corruptions;
    state.freezesLeft = profile.freezes;
    state.stallsLeft = profile.stalls;
    state.hostA = state.host("a");
    state.hostB = state.host("b");
    state.hostB.failsRestores = profile.targetFailsRestores;
    state.home = new HomeNode(NodeName.of(profile.homeIsHost ? "a" : "h"));
    state.home.restart(state, state.homeDaemonId());
    for (int i = 1; i <= profile.tasks; i++) {
      state.home.handle(state, List.of(new BooksCommand.Submit("k" + i, state.spec(i), false)));
    }
    if (profile.startsRunning) {
      state.startFirstTask();
    }
    return state;
  }

  private void startFirstTask() {
    Actions.place(this, 1, hostA.id());
    // The first exchange grants the lease, and the second reports the start.
    for (int exchange = 0; exchange < (profile.multiNode ? 3 : 2); exchange++) {
      hosts().forEach(host -> Actions.sendReport(this, host.name));
      while (!inFlight.isEmpty()) {
        InFlightMessage envelope = inFlight.getFirst();
        consume(envelope);
        Actions.deliver(this, envelope);
      }
    }
    if (profile.shortLeaseSteps > 0) {
      String blob = ImageName.of(processId(1), 1, 0);
      mutableHost(hostA.name).images.add(blob);
      hostA.handle(
          new HostInput.WorkloadCheckpointed(
              processId(1),
              1,
              new Image(new Blob(blob, 1), "model/1", hostA.name, 0, 0, START_MILLIS)),
          this);
    }
  }

  private HostNode host(String name) {
    HostId id = new HostId(NodeName.of(name), 1);
    HostNode host =
        new HostNode(
            id.node(), new HostMachine(id, settings(), profile.rules, List.of(), List.of()));
    // The daemon started long ago, so it can serve as a witness at once.
    host.hostMachine.handle(HostNode.capacityInput(profile.slots), new ClockReading(0, 0));
    return host;
  }

  /** Disables periodic reports, because the explorer decides when a host reports. */
  @Override
  public HostPolicySettings settings() {
    return new HostPolicySettings(
        /* offerTimeoutMillis= */ HOST_STEP_MILLIS,
        /* transferTimeoutMillis= */ HOST_STEP_MILLIS,
        /* reservationMillis= */ 3 * HOST_STEP_MILLIS,
        /* reportIntervalMillis= */ Long.MAX_VALUE / 4,
        /* lingerMillis= */ 0,
        /* checkpointMarginMillis= */ profile.leaseSteps > 1 ? HOST_STEP_MILLIS : 0,
        /* sendTimesMax= */ 64,
        /* reportGuestsMax= */ 100,
        /* prefetchMillis= */ Long.MAX_VALUE,
        /* prefetchMax= */ profile.slots < profile.tasks ? 1 : 0,
        /* prefetchTimeoutMillis= */ HOST_STEP_MILLIS,
        /* batchMax= */ 0,
        /* baseAgeMillis= */ Long.MAX_VALUE);
  }

  private JobSpec spec(int jobNumber) {
    if (profile.multiNode) {
      return PlainJob.of(
              "p" + jobNumber,
              Resources.of(2, 0),
              1_000,
              profile.leaseSteps * HOST_STEP_MILLIS,
              MoveMode.NEVER,
              NodeLoss.RESTART)
          .toBuilder()
          .onExpiry(profile.onExpiry)
          .options(JobOptions.NONE.withNodeCount(2))
          .build();
    }
    if (jobNumber == 1 && profile.shortLeaseSteps > 0) {
      return PlainJob.of(
              "p1",
              Resources.of(1, 0),
              1_000,
              profile.leaseSteps * HOST_STEP_MILLIS,
              MoveMode.LIVE,
              NodeLoss.RESTART)
          .toBuilder()
          .onExpiry(profile.onExpiry)
          .options(JobOptions.NONE.withCheckpointLease(profile.shortLeaseSteps * HOST_STEP_MILLIS))
          .build();
    }
    boolean isExtended = jobNumber == 1 && profile.onExpiry == ExpiryAction.EXTEND;
    boolean isLive = jobNumber == 1 && !profile.slowKills && !isExtended;
    return PlainJob.of(
            "p" + jobNumber,
            Resources.of(1, 0),
            isLive ? 1_000 : 0,
            isLive ? 0 : profile.leaseSteps * HOST_STEP_MILLIS,
            isLive ? MoveMode.LIVE : isExtended ? MoveMode.NEVER : MoveMode.RESTART,
            NodeLoss.RESTART)
        .toBuilder()
        .onExpiry(isExtended || profile.onExpiry == null ? profile.onExpiry : ExpiryAction.SUSPEND)
        .build();
  }

  /** Profiles whose tasks are killed on expiry need no witnesses, and are smaller without them. */
  @Override
  public PeerTable peersOf(NodeName name) {
    return profile.onExpiry == null
        ? PeerTable.EMPTY
        : ModelEnvironment.separateMachines(name, List.of(hostA.name, hostB.name));
  }

  void cutOffHome() {
    absence = Absence.ONGOING;
    inFlight =
        inFlight.stream().filter(envelope -> !isCut(envelope.from(), envelope.to())).toList();
  }

  private boolean isCut(NodeName from, NodeName to) {
    return absence == Absence.ONGOING && from.equals(home.name) != to.equals(home.name);
  }

  @Override
  public SafetyRules rules() {
    return profile.rules;
  }

  @Override
  public int slots() {
    return profile.slots;
  }

  @Override
  public long startLeaseMillis() {
    return profile.startLeaseSteps > 0
        ? profile.startLeaseSteps * HOST_STEP_MILLIS
        : Long.MAX_VALUE;
  }

  @Override
  public long killMillis() {
    return profile.slowKills ? HOST_STEP_MILLIS : 0;
  }

  @Override
  public HomeNode home(NodeName name) {
    return home;
  }

  ExploredState copy() {
    ExploredState copy = new ExploredState(profile);
    copy.home = home;
    copy.hostA = hostA;
    copy.hostB = hostB;
    copy.inFlight = inFlight;
    copy.time = time;
    copy.absence = absence;
    copy.placementsLeft = placementsLeft;
    copy.migrationsLeft = migrationsLeft;
    copy.homeCrashesLeft = homeCrashesLeft;
    copy.hostCrashesLeft = hostCrashesLeft;
    copy.handOversLeft = handOversLeft;
    copy.duplicatesLeft = duplicatesLeft;
    copy.cancelsLeft = cancelsLeft;
    copy.signalsSent = signalsSent;
    copy.exitsLeft = exitsLeft;
    copy.failuresLeft = failuresLeft;
    copy.corruptionsLeft = corruptionsLeft;
    copy.freezesLeft = freezesLeft;
    copy.stallsLeft = stallsLeft;
    return copy;
  }

  /** Replaces the shared home with a private copy and returns the copy. */
  HomeNode mutableHome() {
    home = home.copy();
    return home;
  }

  /** Replaces the shared host with a private copy and returns the copy. */
  HostNode mutableHost(NodeName name) {
    if (hostA.name.equals(name)) {
      hostA = hostA.copy();
      return hostA;
    }
    hostB = hostB.copy();
    return hostB;
  }

  int handledSignals() {
    return hostA.handledSignals + hostB.handledSignals;
  }

  List<HostNode> hosts() {
    return List.of(hostA, hostB);
  }

  HostNode host(NodeName name) {
    return hostA.name.equals(name) ? hostA : hostB;
  }

  HostNode otherHost(HostNode host) {
    return host.name.equals(hostA.name) ? hostB : hostA;
  }

  ProcessId processId(long job) {
    return new ProcessId(home.name, job, ProcessId.SINGLE);
  }

  HostId homeDaemonId() {
    return profile.homeIsHost ? hostA.id() : new HostId(NodeName.of("h"), 1);
  }

  @Override
  public ClockReading nowAt(NodeName node) {
    boolean atHome = home == null || node.equals(home.name);
    // A home that shares its node with a host shares its clock.
    long step = atHome && !profile.homeIsHost ? HOME_STEP_MILLIS : HOST_STEP_MILLIS;
    if (profile.homeIsHost && node.value().equals("a")) {
      step = HOME_STEP_MILLIS;
    }
    long bootMillis = START_MILLIS + time * step;
    return new ClockReading(bootMillis, bootMillis);
  }

  @Override
  public boolean hasImage(NodeName node, String blob) {
    if (node.equals(home.name) && home.images.contains(blob)) {
      return true;
    }
    return (hostA.name.equals(node) && hostA.images.contains(blob))
        || (hostB.name.equals(node) && hostB.images.contains(blob));
  }

  /**
   * Adds a message in flight. If too many of its type are on the same route, the oldest is lost.
   */
  @Override
  public void send(NodeName from, NodeName to, WireMessage message) {
    if (isCut(from, to)) {
      return;
    }
    List<InFlightMessage> messages = new ArrayList<>(inFlight);
    InFlightMessage newMessage = new InFlightMessage(from, to, message);
    messages.remove(newMessage);
    messages.add(newMessage);
    int sameTypeCount = 0;
    InFlightMessage oldest = null;
    for (InFlightMessage envelope : messages) {
      if (envelope.from().equals(from)
          && envelope.to().equals(to)
          && envelope.message().getClass() == message.getClass()) {
        sameTypeCount++;
        oldest = oldest == null ? envelope : oldest;
      }
    }
    if (sameTypeCount > profile.inFlightMax) {
      messages.remove(oldest);
    }
    inFlight = messages;
  }

  /** Drops the messages that can no longer have any effect. */
  void dropStaleMessages() {
    boolean hasStale = false;
    for (InFlightMessage envelope : inFlight) {
      hasStale |= isStale(envelope);
    }
    if (hasStale) {
      inFlight = inFlight.stream().filter(envelope -> !isStale(envelope)).toList();
    }
  }

  private boolean isStale(InFlightMessage envelope) {
    if (envelope.message() instanceof Orders orders) {
      HostNode host = host(envelope.to());
      if (!orders.to().equals(host.id())) {
        return true;
      }
      List<BooksId> knownBooks = host.hostMachine.knownBooksIds();
      BooksId currentBooks = knownBooks.isEmpty() ? null : knownBooks.get(0);
      return currentBooks != null
          && (orders.books().opening() < currentBooks.opening()
              || orders.books().opening() == currentBooks.opening()
                  && orders.seq() <= host.hostMachine.ordersSeq(home.name));
    }
    if (envelope.message() instanceof Report report && homeCrashesLeft == 0) {
      HostLink link = home.machine.links().host(envelope.from());
      return link != null
          && (report.host().session() < link.host().session()
              || report.host().equals(link.host()) && report.seq() <= link.reportSeq());
    }
    if (envelope.message() instanceof OfferAnswer response) {
      return !isMigrationActive(
          envelope.to(), response.id(), response.incarnation(), response.move());
    }
    if (envelope.message() instanceof ImageTaken imageTaken) {
      return !isMigrationActive(
          envelope.to(), imageTaken.id(), imageTaken.incarnation(), imageTaken.move());
    }
    return false;
  }

  private boolean isMigrationActive(
      NodeName source, ProcessId id, int incarnation, int migrationNumber) {
    for (Guest guest : host(source).hostMachine.allGuests()) {
      if (guest.incarnation() == incarnation
          && guest.id().equals(id)
          && guest.move() != null
          && guest.move().number() == migrationNumber
          && guest.phase() != Guest.Phase.ASKING) {
        return true;
      }
    }
    return false;
  }

  void consume(InFlightMessage message) {
    List<InFlightMessage> messages = new ArrayList<>(inFlight);
    messages.remove(message);
    inFlight = messages;
  }
}
