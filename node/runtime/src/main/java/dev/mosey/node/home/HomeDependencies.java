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
 * What a home is made of.
 *
 * @param post also says which node this is, in its present session
 * @param store where all of it is kept
 * @param journalPlugin id of the journal
 * @param snapshotPlugin id of the snapshot store
 * @param output what processes wrote
 * @param history opens the history; again after a failed write
 * @param space whether the disk has room for new work
 * @param fetcher brings images from other nodes
 * @param dependencies finds out what became of jobs that are not in the books
 * @param results finds out what programs that run have finished
 * @param keptByOthers blobs that somebody else on this node needs (its guests): not swept
 * @param settings bounds of the actor
 * @param limits bounds of the books
 * @param leaseRules how long leases are waited for
 * @param rules of "at most one": {@link SafetyRules#SAFE}
 * @param passing told of each effect before it is done
 * @param wallClock what people read
 * @param bootClock what leases are counted on
 * @param broken told with one line when nothing can be written any more: the node should end
 * @param users whose files are written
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
  /** Whose books. */
  public NodeName name() {
    return post.self().node();
  }

  /** Images, jars, environments. */
  BlobStore blobs() {
    return store.blobs();
  }

  /** Both clocks. */
  ClockReading now() {
    return new ClockReading(wallClock.millis(), bootClock.millis());
  }
}
