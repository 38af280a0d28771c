package dev.mosey.node.home;

import dev.mosey.node.home.journal.PersistentHomeState;
import dev.mosey.node.home.journal.UncommittedBatch;
import dev.mosey.policy.home.HomeLinks;
import java.util.Map;
import java.util.TreeMap;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.javadsl.ActorContext;

/**
 * Starts the {@link BooksReplica} and keeps it up to date. Runs on the thread of {@link HomeActor}.
 */
final class ReplicaFeed {
  /**
   * After copying host state for the replica, the home waits this multiple of the copy time before
   * it copies again.
   */
  private static final int COPY_PAUSE_FACTOR = 50;

  /**
   * Caps the pause between copies, because a copy can be slow merely because the thread was
   * descheduled.
   */
  private static final long COPY_PAUSE_NANOS_MAX = 1_000_000_000;

  private final ActorContext<Home.Command> context;
  private final HomeDependencies dependencies;
  private ActorRef<BooksReplica.Command> replica;
  private boolean needsFullCopy;
  private long nextHostCopyNanos = System.nanoTime();

  ReplicaFeed(ActorContext<Home.Command> context, HomeDependencies dependencies) {
    this.context = context;
    this.dependencies = dependencies;
  }

  /** Starts or restarts the replica, which receives the job records with the next batch. */
  void spawn() {
    replica = context.spawnAnonymous(BooksReplica.create(dependencies));
    context.watchWith(replica, new Home.ReplicaStopped());
    needsFullCopy = true;
  }

  void tell(BooksReplica.Command command) {
    replica.tell(command);
  }

  /**
   * Marks the replica as stale, because a write reported as failed may have reached the journal.
   */
  void onRecovered() {
    needsFullCopy = true;
  }

  /**
   * Sends a batch to the replica. Must run before replies are sent, so that clients can read their
   * own writes.
   */
  void onCommitted(UncommittedBatch batch, PersistentHomeState state) {
    if (needsFullCopy) {
      HomeLinks links = state.machine().links().copy();
      replica.tell(
          new BooksReplica.Opened(
              state.books().copy(), links, new TreeMap<>(state.unprojectedRows())));
      needsFullCopy = false;
    } else if (!batch.hasNothingToWrite()) {
      replica.tell(
          new BooksReplica.Written(batch.result().events(), batch.sequenceNumber(), batch.rows()));
    }
  }

  /**
   * Sends host state to the replica, rate-limited so that copying takes a small share of the
   * actor's time.
   */
  void publishHostState(PersistentHomeState state, Map<String, Double> shares) {
    long startNanos = System.nanoTime();
    if (startNanos >= nextHostCopyNanos) {
      HomeLinks links = state.machine().links().copy();
      long endNanos = System.nanoTime();
      nextHostCopyNanos =
          endNanos + Math.min(COPY_PAUSE_NANOS_MAX, COPY_PAUSE_FACTOR * (endNanos - startNanos));
      replica.tell(new BooksReplica.HostsUpdated(links, shares));
    }
  }
}
