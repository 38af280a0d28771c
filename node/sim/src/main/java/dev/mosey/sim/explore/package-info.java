/**
 * Model-checks the production home and host state machines under every interleaving of lost,
 * duplicated and reordered messages, crashes, restarts, cancellations, exits and clock ticks. Start
 * at {@code Explorer} in the tests, or for long random histories of large clusters at {@code
 * Fleet}.
 */
package dev.mosey.sim.explore;
