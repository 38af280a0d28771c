/**
 * Starts, restarts and stops the daemon, and connects the parts of a node to each other. Start at
 * {@link dev.mosey.node.boot.MosdMain}, then read {@code Daemon} for the order of startup and
 * {@code Node} for the wiring.
 */
package dev.mosey.node.boot;
