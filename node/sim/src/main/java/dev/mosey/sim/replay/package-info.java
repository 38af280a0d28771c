/** Compares schedulers on a job log. Start with {@link dev.mosey.sim.replay.Replay}. */
package dev.mosey.sim.replay;
