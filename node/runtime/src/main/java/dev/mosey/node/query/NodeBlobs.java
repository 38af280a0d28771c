package dev.mosey.node.query;

import dev.mosey.node.store.blob.BlobStore;
import dev.mosey.node.stream.BlobFetcher;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.job.Blob;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.NullUnmarked;

/**
 * Access to this node's blobs.
 *
 * @param store the local store
 * @param fetcher copies blobs from other nodes into the local store
 * @param directoryLimits the size limits for a directory that is transferred between nodes
 */
@NullUnmarked
public record NodeBlobs(
    BlobStore store, BlobFetcher fetcher, DirectoryImage.Bounds directoryLimits) {
  public boolean has(Blob blob) {
    return store.has(blob.sha256());
  }

  /** Returns the start of a text, or "" if this node lacks the blob. */
  public String readStart(Blob blob, int bytesMax) throws IOException {
    try (FileChannel file = store.read(blob.sha256())) {
      return file == null
          ? ""
          : new String(Channels.newInputStream(file).readNBytes(bytesMax), StandardCharsets.UTF_8)
              .replace('\0', ' ');
    }
  }
}
