/**
 * Keeps a node out of the cluster unless it and every member can reach each other. Streams need a
 * direct route, and each end of a broken one would try to remove the other.
 */
package dev.mosey.node.cluster.join;
