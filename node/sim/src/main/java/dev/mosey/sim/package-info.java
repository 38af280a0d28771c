/**
 * The simulator {@code mosim}, which runs the daemon's policy and gossip classes in virtual time.
 * Start at {@code Mosim}.
 */
package dev.mosey.sim;
