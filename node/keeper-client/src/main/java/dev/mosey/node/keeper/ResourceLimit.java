package dev.mosey.node.keeper;

/** The kernel resource limits that can be set for a workload; see {@code setrlimit(2)}. */
public enum ResourceLimit {
  /** CPU time per process. */
  CPU_SECONDS(0),
  /** The maximum size of a written file. */
  FILE_BYTES(1),
  /** The size of the data segment. */
  DATA_BYTES(2),
  /** The size of the stack. */
  STACK_BYTES(3),
  /** The size of a core dump. */
  CORE_BYTES(4),
  /** The user's total number of processes and threads. */
  PROCESSES(6),
  /** Open file descriptors per process. */
  OPEN_FILES(7),
  /** Virtual memory per process. */
  ADDRESS_SPACE_BYTES(9);

  private final int number;

  ResourceLimit(int number) {
    this.number = number;
  }

  /** Returns the value of the Linux {@code RLIMIT_*} constant. */
  int number() {
    return number;
  }
}
