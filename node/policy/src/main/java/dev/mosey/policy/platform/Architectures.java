package dev.mosey.policy.platform;

import dev.mosey.protocol.job.Resources;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;

/** Names CPU architectures as {@code uname -m} does, and decides which ones a job may use. */
public final class Architectures {
  /** The value of {@code --arch} that allows all nodes. */
  public static final String ANY = "any";

  private static final String PREFIX = "node:arch:";
  private static final Set<String> KNOWN = Set.of("x86_64", "aarch64", ANY);

  private Architectures() {}

  /** Translates the names that Java and Debian use. */
  public static String normalize(String name) {
    return switch (name) {
      case "amd64", "x86-64" -> "x86_64";
      case "arm64" -> "aarch64";
      default -> name;
    };
  }

  /** True if {@code --arch} accepts the normalized name. */
  public static boolean isValid(String name) {
    return KNOWN.contains(name);
  }

  /** Returns the hidden resource by which a node publishes its architecture. */
  public static String resource(String name) {
    return PREFIX + normalize(name);
  }

  /** Returns a node's architecture, which older releases do not publish. */
  public static Optional<String> of(Resources published) {
    SortedMap<String, Double> tail = published.amounts().tailMap(PREFIX);
    return Optional.ofNullable(tail.isEmpty() ? null : tail.firstKey())
        .filter(name -> name.startsWith(PREFIX))
        .map(name -> name.substring(PREFIX.length()));
  }

  /**
   * Returns the architectures of a job that requests none: its submitter's, unless the job could
   * then run nowhere. In that case it asks for other nodes, as with {@code --on}, and keeps them.
   *
   * @param hosts the published resources of the hosts that the job's other options allow by name
   */
  public static List<String> byDefault(String own, Collection<Resources> hosts) {
    boolean hasOwn =
        hosts.isEmpty() || hosts.stream().anyMatch(host -> of(host).orElse(own).equals(own));
    return List.of(hasOwn ? own : ANY);
  }

  /** Explains why a job does not run on a node with this architecture. */
  public static String describeForeign(String name) {
    return "its CPU is " + normalize(name) + "; submit with --arch any if the job can run there";
  }

  /** Returns the node's architecture if it is known and not among the allowed ones. */
  public static Optional<String> findForeign(List<String> allowed, Resources published) {
    return allowed.contains(ANY)
        ? Optional.empty()
        : of(published).filter(name -> !allowed.contains(name));
  }
}
