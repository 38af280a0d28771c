/**
 * Keeps a node out of the cluster unless it and every member can reach each other. Pekko would
 * otherwise remove both ends of the broken route, including the healthy member.
 */
package dev.mosey.node.cluster.join;
