/**
 * Records this node's events, fetches those of other nodes and streams both to clients. Start at
 * {@link Events}.
 */
package dev.mosey.node.gateway.events;
