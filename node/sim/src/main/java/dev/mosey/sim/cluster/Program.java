package dev.mosey.sim.cluster;

/**
 * How a task uses the CPU, of which the scheduler knows only what it measures.
 *
 * @param threads the threads that share the work; a task's run time is that of each thread
 * @param phaseSeconds the length of alternating phases of sleep and work, or 0 if it never sleeps
 * @param isForced true if the task starts and migrates regardless of free slots
 */
record Program(int threads, double phaseSeconds, boolean isForced) {
  static final Program SERIAL = new Program(1, 0, /* isForced= */ false);

  int runnableThreads(double ageSeconds) {
    return phaseSeconds > 0 && (long) (ageSeconds / phaseSeconds) % 2 == 0 ? 0 : threads;
  }
}
