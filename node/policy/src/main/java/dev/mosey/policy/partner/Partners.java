package dev.mosey.policy.partner;

import dev.mosey.protocol.id.NodeName;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The partner clusters of a pool, a pool-wide equivalent of MOSIX's {@code partners/*}. A cluster
 * is a named subset of the pool, and unlisted nodes form the cluster {@code main}. A {@link Rule}
 * defines how one cluster treats another; without a rule, the other's jobs count as its own.
 *
 * <p>The settings are propagated with the tunes, for example {@code cluster.bio = bio1..bio38} and
 * {@code partner.main.bio = 45 go no-come}. Immutable.
 */
public final class Partners {
  /** The cluster of all nodes that are not listed in another cluster. */
  public static final String MAIN = "main";

  /** The highest priority number, which is the least favored. */
  public static final int PRIORITY_MAX = 65_534;

  /** The priority of a rule that does not specify one. */
  public static final int PRIORITY_DEFAULT = 50;

  /** A pool without partner clusters. */
  public static final Partners NONE = new Partners(new TreeMap<>(), Map.of());

  private static final String CLUSTER_PREFIX = "cluster.";
  private static final String PARTNER_PREFIX = "partner.";
  private static final Pattern NAME_PATTERN = Pattern.compile("[a-z0-9][a-z0-9_-]{0,62}");
  private static final Pattern RULE_PATTERN =
      Pattern.compile("(\\d{1,5}) (go|no-go) (come|no-come)");

  private final SortedMap<String, List<NodeRange>> clusters;
  private final Map<String, Rule> rules;

  private Partners(SortedMap<String, List<NodeRange>> clusters, Map<String, Rule> rules) {
    this.clusters = clusters;
    this.rules = rules;
  }

  /**
   * One cluster's policy towards a partner.
   *
   * @param priority the priority of the partner's jobs on this cluster's nodes, from 1 (best) to
   *     {@link #PRIORITY_MAX}; the cluster's own jobs have 0
   * @param allowsOutgoing true if this cluster's jobs may run on the partner's nodes
   * @param allowsIncoming true if the partner's jobs may run on this cluster's nodes
   */
  public record Rule(int priority, boolean allowsOutgoing, boolean allowsIncoming) {
    /** The rule that applies within a cluster, and to partners without an explicit rule. */
    public static final Rule UNRESTRICTED =
        new Rule(/* priority= */ 0, /* allowsOutgoing= */ true, /* allowsIncoming= */ true);

    /** Returns the rule as a setting value. */
    public String text() {
      return priority
          + (allowsOutgoing ? " go" : " no-go")
          + (allowsIncoming ? " come" : " no-come");
    }
  }

  /** Returns the key of the setting that lists a cluster's nodes. */
  public static String nodesKey(String cluster) {
    return CLUSTER_PREFIX + cluster;
  }

  /** Returns the key of the setting that holds a cluster's rule for a partner. */
  public static String ruleKey(String cluster, String partner) {
    return PARTNER_PREFIX + cluster + "." + partner;
  }

  /** True if the name is the key of a cluster or partner setting. */
  public static boolean isKey(String name) {
    return name.startsWith(CLUSTER_PREFIX) || name.startsWith(PARTNER_PREFIX);
  }

  /**
   * Returns the canonical form of a setting's value. An empty value stays empty.
   *
   * @throws IllegalArgumentException with a one-line message if the key or value is invalid
   */
  public static String normalise(String key, String value) {
    String text = value.strip();
    if (key.startsWith(CLUSTER_PREFIX)) {
      String name = requireValidName(key.substring(CLUSTER_PREFIX.length()));
      if (name.equals(MAIN)) {
        throw new IllegalArgumentException(
            "cannot list the nodes of 'main': that cluster consists of all nodes not listed in"
                + " another");
      }
      return text.isEmpty() ? "" : formatRanges(NodeRange.parseList(text));
    }
    String[] names = key.substring(PARTNER_PREFIX.length()).split("\\.", -1);
    if (names.length != 2 || requireValidName(names[0]).equals(requireValidName(names[1]))) {
      throw new IllegalArgumentException(
          "a partner rule must name two different clusters: partner.CLUSTER.PARTNER");
    }
    return text.isEmpty() ? "" : parseRule(text).text();
  }

  private static String requireValidName(String name) {
    if (!NAME_PATTERN.matcher(name).matches()) {
      throw new IllegalArgumentException(
          "invalid cluster name '" + name + "': use lower-case letters, digits, - and _");
    }
    return name;
  }

  private static Rule parseRule(String text) {
    Matcher matcher = RULE_PATTERN.matcher(text);
    if (!matcher.matches()) {
      throw new IllegalArgumentException(
          "invalid partner rule '" + text + "': expected PRIORITY go|no-go come|no-come");
    }
    int priority = Integer.parseInt(matcher.group(1));
    if (priority < 1 || priority > PRIORITY_MAX) {
      throw new IllegalArgumentException("the priority must be 1 to " + PRIORITY_MAX);
    }
    return new Rule(priority, matcher.group(2).equals("go"), matcher.group(3).equals("come"));
  }

  private static String formatRanges(List<NodeRange> ranges) {
    return ranges.stream().map(NodeRange::toString).distinct().collect(Collectors.joining(","));
  }

  /** Parses the partner settings, ignoring any that this version does not understand. */
  public static Partners of(Map<String, String> settings) {
    SortedMap<String, List<NodeRange>> clusters = new TreeMap<>();
    Map<String, Rule> rules = new HashMap<>();
    settings.forEach((key, value) -> {
      try {
        String normalised = isKey(key) ? normalise(key, value) : "";
        if (normalised.isEmpty()) {
          return;
        }
        if (key.startsWith(CLUSTER_PREFIX)) {
          clusters.put(key.substring(CLUSTER_PREFIX.length()), NodeRange.parseList(normalised));
        } else {
          rules.put(key, parseRule(normalised));
        }
      } catch (IllegalArgumentException e) {
        // Probably written by a newer version; treat the setting as absent.
      }
    });
    return clusters.isEmpty() ? NONE : new Partners(clusters, Map.copyOf(rules));
  }

  /** Returns an error message if a node is listed in two clusters, or null otherwise. */
  public String findOverlap() {
    Overlap overlap = firstOverlap();
    return overlap == null
        ? null
        : "node %s cannot be in two clusters: %s and %s"
            .formatted(overlap.node(), overlap.first(), overlap.second());
  }

  /** Returns the keys of two clusters that list the same node, or none. */
  public Set<String> findOverlappingKeys() {
    Overlap overlap = firstOverlap();
    return overlap == null
        ? Set.of()
        : Set.of(nodesKey(overlap.first()), nodesKey(overlap.second()));
  }

  private record Overlap(NodeName node, String first, String second) {}

  private Overlap firstOverlap() {
    for (Map.Entry<String, List<NodeRange>> cluster : clusters.entrySet()) {
      for (Map.Entry<String, List<NodeRange>> otherCluster :
          clusters.headMap(cluster.getKey()).entrySet()) {
        for (NodeRange range : cluster.getValue()) {
          for (NodeRange otherRange : otherCluster.getValue()) {
            NodeName commonNode = range.findCommonNode(otherRange);
            if (commonNode != null) {
              return new Overlap(commonNode, otherCluster.getKey(), cluster.getKey());
            }
          }
        }
      }
    }
    return null;
  }

  /** True if no partner clusters are defined. */
  public boolean isEmpty() {
    return clusters.isEmpty();
  }

  /** Returns the names of all clusters, starting with {@link #MAIN}. */
  public Set<String> names() {
    Set<String> names = new java.util.LinkedHashSet<>(List.of(MAIN));
    names.addAll(new TreeSet<>(clusters.keySet()));
    return names;
  }

  /** Returns the cluster's configured node list; empty for {@link #MAIN} and unknown clusters. */
  public String nodes(String cluster) {
    return formatRanges(clusters.getOrDefault(cluster, List.of()));
  }

  /** Returns the cluster that the node belongs to. */
  public String clusterOf(NodeName node) {
    for (Map.Entry<String, List<NodeRange>> entry : clusters.entrySet()) {
      if (entry.getValue().stream().anyMatch(range -> range.contains(node))) {
        return entry.getKey();
      }
    }
    return MAIN;
  }

  /** Returns a cluster's effective rule for a partner. */
  public Rule rule(String cluster, String partner) {
    return cluster.equals(partner)
        ? Rule.UNRESTRICTED
        : rules.getOrDefault(ruleKey(cluster, partner), Rule.UNRESTRICTED);
  }

  /** True if the cluster has an explicit rule for the partner. */
  public boolean hasRule(String cluster, String partner) {
    return rules.containsKey(ruleKey(cluster, partner));
  }

  /** True if the home's jobs may run on the host, which both clusters must allow. */
  public boolean isAllowed(NodeName home, NodeName host) {
    return denialReason(home, host) == null;
  }

  /** Returns why the home's jobs must not run on the host, or null if they may. */
  public String denialReason(NodeName home, NodeName host) {
    if (isEmpty()) {
      return null;
    }
    String homeCluster = clusterOf(home);
    String hostCluster = clusterOf(host);
    if (!rule(homeCluster, hostCluster).allowsOutgoing()) {
      return "jobs of cluster "
          + homeCluster
          + " may not run in cluster "
          + hostCluster
          + " (see 'setcl')";
    }
    return rule(hostCluster, homeCluster).allowsIncoming()
        ? null
        : "cluster "
            + hostCluster
            + " does not accept jobs from cluster "
            + homeCluster
            + " (see 'setcl')";
  }

  /**
   * Returns the precedence of the home's jobs on the host. Lower is better; the host's own cluster
   * has 0.
   */
  public int precedence(NodeName home, NodeName host) {
    return isEmpty() ? 0 : rule(clusterOf(host), clusterOf(home)).priority();
  }
}
