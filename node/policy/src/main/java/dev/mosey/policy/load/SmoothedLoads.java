package dev.mosey.policy.load;

/**
 * The two loads of a node, from one sample a second, as MOSIX had them (the formulas are those
 * published with Kerrighed's MOSIX probe). Their difference is the hysteresis: a node
 * underestimates its own reasons to send and overestimates how busy others will find it, so that
 * nothing moves for a passing peak.
 *
 * @param own what the node uses about itself: rises slowly (by 3/8 of the distance), falls at once
 * @param exported what it tells others: rises at once, falls slowly (by 1/8 of the distance)
 */
public record SmoothedLoads(double own, double exported) {
  /** An idle node. */
  public static final SmoothedLoads NONE = new SmoothedLoads(0, 0);

  /**
   * When the node's own processes have changed, which it knows exactly: no lag where they may count
   * at once. And none at all when nothing is left: who has nothing to do can't be taken for busier
   * than others will find it, and every second in which nobody knows is lost.
   *
   * @param now the load of what runs now, 0 or more
   */
  public SmoothedLoads atOnce(double now) {
    return now == 0 ? NONE : new SmoothedLoads(Math.min(own, now), Math.max(exported, now));
  }

  /** After one more sample, 0 or more. */
  public SmoothedLoads next(double sample) {
    return new SmoothedLoads(
        sample > own ? (5 * own + 3 * sample) / 8 : sample,
        sample >= exported ? sample : (7 * exported + sample) / 8);
  }
}
