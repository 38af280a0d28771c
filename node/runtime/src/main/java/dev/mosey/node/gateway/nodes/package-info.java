/**
 * Serves the routes for nodes and cluster-wide settings: status, administration, links, tunes and
 * partners. Start at {@link NodesApi}.
 */
package dev.mosey.node.gateway.nodes;
