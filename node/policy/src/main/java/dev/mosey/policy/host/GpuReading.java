package dev.mosey.policy.host;

/**
 * One measurement of a GPU. A value that the driver does not report is null.
 *
 * @param outsideMb the memory of the processes that are known not to belong to a task
 * @param tasksMb the memory of the processes that are known to belong to one
 */
public record GpuReading(
    int index,
    Long loadPercent,
    Long memoryUsedMb,
    Long memoryTotalMb,
    long outsideMb,
    long tasksMb) {
  /** True if others use more than this share. The totals count only if no task may be in them. */
  boolean isOccupied(double shareMax, boolean mayIncludeTasks) {
    long othersMb = mayIncludeTasks || memoryUsedMb == null ? outsideMb : memoryUsedMb;
    return (memoryTotalMb != null && othersMb > shareMax * memoryTotalMb)
        || (!mayIncludeTasks && loadPercent != null && loadPercent > shareMax * 100);
  }

  /** True if more than this share of the memory is used, but not provably by tasks. */
  boolean mayBeOccupied(double shareMax) {
    return memoryUsedMb != null
        && memoryTotalMb != null
        && memoryUsedMb - tasksMb > shareMax * memoryTotalMb;
  }
}
