package dev.mosey.node.home;

import dev.mosey.node.config.HomeSettings;
import dev.mosey.node.home.events.TaskLog;
import dev.mosey.node.home.history.HistoryRow;
import dev.mosey.node.home.journal.BatchItem;
import dev.mosey.node.home.journal.LiveReferences;
import dev.mosey.node.home.journal.PendingCommands;
import dev.mosey.node.home.journal.PersistentHomeState;
import dev.mosey.node.home.journal.UncommittedBatch;
import dev.mosey.node.home.output.OutputStart;
import dev.mosey.node.metrics.Histogram;
import dev.mosey.node.store.HomeStore;
import dev.mosey.policy.home.HomeLinks;
import dev.mosey.policy.home.HomeMachine;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.policy.home.message.HomeEffect.QueueChanged;
import dev.mosey.policy.lease.PeerTable;
import dev.mosey.protocol.api.EventView;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.UserLoad;
import dev.mosey.protocol.wire.WireMessage;
import dev.mosey.protocol.wire.WitnessReply;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Stream;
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
 * <p>After a failed write the home backs off and reopens the job records; see {@link
 * BooksLifecycle}. The commands of a failed write are retried in the first batch after reopening.
 * If a submit was stored despite the failure, its idempotency key prevents a duplicate.
 */
final class HomeActor {
  private static final long USAGE_PUBLISH_INTERVAL_MILLIS = 5_000;
  private static final double[] QUEUE_WAIT_BUCKETS_SECONDS = {
    0.01, 0.05, 0.25, 1, 5, 15, 60, 300, 900, 3_600, 14_400, 86_400
  };

  private final ActorContext<Home.Command> context;
  private final TimerScheduler<Home.Command> timers;
  private final HomeDependencies dependencies;
  private final HomeSettings settings;
  private final PendingCommands pending;
  private final HomeOutput output;
  private final HistoryProjection projection;
  private final ReplicaFeed replica;
  private final EffectRunner effects;
  private final StorageSweeper sweeper;
  private final ExportPlacements placements = new ExportPlacements();
  private final TaskLog taskLog = new TaskLog();
  private final Histogram commitDuration =
      Histogram.forShortOperations("mosey_journal_commit_duration_seconds", "");
  private final Histogram queueWait =
      new Histogram("mosey_task_queue_wait_seconds", "", QUEUE_WAIT_BUCKETS_SECONDS);
  private long commitStartNanos;
  private final List<Consumer<Home.Queue>> queueObservers = new ArrayList<>();
  private final List<Consumer<List<EventView>>> eventSubscribers = new ArrayList<>();
  private final List<ActorRef<BooksId>> awaitingOpen = new ArrayList<>();

  private final BooksLifecycle lifecycle = new BooksLifecycle();
  private ActorRef<BooksEntity.Command> entity;

  /** The job records in memory; null until they are recovered, and after a failure. */
  private PersistentHomeState state;

  private long lastSequenceNumber;
  private long batchCount;
  private long idCounter;
  private List<BatchItem> inFlight;
  private UncommittedBatch currentBatch;
  private boolean isSweepRequested;
  private boolean wasOutOfSpace;
  private int isolatedRetriesLeft;
  private Duration reopenBackoff;
  private long projectedSequenceNumber;
  private long queuedSequenceNumber;
  private int historyLag;
  private Map<String, Double> shares = Map.of();
  private Map<String, UserLoad> remoteUserLoads = Map.of();
  private long joinedMillis = Long.MIN_VALUE;
  private PeerTable peers = PeerTable.EMPTY;
  private boolean isQueueStale;
  private long usagePublishedMillis;
  private Home.Queue queue = new Home.Queue(List.of(), 0, Set.of(), Map.of(), Map.of());
  private BooksId booksId;

  /** The sender of {@link Home.Stop}, or null if no stop has been requested. */
  private ActorRef<Done> stopReplyTo;

  private boolean isReleased;

  private HomeActor(
      ActorContext<Home.Command> context,
      TimerScheduler<Home.Command> timers,
      HomeDependencies dependencies) {
    this.context = context;
    this.timers = timers;
    this.dependencies = dependencies;
    this.settings = dependencies.settings();
    this.pending = new PendingCommands(settings.pendingMax());
    this.reopenBackoff = settings.reopenBackoffMin();
    ActorRef<Home.Command> self = context.getSelf();
    this.output =
        new HomeOutput(
            dependencies,
            processIds -> self.tell(new Home.OutputSynced(processIds)),
            this::enqueueReport);
    this.projectedSequenceNumber = dependencies.storage().history().get().position();
    this.queuedSequenceNumber = projectedSequenceNumber;
    this.projection =
        new HistoryProjection(dependencies, position -> self.tell(new Home.Projected(position)));
    this.effects =
        new EffectRunner(
            dependencies, output, command -> self.tell(new Home.InternalCommand(command)));
    this.sweeper = new StorageSweeper(dependencies);
    this.replica = new ReplicaFeed(context, dependencies);
  }

  static Behavior<Home.Command> create(HomeDependencies dependencies) {
    return Behaviors.setup(context -> {
      context.setLoggerName(Home.class);
      return Behaviors.withTimers(timers -> new HomeActor(context, timers, dependencies).start());
    });
  }

  private Behavior<Home.Command> start() {
    replica.spawn();
    output.start();
    timers.startTimerWithFixedDelay(new Home.Tick(), settings.tick());
    spawnEntity();
    return Behaviors.receive(Home.Command.class)
        .onAnyMessage(this::receive)
        .onSignal(PostStop.class, signal -> release())
        .build();
  }

  private Behavior<Home.Command> receive(Home.Command command) {
    switch (command) {
      case Home.Received message -> onEnvelope(message.envelope());
      case Home.Request request -> onRequest(request);
      case Home.Read<?> read -> replica.tell(new BooksReplica.Query(read));
      case Home.NextChange request -> replica.tell(new BooksReplica.Watch(request));
      case Home.SharesChanged update -> {
        isQueueStale |= !shares.equals(update.shares());
        isQueueStale |= !remoteUserLoads.equals(update.loads());
        shares = Map.copyOf(update.shares());
        remoteUserLoads = Map.copyOf(update.loads());
        updateClusterState();
      }
      case Home.Joined message -> {
        joinedMillis = message.hasJoined() ? dependencies.bootClock().millis() : Long.MAX_VALUE;
        updateClusterState();
      }
      case Home.MembershipChanged(var view) -> {
        peers = PeerTables.update(peers, view);
        updateClusterState();
      }
      case Home.SubscribeToQueue subscription -> {
        queueObservers.add(subscription.observer());
        subscription.observer().accept(queue);
      }
      case Home.SubscribeToEvents subscription -> eventSubscribers.add(subscription.subscriber());
      case Home.WatchPlacements watch -> placements.listen(watch.listener());
      case Home.GetStatus request -> request.replyTo().tell(status());
      case Home.GetLatencies request -> request.replyTo().tell(latencies());
      case Home.AwaitOpen request -> onAwaitOpen(request.replyTo());
      case Home.Stop stop -> stopReplyTo = stop.replyTo();
      case Home.Tick tick -> onTick();
      case Home.InternalCommand message -> pending.add(BatchItem.withoutReply(message.command()));
      case Home.OutputSynced message -> {
        output.releaseReports();
        replica.tell(new BooksReplica.OutputWritten(message.processIds()));
      }
      case Home.Projected message -> onProjected(message.sequenceNumber());
      case Home.Recovered recovery -> onRecovered(recovery);
      case Home.Written message -> onWritten(message.batch());
      case Home.EffectsPrepared(var batch, var prepared) ->
          completeBatch(batch, prepared.resultNow());
      case Home.SnapshotFinished message -> isSweepRequested = true;
      case Home.EntityStopped message -> onEntityStopped();
      case Home.ReplicaStopped message -> replica.spawn();
      case Home.Reopen reopen -> spawnEntity();
      case Home.Closed message -> {
        return stop();
      }
    }
    if (isStopping() && (lifecycle.isClosed() || isOutOfSpace())) {
      return stop();
    }
    startNextBatch();
    return Behaviors.same();
  }

  /** True once the home refuses new requests. It stops when the pending commands are committed. */
  private boolean isStopping() {
    return stopReplyTo != null;
  }

  private Home.Status status() {
    return new Home.Status(
        lifecycle.isOpen() && !isStopping(), isStopping(), pending.size(), historyLag);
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
  private void updateClusterState() {
    if (state != null && state.machine() != null) {
      state.machine().links().setRemoteUserLoads(remoteUserLoads);
      state.machine().links().setJoinedMillis(joinedMillis);
      state.machine().links().setPeers(peers, dependencies.now());
    }
  }

  private void onEnvelope(Envelope envelope) {
    switch (envelope.message()) {
      case Report report -> {
        if (report.host().equals(envelope.from())) {
          renewLeases(report);
          output.onReport(report);
        }
      }
      case WitnessReply reply -> {
        if (lifecycle.isOpen() && state != null) {
          state.machine().onWitnessReply(reply, dependencies.now());
        }
      }
      case Output chunk -> {
        // The current attempt is unknown until the job records are open. The host retransmits
        // dropped output.
        if (lifecycle.isOpen()) {
          output.receive(envelope.from().node(), chunk);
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
  private void renewLeases(Report report) {
    if (lifecycle.isOpen() && state != null) {
      state.machine().renew(report, dependencies.now()).forEach(effects::run);
    }
  }

  private void enqueueReport(Report report) {
    BatchItem item = BatchItem.withoutReply(new BooksCommand.HostReport(report));
    pending.put(new PendingCommands.Slot.HostReport(report.host().node()), item);
  }

  private void onRequest(Home.Request request) {
    BooksReply.Refused refusal = checkAdmission(request.command());
    if (refusal != null) {
      request.replyTo().tell(refusal);
      return;
    }
    if (!pending.offer(new BatchItem(withIdempotencyKey(request.command()), request.replyTo()))) {
      request.replyTo().tell(overloadRefusal());
    }
  }

  private BooksReply.Refused overloadRefusal() {
    return new BooksReply.Refused(
        "busy",
        "node "
            + dependencies.name()
            + " is overloaded: "
            + pending.size()
            + " requests are queued",
        "try again later");
  }

  private BooksReply.Refused checkAdmission(BooksCommand command) {
    if (isStopping()) {
      return new BooksReply.Refused(
          "closing",
          "node " + dependencies.name() + " is shutting down",
          "use another node, or try again after the restart");
    }
    boolean isNewWork =
        command instanceof BooksCommand.Submit || command instanceof BooksCommand.Retry;
    if (isNewWork && !dependencies.storage().diskSpace().hadSpaceForNewWork()) {
      return Home.diskFullRefusal(dependencies.name());
    }
    if (isOutOfSpace()) {
      return new BooksReply.Refused(
          "full",
          "node "
              + dependencies.name()
              + " cannot record the change: its disk is full, and its reserved space is used up",
          "free disk space on that node, then try again");
    }
    return null;
  }

  /**
   * Gives a submit an idempotency key if it has none, so that a retried write does not duplicate
   * the job.
   */
  private BooksCommand withIdempotencyKey(BooksCommand command) {
    if (command instanceof BooksCommand.Submit submit && submit.key() == null) {
      idCounter++;
      return new BooksCommand.Submit(
          "#" + dependencies.transport().self().session() + "." + idCounter,
          submit.spec(),
          submit.held());
    }
    return command;
  }

  private void onAwaitOpen(ActorRef<BooksId> replyTo) {
    if (lifecycle.isOpen()) {
      replyTo.tell(booksId);
    } else {
      awaitingOpen.add(replyTo);
    }
  }

  /** Answers the requests that came just before the disk filled up, before their clients retry. */
  private void reportDeferredRequests() {
    boolean isOutOfSpace = isOutOfSpace();
    if (isOutOfSpace && !wasOutOfSpace) {
      Stream.concat(inFlight == null ? Stream.empty() : inFlight.stream(), pending.queued())
          .map(BatchItem::replyTo)
          .filter(Objects::nonNull)
          .forEach(replyTo -> replyTo.tell(Home.deferral(dependencies.name())));
    }
    wasOutOfSpace = isOutOfSpace;
  }

  private void onTick() {
    reportDeferredRequests();
    pending.put(new PendingCommands.Slot.Tick(), BatchItem.withoutReply(new BooksCommand.Tick()));
    long now = dependencies.bootClock().millis();
    if (now - usagePublishedMillis >= USAGE_PUBLISH_INTERVAL_MILLIS) {
      usagePublishedMillis = now;
      isQueueStale = true; // Running tasks accrue usage even when the queue is unchanged.
    }
    output.releaseReports();
    effects.tick(projectedSequenceNumber >= queuedSequenceNumber);
    output.pollEarlyResults();
    taskLog.closeWindows(now, this::isJobFinished);
    isSweepRequested |= sweeper.isDue();
    if (state != null) {
      replica.publishHostState(state, shares);
    }
  }

  private boolean isJobFinished(long jobNumber) {
    if (state == null) {
      return false;
    }
    Job job = state.books().job(jobNumber);
    // An uncommitted batch may have finished the job, in which case its log lines are still to
    // come.
    return job == null
        || (job.isEnded() && (currentBatch == null || !currentBatch.affectsJob(jobNumber)));
  }

  private void onProjected(long position) {
    projectedSequenceNumber = Math.max(projectedSequenceNumber, position);
    replica.tell(new BooksReplica.Projected(projectedSequenceNumber));
    if (projectedSequenceNumber >= queuedSequenceNumber) {
      historyLag = 0;
    }
  }

  private void spawnEntity() {
    lifecycle.onEntityStarted();
    entity =
        context.spawn(
            BooksEntity.create(dependencies, context.getSelf(), projectedSequenceNumber),
            "books-" + ++idCounter);
    context.watchWith(entity, new Home.EntityStopped());
  }

  private void onRecovered(Home.Recovered recovery) {
    lifecycle.onRecovered();
    replica.onRecovered();
    state = recovery.state();
    lastSequenceNumber = recovery.lastSequenceNumber();
    state.onProjected(projectedSequenceNumber);
    state.onRecovered(
        new HomeMachine(
            state.books(),
            dependencies.rules().lease(),
            dependencies.rules().safety(),
            dependencies.now()),
        dependencies.wallClock());
    updateClusterState();
    output.onRecovered(state.books());
    new TreeMap<>(state.unprojectedRows()).forEach(this::project);
  }

  private void project(long sequenceNumber, List<HistoryRow> rows) {
    if (sequenceNumber > queuedSequenceNumber && !rows.isEmpty()) {
      queuedSequenceNumber = sequenceNumber;
      projection.add(sequenceNumber, rows);
    }
  }

  /** Starts the next batch if commands are pending and the previous batch is committed. */
  private void startNextBatch() {
    if (!lifecycle.isWritable() || inFlight != null || historyLag > settings.historyLagMax()) {
      return;
    }
    if (isSweepRequested && lifecycle.isOpen()) {
      isSweepRequested = false;
      sweeper.sweep(LiveReferences.of(state));
    } else if (lifecycle.isOpen() && sweeper.areImagesDue()) {
      sweeper.sweepImages(state);
    }
    if (lifecycle.isOpen() && isOutOfSpace()) {
      return; // The write would wait, and the tasks that it changes would get no leases meanwhile.
    }
    if (!lifecycle.isOpen()) {
      processBatch(List.of(BatchItem.withoutReply(openCommand())));
    } else if (!pending.isEmpty() || isQueueStale) {
      processBatch(
          isolatedRetriesLeft > 0 ? pending.takeOne() : pending.takeBatch(settings.batchMax()));
    } else if (isStopping()) {
      lifecycle.onEntityStopping();
      entity.tell(new BooksEntity.Close(state.close(lastSequenceNumber + 1)));
    }
  }

  private boolean isOutOfSpace() {
    return dependencies.storage().store().books().isOutOfSpace();
  }

  private BooksCommand openCommand() {
    HomeStore store = dependencies.storage().store();
    boolean isFirstOpen = !lifecycle.hasOpenedBefore();
    return new BooksCommand.Open(
        dependencies.transport().self(),
        store.storeId(),
        store.needsNewEpoch() && isFirstOpen,
        store.fromBackup() && isFirstOpen);
  }

  private void processBatch(List<BatchItem> items) {
    inFlight = items;
    batchCount++;
    state.onProjected(projectedSequenceNumber);
    try {
      currentBatch =
          UncommittedBatch.apply(items, state, lastSequenceNumber + 1, dependencies.now());
    } catch (RuntimeException error) {
      // The in-memory state has partial changes that were never persisted, so it must be discarded.
      onBatchFailed(error);
      state = null;
      lifecycle.onEntityStopping();
      entity.tell(new BooksEntity.Discard());
      return;
    }
    if (currentBatch.hasNothingToWrite()) {
      context.getSelf().tell(new Home.Written(batchCount));
    } else {
      lastSequenceNumber++;
      commitStartNanos = System.nanoTime();
      entity.tell(new BooksEntity.Write(batchCount, currentBatch.record()));
    }
  }

  /**
   * Updates output tracking for a committed batch. The batch stays in flight while its effects wait
   * for a disk, so only lease renewals can overtake them.
   */
  private void onWritten(long batchNumber) {
    if (inFlight == null || batchNumber != batchCount) {
      return;
    }
    UncommittedBatch committedBatch = currentBatch;
    if (!committedBatch.hasNothingToWrite()) {
      commitDuration.observeSince(commitStartNanos);
    }
    for (HistoryRow row : committedBatch.rows()) {
      output.onTaskFinished(row.id());
    }
    List<OutputStart> starts = OutputStart.of(state.books(), committedBatch.result().events());
    starts.forEach(output::onTaskStarted);
    if (!lifecycle.isOpen() || !committedBatch.result().events().isEmpty()) {
      placements.update(
          state.books(), lifecycle.isOpen() ? starts : OutputStart.allWriters(state.books()));
    }
    CompletableFuture<List<HomeEffect>> prepared =
        effects
            .prepare(committedBatch.result().effects())
            .thenCombine(output.takeFilePreparations(), (readyEffects, _) -> readyEffects);
    if (prepared.isDone()) {
      completeBatch(batchNumber, prepared.resultNow());
    } else {
      context.pipeToSelf(prepared, (_, _) -> new Home.EffectsPrepared(batchNumber, prepared));
    }
  }

  /** The order matters: first update readers and clients, then run the effects. */
  private void completeBatch(long batchNumber, List<HomeEffect> readyEffects) {
    if (inFlight == null || batchNumber != batchCount) {
      return;
    }
    UncommittedBatch committedBatch = currentBatch;
    isolatedRetriesLeft = Math.max(0, isolatedRetriesLeft - inFlight.size());
    inFlight = null;
    currentBatch = null;
    booksId = state.books().id();
    historyLag = state.historyLag();
    if (!committedBatch.hasNothingToWrite()) {
      reopenBackoff = settings.reopenBackoffMin();
      sweeper.onCommitted(committedBatch.result().events());
      state.takeQueueWaits().forEach(queueWait::observe);
      taskLog.write(state.takeLogEntries(), dependencies.bootClock().millis());
    }
    project(committedBatch.sequenceNumber(), committedBatch.rows());
    replica.onCommitted(committedBatch, state);
    replica.publishHostState(state, shares);
    committedBatch.sendReplies();
    readyEffects.forEach(effects::run);
    publishEvents(committedBatch.jobEvents());
    if (isQueueStale || committedBatch.queueChanged().isPresent()) {
      isQueueStale = false;
      HomeLinks links = state.machine().links();
      HomeView view =
          new HomeView(state.books(), links, state.unprojectedRows(), shares, dependencies);
      queue =
          view.queue(
              committedBatch.queueChanged().map(QueueChanged::unreachableHosts).orElse(Set.of()));
      queueObservers.forEach(observer -> observer.accept(queue));
    }
    if (!lifecycle.isOpen()) {
      onOpened();
    }
  }

  private void publishEvents(List<EventView> events) {
    if (!events.isEmpty()) {
      eventSubscribers.forEach(subscriber -> subscriber.accept(events));
    }
  }

  private void onOpened() {
    if (lifecycle.hasOpenedBefore()) {
      // The failed write may have been persisted without its events being published.
      Instant now = Instant.ofEpochMilli(dependencies.now().epochMillis());
      publishEvents(
          List.of(
              EventView.reread(now, dependencies.name().value(), "the job records were reopened")));
    }
    lifecycle.onOpened();
    isQueueStale = true;
    if (dependencies.storage().store().needsNewEpoch()) {
      dependencies.storage().store().onEpochRaised().run();
    }
    context.getLog().info("event=books-open books={}", booksId);
    awaitingOpen.forEach(replyTo -> replyTo.tell(booksId));
    awaitingOpen.clear();
  }

  /**
   * Handles a batch that threw an exception. Its commands are retried one at a time, and a command
   * that fails on its own is refused.
   */
  private void onBatchFailed(RuntimeException error) {
    context.getLog().error("event=batch-failed items={}", inFlight.size(), error);
    if (inFlight.size() == 1 && lifecycle.isOpen()) {
      if (inFlight.getFirst().replyTo() != null) {
        inFlight
            .getFirst()
            .replyTo()
            .tell(
                new BooksReply.Refused(
                    "internal",
                    "internal error on node "
                        + dependencies.name()
                        + "; see event=batch-failed in its log",
                    /* hint= */ null));
      }
      inFlight = null;
    } else if (lifecycle.isOpen()) {
      isolatedRetriesLeft = inFlight.size();
    }
  }

  private void onEntityStopped() {
    entity = null;
    if (inFlight != null && lifecycle.isOpen()) {
      pending.putBack(inFlight);
    }
    inFlight = null;
    currentBatch = null;
    state = null;
    lifecycle.onEntityStopped();
    if (!isStopping()) {
      context.getLog().warn("event=books-closed reopen_in={}", reopenBackoff);
      timers.startSingleTimer(new Home.Reopen(), reopenBackoff);
      Duration doubledBackoff = reopenBackoff.multipliedBy(2);
      reopenBackoff =
          doubledBackoff.compareTo(settings.reopenBackoffMax()) > 0
              ? settings.reopenBackoffMax()
              : doubledBackoff;
    }
  }

  private Behavior<Home.Command> stop() {
    release();
    if (stopReplyTo != null) {
      stopReplyTo.tell(Done.getInstance());
    }
    return Behaviors.stopped();
  }

  /**
   * Releases resources. Also runs if the actor system terminates without a stop request, because
   * the next actor system creates a new home.
   */
  private Behavior<Home.Command> release() {
    if (!isReleased) {
      isReleased = true;
      projection.close();
      output.close();
      sweeper.close();
      taskLog.close();
    }
    return Behaviors.same();
  }
}
