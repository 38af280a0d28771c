package dev.mosey.node.handover.service;

import dev.mosey.node.files.daemon.FileService;
import dev.mosey.node.handover.CopyMisses;
import dev.mosey.node.handover.Handovers;
import dev.mosey.node.handover.Resubmissions;
import dev.mosey.node.handover.StoredCopies;
import dev.mosey.node.handover.UserTrash;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.software.SoftwareService;
import dev.mosey.node.user.Users;
import dev.mosey.protocol.api.JobView;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.Executor;

/** Wires both sides of a handover, and connects them to other nodes. */
public final class HandoverService {
  private static final Duration TRASH_CHECK_INTERVAL = Duration.ofHours(1);

  private final StoredCopies stored;
  private final UserTrash trash;
  private final OriginNotices notices;
  private final Resubmissions resubmissions;
  private final RetryUploads retries;
  private final Handovers handovers;
  private final SnapshotHandover snapshots;
  private final Transfers transfers;
  private final OmissionReports omissions;
  private final Executor blockingExecutor;
  private Instant trashCheckDue = Instant.MIN;

  public HandoverService(
      Path dataDirectory,
      FileService files,
      SoftwareService software,
      Users users,
      ActorQueries queries,
      ClusterQueries cluster,
      Executor blockingExecutor) {
    this.blockingExecutor = blockingExecutor;
    trash = new UserTrash(cluster.self(), files.copyHelpers(), users);
    handovers =
        new Handovers(
            cluster.self(),
            dataDirectory.resolve("handovers"),
            files.copyHelpers(),
            trash,
            files.streams());
    resubmissions = new Resubmissions(dataDirectory.resolve("handover-submissions"), handovers);
    retries = new RetryUploads(cluster, resubmissions, blockingExecutor);
    notices = new OriginNotices(queries, cluster, handovers, blockingExecutor);
    stored =
        new StoredCopies(
            dataDirectory.resolve("copy-states"),
            files.copyHelpers(),
            users,
            notices,
            blockingExecutor);
    CopyMisses misses = new CopyMisses(stored, notices, blockingExecutor);
    files.exports().onMiss(misses);
    snapshots = new SnapshotHandover(software, cluster);
    transfers = new Transfers(blockingExecutor);
    omissions = new OmissionReports(misses, queries, cluster, blockingExecutor);
    files.mounts().onOmittedPath(omissions::report);
  }

  /** Adds the routes that other nodes call. */
  public void register(Api api) {
    snapshots.register(api);
    omissions.register(api);
    notices.register(api);
    retries.register(api);
  }

  public UserTrash trash() {
    return trash;
  }

  public StoredCopies stored() {
    return stored;
  }

  public Handovers handovers() {
    return handovers;
  }

  public Resubmissions resubmissions() {
    return resubmissions;
  }

  public RetryUploads retries() {
    return retries;
  }

  public SnapshotHandover snapshots() {
    return snapshots;
  }

  public Transfers transfers() {
    return transfers;
  }

  /** Adds the state of its copy to a job of this home. */
  public JobView withState(JobView job) {
    return stored.withState(job);
  }

  /** Runs every few seconds. */
  public void upkeep() {
    stored.upkeep();
    transfers.upkeep();
    Instant now = Instant.now();
    if (now.isAfter(trashCheckDue)) {
      trashCheckDue = now.plus(TRASH_CHECK_INTERVAL);
      blockingExecutor.execute(() -> handovers.expireTrash(now));
      blockingExecutor.execute(() -> resubmissions.expire(now));
    }
  }
}
