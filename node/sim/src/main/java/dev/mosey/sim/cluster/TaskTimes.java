package dev.mosey.sim.cluster;

/** The time at which each task of a run last started, and the time at which it finished. */
public final class TaskTimes {
  private final double[] startSeconds;
  private final double[] finishSeconds;

  TaskTimes(int tasks) {
    startSeconds = new double[tasks];
    finishSeconds = new double[tasks];
  }

  void recordStart(int task, double seconds) {
    startSeconds[task] = seconds;
  }

  void recordFinish(int task, double seconds) {
    finishSeconds[task] = seconds;
  }

  double startSeconds(int task) {
    return startSeconds[task];
  }

  double finishSeconds(int task) {
    return finishSeconds[task];
  }
}
