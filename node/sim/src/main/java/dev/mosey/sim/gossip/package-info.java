/**
 * Simulates gossip in virtual time and compares the measured report ages with the formulas. Start
 * at {@code GossipTrial}.
 */
package dev.mosey.sim.gossip;
