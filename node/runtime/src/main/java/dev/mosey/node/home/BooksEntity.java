package dev.mosey.node.home;

import dev.mosey.node.config.HomeSettings;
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
 * Writes the records of {@link HomeActor} down, and brings the books back from them: one record is
 * one sync. It decides nothing, so that the home can answer its hosts however long a sync takes.
 *
 * <p>Once recovered, the home changes the {@link PersistentHomeState}, and never what a snapshot
 * holds while a write is under way; this entity reads it then alone.
 *
 * <p>A failed write ends it; the home then makes a new one, which begins with the journal. It is
 * not restarted by supervision, because Pekko would begin again with the same empty state, and
 * these books change in place.
 */
final class BooksEntity
    extends EventSourcedBehavior<BooksEntity.Command, BooksRecord, PersistentHomeState> {
  private static final int SNAPSHOTS_KEPT = 2;

  /** What the entity understands. */
  sealed interface Command {}

  /** Journals what a turn has applied already, and tells {@link Home.Written}. */
  record Write(long batch, BooksRecord record) implements Command {}

  /** Writes a snapshot and tells {@link Home.Closed}. */
  record Close(BooksRecord last) implements Command {}

  /** Ends: what was applied and not written is void. */
  record Discard() implements Command {}

  private final ActorContext<Command> context;
  private final HomeDependencies parts;
  private final HomeSettings settings;
  private final ActorRef<Home.Command> home;
  private final long historyAt;

  private BooksEntity(
      ActorContext<Command> context,
      HomeDependencies parts,
      ActorRef<Home.Command> home,
      long historyAt) {
    super(PersistenceId.ofUniqueId("home-" + parts.name()));
    this.context = context;
    this.parts = parts;
    this.settings = parts.settings();
    this.home = home;
    this.historyAt = historyAt;
  }

  /**
   * The entity.
   *
   * @param historyAt how far the history has come when it begins
   */
  static Behavior<Command> create(
      HomeDependencies parts, ActorRef<Home.Command> home, long historyAt) {
    return Behaviors.setup(context -> new BooksEntity(context, parts, home, historyAt));
  }

  @Override
  public String journalPluginId() {
    return parts.journalPlugin();
  }

  @Override
  public String snapshotPluginId() {
    return parts.snapshotPlugin();
  }

  @Override
  public PersistentHomeState emptyState() {
    return PersistentHomeState.empty(parts.name(), parts.limits(), historyAt);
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
      public PersistentHomeState fromJournal(Object from) {
        return PersistentHomeState.restore((HomeSnapshot) from, parts.limits(), historyAt);
      }
    };
  }

  @Override
  public RetentionCriteria retentionCriteria() {
    return RetentionCriteria.snapshotEvery(settings.snapshotRecords(), SNAPSHOTS_KEPT)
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
        .onSignal(SnapshotCompleted.class, (state, completed) -> home.tell(new Home.Saved()))
        .build();
  }

  @Override
  public CommandHandler<Command, BooksRecord, PersistentHomeState> commandHandler() {
    return (state, command) ->
        switch (command) {
          case Write(var batch, var record) ->
              Effect()
                  .persist(record)
                  .thenRun((PersistentHomeState l) -> home.tell(new Home.Written(batch)));
          case Close(var last) ->
              Effect()
                  .persist(last)
                  .thenRun((PersistentHomeState saved) -> home.tell(new Home.Closed()))
                  .thenStop();
          case Discard() -> Effect().stop().thenNoReply();
        };
  }
}
