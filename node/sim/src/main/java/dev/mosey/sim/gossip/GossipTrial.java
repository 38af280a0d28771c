package dev.mosey.sim.gossip;

import dev.mosey.policy.gossip.GossipFormulas;
import dev.mosey.policy.gossip.GossipPolicy;
import dev.mosey.policy.load.LoadTable;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;

/**
 * Simulates nodes that only gossip, using the production classes. Each node sends at its own random
 * phase within a step. Messages arrive instantly, because the formulas ignore latency.
 */
public final class GossipTrial {
  private static final long STEP_MILLIS = 1_000;

  private final int nodes;
  private final GossipPolicy policy;
  private final RandomGenerator random;
  private final List<NodeName> names = new ArrayList<>();
  private final List<List<NodeName>> peersByNode = new ArrayList<>();
  private final List<LoadTable> tables = new ArrayList<>();
  private final long[] phases;
  private final int[] sendOrder;
  private final NodeName[] lastTargets;
  private long step;

  /**
   * The ages of load reports, in gossip steps.
   *
   * @param average the mean age of a node's reports, counting its own as 0
   * @param maximal the age of a node's oldest report, averaged over the nodes
   */
  public record Ages(double average, double maximal) {}

  /**
   * The result for one cluster size and window size.
   *
   * @param nodes the cluster size N
   * @param window the window size W
   * @param measured the simulated ages
   * @param promised the ages that the formulas predict
   * @param steps the number of steps measured
   */
  public record Line(int nodes, int window, Ages measured, Ages promised, int steps) {
    /** Returns the relative deviation of the measured average from the prediction. */
    public double averageDeviation() {
      return measured.average() / promised.average() - 1;
    }

    /** Returns the relative deviation of the measured maximum from the published formula. */
    public double maximalDeviationFromPublished() {
      return measured.maximal() / GossipFormulas.publishedMaxAge(window, nodes) - 1;
    }

    /** Returns the relative deviation of the measured maximum from the prediction. */
    public double maximalDeviation() {
      return measured.maximal() / promised.maximal() - 1;
    }
  }

  private GossipTrial(int nodes, int window, long seed) {
    this.nodes = nodes;
    this.policy = new GossipPolicy(1, window, window);
    this.random = new SplittableRandom(seed);
    this.phases = new long[nodes];
    this.sendOrder = new int[nodes];
    this.lastTargets = new NodeName[nodes];
    List<long[]> byPhase = new ArrayList<>();
    for (int i = 0; i < nodes; i++) {
      names.add(NodeName.of("n" + i));
      tables.add(new LoadTable(nodes, 0));
      byPhase.add(new long[] {random.nextLong(STEP_MILLIS), i});
    }
    byPhase.sort((a, b) -> Long.compare(a[0], b[0]));
    for (int i = 0; i < nodes; i++) {
      sendOrder[i] = (int) byPhase.get(i)[1];
      phases[i] = byPhase.get(i)[0];
      List<NodeName> peers = new ArrayList<>(names);
      peers.remove(i);
      peersByNode.add(peers);
    }
  }

  /**
   * Warms up for 20 steps plus 1.5 times the predicted maximum age, then measures.
   *
   * @param nodes the cluster size N, at least 2
   * @param window the window size W, at least 1
   * @param steps the number of steps to measure, at least 1
   */
  public static Line measure(int nodes, int window, int steps, long seed) {
    Ages predicted =
        new Ages(GossipFormulas.averageAge(window, nodes), GossipFormulas.maxAge(window, nodes));
    GossipTrial trial = new GossipTrial(nodes, window, seed);
    trial.run(20 + (int) Math.ceil(1.5 * predicted.maximal()));
    double average = 0;
    double maximal = 0;
    for (int i = 0; i < steps; i++) {
      trial.run(1);
      Ages currentAges = trial.ages();
      average += currentAges.average();
      maximal += currentAges.maximal();
    }
    return new Line(nodes, window, new Ages(average / steps, maximal / steps), predicted, steps);
  }

  private void run(int steps) {
    for (int i = 0; i < steps; i++) {
      for (int position = 0; position < nodes; position++) {
        sendGossip(sendOrder[position], step * STEP_MILLIS + phases[position]);
      }
      step++;
    }
  }

  private void sendGossip(int node, long now) {
    LoadTable table = tables.get(node);
    NodeName self = names.get(node);
    table.merge(report(self), now);
    NodeName target =
        policy.nextRecipient(lastTargets[node], peersByNode.get(node), List.of(), random);
    lastTargets[node] = target;
    LoadTable targetTable = tables.get(Integer.parseInt(target.value().substring(1)));
    for (LoadReport report : policy.window(table, self, nodes, now)) {
      if (!report.host().node().equals(target)) {
        targetTable.merge(report, now);
      }
    }
  }

  private LoadReport report(NodeName self) {
    return new LoadReport(
        new HostId(self, 1),
        step + 1,
        /* ageMillis= */ 0,
        /* load= */ 0,
        /* speed= */ 1,
        /* cores= */ 1,
        /* slots= */ 1,
        /* running= */ 0,
        Resources.NONE,
        /* memoryTotalMb= */ 0,
        /* memoryFreeMb= */ 0,
        /* pressureCpu= */ 0,
        /* pressureMemory= */ 0,
        /* pressureIo= */ 0,
        "open",
        /* waiting= */ 0,
        /* headPriority= */ 0,
        /* headAgeMillis= */ 0,
        /* machine= */ null,
        /* foreign= */ 0);
  }

  private Ages ages() {
    long now = step * STEP_MILLIS;
    double average = 0;
    double maximal = 0;
    for (int node = 0; node < nodes; node++) {
      LoadTable table = tables.get(node);
      double ownAgeMillis = table.get(names.get(node), now).ageMillis();
      average += (table.averageAgeMillis(now) * table.size() - ownAgeMillis) / nodes;
      maximal += table.maxAgeMillis(now);
    }
    return new Ages(average / nodes / STEP_MILLIS, maximal / nodes / STEP_MILLIS);
  }
}
