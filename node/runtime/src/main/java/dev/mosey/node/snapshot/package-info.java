/**
 * Announces a home's software snapshots to other nodes, and withdraws files from them. Start at
 * {@link ClusterSoftware}.
 */
@NullMarked
package dev.mosey.node.snapshot;

import org.jspecify.annotations.NullMarked;
