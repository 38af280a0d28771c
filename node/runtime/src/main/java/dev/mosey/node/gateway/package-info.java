/**
 * Serves the node's HTTP API and the calls from other nodes' gateways. Start at {@link Gateway},
 * which creates the API classes of the subpackages and collects their routes.
 */
package dev.mosey.node.gateway;
