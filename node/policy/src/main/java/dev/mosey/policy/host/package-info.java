/**
 * The decision logic of a host: the task attempts on this node, their leases, and the host's side
 * of migrations. Start at {@code HostMachine}.
 */
package dev.mosey.policy.host;
