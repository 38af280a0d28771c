/**
 * Fetches the data for route handlers. Start at {@link ActorQueries} for this node's actors, and at
 * {@link ClusterQueries} for other nodes.
 */
package dev.mosey.node.gateway.query;
