/** Output formatting for {@code mosim}. */
package dev.mosey.sim.cli;
