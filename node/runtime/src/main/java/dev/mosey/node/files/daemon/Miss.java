package dev.mosey.node.files.daemon;

import dev.mosey.node.files.wire.FileNames;
import dev.mosey.policy.files.Need;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.NullMarked;

/**
 * A task's request for something that its copy lacks. The task repeats it while it waits.
 *
 * @param lacking the outermost path that the copy lacks, or a directory and "/" for its entries
 */
@NullMarked
public record Miss(ProcessId task, Need need, String lacking, boolean isExcluded) {

  /** Decides about misses. */
  public interface Handler {
    /** Completes within seconds, with true if the task goes without the path. */
    CompletableFuture<Boolean> onMiss(JobSpec spec, Miss miss);
  }

  /** Returns the lacking path for a message. */
  public String displayName() {
    return FileNames.displayName(lacking);
  }
}
