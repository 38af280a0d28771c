package dev.mosey.policy.gossip;

/**
 * Steady-state formulas for randomized push gossip with a bounded window. In each step, every node
 * sends its W freshest reports to one random peer. Ages are measured in steps, and the number of
 * nodes N must be at least 2. Source: Amar, Barak, Drezner, Okun, Concurrency and Computation:
 * Practice and Experience 21 (2009), as evaluated by the authors' own gossip calculator.
 */
public final class GossipFormulas {
  private static final double EULER_MASCHERONI = 0.5772156649015329;

  private GossipFormulas() {}

  /**
   * X(T): the average number of a node's reports that are at most T steps old (the window size).
   */
  public static double entriesUpTo(double steps, int nodes) {
    double e = Math.exp(nodes * steps / (nodes - 1));
    // The fraction is reduced by the exponential term, which overflows for large step counts.
    return nodes / ((nodes - 1) / e + 1);
  }

  /** T(W): the age bound that corresponds to a window of W reports, 0 &lt; W &lt; N. */
  public static double ageBound(double window, int nodes) {
    return Math.log(window * (nodes - 1) / (nodes - window)) * (nodes - 1) / nodes;
  }

  /** A_w: the average age inside the window. */
  public static double averageAgeInWindow(double window, int nodes) {
    double steps = ageBound(window, nodes);
    double e = Math.exp(nodes * steps / (nodes - 1));
    return steps - (nodes - 1) / window * (Math.log(nodes - 1 + e) - Math.log(nodes));
  }

  /** A_avg: the average age of all reports that a node holds. */
  public static double averageAge(double window, int nodes) {
    return 1 / (1 - Math.pow(notOne(nodes), window)) + averageAgeInWindow(window, nodes);
  }

  /**
   * A_max as published: the expected maximum of N waits for a window. The formula omits the age
   * that a report already has on arrival, although the authors' age distribution ({@link
   * #entriesUpTo(double, double, int)}) includes it. With a window of N / 2, the difference is a
   * quarter.
   */
  public static double maximalAgePublished(double window, int nodes) {
    return -(Math.log(nodes) + EULER_MASCHERONI) / (window * Math.log(notOne(nodes)));
  }

  /**
   * Returns the expected age of a node's oldest report under the authors' age distribution. Beyond
   * the window, the distribution is exponential and shifted by A_w, which shifts the published
   * maximum by the same amount.
   */
  public static double maximalAge(double window, int nodes) {
    return maximalAgePublished(window, nodes) + averageAgeInWindow(window, nodes);
  }

  /**
   * Returns the average number of a node's reports that are at most {@code steps} old, including
   * those outside the window.
   */
  public static double entriesUpTo(double steps, double window, int nodes) {
    if (steps <= ageBound(window, nodes)) {
      return entriesUpTo(steps, nodes);
    }
    double outside = window * (steps - averageAgeInWindow(window, nodes));
    return nodes * (1 - Math.pow(notOne(nodes), outside));
  }

  /** Returns the smallest window that achieves the given average age, or N - 1 if none does. */
  public static int windowFor(double averageAgeSteps, int nodes) {
    if (nodes <= 2) {
      return nodes;
    }
    int low = 1;
    int high = nodes - 1;
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (averageAge(middle, nodes) <= averageAgeSteps) {
        high = middle;
      } else {
        low = middle + 1;
      }
    }
    return low;
  }

  /** Returns the probability that one peer's message in one step misses a given node. */
  private static double notOne(int nodes) {
    return 1 - 1.0 / (nodes - 1);
  }
}
