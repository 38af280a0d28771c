package dev.mosey.node.home;

import dev.mosey.node.config.HomeSettings;
import dev.mosey.node.metrics.Histogram;
import dev.mosey.node.store.StoreException;
import dev.mosey.policy.home.BooksCommand;
import dev.mosey.policy.home.BooksReply;
import dev.mosey.policy.home.HomeEffect.QueueChanged;
import dev.mosey.policy.home.HomeLinks;
import dev.mosey.policy.home.HomeMachine;
import dev.mosey.policy.home.Job;
import dev.mosey.protocol.api.EventView;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.UserLoad;
import dev.mosey.protocol.wire.WireMessage;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.apache.pekko.Done;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.PostStop;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;

/**
 * Decides for the jobs born here. What arrives while a write is under way is collected and decided
 * as one batch, whose record {@link BooksEntity} writes: so a lone submit costs one sync, and a
 * thousand hardly more. Leases never wait for a write: hosts are answered at once with those that
 * are on the disk.
 *
 * <pre>
 *   opening --recovered, Opened is on the disk--> open --Stop--> closing --snapshot--> (ends)
 *      ^                                           |
 *      +------- a write failed: wait, read --------+
 * </pre>
 *
 * What a failed write leaves unanswered goes into the first batch after the books were opened
 * again; a submit that was stored after all is found by its key.
 */
final class HomeActor {
  private enum Phase {
    /** The journal is read, or the first record is written; nothing else is. */
    OPENING,
    /** Batches are written. */
    OPEN,
    /** What waits is written, and nothing more is taken. */
    CLOSING
  }

  /** Of so many parts of its time the home copies for readers what it has heard in one. */
  private static final int COPY_SHARE = 50;

  private static final long USE_TOLD_EVERY_MILLIS = 5_000;

  /** On a busy machine a copy may take long only because its thread had no core. */
  private static final long COPY_PAUSE_NANOS_MOST = 1_000_000_000;

  private final ActorContext<Home.Command> context;
  private final TimerScheduler<Home.Command> timers;
  private final HomeDependencies parts;
  private final HomeSettings settings;
  private final PendingCommands pending;
  private final OutputReceiver intake;
  private final SlurmOutputFiles growing;
  private final EarlyResults early;
  private final HistoryProjection projection;
  private final DeferredReports withholding;
  private final EffectRunner effects;
  private final StorageSweeper sweeper;
  private final ExportPlacements placements = new ExportPlacements();
  private final TaskLog taskLog = new TaskLog();
  private final Histogram commitDuration =
      Histogram.forShortOperations("mosey_journal_commit_duration_seconds", "");
  private final Histogram queueWait =
      new Histogram(
          "mosey_task_queue_wait_seconds",
          "",
          0.01,
          0.05,
          0.25,
          1,
          5,
          15,
          60,
          300,
          900,
          3_600,
          14_400,
          86_400);
  private long commitStartNanos;
  private ActorRef<BooksReplica.Command> replica;
  private boolean replicaHasBooks;
  private final List<Consumer<Home.Queue>> observers = new ArrayList<>();
  private final List<Consumer<List<EventView>>> followers = new ArrayList<>();
  private final List<ActorRef<BooksId>> awaitingOpen = new ArrayList<>();

  private Phase phase = Phase.OPENING;
  private ActorRef<BooksEntity.Command> entity;
  private PersistentHomeState state;
  private long lastRecord;
  private boolean recovered;
  private boolean opened;
  private boolean reopened;
  private long batches;
  private long serial;
  private List<BatchItem> inFlight;
  private UncommittedBatch decided;
  private boolean surveyWanted;
  private long heardNanos = System.nanoTime();
  private int oneByOne;
  private Duration patience;
  private long projected;
  private long given;
  private int lag;
  private Map<String, Double> shares = Map.of();
  private Map<String, UserLoad> loadsElsewhere = Map.of();
  private long joinedMillis = Long.MIN_VALUE;
  private boolean queueWanted;
  private long useToldMillis;
  private Home.Queue queue = new Home.Queue(List.of(), 0, Set.of(), Map.of(), Map.of());
  private BooksId books;
  private ActorRef<Done> stopping;
  private boolean released;

  private HomeActor(
      ActorContext<Home.Command> context,
      TimerScheduler<Home.Command> timers,
      HomeDependencies parts) {
    this.context = context;
    this.timers = timers;
    this.parts = parts;
    this.settings = parts.settings();
    this.pending = new PendingCommands(settings.pendingMax());
    this.patience = settings.reopenLeast();
    ActorRef<Home.Command> self = context.getSelf();
    OutputCopies copies = new OutputCopies(parts.output(), parts.blobs(), parts.users());
    this.growing = new SlurmOutputFiles(parts.output(), copies, parts.users());
    this.early = new EarlyResults(parts);
    this.intake =
        new OutputReceiver(
            parts.output(),
            parts.post(),
            settings.outputPendingMax(),
            new OutputReceiver.Listener() {
              @Override
              public void synced(Set<ProcessId> processes) {
                growing.synced(processes);
                self.tell(new Home.OutputSynced(processes));
              }

              @Override
              public void broken(StoreException why) {
                parts.broken().accept(why.getMessage());
              }
            });
    this.projected = parts.history().get().position();
    this.given = projected;
    this.projection =
        new HistoryProjection(parts, position -> self.tell(new Home.Projected(position)));
    ResultFiles files = new ResultFiles(parts, () -> self.tell(new Home.OutputSynced(Set.of())));
    this.withholding =
        new DeferredReports(
            intake::has, files::state, settings.withheldMax().toMillis(), this::admit);
    this.effects =
        new EffectRunner(
            parts, copies, growing, early, command -> self.tell(new Home.Learnt(command)));
    this.sweeper = new StorageSweeper(parts);
    spawnReplica();
  }

  static Behavior<Home.Command> create(HomeDependencies parts) {
    return Behaviors.setup(
        context -> {
          context.setLoggerName(Home.class);
          return Behaviors.withTimers(timers -> new HomeActor(context, timers, parts).start());
        });
  }

  private Behavior<Home.Command> start() {
    intake.start();
    timers.startTimerWithFixedDelay(new Home.Tick(), settings.tick());
    spawn();
    return Behaviors.receive(Home.Command.class)
        .onAnyMessage(this::receive)
        .onSignal(PostStop.class, stopped -> release())
        .build();
  }

  private Behavior<Home.Command> receive(Home.Command command) {
    switch (command) {
      case Home.Received received -> onEnvelope(received.envelope());
      case Home.Ask ask -> onAsk(ask);
      case Home.Read<?> read -> replica.tell(new BooksReplica.Look(read));
      case Home.NextChange wish -> replica.tell(new BooksReplica.Watch(wish));
      case Home.SharesChanged changed -> {
        queueWanted |= !shares.equals(changed.shares());
        queueWanted |= !loadsElsewhere.equals(changed.loads());
        shares = Map.copyOf(changed.shares());
        loadsElsewhere = Map.copyOf(changed.loads());
        tellMachine();
      }
      case Home.Joined joined -> {
        joinedMillis = joined.has() ? parts.bootClock().millis() : Long.MAX_VALUE;
        tellMachine();
      }
      case Home.Observe observe -> {
        observers.add(observe.observer());
        observe.observer().accept(queue);
      }
      case Home.Follow follow -> followers.add(follow.follower());
      case Home.WatchPlacements watch -> placements.listen(watch.listener());
      case Home.Inspect inspect ->
          inspect
              .replyTo()
              .tell(
                  new Home.Condition(
                      opened && phase == Phase.OPEN, phase == Phase.CLOSING, pending.size(), lag));
      case Home.GetLatencies get -> get.replyTo().tell(latencies());
      case Home.WhenOpen when -> onWhenOpen(when.replyTo());
      case Home.Stop stop -> onStop(stop.replyTo());
      case Home.Tick tick -> onTick();
      case Home.Learnt learnt -> pending.add(new BatchItem(learnt.command(), null));
      case Home.OutputSynced synced -> {
        withholding.look(parts.bootClock().millis());
        replica.tell(new BooksReplica.Wrote(synced.processes()));
      }
      case Home.Projected reached -> onProjected(reached.sequenceNumber());
      case Home.Recovered done -> onRecovered(done);
      case Home.Written written -> onWritten(written.batch());
      case Home.Saved saved -> surveyWanted = true;
      case Home.EntityEnded ended -> onEntityEnded();
      case Home.ReplicaEnded ended -> spawnReplica();
      case Home.Reopen reopen -> spawn();
      case Home.Closed closed -> {
        return end();
      }
    }
    if (phase == Phase.CLOSING && entity == null) {
      return end();
    }
    next();
    return Behaviors.same();
  }

  private Map<String, Double> latencies() {
    Map<String, Double> samples = new TreeMap<>(commitDuration.samples());
    samples.putAll(queueWait.samples());
    return samples;
  }

  /** What is known of the cluster, and outlasts an opening. */
  private void tellMachine() {
    if (state != null && state.machine() != null) {
      state.machine().links().usersElsewhere(loadsElsewhere);
      state.machine().links().joined(joinedMillis);
    }
  }

  private void onEnvelope(Envelope envelope) {
    switch (envelope.message()) {
      case Report report -> {
        if (report.host().equals(envelope.from())) {
          renew(report);
          withholding.take(report, parts.bootClock().millis());
        }
      }
      case Output output -> {
        // Before the books are open nobody knows whose turn it is to write; the host repeats it.
        if (opened) {
          withholding.comes(output.id());
          intake.take(envelope.from().node(), output);
        }
      }
      case WireMessage other ->
          context.getLog().warn("event=unknown-message message={}", WireMessage.nameOf(other));
    }
  }

  /** At once: the disk may take long, for the next record or for output that it waits for. */
  private void renew(Report report) {
    if (opened && state != null) {
      state.machine().renew(report, parts.now()).forEach(effects::run);
    }
  }

  private void admit(Report report) {
    BatchItem item = new BatchItem(new BooksCommand.HostReport(report), null);
    pending.put(new PendingCommands.Slot.OfHost(report.host().node()), item);
  }

  private void onAsk(Home.Ask ask) {
    BooksReply.Refused refused = objection(ask.command());
    if (refused != null) {
      ask.replyTo().tell(refused);
      return;
    }
    if (!pending.offer(new BatchItem(keyed(ask.command()), ask.replyTo()))) {
      ask.replyTo().tell(busy());
    }
  }

  private BooksReply.Refused busy() {
    return new BooksReply.Refused(
        "busy",
        "node " + parts.name() + " is overloaded: " + pending.size() + " requests are queued",
        "try again later");
  }

  private BooksReply.Refused objection(BooksCommand command) {
    if (phase == Phase.CLOSING) {
      return new BooksReply.Refused(
          "closing",
          "node " + parts.name() + " is shutting down",
          "use another node, or try again after the restart");
    }
    boolean newWork =
        command instanceof BooksCommand.Submit || command instanceof BooksCommand.Retry;
    if (newWork && !parts.space().admitsNewWork()) {
      return new BooksReply.Refused(
          "full",
          "node " + parts.name() + " cannot accept new jobs: its disk is full",
          "free disk space on that node, or submit to another node");
    }
    return null;
  }

  /** A submit without a key gets one, so that a repeated write finds it again. */
  private BooksCommand keyed(BooksCommand command) {
    if (command instanceof BooksCommand.Submit submit && submit.key() == null) {
      serial++;
      return new BooksCommand.Submit(
          "#" + parts.post().self().session() + "." + serial, submit.spec(), submit.held());
    }
    return command;
  }

  private void onWhenOpen(ActorRef<BooksId> replyTo) {
    if (opened) {
      replyTo.tell(books);
    } else {
      awaitingOpen.add(replyTo);
    }
  }

  private void onStop(ActorRef<Done> replyTo) {
    stopping = replyTo;
    phase = Phase.CLOSING;
  }

  private void onTick() {
    pending.put(new PendingCommands.Slot.Time(), new BatchItem(new BooksCommand.Tick(), null));
    long now = parts.bootClock().millis();
    if (now - useToldMillis >= USE_TOLD_EVERY_MILLIS) {
      useToldMillis = now;
      queueWanted = true; // what runs uses more and more, though nothing in the queue changes
    }
    withholding.look(parts.bootClock().millis());
    effects.tick(projected >= given);
    early.look();
    taskLog.closeWindows(now, this::isJobFinished);
    surveyWanted |= sweeper.isDue();
    publishHeard();
  }

  private boolean isJobFinished(long number) {
    if (state == null) {
      return false;
    }
    Job job = state.books().job(number);
    // A batch that is not yet durable may have finished the job, and its lines are still to come.
    return job == null || (job.isEnded() && (decided == null || !decided.changes(number)));
  }

  private void onProjected(long position) {
    projected = Math.max(projected, position);
    replica.tell(new BooksReplica.Projected(projected));
    if (projected >= given) {
      lag = 0;
    }
  }

  private void spawn() {
    recovered = false;
    opened = false;
    state = null;
    entity =
        context.spawn(BooksEntity.create(parts, context.getSelf(), projected), "books-" + ++serial);
    context.watchWith(entity, new Home.EntityEnded());
  }

  private void onRecovered(Home.Recovered done) {
    recovered = true;
    state = done.state();
    lastRecord = done.lastRecord();
    state.projected(projected);
    state.opened(
        new HomeMachine(state.books(), parts.leaseRules(), parts.rules(), parts.now()),
        parts.wallClock());
    tellMachine();
    OutputStart.all(state.books()).forEach(this::begins);
    intake.knowsAll();
    new TreeMap<>(state.unprojected()).forEach(this::project);
  }

  private void begins(OutputStart begin) {
    if (begin.whole()) {
      parts.output().keepWhole(begin.id());
    }
    intake.begins(begin.id(), begin.incarnation(), begin.stdout(), begin.stderr());
    growing.begins(begin);
    early.begins(begin);
  }

  private void project(long sequenceNumber, List<HistoryRow> rows) {
    if (sequenceNumber > given && !rows.isEmpty()) {
      given = sequenceNumber;
      projection.add(sequenceNumber, rows);
    }
  }

  /** Decides the next batch, if there is one and the last is written. */
  private void next() {
    if (!recovered || entity == null || inFlight != null || lag > settings.lagMax()) {
      return;
    }
    if (surveyWanted && opened) {
      surveyWanted = false;
      sweeper.sweep(LiveReferences.of(state));
    }
    if (!opened) {
      decide(
          List.of(
              new BatchItem(
                  new BooksCommand.Open(
                      parts.post().self(),
                      parts.store().storeId(),
                      parts.store().newEpoch() && !reopened,
                      parts.store().fromBackup() && !reopened),
                  null)));
    } else if (!pending.isEmpty() || queueWanted) {
      decide(oneByOne > 0 ? pending.takeOne() : pending.take(settings.batchMax()));
    } else if (phase == Phase.CLOSING) {
      recovered = false;
      entity.tell(new BooksEntity.Close(state.close(lastRecord + 1)));
    }
  }

  private void decide(List<BatchItem> items) {
    inFlight = items;
    batches++;
    state.projected(projected);
    try {
      decided = UncommittedBatch.of(items, state, lastRecord + 1, parts.now());
    } catch (RuntimeException bug) {
      // What it has applied so far is on no disk: these books are void.
      onPoisoned(bug);
      state = null;
      recovered = false;
      entity.tell(new BooksEntity.Discard());
      return;
    }
    if (decided.isWritten()) {
      context.getSelf().tell(new Home.Written(batches));
    } else {
      lastRecord++;
      commitStartNanos = System.nanoTime();
      entity.tell(new BooksEntity.Write(batches, decided.record()));
    }
  }

  /** In this order: who writes output, who may know, who is to do something. */
  private void onWritten(long batch) {
    if (inFlight == null || batch != batches) {
      return;
    }
    UncommittedBatch done = decided;
    oneByOne = Math.max(0, oneByOne - inFlight.size());
    inFlight = null;
    decided = null;
    books = state.books().id();
    lag = state.lag();
    if (!done.isWritten()) {
      patience = settings.reopenLeast();
      commitDuration.observeSince(commitStartNanos);
      state.takeQueueWaits().forEach(queueWait::observe);
      taskLog.write(state.takeLogEntries(), parts.bootClock().millis());
    }
    for (HistoryRow row : done.rows()) {
      intake.ended(row.id());
      withholding.ended(row.id());
      growing.ended(row.id());
      early.ended(row.id());
    }
    List<OutputStart> placed = OutputStart.of(state.books(), done.turn().events());
    placed.forEach(this::begins);
    if (!opened || !done.turn().events().isEmpty()) {
      placements.update(state.books(), opened ? placed : OutputStart.all(state.books()));
    }
    project(done.sequenceNumber(), done.rows());
    publish(done);
    done.answer();
    done.turn().effects().forEach(effects::run);
    tell(done.news());
    if (queueWanted || done.queueChanged().isPresent()) {
      queueWanted = false;
      HomeLinks links = state.machine().links();
      HomeView view = new HomeView(state.books(), links, state.unprojected(), shares, parts);
      queue = view.queue(done.queueChanged().map(QueueChanged::silent).orElse(Set.of()));
      observers.forEach(observer -> observer.accept(queue));
    }
    if (!opened) {
      onOpened();
    }
  }

  /** Also after a fault of it: it gets the books with the next batch. */
  private void spawnReplica() {
    replica = context.spawnAnonymous(BooksReplica.create(parts));
    context.watchWith(replica, new Home.ReplicaEnded());
    replicaHasBooks = false;
  }

  /** Before anybody is answered: who then reads must find it. */
  private void publish(UncommittedBatch done) {
    replicaHasBooks &= opened;
    if (replicaHasBooks && done.isWritten()) {
      publishHeard();
      return;
    }
    if (replicaHasBooks) {
      replica.tell(
          new BooksReplica.Written(done.turn().events(), done.sequenceNumber(), done.rows()));
    } else {
      HomeLinks links = state.machine().links().copy();
      replica.tell(
          new BooksReplica.Opened(state.books().copy(), links, new TreeMap<>(state.unprojected())));
      replicaHasBooks = true;
    }
    publishHeard();
  }

  /** As often as the copy takes little of the time. */
  private void publishHeard() {
    long begin = System.nanoTime();
    if (state != null && begin >= heardNanos) {
      HomeLinks links = state.machine().links().copy();
      long end = System.nanoTime();
      heardNanos = end + Math.min(COPY_PAUSE_NANOS_MOST, COPY_SHARE * (end - begin));
      replica.tell(new BooksReplica.Heard(links, shares));
    }
  }

  private void tell(List<EventView> news) {
    if (!news.isEmpty()) {
      followers.forEach(follower -> follower.accept(news));
    }
  }

  private void onOpened() {
    opened = true;
    if (reopened) {
      // What the failed write left on the disk after all was told to nobody.
      Instant now = Instant.ofEpochMilli(parts.now().epochMillis());
      tell(List.of(EventView.reread(now, parts.name().value(), "the job records were reopened")));
    }
    reopened = true;
    queueWanted = true;
    if (phase == Phase.OPENING) {
      phase = Phase.OPEN;
    }
    if (parts.store().newEpoch()) {
      parts.store().epochRaised().run();
    }
    context.getLog().info("event=books-open books={}", books);
    awaitingOpen.forEach(waiting -> waiting.tell(books));
    awaitingOpen.clear();
  }

  /**
   * One of the items makes the books fail: they are tried one by one, and the one that fails alone
   * is answered with a refusal.
   */
  private void onPoisoned(RuntimeException bug) {
    context.getLog().error("event=batch-failed items={}", inFlight.size(), bug);
    if (inFlight.size() == 1 && opened) {
      if (inFlight.getFirst().replyTo() != null) {
        inFlight
            .getFirst()
            .replyTo()
            .tell(
                new BooksReply.Refused(
                    "internal",
                    "internal error on node "
                        + parts.name()
                        + "; see event=batch-failed in its log",
                    null));
      }
      inFlight = null;
    } else if (opened) {
      oneByOne = inFlight.size();
    }
  }

  private void onEntityEnded() {
    entity = null;
    recovered = false;
    if (inFlight != null && opened) {
      pending.putBack(inFlight);
    }
    inFlight = null;
    decided = null;
    state = null;
    opened = false;
    if (phase != Phase.CLOSING) {
      phase = Phase.OPENING;
      context.getLog().warn("event=books-closed reopen_in={}", patience);
      timers.startSingleTimer(new Home.Reopen(), patience);
      Duration longer = patience.multipliedBy(2);
      patience = longer.compareTo(settings.reopenMost()) > 0 ? settings.reopenMost() : longer;
    }
  }

  private Behavior<Home.Command> end() {
    release();
    if (stopping != null) {
      stopping.tell(Done.getInstance());
    }
    return Behaviors.stopped();
  }

  /** Also when the actor system ends without having asked: the next one makes a home of its own. */
  private Behavior<Home.Command> release() {
    if (!released) {
      released = true;
      projection.close();
      intake.close();
      sweeper.close();
      taskLog.close();
    }
    return Behaviors.same();
  }
}
