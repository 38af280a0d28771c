package dev.mosey.node.home;

import dev.mosey.node.config.HomeSettings;
import dev.mosey.node.home.journal.BooksRecord;
import dev.mosey.node.home.journal.HomeSnapshot;
import dev.mosey.node.home.journal.PersistentHomeState;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.persistence.typed.PersistenceId;
import org.apache.pekko.persistence.typed.RecoveryCompleted;
import org.apache.pekko.persistence.typed.SnapshotAdapter;
import org.apache.pekko.persistence.typed.SnapshotCompleted;
import org.apache.pekko.persistence.typed.javadsl.CommandHandler;
import org.apache.pekko.persistence.typed.javadsl.Effect;
import org.apache.pekko.persistence.typed.javadsl.EventHandler;
import org.apache.pekko.persistence.typed.javadsl.EventSourcedBehavior;
import org.apache.pekko.persistence.typed.javadsl.RetentionCriteria;
import org.apache.pekko.persistence.typed.javadsl.SignalHandler;

/**
 * Persists the journal records of {@link HomeActor}, with one sync per record, and recovers the job
 * records from the journal. The entity makes no decisions, so the home can reply to hosts during a
 * slow sync.
 *
 * <p>After recovery, the home actor mutates the {@link PersistentHomeState}. This entity reads the
 * state only during a write, when the home changes nothing that a snapshot contains.
 *
 * <p>A failed write stops the entity, and the home creates a new one that replays the journal.
 * Supervision cannot be used for this: Pekko would reuse the initial state object, which has been
 * mutated.
 */
final class BooksEntity
    extends EventSourcedBehavior<BooksEntity.Command, BooksRecord, PersistentHomeState> {
  private static final int RETAINED_SNAPSHOTS = 2;

  /** The messages that the entity accepts. */
  sealed interface Command {}

  /** Persists a batch that is already applied in memory, then sends {@link Home.Written}. */
  record Write(long batch, BooksRecord record) implements Command {}

  /** Writes a snapshot, then sends {@link Home.Closed}. */
  record Close(BooksRecord finalRecord) implements Command {}

  /** Stops the entity. Changes that were applied but not persisted are discarded. */
  record Discard() implements Command {}

  private final ActorContext<Command> context;
  private final HomeDependencies dependencies;
  private final HomeSettings settings;
  private final ActorRef<Home.Command> home;
  private final long historyOffset;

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
    return (state, record) -> state.onRecord(record, lastSequenceNumber(context));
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
  public RetentionCriteria retentionCriteria() {
    return RetentionCriteria.snapshotEvery(settings.snapshotRecords(), RETAINED_SNAPSHOTS)
        .withDeleteEventsOnSnapshot();
  }

  @Override
  public boolean shouldSnapshot(
      PersistentHomeState state, BooksRecord record, long sequenceNumber) {
    return state.isClosing() || state.eventsSinceSnapshot() >= settings.snapshotEvents();
  }

  @Override
  public SignalHandler<PersistentHomeState> signalHandler() {
    return newSignalHandlerBuilder()
        .onSignal(
            RecoveryCompleted.instance(),
            state -> home.tell(new Home.Recovered(state, lastSequenceNumber(context))))
        .onSignal(
            SnapshotCompleted.class, (state, completed) -> home.tell(new Home.SnapshotSaved()))
        .build();
  }

  @Override
  public CommandHandler<Command, BooksRecord, PersistentHomeState> commandHandler() {
    return (state, command) ->
        switch (command) {
          case Write(var batch, var record) ->
              Effect()
                  .persist(record)
                  .thenRun((PersistentHomeState newState) -> home.tell(new Home.Written(batch)));
          case Close(var finalRecord) ->
              Effect()
                  .persist(finalRecord)
                  .thenRun((PersistentHomeState newState) -> home.tell(new Home.Closed()))
                  .thenStop();
          case Discard() -> Effect().stop().thenNoReply();
        };
  }
}
