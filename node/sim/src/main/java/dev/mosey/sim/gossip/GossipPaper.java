package dev.mosey.sim.gossip;

import dev.mosey.policy.gossip.GossipFormulas;
import dev.mosey.sim.cli.TextTable;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** Reproduces the information age tables of Amar, Barak, Drezner and Okun (2009). */
public final class GossipPaper {
  private static final List<Integer> NODES = List.of(32, 64, 256, 1_024);
  private static final List<Integer> WINDOWS = List.of(8, 16, 32, 64);

  private GossipPaper() {}

  /** Measures each cluster size with every window size smaller than the cluster. */
  public static List<GossipTrial.Line> measureAll(int steps, long seed) {
    List<int[]> cases = new ArrayList<>();
    for (int nodes : NODES) {
      for (int window : WINDOWS) {
        if (window < nodes) {
          cases.add(new int[] {nodes, window});
        }
      }
    }
    return cases.parallelStream()
        .map(parameters -> GossipTrial.measure(parameters[0], parameters[1], steps, seed))
        .toList();
  }

  /** Tabulates the measured ages against the formulas. */
  public static TextTable table(List<GossipTrial.Line> lines) {
    TextTable table =
        new TextTable(
            "nodes",
            "window",
            "average",
            "formula",
            "off",
            "maximal",
            "formula",
            "off",
            "published",
            "off");
    for (GossipTrial.Line line : lines) {
      table.add(
          line.nodes(),
          line.window(),
          line.measured().average(),
          line.promised().average(),
          percent(line.averageDeviation()),
          line.measured().maximal(),
          line.promised().maximal(),
          percent(line.maximalDeviation()),
          GossipFormulas.publishedMaxAge(line.window(), line.nodes()),
          percent(line.maximalDeviationFromPublished()));
    }
    return table;
  }

  private static String percent(double fraction) {
    return String.format(Locale.ROOT, "%+.1f%%", 100 * fraction);
  }
}
