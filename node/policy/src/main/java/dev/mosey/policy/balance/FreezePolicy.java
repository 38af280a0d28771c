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
 * @param full true if the load exceeded the upper threshold and has not yet fallen below the lower
 *     one
 * @param tight true if a guest was frozen for lack of memory and memory has not yet recovered
 * @param frozeAtMillis the time of the last freeze, or {@link Long#MIN_VALUE} if there was none
 * @param shortSinceMillis the start of the current memory shortage, or {@link Long#MAX_VALUE} if
 *     there is none
 */
public record FreezePolicy(boolean full, boolean tight, long frozeAtMillis, long shortSinceMillis) {
  /** The state of a host that has just started. */
  public static final FreezePolicy CALM =
      new FreezePolicy(false, false, Long.MIN_VALUE, Long.MAX_VALUE);

  /**
   * The host's current load and memory state.
   *
   * @param load the load; 1.0 means one runnable process per core
   * @param loadOfOne the load that one more task adds; positive
   * @param memoryShort true if memory is short enough that tasks should migrate away
   * @param memoryPlenty true if memory has clearly recovered
   */
  public record State(double load, double loadOfOne, boolean memoryShort, boolean memoryPlenty) {}

  /**
   * A running guest.
   *
   * @param priority the priority; lower is more urgent
   * @param packs true if a lossless checkpoint is currently possible and allowed
   * @param rssBytes the resident memory
   * @param imageBytes the size of the image that freezing would write
   */
  public record Running(
      ProcessId id, int priority, boolean packs, long rssBytes, long imageBytes) {}

  /**
   * The result of one round.
   *
   * @param next the state for the next round
   * @param freeze the task to freeze now, or null
   * @param by the cause of the freeze, or null if no task is frozen
   */
  public record Step(FreezePolicy next, ProcessId freeze, FrozenBy by) {}

  /** Runs one round, which selects at most one guest to freeze. */
  public Step round(FreezeRules rules, State state, List<Running> running, long nowMillis) {
    boolean nowFull =
        rules.byLoad()
            && (state.load() > rules.aboveLoad() || full && state.load() >= rules.belowLoad());
    boolean nowTight = rules.byMemory() && tight && !state.memoryPlenty();
    long since = state.memoryShort() ? Math.min(shortSinceMillis, nowMillis) : Long.MAX_VALUE;
    FreezePolicy calm = new FreezePolicy(nowFull, nowTight, frozeAtMillis, since);
    boolean rests =
        frozeAtMillis != Long.MIN_VALUE && nowMillis - frozeAtMillis < rules.pauseMillis();
    if (rests) {
      return new Step(calm, null, null);
    }
    boolean tooLong =
        rules.byMemory() && since != Long.MAX_VALUE && nowMillis - since >= rules.memoryMillis();
    if (tooLong) {
      ProcessId largest = choose(rules, running, Comparator.comparingLong(g -> -g.rssBytes()));
      if (largest != null) {
        // Restart the shortage timer to give this freeze time to take effect.
        FreezePolicy next = new FreezePolicy(nowFull, true, nowMillis, nowMillis);
        return new Step(next, largest, FrozenBy.MEMORY);
      }
    }
    boolean tooMuch =
        rules.byLoad() && state.load() > rules.aboveLoad() && running.size() > rules.keepRunning();
    ProcessId cheapest =
        tooMuch ? choose(rules, running, Comparator.comparingLong(Running::imageBytes)) : null;
    return cheapest == null
        ? new Step(calm, null, null)
        : new Step(new FreezePolicy(nowFull, nowTight, nowMillis, since), cheapest, FrozenBy.LOAD);
  }

  private static ProcessId choose(
      FreezeRules rules, List<Running> running, Comparator<Running> then) {
    return running.stream()
        .filter(guest -> guest.packs() && guest.priority() >= rules.leastPriority())
        .min(
            Comparator.comparingInt((Running guest) -> -guest.priority())
                .thenComparing(then)
                .thenComparing(Running::id))
        .map(Running::id)
        .orElse(null);
  }

  /** Returns how many more tasks the host accepts, or {@link Integer#MAX_VALUE} for no limit. */
  public int room(FreezeRules rules, State state) {
    if (full || tight) {
      return 0;
    }
    if (!rules.byLoad()) {
      return Integer.MAX_VALUE;
    }
    double more = (rules.aboveLoad() - state.load()) / state.loadOfOne();
    return (int) Math.clamp(Math.floor(more + 1e-9), 0, 1_000_000);
  }
}
