package dev.mosey.node.files;

import dev.mosey.node.files.daemon.HostMount;
import dev.mosey.protocol.job.JobSpec;
import java.util.concurrent.CompletableFuture;

/** Gives a host's tasks access to their submitters' files, or reports why that is impossible. */
public interface JobFiles {
  /** For a host on which every directory counts as the submitter's. */
  JobFiles LOCAL = spec -> CompletableFuture.completedFuture(Access.DIRECT);

  /**
   * The result of preparing a job's files on this node.
   *
   * @param failureReason why the job cannot run here, or null
   * @param mount null if the job needs none
   */
  record Access(String failureReason, HostMount mount) {
    static final Access DIRECT = new Access(null, null);

    static Access mounted(HostMount mount) {
      return new Access(null, mount);
    }

    static Access refused(String failureReason) {
      return new Access(failureReason, null);
    }
  }

  /** Checks the job's directory, and mounts its exports if it needs them. Never fails. */
  CompletableFuture<Access> prepare(JobSpec spec);
}
