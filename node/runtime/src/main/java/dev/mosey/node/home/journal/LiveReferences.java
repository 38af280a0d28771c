package dev.mosey.node.home.journal;

import dev.mosey.node.home.history.HistoryRow;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.TaskKey;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The stored data that is still referenced and must survive a storage sweep.
 *
 * @param blobs the hashes of the blobs that the job records and unwritten history rows refer to
 * @param images the blobs from which tasks can resume
 * @param fallbacks the blobs that are previous checkpoints
 * @param jobs the numbers of the jobs that are in the job records or have unwritten history rows
 * @param startedTasks the started but unfinished tasks, whose output may still be appended to
 * @param newestJob the highest job number assigned so far; later jobs are not covered
 */
public record LiveReferences(
    Set<String> blobs,
    Set<String> images,
    Set<String> fallbacks,
    Set<Long> jobs,
    Set<ProcessId> startedTasks,
    long newestJob) {
  /** Collects the references of the current state. */
  public static LiveReferences of(PersistentHomeState state) {
    Set<String> blobs = hashes(state.books().referencedBlobs());
    Set<String> images = hashes(state.books().currentImages());
    Set<String> fallbacks = hashes(state.books().previousCheckpoints());
    Set<Long> jobs = new HashSet<>();
    Set<ProcessId> startedTasks = new HashSet<>();
    for (Job job : state.books().jobs()) {
      jobs.add(job.number());
      for (TaskState task : job.taskStates()) {
        if (task.ending() == null) {
          startedTasks.add(state.books().processOf(new TaskKey(job.number(), task.position())));
        }
      }
    }
    for (List<HistoryRow> rows : state.unprojectedRows().values()) {
      for (HistoryRow row : rows) {
        jobs.add(row.id().job());
        if (row.view().files() != null) {
          blobs.add(row.view().files().sha256());
        }
        if (row.env() != null) {
          blobs.add(row.env().sha256());
        }
      }
    }
    return new LiveReferences(
        blobs, images, fallbacks, jobs, startedTasks, state.books().nextJob() - 1);
  }

  private static Set<String> hashes(Set<Blob> blobs) {
    return blobs.stream().map(Blob::sha256).collect(Collectors.toCollection(HashSet::new));
  }
}
