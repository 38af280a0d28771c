package dev.mosey.sim.cluster;

/**
 * A job whose identical tasks reserve their cores. The tasks have consecutive numbers.
 *
 * @param cores the cores of each task
 * @param timeLimitMillis the time limit of each task, or 0 for none
 * @param isMultiNode true if the tasks start and finish together, each on its own machine
 */
public record BatchJob(
    String user,
    int firstTask,
    int taskCount,
    int cores,
    long timeLimitMillis,
    boolean isMultiNode) {
  /** Creates a job of independent tasks. */
  public BatchJob(String user, int firstTask, int taskCount, int cores, long timeLimitMillis) {
    this(user, firstTask, taskCount, cores, timeLimitMillis, /* isMultiNode= */ false);
  }

  int nodeCount() {
    return isMultiNode ? taskCount : 1;
  }
}
