/**
 * Transfers blobs (images, jars, environments, input files) between nodes. The connections are
 * separate from messaging, so that a large image cannot delay heartbeats. They use mutual TLS with
 * the cluster key, and blocking I/O on virtual threads.
 */
package dev.mosey.node.stream;
