package dev.mosey.node.store.blob;

import java.util.Set;

/**
 * The hashes of the blobs that a part of the node needs.
 *
 * @param all includes the images
 * @param images the checkpoints, without their bases
 */
public record BlobReferences(Set<String> all, Set<String> images) {}
