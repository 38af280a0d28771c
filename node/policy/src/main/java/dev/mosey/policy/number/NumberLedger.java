package dev.mosey.policy.number;

import dev.mosey.protocol.id.JobNumber;
import dev.mosey.protocol.id.NodeName;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.random.RandomGenerator;

/**
 * The reserved ranges that one node knows, and its position in its own range. Ranges are never
 * removed, so a number is never reused. Not thread-safe.
 */
public final class NumberLedger {
  /** Homes start between these bounds, so that numbers usually stay below Slurm's limit of 2^26. */
  private static final int START_MIN = 10_000_000;

  private static final int START_MAX = 50_000_000;
  private static final int SIZE_MIN = 100_000;
  private static final int SIZE_MAX = 10_000_000;

  private final NodeName self;
  private final Set<NumberRange> ranges =
      new TreeSet<>(
          Comparator.comparingInt(NumberRange::first)
              .thenComparingInt(NumberRange::last)
              .thenComparing(range -> range.home().value()));
  private NumberRange current;
  private int next;

  /**
   * The stored form.
   *
   * @param current the range in use, or null
   * @param next the number at which to continue after a restart
   */
  public record Snapshot(List<NumberRange> ranges, NumberRange current, int next) {
    /** The state of a new node. */
    public static final Snapshot EMPTY = new Snapshot(List.of(), /* current= */ null, 0);
  }

  /** Restores a ledger. The position is dropped if a node of another name wrote it. */
  public NumberLedger(NodeName self, Snapshot snapshot) {
    this.self = self;
    ranges.addAll(snapshot.ranges());
    current =
        snapshot.current() != null && snapshot.current().home().equals(self)
            ? snapshot.current()
            : null;
    next = snapshot.next();
  }

  /** Returns a snapshot that stays valid until {@code headroom} more numbers have been taken. */
  public Snapshot snapshot(int headroom) {
    return new Snapshot(List.copyOf(ranges), current, next + headroom);
  }

  /** Takes consecutive numbers and returns the first, or empty if a new range is needed. */
  public Optional<Integer> take(int count) {
    if (current == null || count > current.last() - next + 1) {
      return Optional.empty();
    }
    next += count;
    return Optional.of(next - count);
  }

  /**
   * Reserves the next free range with at least {@code count} numbers. Sizes double, which keeps the
   * ledger small. Returns empty if the numbers are exhausted.
   */
  public Optional<NumberRange> reserve(int count, RandomGenerator random) {
    long reserved =
        ownRanges().stream().mapToLong(range -> range.last() - range.first() + 1L).sum();
    int size = Math.max(count, Math.clamp(reserved, SIZE_MIN, SIZE_MAX));
    int start = current == null ? random.nextInt(START_MIN, START_MAX) : current.last() + 1;
    Optional<NumberRange> range =
        firstFree(start, size)
            .or(() -> firstFree(JobNumber.ASSIGNED_MIN, Math.max(count, SIZE_MIN)));
    if (range.isPresent()) {
      current = range.get();
      next = current.first();
      ranges.add(current);
    }
    return range;
  }

  private Optional<NumberRange> firstFree(int start, int size) {
    long first = start;
    for (NumberRange range : ranges) {
      if (range.overlaps(first, first + size - 1)) {
        first = range.last() + 1L;
      }
    }
    long last = first + size - 1;
    return last > JobNumber.ASSIGNED_MAX
        ? Optional.empty()
        : Optional.of(new NumberRange(self, (int) first, (int) last));
  }

  /**
   * Records ranges, and abandons the current range if they overlap its unused part. Returns true if
   * any was new.
   */
  public boolean learn(List<NumberRange> reported) {
    boolean isChanged = false;
    for (NumberRange range : reported) {
      if (ranges.add(range)) {
        isChanged = true;
        if (current != null && range.overlaps(next, current.last())) {
          current = null;
        }
      }
    }
    return isChanged;
  }

  /** Returns the other known ranges that overlap any of these. */
  public List<NumberRange> conflictsWith(List<NumberRange> claims) {
    return ranges.stream()
        .filter(range ->
            !claims.contains(range)
                && claims.stream().anyMatch(claim -> range.overlaps(claim.first(), claim.last())))
        .toList();
  }

  /** Returns the ranges of this node. */
  public List<NumberRange> ownRanges() {
    return ranges.stream().filter(range -> range.home().equals(self)).toList();
  }

  /** Returns the homes that have reserved the number. There is normally at most one. */
  public List<NodeName> homesOf(int number) {
    return ranges.stream()
        .filter(range -> range.overlaps(number, number))
        .map(NumberRange::home)
        .distinct()
        .toList();
  }
}
