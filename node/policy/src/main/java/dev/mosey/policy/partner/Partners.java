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
 * The partner clusters of a pool: MOSIX's {@code partners/*}, for all nodes at once. A cluster is a
 * named part of the pool; nodes that none names are the cluster {@code main}. What a cluster says
 * about another is a {@link Rule}; where it says nothing they are one.
 *
 * <p>They are settings of the whole pool, like the tunes, and spread with them: {@code cluster.bio}
 * is {@code bio1..bio38}, {@code partner.main.bio} is {@code 45 go no-come}. Immutable.
 */
public final class Partners {
  /** The cluster of the nodes that no other names. */
  public static final String MAIN = "main";

  /** Worst priority. */
  public static final int PRIORITY_MAX = 65_534;

  /** Priority where none is named. */
  public static final int PRIORITY_DEFAULT = 50;

  /** One pool, as if there were no clusters. */
  public static final Partners NONE = new Partners(new TreeMap<>(), Map.of());

  private static final String CLUSTER = "cluster.";
  private static final String PARTNER = "partner.";
  private static final Pattern NAME = Pattern.compile("[a-z0-9][a-z0-9_-]{0,62}");
  private static final Pattern RULE = Pattern.compile("(\\d{1,5}) (go|no-go) (come|no-come)");

  private final SortedMap<String, List<NodeRange>> clusters;
  private final Map<String, Rule> rules;

  private Partners(SortedMap<String, List<NodeRange>> clusters, Map<String, Rule> rules) {
    this.clusters = clusters;
    this.rules = rules;
  }

  /**
   * What one cluster says about another.
   *
   * @param priority of its jobs on our nodes, 1 to {@link #PRIORITY_MAX}, lower = better; ours have
   *     0
   * @param go whether ours may go there
   * @param come whether its may come here
   */
  public record Rule(int priority, boolean go, boolean come) {
    /** Of a cluster about itself, and about one of which it has said nothing. */
    public static final Rule OWN = new Rule(0, true, true);

    /** As it spreads. */
    public String text() {
      return priority + (go ? " go" : " no-go") + (come ? " come" : " no-come");
    }
  }

  /** The setting that says which nodes are in a cluster. */
  public static String nodesKey(String cluster) {
    return CLUSTER + cluster;
  }

  /** The setting that has what one cluster says about another. */
  public static String ruleKey(String of, String about) {
    return PARTNER + of + "." + about;
  }

  /** Whether a setting is about partners. */
  public static boolean isKey(String name) {
    return name.startsWith(CLUSTER) || name.startsWith(PARTNER);
  }

  /**
   * The usual form of a setting about partners; an empty one stays empty.
   *
   * @throws IllegalArgumentException with what is wrong, in one line
   */
  public static String normalise(String key, String value) {
    String text = value.strip();
    if (key.startsWith(CLUSTER)) {
      String name = named(key.substring(CLUSTER.length()));
      if (name.equals(MAIN)) {
        throw new IllegalArgumentException(
            "cannot list the nodes of 'main': that cluster consists of all nodes not listed in"
                + " another");
      }
      return text.isEmpty() ? "" : text(NodeRange.list(text));
    }
    String[] names = key.substring(PARTNER.length()).split("\\.", -1);
    if (names.length != 2 || named(names[0]).equals(named(names[1]))) {
      throw new IllegalArgumentException(
          "a partner rule must name two different clusters: partner.CLUSTER.PARTNER");
    }
    return text.isEmpty() ? "" : rule(text).text();
  }

  private static String named(String name) {
    if (!NAME.matcher(name).matches()) {
      throw new IllegalArgumentException(
          "invalid cluster name '" + name + "': use lower-case letters, digits, - and _");
    }
    return name;
  }

  private static Rule rule(String text) {
    Matcher parts = RULE.matcher(text);
    if (!parts.matches()) {
      throw new IllegalArgumentException(
          "invalid partner rule '" + text + "': expected PRIORITY go|no-go come|no-come");
    }
    int priority = Integer.parseInt(parts.group(1));
    if (priority < 1 || priority > PRIORITY_MAX) {
      throw new IllegalArgumentException("the priority must be 1 to " + PRIORITY_MAX);
    }
    return new Rule(priority, parts.group(2).equals("go"), parts.group(3).equals("come"));
  }

  private static String text(List<NodeRange> ranges) {
    return ranges.stream().map(NodeRange::toString).distinct().collect(Collectors.joining(","));
  }

  /** Those of some settings; what this version does not understand is left out. */
  public static Partners of(Map<String, String> settings) {
    SortedMap<String, List<NodeRange>> clusters = new TreeMap<>();
    Map<String, Rule> rules = new HashMap<>();
    settings.forEach(
        (key, value) -> {
          try {
            String usual = isKey(key) ? normalise(key, value) : "";
            if (usual.isEmpty()) {
              return;
            }
            if (key.startsWith(CLUSTER)) {
              clusters.put(key.substring(CLUSTER.length()), NodeRange.list(usual));
            } else {
              rules.put(key, rule(usual));
            }
          } catch (IllegalArgumentException fromANewerVersion) {
            // It counts as not said.
          }
        });
    return clusters.isEmpty() ? NONE : new Partners(clusters, Map.copyOf(rules));
  }

  /** A node that two clusters name, in words; null when each is in one. */
  public String overlap() {
    for (Map.Entry<String, List<NodeRange>> one : clusters.entrySet()) {
      for (Map.Entry<String, List<NodeRange>> other : clusters.headMap(one.getKey()).entrySet()) {
        for (NodeRange range : one.getValue()) {
          for (NodeRange with : other.getValue()) {
            NodeName both = range.common(with);
            if (both != null) {
              return "node "
                  + both
                  + " cannot be in two clusters: "
                  + other.getKey()
                  + " and "
                  + one.getKey();
            }
          }
        }
      }
    }
    return null;
  }

  /** Whether the pool is one. */
  public boolean none() {
    return clusters.isEmpty();
  }

  /** All clusters with nodes, {@link #MAIN} first. */
  public Set<String> names() {
    Set<String> names = new java.util.LinkedHashSet<>(List.of(MAIN));
    names.addAll(new TreeSet<>(clusters.keySet()));
    return names;
  }

  /** Its nodes, as they were named; empty for {@link #MAIN} and for a cluster that is not known. */
  public String nodes(String cluster) {
    return text(clusters.getOrDefault(cluster, List.of()));
  }

  /** In which cluster a node is. */
  public String cluster(NodeName node) {
    for (Map.Entry<String, List<NodeRange>> each : clusters.entrySet()) {
      if (each.getValue().stream().anyMatch(range -> range.contains(node))) {
        return each.getKey();
      }
    }
    return MAIN;
  }

  /** What a cluster says about another. */
  public Rule rule(String of, String about) {
    return of.equals(about) ? Rule.OWN : rules.getOrDefault(ruleKey(of, about), Rule.OWN);
  }

  /** Whether a cluster has said anything about another. */
  public boolean says(String of, String about) {
    return rules.containsKey(ruleKey(of, about));
  }

  /** Whether jobs of that home may run on that host: both clusters must allow it. */
  public boolean allow(NodeName home, NodeName host) {
    return refusal(home, host) == null;
  }

  /** Why jobs of that home must not run on that host, in words; null when they may. */
  public String refusal(NodeName home, NodeName host) {
    if (none()) {
      return null;
    }
    String ours = cluster(home);
    String theirs = cluster(host);
    if (!rule(ours, theirs).go()) {
      return "jobs of cluster " + ours + " may not run in cluster " + theirs + " (see 'setcl')";
    }
    return rule(theirs, ours).come()
        ? null
        : "cluster " + theirs + " does not accept jobs from cluster " + ours + " (see 'setcl')";
  }

  /** How good jobs of that home are on that host: 0 = its cluster's own, lower = better. */
  public int precedence(NodeName home, NodeName host) {
    return none() ? 0 : rule(cluster(host), cluster(home)).priority();
  }
}
