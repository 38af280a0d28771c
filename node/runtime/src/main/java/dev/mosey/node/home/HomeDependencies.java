package dev.mosey.node.home;

import dev.mosey.node.cluster.Transport;
import dev.mosey.node.config.BootClock;
import dev.mosey.node.config.HomeSettings;
import dev.mosey.node.store.BlobStore;
import dev.mosey.node.store.DiskSpaceMonitor;
import dev.mosey.node.store.HistoryStore;
import dev.mosey.node.store.HomeStore;
import dev.mosey.node.store.OutputStore;
import dev.mosey.node.stream.BlobSource;
import dev.mosey.node.user.Users;
import dev.mosey.policy.home.BooksLimits;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.LeaseRules;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.id.NodeName;
import java.time.InstantSource;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * The collaborators and settings of a home.
 *
 * @param post sends messages, and identifies this node and its session
 * @param store the persistent storage of the home
 * @param journalPlugin the Pekko plugin ID of the journal
 * @param snapshotPlugin the Pekko plugin ID of the snapshot store
 * @param output stores task output
 * @param history opens the history store; called again after a failed write
 * @param space reports whether there is disk space for new jobs
 * @param fetcher fetches images from other nodes
 * @param dependencies looks up the outcome of jobs at other homes
 * @param results queries hosts for the completed result files of running tasks
 * @param keptByOthers the blobs that guests on this node need, which must not be deleted
 * @param settings the settings of the home actor
 * @param limits the limits of the job records
 * @param leaseRules the lease timing rules
 * @param rules the rules that prevent a task from running twice at once; normally {@link
 *     SafetyRules#SAFE}
 * @param passing called before each effect runs
 * @param wallClock the clock for user-visible times
 * @param bootClock the clock for leases
 * @param broken called with a one-line reason when the store becomes unwritable; the node should
 *     then stop
 * @param users accesses files as the owner of a job
 */
public record HomeDependencies(
    Transport post,
    HomeStore store,
    String journalPlugin,
    String snapshotPlugin,
    OutputStore output,
    Supplier<HistoryStore> history,
    DiskSpaceMonitor space,
    BlobSource fetcher,
    RemoteDependencies dependencies,
    FinishedResults results,
    Supplier<Set<String>> keptByOthers,
    HomeSettings settings,
    BooksLimits limits,
    LeaseRules leaseRules,
    SafetyRules rules,
    Consumer<Object> passing,
    InstantSource wallClock,
    BootClock bootClock,
    Consumer<String> broken,
    Users users) {
  /** Returns the name of this home. */
  public NodeName name() {
    return post.self().node();
  }

  /** Returns the store for images, jars and environments. */
  BlobStore blobs() {
    return store.blobs();
  }

  /** Reads the wall clock and the boot clock. */
  ClockReading now() {
    return new ClockReading(wallClock.millis(), bootClock.millis());
  }
}
