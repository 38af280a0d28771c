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
  public static double entriesUpTo(double steps, int nodeCount) {
    double exponential = Math.exp(nodeCount * steps / (nodeCount - 1));
    // The fraction is reduced by the exponential term, which overflows for large step counts.
    return nodeCount / ((nodeCount - 1) / exponential + 1);
  }

  /** T(W): the age bound that corresponds to a window of W reports, 0 &lt; W &lt; N. */
  public static double ageBound(double window, int nodeCount) {
    return Math.log(window * (nodeCount - 1) / (nodeCount - window)) * (nodeCount - 1) / nodeCount;
  }

  /** A_w: the average age inside the window. */
  public static double averageAgeInWindow(double window, int nodeCount) {
    double steps = ageBound(window, nodeCount);
    double exponential = Math.exp(nodeCount * steps / (nodeCount - 1));
    return steps
        - (nodeCount - 1) / window * (Math.log(nodeCount - 1 + exponential) - Math.log(nodeCount));
  }

  /** A_avg: the average age of all reports that a node holds. */
  public static double averageAge(double window, int nodeCount) {
    return 1 / (1 - Math.pow(missProbability(nodeCount), window))
        + averageAgeInWindow(window, nodeCount);
  }

  /**
   * A_max as published: the expected maximum of N waits for a window. The formula omits the age
   * that a report already has on arrival, although the authors' age distribution ({@link
   * #entriesUpTo(double, double, int)}) includes it. With a window of N / 2, the difference is a
   * quarter.
   */
  public static double publishedMaxAge(double window, int nodeCount) {
    return -(Math.log(nodeCount) + EULER_MASCHERONI)
        / (window * Math.log(missProbability(nodeCount)));
  }

  /**
   * Returns the expected age of a node's oldest report under the authors' age distribution. Beyond
   * the window, the distribution is exponential and shifted by A_w, which shifts the published
   * maximum by the same amount.
   */
  public static double maxAge(double window, int nodeCount) {
    return publishedMaxAge(window, nodeCount) + averageAgeInWindow(window, nodeCount);
  }

  /**
   * Returns the average number of a node's reports that are at most {@code steps} old, including
   * those outside the window.
   */
  public static double entriesUpTo(double steps, double window, int nodeCount) {
    if (steps <= ageBound(window, nodeCount)) {
      return entriesUpTo(steps, nodeCount);
    }
    double exponent = window * (steps - averageAgeInWindow(window, nodeCount));
    return nodeCount * (1 - Math.pow(missProbability(nodeCount), exponent));
  }

  /** Returns the smallest window that achieves the given average age, or N - 1 if none does. */
  public static int windowFor(double averageAgeSteps, int nodeCount) {
    if (nodeCount <= 2) {
      return nodeCount;
    }
    int low = 1;
    int high = nodeCount - 1;
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (averageAge(middle, nodeCount) <= averageAgeSteps) {
        high = middle;
      } else {
        low = middle + 1;
      }
    }
    return low;
  }

  /** Returns the probability that one peer's message in one step misses a given node. */
  private static double missProbability(int nodeCount) {
    return 1 - 1.0 / (nodeCount - 1);
  }
}
