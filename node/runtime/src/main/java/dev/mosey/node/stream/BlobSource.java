package dev.mosey.node.stream;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletionStage;

/** Fetches blobs into this node's store. */
@FunctionalInterface
public interface BlobSource {
  /**
   * Fetches a blob unless it is already local.
   *
   * @param sources the nodes to try, in order
   * @return completes when the blob is verified and durable; fails with a one-line message that
   *     lists each node's error
   */
  CompletionStage<Blob> fetch(List<NodeName> sources, Blob blob);

  /**
   * Fetches a blob by transferring only its differences from a pre-copied base.
   *
   * @param base always closed by this method
   */
  default CompletionStage<Blob> fetch(List<NodeName> sources, Blob blob, BaseCopy base) {
    base.close();
    return fetch(sources, blob);
  }

  /**
   * Starts pre-copying the base of a blob that will be fetched later.
   *
   * @param file the destination, which must not exist
   * @return null if no pre-copy can be started now
   */
  default BaseCopy preCopy(NodeName source, Blob base, Path file) {
    return null;
  }
}
