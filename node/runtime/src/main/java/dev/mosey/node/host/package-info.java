/**
 * Runs the tasks placed on this node. {@link dev.mosey.node.host.ProcessHost} wraps the pure {@code
 * HostMachine}, and one {@link dev.mosey.node.host.guest.GuestProcess} per guest drives that
 * guest's workload.
 */
package dev.mosey.node.host;
