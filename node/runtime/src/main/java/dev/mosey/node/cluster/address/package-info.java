/**
 * Follows this node's address as networks come and go, and finds peers that have moved. Start at
 * {@link AddressMonitor}.
 */
package dev.mosey.node.cluster.address;
