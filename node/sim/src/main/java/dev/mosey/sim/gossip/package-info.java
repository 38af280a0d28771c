/** Simulates gossip in virtual time and compares the measured report ages with the formulas. */
package dev.mosey.sim.gossip;
