package dev.mosey.node.cluster;

import dev.mosey.node.config.BootClock;
import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.Hello;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.apache.pekko.actor.Address;
import org.apache.pekko.actor.AddressFromURIString;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;
import org.apache.pekko.cluster.ClusterEvent.ClusterDomainEvent;
import org.apache.pekko.cluster.ClusterEvent.MemberEvent;
import org.apache.pekko.cluster.ClusterEvent.ReachabilityEvent;
import org.apache.pekko.cluster.ClusterEvent.ReachableMember;
import org.apache.pekko.cluster.Member;
import org.apache.pekko.cluster.typed.Cluster;
import org.apache.pekko.cluster.typed.Down;
import org.apache.pekko.cluster.typed.Join;
import org.apache.pekko.cluster.typed.Subscribe;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The actor that discovers the cluster, joins it and tracks its members.
 *
 * <pre>
 *   discovering --(a peer is a member, or this node may found a cluster)--> joining
 *   joining     --(became a member)--> joined
 *   joining     --(timeout)--> discovering
 * </pre>
 *
 * <p>During discovery, the node sends a hello to its seeds and known members, which reply with
 * their own. {@link JoinPolicy} decides whether to join, found a cluster or wait. Once joined, the
 * actor replies to hellos, requests one from every member and notifies its listener of changes.
 * Membership is never evidence that a task has stopped; that is the job of leases.
 */
public final class Membership {
  private static final Logger LOG = LoggerFactory.getLogger(Membership.class);

  /**
   * A reply is valid for this many discovery rounds after the request was sent; see {@link
   * FounderVote}.
   */
  private static final int ANSWER_LIFE_KNOCKS = 8;

  private static final int SUPPORT_KNOCKS = 14;
  private static final int KNOCKS_KEPT = 64;
  private static final int SAY_SO_KNOCKS = 20;
  private static final int EAGER_GREETINGS = 2;
  private static final Duration TICK_INSIDE = Duration.ofSeconds(1);

  private final MembershipDependencies wiring;
  private final ActorContext<Command> context;
  private final TimerScheduler<Command> timers;
  private final Cluster cluster;
  private final String ownAddress;
  private final MemberRegistry roster;
  private final Map<NodeName, Answer> answers = new HashMap<>();
  private final KeyMismatchTracker strangers = new KeyMismatchTracker();
  private final FounderVote support;
  private final DuplicateNodeDetector namesakes;
  private final HelloExchange greeting;
  private final ReachabilityTracker ways;
  private final Map<Long, Long> knockedAtMillis = new HashMap<>();
  private final HelloRetrySchedule knocksAgain = new HelloRetrySchedule(ANSWER_LIFE_KNOCKS);
  private final HelloRetrySchedule greetingsAgain = new HelloRetrySchedule(EAGER_GREETINGS);
  private boolean member;
  private boolean joins;
  private boolean givesWay;
  private boolean publishDue;
  private long knocks;
  private long knocksBefore;
  private Reason noneButStrangers;
  private MembershipView published;

  /** A message to the membership actor. */
  public sealed interface Command {}

  /**
   * Forgets a member that has left permanently, so that it is no longer contacted or waited for.
   *
   * @param replyTo receives true if the change is durable
   */
  public record Forget(NodeName name, ActorRef<Boolean> replyTo) implements Command {}

  private record Knocked(String address, Envelope envelope, boolean byVisit) implements Command {}

  private record Changed(ClusterDomainEvent event) implements Command {}

  private record Stranger(String address) implements Command {}

  private record Visited(ReachabilityTracker.Visited what) implements Command {}

  private record Tick() implements Command {}

  private record Publish() implements Command {}

  private record PatienceOver() implements Command {}

  /**
   * A peer's hello, the time from which its age is measured, and whether its founder vote counts.
   */
  private record Answer(MemberRegistry.Said said, long sinceMillis, boolean support) {}

  private Membership(
      MembershipDependencies wiring,
      ActorContext<Command> context,
      TimerScheduler<Command> timers) {
    this.wiring = wiring;
    this.context = context;
    this.timers = timers;
    this.cluster = Cluster.get(context.getSystem());
    this.ownAddress = hostPort(cluster.selfMember().address());
    this.roster = new MemberRegistry(wiring.self().node(), wiring.file().read());
    this.support = new FounderVote(knockMillis() * SUPPORT_KNOCKS);
    this.greeting = new HelloExchange(wiring);
    ActorRef<Command> own = context.getSelf();
    this.ways = new ReachabilityTracker(wiring, ownAddress, what -> own.tell(new Visited(what)));
    this.namesakes = new DuplicateNodeDetector(knockMillis() * ANSWER_LIFE_KNOCKS);
  }

  /** Creates the actor, which starts discovery immediately. */
  public static Behavior<Command> create(MembershipDependencies wiring) {
    return Behaviors.setup(
        context -> Behaviors.withTimers(timers -> new Membership(wiring, context, timers).start()));
  }

  private Behavior<Command> start() {
    ActorRef<Command> self = context.getSelf();
    ActorRef<ClusterDomainEvent> events =
        context.messageAdapter(ClusterDomainEvent.class, Changed::new);
    cluster.subscriptions().tell(Subscribe.create(events, ClusterDomainEvent.class));
    wiring.office().onHello((from, hello) -> self.tell(new Knocked(from, hello, false)));
    wiring.courier().onHello((from, hello) -> self.tell(new Knocked(from, hello, true)));
    wiring.key().onStranger(address -> self.tell(new Stranger(address)));
    publish();
    return knock();
  }

  private Behavior<Command> knock() {
    joins = false;
    answers.clear();
    strangers.forget();
    knocksBefore = knocks;
    tickEvery(wiring.settings().knockInterval());
    return knocking();
  }

  private Behavior<Command> knocking() {
    return Behaviors.receiveMessage(
        command ->
            switch (command) {
              case Tick tick -> knockOnce();
              case Knocked knocked -> {
                hear(knocked);
                yield decide();
              }
              case Changed changed -> note(changed);
              case Stranger stranger -> note(stranger);
              case Forget forget -> forget(forget);
              case Visited visited -> judge(visited);
              case Publish due -> publish();
              case PatienceOver late -> Behaviors.same();
            });
  }

  private Behavior<Command> knockOnce() {
    nextKnock();
    if (knocks % SAY_SO_KNOCKS == 0) {
      LOG.info(
          "event=looking-for-cluster asked={} answered={} remembered={}",
          targets(),
          answers.keySet(),
          roster.remembered().keySet());
    }
    Hello hello = hello(null, knocks, null, null, false);
    Map<String, NodeName> silent = new HashMap<>();
    targets().forEach(address -> silent.put(address, roster.at(address)));
    for (Answer answer : answers.values()) {
      if (silent.keySet().remove(answer.said().address())) {
        wiring.office().sendTo(answer.said().address(), null, hello);
      }
    }
    knocksAgain.next(silent.keySet()).forEach(at -> wiring.office().sendTo(at, null, hello));
    visit(silent);
    judgeStrangers();
    return decide();
  }

  private long nextKnock() {
    knocks++;
    knockedAtMillis.put(knocks, nowMillis());
    knockedAtMillis.remove(knocks - KNOCKS_KEPT);
    return knocks;
  }

  private Behavior<Command> decide() {
    forgetOldAnswers();
    NodeName self = wiring.self().node();
    Map<NodeName, JoinPolicy.Heard> heard = new HashMap<>();
    answers.forEach(
        (name, answer) ->
            heard.put(
                name,
                new JoinPolicy.Heard(
                    answer.said().hello().inCluster(),
                    answer.support() && self.equals(answer.said().hello().supports()),
                    seeds().contains(answer.said().address()))));
    Set<String> others = seeds();
    boolean amongSeeds = others.remove(ownAddress);
    JoinPolicy.Standing standing =
        new JoinPolicy.Standing(
            self,
            wiring.file().first(),
            roster.remembered().keySet(),
            others.size(),
            amongSeeds,
            support.free(nowMillis()),
            knocks - knocksBefore > ANSWER_LIFE_KNOCKS);
    return switch (JoinPolicy.decide(standing, heard)) {
      case JoinPolicy.Step.Join join -> join(answers.get(join.through()).said().address());
      case JoinPolicy.Step.Found found -> join(ownAddress);
      case JoinPolicy.Step.Wait wait -> Behaviors.same();
    };
  }

  private void forgetOldAnswers() {
    long oldest = nowMillis() - knockMillis() * ANSWER_LIFE_KNOCKS;
    answers.values().removeIf(answer -> answer.sinceMillis() < oldest);
  }

  /** Votes for a founder. Returns null while an earlier vote for another node is binding. */
  private NodeName supported() {
    forgetOldAnswers();
    Set<NodeName> candidates = new HashSet<>(answers.keySet());
    candidates.remove(wiring.self().node());
    return support.give(wiring.self().node(), candidates, nowMillis());
  }

  private Behavior<Command> join(String address) {
    joins = true;
    LOG.info("event=joining through={}", address.equals(ownAddress) ? "nobody" : address);
    cluster.manager().tell(Join.create(pekkoAddress(address)));
    timers.startSingleTimer(
        PatienceOver.class, new PatienceOver(), wiring.settings().joinPatience());
    return joining();
  }

  private Behavior<Command> joining() {
    return Behaviors.receiveMessage(
        command ->
            switch (command) {
              case Changed changed -> note(changed);
              case PatienceOver late -> knock();
              case Knocked knocked -> {
                hear(knocked);
                yield Behaviors.same();
              }
              case Forget forget -> forget(forget);
              case Visited visited -> judge(visited);
              case Publish due -> publish();
              case Tick tick -> Behaviors.same();
              case Stranger stranger -> Behaviors.same();
            });
  }

  private Behavior<Command> inside() {
    return Behaviors.receiveMessage(
        command ->
            switch (command) {
              case Tick tick -> askTheSilent();
              case Knocked knocked -> {
                hear(knocked);
                yield publishSoon();
              }
              case Publish due -> publish();
              case Changed changed -> note(changed);
              case Forget forget -> forget(forget);
              case Visited visited -> judge(visited);
              case PatienceOver late -> Behaviors.same();
              case Stranger stranger -> {
                meet(stranger);
                yield Behaviors.same();
              }
            });
  }

  /** Asks members for their hello, and looks for remembered nodes that formed another cluster. */
  private Behavior<Command> askTheSilent() {
    Map<String, NodeName> away = roster.outOfReach();
    Map<String, NodeName> silent = new HashMap<>(away);
    roster.silent().forEach((name, address) -> silent.put(address, name));
    greetingsAgain.next(silent.keySet()).forEach(address -> greet(silent.get(address), address));
    visit(away);
    return Behaviors.same();
  }

  private void visit(Map<String, NodeName> silent) {
    if (ways.visit(silent, name -> hello(name, 0, null, null, false), roster::httpOf)) {
      publishSoon();
    }
  }

  private Behavior<Command> judge(Visited visited) {
    ways.judge(visited.what());
    return publishSoon();
  }

  private void greet(NodeName name, String address) {
    wiring.office().sendTo(address, name, hello(name, 0, null, null, false));
  }

  private void hear(Knocked knocked) {
    Envelope envelope = knocked.envelope();
    HostId from = envelope.from();
    Hello hello = (Hello) envelope.message();
    if (from.equals(wiring.self()) && knocked.address().equals(ownAddress)) {
      return;
    }
    Reason refusal =
        NodeAdmission.refusal(
            wiring.self(), hello(null, 0, null, null, true), roster.stores(), from, hello);
    String home = roster.addresses().get(from.node());
    if (refusal == null && home != null && home.equals(knocked.address())) {
      Long asked = hello.answer() ? knockedAtMillis.get(hello.knock()) : null;
      namesakes.answered(from.node(), asked == null ? Long.MIN_VALUE : asked);
    } else if (refusal == null && home != null) {
      switch (namesakes.judge(from.node(), knocked.address(), nowMillis())) {
        case ASK -> {
          wiring
              .office()
              .sendTo(home, from.node(), hello(from.node(), nextKnock(), null, null, false));
          return;
        }
        case RIVAL -> refusal = JoinReasons.duplicate(from.node(), home);
        case SUCCESSOR -> LOG.info("event=moved node={} from={}", from.node(), home);
      }
    }
    if (member && home == null && hello.capabilities().contains(HelloExchange.ONE_PORT)) {
      ways.heard(from.node(), knocked.address());
    }
    if (greeting.isNewsFor(from, hello)) {
      greet(from.node(), knocked.address());
    }
    if (hello.refusal() != null && !member) {
      wiring
          .refused()
          .accept(
              JoinReasons.rejectedBy(
                  from.node(), Reason.of(hello.refusalCause(), hello.refusal())));
    }
    if (refusal == null && hello.refusal() == null) {
      take(new MemberRegistry.Said(from, knocked.address(), hello));
    }
    if (!hello.answer()) {
      NodeName supports = member || joins ? null : supported();
      Hello answer = hello(from.node(), hello.knock(), supports, refusal, true);
      if (knocked.byVisit()) {
        ways.bring(from.node(), knocked.address(), answer, null);
      } else {
        wiring.office().sendTo(knocked.address(), from.node(), answer);
      }
    }
  }

  private void take(MemberRegistry.Said said) {
    if (!roster.said(said)) {
      return;
    }
    NodeName name = said.from().node();
    Hello hello = said.hello();
    long now = nowMillis();
    Long asked = hello.answer() ? knockedAtMillis.get(hello.knock()) : null;
    Answer before = answers.get(name);
    // A peer's report that it is in a cluster counts however late it arrives. Only votes age from
    // the time of the request.
    if (asked != null && !hello.inCluster()) {
      answers.put(name, new Answer(said, asked, true));
    } else if (before == null || hello.inCluster() || !before.support()) {
      answers.put(name, new Answer(said, now, false));
    }
    for (Member past : roster.elsewhere(name, said.address())) {
      cluster.manager().tell(new Down(past.address()));
    }
    giveWayTo(name, said.address(), hello);
  }

  private void giveWayTo(NodeName other, String address, Hello hello) {
    Set<NodeName> mine = roster.memberNames();
    boolean apart = member && hello.inCluster() && !mine.isEmpty() && !mine.contains(other);
    if (apart && !givesWay && HelloExchange.mustGiveWay(wiring.self().node(), mine, hello)) {
      givesWay = true;
      // This node may have forgotten the peer, and would then not contact it when rejoining.
      roster.remember(other, address, hello);
      wiring.file().write(roster.remembered().values());
      int size = Math.max(hello.size(), hello.members().size());
      wiring.rival().accept("the cluster of " + other + " has " + size + " members");
    }
  }

  private Behavior<Command> note(Changed changed) {
    switch (changed.event()) {
      case MemberEvent event -> roster.member(event.member());
      case ReachabilityEvent event ->
          roster.reachable(event.member(), event instanceof ReachableMember);
      case Object other -> {
        return Behaviors.same();
      }
    }
    if (!member && isIn()) {
      member = true;
      timers.cancel(PatienceOver.class);
      tickEvery(TICK_INSIDE);
      publish();
      return inside();
    }
    return publishSoon();
  }

  /** Checks the registry, because Pekko updates its own view only after publishing the event. */
  private boolean isIn() {
    return roster.has(cluster.selfMember().uniqueAddress());
  }

  private Behavior<Command> note(Stranger stranger) {
    meet(stranger);
    judgeStrangers();
    return Behaviors.same();
  }

  private void meet(Stranger stranger) {
    if (strangers.meet(stranger.address())) {
      LOG.warn("event=other-key address={}", stranger.address());
    }
  }

  /**
   * Handles the case that only nodes with a different key were found: a new node gives up, and one
   * with known members reports it.
   */
  private void judgeStrangers() {
    Optional<KeyMismatchTracker.Alone> alone =
        strangers.judge(
            new KeyMismatchTracker.Search(
                targets(),
                seeds(),
                !answers.isEmpty(),
                knocks - knocksBefore > ANSWER_LIFE_KNOCKS,
                !roster.remembered().isEmpty()));
    alone
        .filter(KeyMismatchTracker.Alone::givesUp)
        .ifPresent(found -> wiring.refused().accept(found.why()));
    noneButStrangers = alone.map(KeyMismatchTracker.Alone::why).orElse(null);
    publish();
  }

  private Behavior<Command> forget(Forget forget) {
    roster.forget(forget.name());
    forget.replyTo().tell(wiring.file().write(roster.remembered().values()));
    publish();
    return Behaviors.same();
  }

  /**
   * Publishes after the messages already in the mailbox, because building a view iterates over all
   * members.
   */
  private Behavior<Command> publishSoon() {
    if (!publishDue) {
      publishDue = true;
      context.getSelf().tell(new Publish());
    }
    return Behaviors.same();
  }

  private Behavior<Command> publish() {
    publishDue = false;
    if (isIn()) {
      roster.rememberMembers();
      wiring.file().write(roster.remembered().values());
    }
    List<Reason> notes = new ArrayList<>(ways.notes());
    if (!member && noneButStrangers != null) {
      notes.add(noneButStrangers);
    }
    MembershipView view = roster.view(member, System.currentTimeMillis(), notes);
    if (!view.equals(published)) {
      published = view;
      wiring.office().addresses(roster.addresses());
      wiring.changed().accept(view);
    }
    return Behaviors.same();
  }

  private Hello hello(NodeName to, long knock, NodeName supports, Reason refusal, boolean answer) {
    Set<NodeName> known = member ? roster.memberNames() : roster.remembered().keySet();
    return greeting.hello(to, member, known, knock, supports, refusal, answer);
  }

  /** Returns the addresses to contact during discovery: the seeds and the known members. */
  private Set<String> targets() {
    Set<String> targets = seeds();
    roster.remembered().values().forEach(each -> targets.add(each.address()));
    targets.remove(ownAddress);
    return targets;
  }

  private Set<String> seeds() {
    Set<String> seeds = new HashSet<>();
    wiring.seeds().forEach(seed -> seeds.add(seed.toString()));
    return seeds;
  }

  private long knockMillis() {
    return wiring.settings().knockInterval().toMillis();
  }

  private static long nowMillis() {
    return BootClock.system().millis();
  }

  private void tickEvery(Duration interval) {
    timers.startTimerWithFixedDelay(Tick.class, new Tick(), Duration.ZERO, interval);
  }

  private Address pekkoAddress(String address) {
    return AddressFromURIString.parse("pekko://" + context.getSystem().name() + "@" + address);
  }

  private static String hostPort(Address address) {
    return address.getHost().get() + ":" + address.getPort().get();
  }
}
