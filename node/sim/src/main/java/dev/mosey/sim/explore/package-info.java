/**
 * Model-checks the production home and host state machines under every interleaving of lost,
 * duplicated and reordered messages, crashes, restarts, cancellations, exits and clock ticks.
 */
package dev.mosey.sim.explore;
