/**
 * The simulator {@code mosim}, which runs the daemon's policy and gossip classes in virtual time.
 */
package dev.mosey.sim;
