package dev.mosey.sim.cluster;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The tasks of a scenario in arrival order, stored in parallel arrays. */
public final class Tasks {
  private int size;
  private double[] arrivalSeconds = new double[64];
  private double[] cpuSeconds = new double[64];
  private int[] memoryMb = new int[64];
  private int[] home = new int[64];
  private final List<BatchJob> jobsByTask = new ArrayList<>();
  private final Map<Integer, Program> programs = new HashMap<>();

  /**
   * Appends a task.
   *
   * @param arrivalSeconds the arrival time, not earlier than that of the previous task
   * @param cpuSeconds the positive run time on a dedicated standard core
   * @param memoryMb the resident memory, 0 or more
   * @param home the number of the machine on which the task is submitted
   */
  public void add(double arrivalSeconds, double cpuSeconds, int memoryMb, int home) {
    if (size > 0 && arrivalSeconds < this.arrivalSeconds[size - 1]
        || !(cpuSeconds > 0)
        || memoryMb < 0) {
      throw new IllegalArgumentException(
          "task " + size + ": arrivals must be in order, CPU demand > 0, memory >= 0");
    }
    if (size == this.arrivalSeconds.length) {
      int newCapacity = 2 * size;
      this.arrivalSeconds = Arrays.copyOf(this.arrivalSeconds, newCapacity);
      this.cpuSeconds = Arrays.copyOf(this.cpuSeconds, newCapacity);
      this.memoryMb = Arrays.copyOf(this.memoryMb, newCapacity);
      this.home = Arrays.copyOf(this.home, newCapacity);
    }
    this.arrivalSeconds[size] = arrivalSeconds;
    this.cpuSeconds[size] = cpuSeconds;
    this.memoryMb[size] = memoryMb;
    this.home[size++] = home;
  }

  /** Appends the tasks of a batch job. A scenario has either only such tasks, or none. */
  public void addJob(
      BatchJob job, double arrivalSeconds, double runSeconds, int memoryMb, int home) {
    for (int i = 0; i < job.taskCount(); i++) {
      add(arrivalSeconds, runSeconds, memoryMb, home);
      jobsByTask.add(job);
    }
  }

  /** True if the tasks belong to batch jobs, and so reserve cores instead of sharing them. */
  boolean isBatch() {
    return !jobsByTask.isEmpty();
  }

  boolean isMultiNode(int task) {
    return isBatch() && job(task).isMultiNode();
  }

  /** Returns the job of a batch task. */
  public BatchJob job(int task) {
    return jobsByTask.get(task);
  }

  /** Returns the number of cores that the task can keep busy. */
  int cores(int task) {
    return isBatch() ? job(task).cores() : 1;
  }

  public int size() {
    return size;
  }

  public double arrivalSeconds(int task) {
    return arrivalSeconds[task];
  }

  /** Returns the task's run time on a dedicated standard core. */
  public double cpuSeconds(int task) {
    return cpuSeconds[task];
  }

  /** Returns the task's memory in MiB, which is also its image size. */
  public int memoryMb(int task) {
    return memoryMb[task];
  }

  /** Returns the number of the machine on which the task is submitted. */
  public int home(int task) {
    return home[task];
  }

  void setProgram(int task, Program program) {
    programs.put(task, program);
  }

  /** True if the tasks' use of the CPU must be measured, because it differs from their requests. */
  boolean hasPrograms() {
    return !programs.isEmpty();
  }

  Program program(int task) {
    return hasPrograms() ? programs.getOrDefault(task, Program.SERIAL) : Program.SERIAL;
  }
}
