/**
 * Fetches the data for admission and route handlers. Start at {@link ActorQueries} for this node's
 * actors, and at {@link ClusterQueries} for other nodes.
 */
@NullMarked
package dev.mosey.node.query;

import org.jspecify.annotations.NullMarked;
