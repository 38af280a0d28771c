package dev.mosey.policy.balance;

import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.FrozenBy;
import java.util.Comparator;
import java.util.List;

/**
 * Decides which guests an overloaded host freezes, and when the host accepts work again. The two
 * load thresholds provide hysteresis, and the host never accepts enough work to exceed the upper
 * one. Immutable: each round returns the next state.
 *
 * @param overloaded true if the load exceeded the upper threshold and has not yet fallen below the
 *     lower one
 * @param memoryConstrained true if a guest was frozen for lack of memory and memory has not yet
 *     recovered
 * @param lastFreezeMillis the time of the last freeze, or {@link Long#MIN_VALUE} if there was none
 * @param shortageStartMillis the start of the current memory shortage, or {@link Long#MAX_VALUE} if
 *     there is none
 */
public record FreezePolicy(
    boolean overloaded,
    boolean memoryConstrained,
    long lastFreezeMillis,
    long shortageStartMillis) {
  /** The state of a host that has just started. */
  public static final FreezePolicy INITIAL =
      new FreezePolicy(
          /* overloaded= */ false,
          /* memoryConstrained= */ false,
          /* lastFreezeMillis= */ Long.MIN_VALUE,
          /* shortageStartMillis= */ Long.MAX_VALUE);

  /**
   * The host's current load and memory state.
   *
   * @param load the load; 1.0 means one runnable process per core
   * @param loadPerTask the load that one more task adds; positive
   * @param memoryShort true if memory is short enough that tasks should migrate away
   * @param memoryRecovered true if memory has clearly recovered
   */
  public record State(
      double load, double loadPerTask, boolean memoryShort, boolean memoryRecovered) {}

  /**
   * A running guest.
   *
   * @param priority the priority; lower is more urgent
   * @param canCheckpoint true if a lossless checkpoint is currently possible and allowed
   * @param rssBytes the resident memory
   * @param imageBytes the size of the image that freezing would write
   */
  public record RunningGuest(
      ProcessId id, int priority, boolean canCheckpoint, long rssBytes, long imageBytes) {}

  /**
   * The result of one round.
   *
   * @param next the state for the next round
   * @param victim the task to freeze now, or null
   * @param cause the cause of the freeze, or null if no task is frozen
   */
  public record Step(FreezePolicy next, ProcessId victim, FrozenBy cause) {
    static Step noVictim(FreezePolicy next) {
      return new Step(next, /* victim= */ null, /* cause= */ null);
    }
  }

  /** Runs one round, which selects at most one guest to freeze. */
  public Step decide(FreezeRules rules, State state, List<RunningGuest> guests, long nowMillis) {
    boolean isOverloaded =
        rules.freezesOnLoad()
            && (state.load() > rules.aboveLoad()
                || overloaded && state.load() >= rules.belowLoad());
    boolean isConstrained =
        rules.freezesOnMemory() && memoryConstrained && !state.memoryRecovered();
    long shortageStart =
        state.memoryShort() ? Math.min(shortageStartMillis, nowMillis) : Long.MAX_VALUE;
    FreezePolicy withoutFreeze =
        new FreezePolicy(isOverloaded, isConstrained, lastFreezeMillis, shortageStart);
    boolean inCooldown =
        lastFreezeMillis != Long.MIN_VALUE && nowMillis - lastFreezeMillis < rules.cooldownMillis();
    if (inCooldown) {
      return Step.noVictim(withoutFreeze);
    }
    boolean shortagePersists =
        rules.freezesOnMemory()
            && shortageStart != Long.MAX_VALUE
            && nowMillis - shortageStart >= rules.memoryGraceMillis();
    if (shortagePersists) {
      ProcessId largest =
          selectVictim(rules, guests, Comparator.comparingLong(guest -> -guest.rssBytes()));
      if (largest != null) {
        // Restart the shortage timer to give this freeze time to take effect.
        FreezePolicy next =
            new FreezePolicy(isOverloaded, /* memoryConstrained= */ true, nowMillis, nowMillis);
        return new Step(next, largest, FrozenBy.MEMORY);
      }
    }
    boolean shouldShedLoad =
        rules.freezesOnLoad()
            && state.load() > rules.aboveLoad()
            && guests.size() > rules.keepRunning();
    ProcessId cheapest =
        shouldShedLoad
            ? selectVictim(rules, guests, Comparator.comparingLong(RunningGuest::imageBytes))
            : null;
    return cheapest == null
        ? Step.noVictim(withoutFreeze)
        : new Step(
            new FreezePolicy(isOverloaded, isConstrained, nowMillis, shortageStart),
            cheapest,
            FrozenBy.LOAD);
  }

  private static ProcessId selectVictim(
      FreezeRules rules, List<RunningGuest> guests, Comparator<RunningGuest> tieBreaker) {
    return guests.stream()
        .filter(guest -> guest.canCheckpoint() && guest.priority() >= rules.priorityMin())
        .min(
            Comparator.comparingInt((RunningGuest guest) -> -guest.priority())
                .thenComparing(tieBreaker)
                .thenComparing(RunningGuest::id))
        .map(RunningGuest::id)
        .orElse(null);
  }

  /** Returns how many more tasks the host accepts, or {@link Integer#MAX_VALUE} for no limit. */
  public int admissionLimit(FreezeRules rules, State state) {
    if (overloaded || memoryConstrained) {
      return 0;
    }
    if (!rules.freezesOnLoad()) {
      return Integer.MAX_VALUE;
    }
    double headroomTasks = (rules.aboveLoad() - state.load()) / state.loadPerTask();
    return (int) Math.clamp(Math.floor(headroomTasks + 1e-9), 0, 1_000_000);
  }
}
