package dev.mosey.protocol.id;

import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.zip.CRC32;

/**
 * The numeric ids that Slurm clients expect. Clients store them, so a job's number never changes.
 *
 * <p>An <em>assigned</em> number has seven to nine digits and is stored in the job's spec. A
 * <em>derived</em> number is longer: the job's sequence number followed by a nine-digit hash of its
 * home's name. It is shown for jobs without an assigned number. In both forms, array tasks take the
 * numbers after their job's.
 */
public final class JobNumber {
  /** The lowest assigned number. Tools read smaller ones as sequence numbers of the local home. */
  public static final int ASSIGNED_MIN = 1_000_000;

  /** The highest assigned number. */
  public static final int ASSIGNED_MAX = 999_999_999;

  private static final long JOB_MULTIPLIER = 1_000_000_000L;

  /** The remaining nine-digit values leave space for the array tasks of the highest hash. */
  private static final long HASH_RANGE = 900_000_000L;

  /** The largest array index that has its own number, which is also Slurm's maximum. */
  private static final int INDEX_MAX = 4_000_000;

  private static final int DIGITS_MIN = 10;
  private static final int DIGITS_MAX = 18;

  private JobNumber() {}

  /** Returns the derived number of a job or array task. */
  public static long of(ProcessId id) {
    return id.job() * JOB_MULTIPLIER + homeHash(id.home()) + (id.isElement() ? id.task() + 1L : 0);
  }

  /** True if the number is in the range of assigned numbers. */
  public static boolean isAssigned(long number) {
    return number >= ASSIGNED_MIN && number <= ASSIGNED_MAX;
  }

  /** True if the text has the form of an assigned or a derived number. */
  public static boolean isNumber(String text) {
    return isLike(text) || text.matches("[1-9][0-9]{6,8}");
  }

  /** True if the text has the form of a derived number. A job name may have that form too. */
  public static boolean isLike(String text) {
    return text.length() >= DIGITS_MIN
        && text.length() <= DIGITS_MAX
        && text.chars().allMatch(c -> c >= '0' && c <= '9');
  }

  /**
   * Returns the ids that a derived number could denote among these homes, most likely first. There
   * is usually one.
   */
  public static List<ProcessId> meant(long number, Collection<NodeName> homes) {
    return homes.stream()
        .filter(home -> number >= JOB_MULTIPLIER && taskOffset(number, home) >= 0)
        .filter(home -> taskOffset(number, home) <= INDEX_MAX + 1)
        .sorted(Comparator.comparingLong(home -> taskOffset(number, home)))
        .map(home ->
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
