package dev.mosey.sim.membership;

import dev.mosey.protocol.id.NodeName;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs the nodes' rules for joining, founding, removal and merging under random faults: partial
 * partitions, partial repairs, and machines that go off and on. The same seed gives the same run.
 */
public final class MembershipSimulation {
  static final long TICK_MILLIS = 500;

  private static final long FAULTS_MILLIS = 300_000;
  private static final long SETTLING_MILLIS = 240_000;

  /** After the network has settled, nothing may change for this long. */
  private static final long QUIET_MILLIS = 90_000;

  private static final int TICKS_PER_FAULT = 30;

  private final Random random;
  private final boolean checksRoutes;
  private final SortedMap<NodeName, SimulatedNode> nodes = new TreeMap<>();
  private final Set<Set<NodeName>> cutLinks = new HashSet<>();
  private long nowMillis;
  private long lastChangeMillis;
  private long changes;

  /**
   * The outcome of one seed.
   *
   * @param changes how often a node joined, founded or left a cluster
   * @param violation the broken invariant, or null
   */
  public record Result(long seed, long changes, @Nullable String violation) {}

  private MembershipSimulation(int size, long seed, boolean checksRoutes) {
    this.random = new Random(seed * 0x9E3779B97F4A7C15L);
    this.checksRoutes = checksRoutes;
    for (int i = 0; i < size; i++) {
      NodeName name = NodeName.of("n" + i);
      nodes.put(name, new SimulatedNode(name, this, random));
    }
  }

  /**
   * Simulates one cluster.
   *
   * @param checksRoutes false to let nodes leave for a cluster that they cannot join, which shows
   *     that the invariants can fail
   */
  public static Result run(int size, long seed, boolean checksRoutes) {
    MembershipSimulation simulation = new MembershipSimulation(size, seed, checksRoutes);
    simulation.nodes.values().forEach(SimulatedNode::switchOn);
    simulation.runFor(FAULTS_MILLIS, /* withFaults= */ true);
    if (simulation.random.nextBoolean()) {
      simulation.split();
    }
    simulation.runFor(SETTLING_MILLIS + QUIET_MILLIS, /* withFaults= */ false);
    return new Result(seed, simulation.changes, simulation.findViolation());
  }

  private void runFor(long millis, boolean withFaults) {
    List<SimulatedNode> order = new ArrayList<>(nodes.values());
    for (long end = nowMillis + millis; nowMillis < end; nowMillis += TICK_MILLIS) {
      if (withFaults && random.nextInt(TICKS_PER_FAULT) == 0) {
        injectFault();
      }
      Collections.shuffle(order, random);
      order.forEach(SimulatedNode::tick);
    }
  }

  private void injectFault() {
    List<SimulatedNode> all = new ArrayList<>(nodes.values());
    Collections.shuffle(all, random);
    Set<NodeName> link = Set.of(all.get(0).name(), all.get(1).name());
    switch (random.nextInt(7)) {
      case 0 -> split();
      case 1 -> cutLinks.add(link);
      case 2, 3 -> cutLinks.remove(link);
      case 4 -> all.getFirst().switchOff();
      default ->
          all.stream().filter(node -> !node.isOn()).findFirst().ifPresent(SimulatedNode::switchOn);
    }
  }

  /** Divides the nodes into up to three groups, and repairs the links within each. */
  private void split() {
    int groupCount = random.nextInt(1, 4);
    Map<NodeName, Integer> groups = new TreeMap<>();
    nodes.keySet().forEach(name -> groups.put(name, random.nextInt(groupCount)));
    cutLinks.clear();
    groups.forEach((first, group) ->
        groups.forEach((second, otherGroup) -> {
          if (!group.equals(otherGroup)) {
            cutLinks.add(Set.of(first, second));
          }
        }));
  }

  private @Nullable String findViolation() {
    if (nowMillis - lastChangeMillis < QUIET_MILLIS) {
      return "nodes keep changing clusters although the network has settled";
    }
    for (SimulatedNode node : nodes.values().stream().filter(SimulatedNode::isOn).toList()) {
      Set<NodeName> group = closedNeighborhood(node);
      boolean isIsolatedClique =
          neighbors(node).stream().allMatch(peer -> closedNeighborhood(peer).equals(group));
      if (!node.isMember()) {
        return node.name() + " is in no cluster";
      }
      if (isIsolatedClique && !node.members().equals(group)) {
        return group + " reach only each other, but " + node.name() + " lists " + node.members();
      }
    }
    return null;
  }

  private Set<NodeName> closedNeighborhood(SimulatedNode node) {
    return Stream.concat(Stream.of(node), neighbors(node).stream())
        .map(SimulatedNode::name)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  /** Returns the running nodes that this one reaches directly. */
  List<SimulatedNode> neighbors(SimulatedNode node) {
    return nodes.values().stream()
        .filter(peer ->
            !peer.name().equals(node.name())
                && peer.isOn()
                && !cutLinks.contains(Set.of(node.name(), peer.name())))
        .toList();
  }

  Set<NodeName> names() {
    return nodes.keySet();
  }

  boolean checksRoutes() {
    return checksRoutes;
  }

  long nowMillis() {
    return nowMillis;
  }

  /** Records that a node has joined, founded or left a cluster, and returns a new instance ID. */
  long onChange() {
    lastChangeMillis = nowMillis;
    return ++changes;
  }
}
