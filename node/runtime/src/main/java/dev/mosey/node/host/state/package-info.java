/**
 * Stores the host state that must survive a daemon restart. Start at {@link
 * dev.mosey.node.host.state.HostStateStore}.
 */
package dev.mosey.node.host.state;
