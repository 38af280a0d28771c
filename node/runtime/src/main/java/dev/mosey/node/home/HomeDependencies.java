package dev.mosey.node.home;

import dev.mosey.node.cluster.Transport;
import dev.mosey.node.config.BootClock;
import dev.mosey.node.config.HomeSettings;
import dev.mosey.node.home.output.FinishedResults;
import dev.mosey.node.store.HomeStore;
import dev.mosey.node.store.NodeStore;
import dev.mosey.node.store.blob.BlobReferences;
import dev.mosey.node.store.blob.BlobStore;
import dev.mosey.node.store.disk.DiskSpaceMonitor;
import dev.mosey.node.store.output.OutputStore;
import dev.mosey.node.store.table.HistoryStore;
import dev.mosey.node.stream.BlobSource;
import dev.mosey.node.user.Users;
import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.LeaseRules;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.id.NodeName;
import java.time.InstantSource;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * The collaborators and settings of a home.
 *
 * @param transport sends messages, and identifies this node and its session
 * @param settings the settings of the home actor
 * @param effectHook called before each effect runs
 * @param wallClock the clock for user-visible times
 * @param bootClock the clock for leases
 * @param onFatalError called with a one-line reason when the store becomes unwritable; the node
 *     should then stop
 * @param users accesses files as the owner of a job
 */
public record HomeDependencies(
    Transport transport,
    Storage storage,
    Peers peers,
    HomeSettings settings,
    Rules rules,
    Consumer<Object> effectHook,
    InstantSource wallClock,
    BootClock bootClock,
    Consumer<String> onFatalError,
    Users users) {
  /**
   * The stores of a home.
   *
   * @param store the persistent storage of the home
   * @param journalPlugin the Pekko plugin ID of the journal
   * @param output stores task output
   * @param history opens the history store; called again after a failed write
   * @param diskSpace reports whether there is disk space for new jobs
   * @param pinnedBlobs the blobs that guests on this node need, which must not be deleted
   */
  public record Storage(
      HomeStore store,
      String journalPlugin,
      OutputStore output,
      Supplier<HistoryStore> history,
      DiskSpaceMonitor diskSpace,
      Supplier<BlobReferences> pinnedBlobs) {
    /** Returns the stores of the node's own home, with task output going to {@code output}. */
    public static Storage of(
        NodeStore node, OutputStore output, Supplier<BlobReferences> pinnedBlobs) {
      return new Storage(
          node.home(),
          "mosey.journal",
          output,
          node::reopenHistory,
          node.directory().space(),
          pinnedBlobs);
    }
  }

  /**
   * The requests that a home makes to other nodes.
   *
   * @param fetcher fetches images from other nodes
   * @param remoteDependencies looks up the outcome of jobs at other homes
   * @param singletons searches the other homes for jobs that block a singleton job
   * @param results queries hosts for the completed result files of running tasks
   */
  public record Peers(
      BlobSource fetcher,
      RemoteDependencies remoteDependencies,
      Function<HomeEffect.CheckSingleton, CompletionStage<BooksCommand.SingletonClaims>> singletons,
      FinishedResults results) {}

  /**
   * The parameters of the home's state machine.
   *
   * @param limits the limits of the job records
   * @param lease the lease timing rules
   * @param safety the rules that prevent a task from running twice at once; normally {@link
   *     SafetyRules#SAFE}
   */
  public record Rules(BooksLimits limits, LeaseRules lease, SafetyRules safety) {}

  /** Returns the name of this home. */
  public NodeName name() {
    return transport.self().node();
  }

  /** Returns the store for images, jars and environments. */
  public BlobStore blobs() {
    return storage.store().blobs();
  }

  /** Reads the wall clock and the boot clock. */
  ClockReading now() {
    return new ClockReading(wallClock.millis(), bootClock.millis());
  }
}
