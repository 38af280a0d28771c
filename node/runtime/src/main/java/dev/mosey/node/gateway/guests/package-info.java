/**
 * Serves tasks from their hosts while their home is unreachable. Start with {@link
 * dev.mosey.node.gateway.guests.HostFallback}.
 */
package dev.mosey.node.gateway.guests;
