/**
 * The {@code mon} monitor. Pure functions render API responses and the view state into a screen,
 * and a thin event loop reads keys and repaints. Start with {@link dev.mosey.tools.mon.Mon}.
 */
package dev.mosey.tools.mon;
