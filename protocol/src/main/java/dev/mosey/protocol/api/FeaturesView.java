package dev.mosey.protocol.api;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.util.List;
import java.util.Map;

/**
 * The features of each node and of the cluster as a whole.
 *
 * @param items the nodes that responded
 * @param cluster the features common to all nodes that accept tasks
 * @param incomplete the nodes that did not respond
 */
@JsonInclude(JsonInclude.Include.NON_EMPTY)
public record FeaturesView(List<OfNode> items, OfCluster cluster, List<String> incomplete) {
  /**
   * The features of one node.
   *
   * @param node the node's name
   * @param version its Mosey version
   * @param roles {@code home}, {@code host} or both
   * @param kinds the kinds of program that it runs: {@code command}, {@code java}; empty without
   *     the {@code host} role
   * @param supervision {@code native}, or {@code weak} if the native keeper could not be compiled,
   *     in which case detached processes may outlive the daemon
   * @param platform the operating system and architecture, such as {@code linux/amd64}
   * @param cgroup the cgroup version, {@code v2} or {@code v1}; absent without cgroups
   * @param container true if the daemon runs in a container
   * @param root true if the daemon runs as root
   * @param store the storage engine, {@code embedded} or {@code postgresql}; absent without the
   *     {@code home} role
   * @param engines the paths of commonly needed executables that were found on the node, by name
   * @param limits the effective limits, by name: slots, processes per job, bytes and files per
   *     checkpoint, and retained bytes per output stream
   * @param labels the labels that jobs can require
   * @param resources the total amount of each resource other than cores and memory
   * @param live {@code any program moves here}, or the reason why live migration is unavailable
   * @param liveCure the command with which an administrator can enable live migration, if known
   * @param memory how memory limits are enforced: {@code kernel} (by cgroups) or {@code watched}
   *     (the daemon polls)
   * @param memoryWhy why the kernel cannot enforce memory limits
   * @param files whether the node can mount other nodes' files and, if not, the reason and the fix
   * @param sleep whether tasks are saved before the machine sleeps or shuts down and, if not, why
   * @param cgroupFix how to let the kernel enforce memory limits and CPU shares, if known
   */
  @JsonInclude(JsonInclude.Include.NON_EMPTY)
  public record OfNode(
      String node,
      String version,
      List<String> roles,
      List<String> kinds,
      String supervision,
      String platform,
      String cgroup,
      Boolean container,
      Boolean root,
      String store,
      Map<String, String> engines,
      Map<String, Long> limits,
      List<String> labels,
      Map<String, Double> resources,
      String live,
      String liveCure,
      String memory,
      String memoryWhy,
      String files,
      String sleep,
      String cgroupFix) {
    /** Creates a view without the {@code sleep} and {@code cgroupFix} fields. */
    public OfNode(
        String node,
        String version,
        List<String> roles,
        List<String> kinds,
        String supervision,
        String platform,
        String cgroup,
        Boolean container,
        Boolean root,
        String store,
        Map<String, String> engines,
        Map<String, Long> limits,
        List<String> labels,
        Map<String, Double> resources,
        String live,
        String liveCure,
        String memory,
        String memoryWhy,
        String files) {
      this(
          node,
          version,
          roles,
          kinds,
          supervision,
          platform,
          cgroup,
          container,
          root,
          store,
          engines,
          limits,
          labels,
          resources,
          live,
          liveCure,
          memory,
          memoryWhy,
          files,
          /* sleep= */ null,
          /* cgroupFix= */ null);
    }

    /** Creates a view without the {@code files} field. */
    public OfNode(
        String node,
        String version,
        List<String> roles,
        List<String> kinds,
        String supervision,
        String platform,
        String cgroup,
        Boolean container,
        Boolean root,
        String store,
        Map<String, String> engines,
        Map<String, Long> limits,
        List<String> labels,
        Map<String, Double> resources,
        String live,
        String liveCure,
        String memory,
        String memoryWhy) {
      this(
          node,
          version,
          roles,
          kinds,
          supervision,
          platform,
          cgroup,
          container,
          root,
          store,
          engines,
          limits,
          labels,
          resources,
          live,
          liveCure,
          memory,
          memoryWhy,
          /* files= */ null);
    }

    /** Returns a copy with another value of {@code files}. */
    public OfNode withFiles(String text) {
      return new OfNode(
          node,
          version,
          roles,
          kinds,
          supervision,
          platform,
          cgroup,
          container,
          root,
          store,
          engines,
          limits,
          labels,
          resources,
          live,
          liveCure,
          memory,
          memoryWhy,
          text,
          sleep,
          cgroupFix);
    }

    /** Returns a copy with another value of {@code sleep}. */
    public OfNode withSleep(String text) {
      return new OfNode(
          node,
          version,
          roles,
          kinds,
          supervision,
          platform,
          cgroup,
          container,
          root,
          store,
          engines,
          limits,
          labels,
          resources,
          live,
          liveCure,
          memory,
          memoryWhy,
          files,
          text,
          cgroupFix);
    }
  }

  /**
   * A summary of the nodes that accept tasks.
   *
   * @param kinds the kinds of program that all of them run
   * @param engines the executables that all of them have
   * @param versions the distinct Mosey versions in use
   * @param weak the nodes with weak supervision
   */
  @JsonInclude(JsonInclude.Include.NON_EMPTY)
  public record OfCluster(
      List<String> kinds, List<String> engines, List<String> versions, List<String> weak) {}
}
