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
 * Manages the jobs submitted on this node, using group commit: commands that arrive during a write
 * form the next batch, which {@link BooksEntity} persists with a single sync. Lease renewals never
 * wait for a write; the home replies to hosts immediately, based on the committed placements.
 *
 * <pre>
 *   opening --recovered, Opened is committed----> open --Stop--> closing --snapshot--> (stopped)
 *      ^                                           |
 *      +------- write failed: back off, replay ----+
 * </pre>
 *
 * The commands of a failed write are retried in the first batch after reopening. If a submit was
 * stored despite the failure, its idempotency key prevents a duplicate.
 */
final class HomeActor {
  private enum Phase {
    /** The home is replaying the journal or writing the first record. Other commands wait. */
    OPENING,
    /** The home processes batches. */
    OPEN,
    /** The home commits the pending commands and refuses new requests. */
    CLOSING
  }

  /**
   * After copying host state for the replica, the home waits this multiple of the copy time before
   * it copies again.
   */
  private static final int COPY_SHARE = 50;

  private static final long USE_TOLD_EVERY_MILLIS = 5_000;

  /**
   * Caps the pause between copies, because a copy can be slow merely because the thread was
   * descheduled.
   */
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

  /**
   * Passes cluster state to the state machine. The actor holds this state because it must survive
   * reopening the job records.
   */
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
        // The current attempt is unknown until the job records are open. The host retransmits
        // dropped output.
        if (opened) {
          withholding.comes(output.id());
          intake.take(envelope.from().node(), output);
        }
      }
      case WireMessage other ->
          context.getLog().warn("event=unknown-message message={}", WireMessage.nameOf(other));
    }
  }

  /**
   * Renews leases immediately, because the report itself may wait for a slow journal write or for
   * output.
   */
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

  /**
   * Gives a submit an idempotency key if it has none, so that a retried write does not duplicate
   * the job.
   */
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
      queueWanted = true; // Running tasks accrue usage even when the queue is unchanged.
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
    // An uncommitted batch may have finished the job, in which case its log lines are still to
    // come.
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

  /** Starts the next batch if commands are pending and the previous batch is committed. */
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
      // The in-memory state has partial changes that were never persisted, so it must be discarded.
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

  /**
   * Completes a committed batch. The order matters: first update output tracking, then readers and
   * clients, then run the effects.
   */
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

  /** Starts or restarts the read replica, which receives the job records with the next batch. */
  private void spawnReplica() {
    replica = context.spawnAnonymous(BooksReplica.create(parts));
    context.watchWith(replica, new Home.ReplicaEnded());
    replicaHasBooks = false;
  }

  /**
   * Updates the replica. Must run before replies are sent, so that clients can read their own
   * writes.
   */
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

  /**
   * Sends host state to the replica, rate-limited so that copying takes a small share of the
   * actor's time.
   */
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
      // The failed write may have been persisted without its events being published.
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
   * Handles a batch that threw an exception. Its commands are retried one at a time, and a command
   * that fails on its own is refused.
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

  /**
   * Releases resources. Also runs if the actor system terminates without a stop request, because
   * the next actor system creates a new home.
   */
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
