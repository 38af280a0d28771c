package dev.mosey.policy.spread;

import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.load.LoadReport;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;

/**
 * A slot is an array task that lends its core to the processes of one {@code mosrun --spread}. It
 * waits behind all other jobs, and ends when one of them needs the core. Ending it loses no work,
 * because it sends its process home first.
 */
public final class Slots {
  /** The lowest priority, by which load reports tell pending slots from other jobs. */
  public static final int PRIORITY = 1_000_000;

  /** The most slots that one command can have at a time. */
  public static final int COUNT_MAX = 256;

  /** Any job may wait this long for its placement. */
  private static final long WAIT_MILLIS_MIN = 1_000;

  private Slots() {}

  /**
   * A slot on this host.
   *
   * @param ageMillis the time since it was placed
   */
  public record Running(ProcessId id, long ageMillis) {}

  /** Returns the indices of a job that has had this many slots. */
  public static ArraySpec arrayOf(int count) {
    return new ArraySpec(1, count, 1, /* atOnce= */ 0);
  }

  /**
   * Returns the slots that a host ends now, oldest first.
   *
   * <p>A slot yields only to a job that began to wait after the slot was placed, because an earlier
   * job could not use that core. The longer the job waits, the more slots end, so a small job
   * disturbs few and a wide job soon gets all.
   *
   * @param excessTasks the number of tasks beyond the host's capacity
   * @param reports the load reports of the homes that may use this host
   */
  public static List<ProcessId> selectToEnd(
      List<Running> slots, int excessTasks, Collection<LoadReport> reports) {
    List<Running> oldestFirst =
        slots.stream().sorted(Comparator.comparingLong(Running::ageMillis).reversed()).toList();
    long count = excessTasks;
    for (LoadReport report : reports) {
      long waitedMillis = report.headAgeMillis();
      if (report.waiting() > 0
          && report.headPriority() < PRIORITY
          && waitedMillis >= WAIT_MILLIS_MIN) {
        long older =
            oldestFirst.stream()
                .filter(slot -> slot.ageMillis() > waitedMillis + report.ageMillis())
                .count();
        count = Math.max(count, Math.min(older, waitedMillis / WAIT_MILLIS_MIN));
      }
    }
    return oldestFirst.stream().limit(Math.max(0, count)).map(Running::id).toList();
  }
}
