package dev.mosey.node.load;

import java.util.List;

/** Samples a machine's load and memory. Tests supply their own implementation. */
public interface MachineProbe extends AutoCloseable {
  /**
   * Takes a sample. Never throws: unreadable values get neutral defaults and are listed as errors.
   */
  Sample sample();

  @Override
  void close();

  /**
   * One sample of the machine.
   *
   * @param runnable the machine's run queue length, excluding the sampling thread
   * @param cores the machine's total cores, at least 1
   * @param limitCores the container's CPU quota or cpuset size, or 0 if unlimited
   * @param memoryTotalMb the smaller of the machine's and the container's memory, or 0 if unknown
   * @param memoryFreeMb the memory available without paging
   * @param swapTotalMb the machine's or container's swap, or 0 if absent or unknown
   * @param swapFreeMb the free swap
   * @param pressureCpu PSI "some avg10" in percent, for the container if it is limited; -1 if
   *     unknown
   * @param pressureMemory the corresponding memory pressure
   * @param pressureIo the corresponding I/O pressure
   * @param machineId an id shared by all nodes on the same kernel, or null if unknown
   * @param readErrors a one-line error for each file that could not be read
   */
  record Sample(
      int runnable,
      int cores,
      double limitCores,
      long memoryTotalMb,
      long memoryFreeMb,
      long swapTotalMb,
      long swapFreeMb,
      double pressureCpu,
      double pressureMemory,
      double pressureIo,
      String machineId,
      List<String> readErrors) {
    public Sample {
      readErrors = List.copyOf(readErrors);
    }
  }
}
