package dev.mosey.node.home;

import dev.mosey.node.store.blob.BlobStore;
import java.util.HashSet;
import java.util.Set;

/**
 * Deletes superseded checkpoints without the grace period of other blobs. That period protects a
 * blob whose first reference is still to come, so it does not apply to an image that has had one.
 * Called by {@link StorageSweeper} on its thread.
 */
final class ImageSweep {
  private final BlobStore blobs;
  private Set<String> referenced = new HashSet<>();

  /** The images that lost their references before the previous pass. */
  private Set<String> released = Set.of();

  private long previousGeneration;

  ImageSweep(BlobStore blobs) {
    this.blobs = blobs;
  }

  /** Marks images as formerly referenced, even if no pass has seen them. */
  void release(Set<String> images) {
    referenced.addAll(blobs.withBaseImages(images));
  }

  /**
   * Deletes the images that have been unreferenced in two passes. One pass does not suffice,
   * because it can miss an image that moves from the host's references to the home's.
   *
   * @param images the images that the home and the host refer to
   * @param otherBlobs must be kept too
   */
  void run(Set<String> images, Set<String> otherBlobs) {
    // A checkpoint can be superseded before any pass has seen it.
    release(blobs.checkpointSpace().takeReferenced());
    Set<String> current = blobs.withBaseImages(images);
    blobs.deleteOlder(without(released, current, otherBlobs), previousGeneration);
    released = without(referenced, current, otherBlobs);
    referenced = current;
    previousGeneration = blobs.generation();
  }

  private static Set<String> without(Set<String> hashes, Set<String> first, Set<String> second) {
    Set<String> rest = new HashSet<>(hashes);
    rest.removeIf(hash -> first.contains(hash) || second.contains(hash));
    return rest;
  }
}
