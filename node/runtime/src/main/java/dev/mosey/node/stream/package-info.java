/**
 * Transfers blobs (images, jars, environments, input files) and the standard streams of attached
 * programs between nodes. The connections are separate from messaging, so that a large image cannot
 * delay heartbeats. They use mutual TLS with the cluster key, and blocking I/O on virtual threads.
 * Start at {@link BlobFetcher} for blobs, and at {@link Attachment} for standard streams.
 */
package dev.mosey.node.stream;
