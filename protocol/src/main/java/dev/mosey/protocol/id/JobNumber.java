package dev.mosey.protocol.id;

import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.zip.CRC32;

/**
 * Maps job ids to the numeric ids that Slurm clients expect: the job's number followed by a
 * nine-digit hash of its home's name. Array tasks take the numbers after their job's. Every node
 * computes the same number without coordination, and reverses it using the homes that it knows.
 * Clients store these numbers, so the mapping must never change.
 */
public final class JobNumber {
  private static final long JOB_MULTIPLIER = 1_000_000_000L;

  /** The remaining nine-digit values leave space for the array tasks of the highest hash. */
  private static final long HASH_RANGE = 900_000_000L;

  /** The largest array index that has its own number, which is also Slurm's maximum. */
  private static final int INDEX_MAX = 4_000_000;

  private static final int DIGITS_MIN = 10;
  private static final int DIGITS_MAX = 18;

  private JobNumber() {}

  /** Returns the numeric id of a job or array task. */
  public static long of(ProcessId id) {
    return id.job() * JOB_MULTIPLIER + homeHash(id.home()) + (id.isElement() ? id.task() + 1L : 0);
  }

  /** True if the text has the form of a numeric id. A job name may have that form too. */
  public static boolean isLike(String text) {
    return text.length() >= DIGITS_MIN
        && text.length() <= DIGITS_MAX
        && text.chars().allMatch(c -> c >= '0' && c <= '9');
  }

  /**
   * Returns the ids that the number could denote among these homes, most likely first. There is
   * usually one.
   */
  public static List<ProcessId> meant(long number, Collection<NodeName> homes) {
    return homes.stream()
        .filter(home -> number >= JOB_MULTIPLIER && taskOffset(number, home) >= 0)
        .filter(home -> taskOffset(number, home) <= INDEX_MAX + 1)
        .sorted(Comparator.comparingLong(home -> taskOffset(number, home)))
        .map(
            home ->
                new ProcessId(home, number / JOB_MULTIPLIER, (int) taskOffset(number, home) - 1))
        .toList();
  }

  private static long taskOffset(long number, NodeName home) {
    return number % JOB_MULTIPLIER - homeHash(home);
  }

  /** With CRC-32, names that differ in up to four adjacent characters almost never collide. */
  private static long homeHash(NodeName home) {
    CRC32 crc = new CRC32();
    crc.update(home.value().getBytes(StandardCharsets.UTF_8));
    return crc.getValue() % HASH_RANGE + 1;
  }
}
