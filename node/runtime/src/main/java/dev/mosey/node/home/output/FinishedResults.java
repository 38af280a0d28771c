package dev.mosey.node.home.output;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/** Queries the host of a running task for its completed result files. */
@FunctionalInterface
public interface FinishedResults {
  /**
   * A set of completed result files.
   *
   * @param host the node that stores the image
   * @param files the directory image with the files
   */
  record ResultImage(NodeName host, Blob files) {}

  /**
   * Returns the result files that were completed since the previous query.
   *
   * @param user the owner of the task
   * @param previousImage the most recently received image, or null for all files; files in that
   *     image or an earlier one are omitted
   * @return empty if there are no new files or the host did not respond; the caller polls again
   *     later
   */
  CompletionStage<Optional<ResultImage>> find(ProcessId id, String user, Blob previousImage);
}
