/**
 * Forms the cluster, tracks its members and carries messages between nodes over mutual TLS. Start
 * at {@link ClusterLifecycle} for membership, and at {@link ClusterTransport} for messages.
 */
package dev.mosey.node.cluster;
