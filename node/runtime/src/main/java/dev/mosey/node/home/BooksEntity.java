package dev.mosey.node.home;

import dev.mosey.node.config.HomeSettings;
import dev.mosey.node.home.journal.BooksRecord;
import dev.mosey.node.home.journal.HomeSnapshot;
import dev.mosey.node.home.journal.PersistentHomeState;
import dev.mosey.node.store.journal.SnapshotWriter;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.persistence.SnapshotMetadata;
import org.apache.pekko.persistence.typed.PersistenceId;
import org.apache.pekko.persistence.typed.RecoveryCompleted;
import org.apache.pekko.persistence.typed.SnapshotAdapter;
import org.apache.pekko.persistence.typed.javadsl.CommandHandler;
import org.apache.pekko.persistence.typed.javadsl.Effect;
import org.apache.pekko.persistence.typed.javadsl.EventHandler;
import org.apache.pekko.persistence.typed.javadsl.EventSourcedBehavior;
import org.apache.pekko.persistence.typed.javadsl.SignalHandler;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Persists the journal records of {@link HomeActor}, with one sync per record, and recovers the job
 * records from the journal. The entity makes no decisions, so the home can reply to hosts during a
 * slow sync.
 *
 * <p>After recovery, the home actor mutates the {@link PersistentHomeState}. This entity reads the
 * state only during a write or while closing, when the home changes nothing that a snapshot
 * contains.
 *
 * <p>Snapshots are saved in the background, one at a time, while writes continue. Only a running
 * entity trims the journal, so a successor never loses the records that it is replaying.
 *
 * <p>A failed write stops the entity, and the home creates a new one that replays the journal.
 * Supervision cannot be used for this: Pekko would reuse the initial state object, which has been
 * mutated.
 */
final class BooksEntity
    extends EventSourcedBehavior<BooksEntity.Command, BooksRecord, PersistentHomeState> {
  private static final Logger LOG = LoggerFactory.getLogger(Home.class);

  /** The messages that the entity accepts. */
  sealed interface Command {}

  /** Persists a batch that is already applied in memory, then sends {@link Home.Written}. */
  record Write(long batch, BooksRecord record) implements Command {}

  /** Writes a snapshot, then sends {@link Home.Closed}. */
  record Close(BooksRecord finalRecord) implements Command {}

  /** Stops the entity. Changes that were applied but not persisted are discarded. */
  record Discard() implements Command {}

  /** The outcome of a background snapshot. {@code error} is null on success. */
  private record SnapshotOutcome(SnapshotMetadata metadata, Throwable error) implements Command {}

  private enum Phase {
    IDLE,
    SAVING_SNAPSHOT,
    /** The final record is written. The snapshot in progress may be older than that record. */
    CLOSING
  }

  private final ActorContext<Command> context;
  private final HomeDependencies dependencies;
  private final HomeSettings settings;
  private final ActorRef<Home.Command> home;
  private final long historyOffset;
  private final SnapshotWriter snapshots;
  private long sequenceNumber;
  private Phase phase = Phase.IDLE;

  private BooksEntity(
      ActorContext<Command> context,
      HomeDependencies dependencies,
      ActorRef<Home.Command> home,
      long historyOffset) {
    super(PersistenceId.ofUniqueId("home-" + dependencies.name()));
    this.context = context;
    this.dependencies = dependencies;
    this.settings = dependencies.settings();
    this.home = home;
    this.historyOffset = historyOffset;
    this.snapshots = new SnapshotWriter(context.getSystem().classicSystem());
  }

  /**
   * Creates the entity.
   *
   * @param historyOffset the sequence number of the last journal record that the history covers
   */
  static Behavior<Command> create(
      HomeDependencies dependencies, ActorRef<Home.Command> home, long historyOffset) {
    return Behaviors.setup(context -> new BooksEntity(context, dependencies, home, historyOffset));
  }

  @Override
  public String journalPluginId() {
    return dependencies.storage().journalPlugin();
  }

  @Override
  public String snapshotPluginId() {
    return "mosey.snapshots";
  }

  @Override
  public PersistentHomeState emptyState() {
    return PersistentHomeState.empty(
        dependencies.name(), dependencies.rules().limits(), historyOffset);
  }

  @Override
  public EventHandler<PersistentHomeState, BooksRecord> eventHandler() {
    return (state, record) -> {
      sequenceNumber = lastSequenceNumber(context);
      return state.onRecord(record, sequenceNumber);
    };
  }

  @Override
  public SnapshotAdapter<PersistentHomeState> snapshotAdapter() {
    return new SnapshotAdapter<>() {
      @Override
      public Object toJournal(PersistentHomeState state) {
        return state.snapshot();
      }

      @Override
      public PersistentHomeState fromJournal(Object snapshot) {
        return PersistentHomeState.restore(
            (HomeSnapshot) snapshot, dependencies.rules().limits(), historyOffset);
      }
    };
  }

  @Override
  public SignalHandler<PersistentHomeState> signalHandler() {
    return newSignalHandlerBuilder()
        .onSignal(
            RecoveryCompleted.instance(),
            state -> home.tell(new Home.Recovered(state, lastSequenceNumber(context))))
        .build();
  }

  @Override
  public CommandHandler<Command, BooksRecord, PersistentHomeState> commandHandler() {
    return (state, command) ->
        switch (command) {
          case Write(var batch, var record) ->
              Effect().persist(record).thenRun(() -> onWritten(state, batch));
          case Close(var finalRecord) ->
              Effect().persist(finalRecord).thenRun(() -> onFinalRecordWritten(state));
          case SnapshotOutcome outcome ->
              Effect().none().thenRun(() -> onSnapshotFinished(state, outcome));
          case Discard() -> Effect().stop().thenNoReply();
        };
  }

  private void onWritten(PersistentHomeState state, long batch) {
    boolean isSnapshotDue =
        state.recordsSinceSnapshot() >= settings.snapshotRecords()
            || state.eventsSinceSnapshot() >= settings.snapshotEvents();
    if (isSnapshotDue && phase == Phase.IDLE) {
      phase = Phase.SAVING_SNAPSHOT;
      startSnapshot(state);
    }
    home.tell(new Home.Written(batch));
  }

  private void onFinalRecordWritten(PersistentHomeState state) {
    if (phase == Phase.IDLE) {
      startSnapshot(state);
    }
    phase = Phase.CLOSING;
  }

  private void startSnapshot(PersistentHomeState state) {
    SnapshotMetadata metadata =
        new SnapshotMetadata(
            persistenceId().id(), sequenceNumber, dependencies.wallClock().millis());
    context.pipeToSelf(
        snapshots.save(metadata, state.snapshot()),
        (_, error) -> new SnapshotOutcome(metadata, error));
  }

  /** A failure loses nothing: the journal stays complete until a later snapshot succeeds. */
  private void onSnapshotFinished(PersistentHomeState state, SnapshotOutcome outcome) {
    if (phase == Phase.SAVING_SNAPSHOT) {
      phase = Phase.IDLE;
    } else if (outcome.metadata().sequenceNr() < sequenceNumber) {
      startSnapshot(state);
      return;
    }
    Home.Command notification =
        phase == Phase.CLOSING ? new Home.Closed() : new Home.SnapshotFinished();
    CompletionStage<Void> trim =
        outcome.error() == null
            ? snapshots.deleteBefore(outcome.metadata())
            : CompletableFuture.failedFuture(outcome.error());
    trim.whenComplete((_, error) -> {
      if (error != null) {
        LOG.warn("event=snapshot-failed why=\"{}\"", error.getMessage());
      }
      home.tell(notification);
    });
  }
}
