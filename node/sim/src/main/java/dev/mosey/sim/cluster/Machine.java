package dev.mosey.sim.cluster;

import java.util.Arrays;
import java.util.stream.IntStream;

/**
 * A simulated machine with processor sharing: tasks share the cores equally, up to one core each.
 * All tasks therefore progress at the same rate, and one virtual clock, the cumulative service,
 * determines when each will finish. The tasks form a min-heap ordered by virtual finish time. Batch
 * tasks reserve their cores, so they always run at the full speed.
 */
final class Machine {
  private static final double MICROS_PER_SECOND = 1e6;

  final int number;
  final MachineSpec spec;
  private final double thrashingFactor;

  /** The standard CPU seconds that a task would have received if it had run here from the start. */
  private double serviceSeconds;

  private long updatedMicros;
  private int[] tasks = new int[8];
  private double[] virtualFinishTimes = new double[8];
  private int runningCount;

  /** The number of tasks that are migrating to this machine. */
  int incomingCount;

  /** The total memory of the incoming tasks, in MiB. */
  long incomingMb;

  /** The resident memory of the running tasks, in MiB. */
  long memoryMb;

  /** The cores of the running and incoming tasks. */
  int demandCores;

  /** The cores that departing tasks hold until their migrations end. */
  int outgoingCores;

  /** The runnable threads beyond one per task. Negative if tasks sleep. */
  int extraThreads;

  /** The cores that the running tasks keep busy. A batch task uses all that it reserves. */
  int busyCores;

  /** The measured demand of the running tasks beyond their requests. */
  double undeclaredDemand;

  boolean isUp = true;

  /** The time at which the machine last went down. */
  long downSinceMillis;

  /** Incremented whenever the next finish time changes, to invalidate queued events. */
  int version;

  Machine(int number, MachineSpec spec, double thrashingFactor) {
    this.number = number;
    this.spec = spec;
    this.thrashingFactor = thrashingFactor;
  }

  int runningCount() {
    return runningCount;
  }

  int freeCores() {
    return spec.cores() - demandCores - outgoingCores;
  }

  long freeMb() {
    return spec.memoryMb() - memoryMb - incomingMb;
  }

  IntStream runningTasks() {
    return Arrays.stream(tasks, 0, runningCount);
  }

  int taskAt(int index) {
    return tasks[index];
  }

  double coreSpeed() {
    return spec.coreSpeed(busyCores);
  }

  /** Returns the standard CPU seconds that each task receives per second. */
  double serviceRate() {
    if (runningCount == 0) {
      return 0;
    }
    double rate = coreSpeed() * Math.min(1, spec.cores() / (double) (runningCount + extraThreads));
    return memoryMb > spec.memoryMb() ? rate / thrashingFactor : rate;
  }

  void advance(long nowMicros) {
    serviceSeconds += serviceRate() * (nowMicros - updatedMicros) / MICROS_PER_SECOND;
    updatedMicros = nowMicros;
  }

  /** Starts running a task. {@code heapIndexes} maps each task to its index in the heap. */
  void add(int task, double remaining, int taskMb, int[] heapIndexes, long nowMicros) {
    advance(nowMicros);
    if (runningCount == tasks.length) {
      tasks = Arrays.copyOf(tasks, 2 * runningCount);
      virtualFinishTimes = Arrays.copyOf(virtualFinishTimes, 2 * runningCount);
    }
    memoryMb += taskMb;
    int index = runningCount++;
    siftUp(index, task, serviceSeconds + remaining, heapIndexes);
    version++;
  }

  /** Removes a task and returns its remaining CPU seconds. */
  double remove(int task, int taskMb, int[] heapIndexes, long nowMicros) {
    advance(nowMicros);
    int index = heapIndexes[task];
    double remaining = Math.max(0, virtualFinishTimes[index] - serviceSeconds);
    memoryMb -= taskMb;
    int lastIndex = --runningCount;
    if (index != lastIndex) {
      int lastTask = tasks[lastIndex];
      double virtualFinish = virtualFinishTimes[lastIndex];
      siftDown(index, lastTask, virtualFinish, heapIndexes);
      siftUp(heapIndexes[lastTask], lastTask, virtualFinish, heapIndexes);
    }
    version++;
    return remaining;
  }

  /**
   * Returns the time at which the next task finishes, rounded up, or {@link Long#MAX_VALUE} if
   * idle.
   */
  long nextFinishMicros() {
    if (runningCount == 0 || Double.isInfinite(virtualFinishTimes[0])) {
      return Long.MAX_VALUE;
    }
    double remainingSeconds = Math.max(0, virtualFinishTimes[0] - serviceSeconds) / serviceRate();
    return updatedMicros + (long) Math.ceil(remainingSeconds * MICROS_PER_SECOND);
  }

  /** Returns the task that will finish next. */
  int nextToFinish() {
    return tasks[0];
  }

  private void siftUp(int startIndex, int task, double virtualFinish, int[] heapIndexes) {
    int index = startIndex;
    while (index > 0 && virtualFinishTimes[index - 1 >>> 1] > virtualFinish) {
      set(index, tasks[index - 1 >>> 1], virtualFinishTimes[index - 1 >>> 1], heapIndexes);
      index = index - 1 >>> 1;
    }
    set(index, task, virtualFinish, heapIndexes);
  }

  private void siftDown(int startIndex, int task, double virtualFinish, int[] heapIndexes) {
    int index = startIndex;
    while (2 * index + 1 < runningCount) {
      int child = 2 * index + 1;
      if (child + 1 < runningCount && virtualFinishTimes[child + 1] < virtualFinishTimes[child]) {
        child++;
      }
      if (virtualFinishTimes[child] >= virtualFinish) {
        break;
      }
      set(index, tasks[child], virtualFinishTimes[child], heapIndexes);
      index = child;
    }
    set(index, task, virtualFinish, heapIndexes);
  }

  private void set(int index, int task, double virtualFinish, int[] heapIndexes) {
    tasks[index] = task;
    virtualFinishTimes[index] = virtualFinish;
    heapIndexes[task] = index;
  }
}
