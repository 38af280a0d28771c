package dev.mosey.sim.explore;

import dev.mosey.policy.home.BooksCommand;
import dev.mosey.policy.home.BooksLimits;
import dev.mosey.policy.home.HostCircuitBreaker;
import dev.mosey.policy.home.HostLink;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.GuestsSettings;
import dev.mosey.policy.host.HostMachine;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.ImageTaken;
import dev.mosey.protocol.wire.OfferAnswer;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.WireMessage;
import dev.mosey.sim.PlainJob;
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
  static final long HOST_STEP = 1_000;
  static final long HOME_STEP = 1_010;
  private static final long BEGIN = 1_000_000;

  @Override
  public BooksLimits limits() {
    long lease = profile.leaseSteps * HOST_STEP;
    return new BooksLimits(
        10,
        10,
        10,
        1_000,
        10,
        10,
        lease,
        HOST_STEP,
        0,
        50_000,
        0,
        1,
        1,
        3,
        0,
        0,
        0,
        new BooksLimits.Backup(10, 10),
        new BooksLimits.Retry(0, 0, 0),
        new HostCircuitBreaker.Rules(0, 0, 0, 0, 0),
        BooksLimits.StartNow.NOBODY,
        BooksLimits.USUAL.shareHalfLifeMillis(),
        BooksLimits.USUAL.users());
  }

  final Profile profile;
  HomeNode home;
  HostNode a;
  HostNode b;
  List<InFlightMessage> net;
  int time;
  int placingsLeft;
  int movesLeft;
  int homeCrashesLeft;
  int hostCrashesLeft;
  int handOversLeft;
  int repeatsLeft;
  int cancelsLeft;
  int endsLeft;
  int failsLeft;
  int rotsLeft;
  int freezesLeft;
  int stallsLeft;

  private ExploredState(Profile profile) {
    this.profile = profile;
  }

  /** Returns the initial state, in which all jobs are submitted and none has started. */
  static ExploredState begin(Profile profile) {
    ExploredState world = new ExploredState(profile);
    world.net = new ArrayList<>();
    world.placingsLeft = profile.placings;
    world.movesLeft = profile.moves;
    world.homeCrashesLeft = profile.homeCrashes;
    world.hostCrashesLeft = profile.hostCrashes;
    world.handOversLeft = profile.handOvers;
    world.repeatsLeft = profile.repeats;
    world.cancelsLeft = profile.cancels;
    world.endsLeft = profile.ends;
    world.failsLeft = profile.fails;
    world.rotsLeft = profile.rots;
    world.freezesLeft = profile.freezes;
    world.stallsLeft = profile.stalls;
    world.a = world.host("a");
    world.b = world.host("b");
    world.home = new HomeNode(NodeName.of(profile.homeIsHost ? "a" : "h"));
    world.home.restart(world, world.opener());
    for (int i = 1; i <= profile.processes; i++) {
      world.home.take(world, List.of(new BooksCommand.Submit("k" + i, world.spec(i), false)));
    }
    return world;
  }

  private HostNode host(String name) {
    HostId id = new HostId(NodeName.of(name), 1);
    HostNode host =
        new HostNode(
            id.node(), new HostMachine(id, settings(), profile.rules, List.of(), List.of()));
    host.guests.handle(HostNode.room(profile.slots), nowAt(id.node()));
    return host;
  }

  /** Disables periodic reports, because the explorer decides when a host reports. */
  @Override
  public GuestsSettings settings() {
    return new GuestsSettings(
        HOST_STEP,
        HOST_STEP,
        3 * HOST_STEP,
        Long.MAX_VALUE / 4,
        0,
        profile.leaseSteps > 1 ? HOST_STEP : 0,
        64,
        100,
        Long.MAX_VALUE,
        profile.slots < profile.processes ? 1 : 0,
        HOST_STEP,
        Long.MAX_VALUE);
  }

  private JobSpec spec(int process) {
    boolean live = process == 1 && !profile.slowKills;
    return PlainJob.of(
        "p" + process,
        Resources.of(1, 0),
        live ? 1_000 : 0,
        live ? 0 : profile.leaseSteps * HOST_STEP,
        live ? MoveMode.LIVE : MoveMode.RESTART,
        NodeLoss.RESTART);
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
  public long killMillis() {
    return profile.slowKills ? HOST_STEP : 0;
  }

  @Override
  public HomeNode home(NodeName name) {
    return home;
  }

  ExploredState copy() {
    ExploredState copy = new ExploredState(profile);
    copy.home = home;
    copy.a = a;
    copy.b = b;
    copy.net = net;
    copy.time = time;
    copy.placingsLeft = placingsLeft;
    copy.movesLeft = movesLeft;
    copy.homeCrashesLeft = homeCrashesLeft;
    copy.hostCrashesLeft = hostCrashesLeft;
    copy.handOversLeft = handOversLeft;
    copy.repeatsLeft = repeatsLeft;
    copy.cancelsLeft = cancelsLeft;
    copy.endsLeft = endsLeft;
    copy.failsLeft = failsLeft;
    copy.rotsLeft = rotsLeft;
    copy.freezesLeft = freezesLeft;
    copy.stallsLeft = stallsLeft;
    return copy;
  }

  /** Replaces the shared home with a private copy and returns the copy. */
  HomeNode changeHome() {
    home = home.copy();
    return home;
  }

  /** Replaces the shared host with a private copy and returns the copy. */
  HostNode changeHost(NodeName name) {
    if (a.name.equals(name)) {
      a = a.copy();
      return a;
    }
    b = b.copy();
    return b;
  }

  List<HostNode> hosts() {
    return List.of(a, b);
  }

  HostNode host(NodeName name) {
    return a.name.equals(name) ? a : b;
  }

  HostNode other(HostNode host) {
    return host.name.equals(a.name) ? b : a;
  }

  ProcessId process(long job) {
    return new ProcessId(home.name, job, ProcessId.SINGLE);
  }

  HostId opener() {
    return profile.homeIsHost ? a.id() : new HostId(NodeName.of("h"), 1);
  }

  @Override
  public ClockReading nowAt(NodeName node) {
    boolean atHome = home == null || node.equals(home.name);
    // A home that shares its node with a host shares its clock.
    long step = atHome && !profile.homeIsHost ? HOME_STEP : HOST_STEP;
    if (profile.homeIsHost && node.value().equals("a")) {
      step = HOME_STEP;
    }
    long boot = BEGIN + time * step;
    return new ClockReading(boot, boot);
  }

  @Override
  public boolean has(NodeName node, String blob) {
    if (node.equals(home.name) && home.images.contains(blob)) {
      return true;
    }
    return (a.name.equals(node) && a.images.contains(blob))
        || (b.name.equals(node) && b.images.contains(blob));
  }

  /**
   * Adds a message in flight. If too many of its type are on the same route, the oldest is lost.
   */
  @Override
  public void send(NodeName from, NodeName to, WireMessage message) {
    List<InFlightMessage> changed = new ArrayList<>(net);
    InFlightMessage added = new InFlightMessage(from, to, message);
    changed.remove(added);
    changed.add(added);
    int same = 0;
    InFlightMessage oldest = null;
    for (InFlightMessage each : changed) {
      if (each.from().equals(from)
          && each.to().equals(to)
          && each.message().getClass() == message.getClass()) {
        same++;
        oldest = oldest == null ? each : oldest;
      }
    }
    if (same > profile.inFlight) {
      changed.remove(oldest);
    }
    net = changed;
  }

  /** Drops the messages that can no longer have any effect. */
  void dropDead() {
    boolean any = false;
    for (InFlightMessage each : net) {
      any |= isDead(each);
    }
    if (any) {
      net = net.stream().filter(each -> !isDead(each)).toList();
    }
  }

  private boolean isDead(InFlightMessage each) {
    if (each.message() instanceof Orders orders) {
      HostNode host = host(each.to());
      if (!orders.to().equals(host.id())) {
        return true;
      }
      List<BooksId> known = host.guests.obeyed();
      BooksId obeyed = known.isEmpty() ? null : known.get(0);
      return obeyed != null
          && (orders.books().opening() < obeyed.opening()
              || orders.books().opening() == obeyed.opening()
                  && orders.seq() <= host.guests.ordersSeq(home.name));
    }
    if (each.message() instanceof Report report && homeCrashesLeft == 0) {
      HostLink link = home.machine.links().host(each.from());
      return link != null
          && (report.host().session() < link.host().session()
              || report.host().equals(link.host()) && report.seq() <= link.reportSeq());
    }
    if (each.message() instanceof OfferAnswer answer) {
      return !isAttempt(each.to(), answer.id(), answer.incarnation(), answer.move());
    }
    if (each.message() instanceof ImageTaken taken) {
      return !isAttempt(each.to(), taken.id(), taken.incarnation(), taken.move());
    }
    return false;
  }

  private boolean isAttempt(NodeName source, ProcessId id, int incarnation, int move) {
    for (Guest guest : host(source).guests.all()) {
      if (guest.incarnation() == incarnation
          && guest.id().equals(id)
          && guest.move() != null
          && guest.move().number() == move
          && guest.phase() != Guest.Phase.ASKING) {
        return true;
      }
    }
    return false;
  }

  void consume(InFlightMessage message) {
    List<InFlightMessage> changed = new ArrayList<>(net);
    changed.remove(message);
    net = changed;
  }
}
