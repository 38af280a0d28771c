package dev.mosey.node.gateway.query;

import dev.mosey.node.store.blob.BlobStore;
import dev.mosey.node.stream.BlobFetcher;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.job.Blob;

/**
 * Access to this node's blobs.
 *
 * @param store the local store
 * @param fetcher copies blobs from other nodes into the local store
 * @param directoryLimits the size limits for a directory that is transferred between nodes
 */
public record NodeBlobs(
    BlobStore store, BlobFetcher fetcher, DirectoryImage.Bounds directoryLimits) {
  public boolean has(Blob blob) {
    return store.has(blob.sha256());
  }
}
