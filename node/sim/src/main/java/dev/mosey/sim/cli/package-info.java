/** Output formatting for {@code mosim}. Start at {@code TextTable}. */
package dev.mosey.sim.cli;
