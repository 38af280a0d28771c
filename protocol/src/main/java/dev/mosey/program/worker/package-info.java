/**
 * Runs a {@link dev.mosey.program.Program}. {@link dev.mosey.program.worker.Stepper} executes the
 * steps, either in a worker JVM ({@link dev.mosey.program.worker.Worker}) or, for trusted jars, in
 * the daemon. This package is internal to Mosey; programs must not use it.
 */
package dev.mosey.program.worker;
