package dev.mosey.protocol.api;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.util.List;
import java.util.Map;

/**
 * What the nodes of a cluster can do, and what all of them can.
 *
 * @param items the nodes that answered
 * @param cluster what every one of them can that lets processes in
 * @param incomplete nodes that did not answer
 */
@JsonInclude(JsonInclude.Include.NON_EMPTY)
public record FeaturesView(List<OfNode> items, OfCluster cluster, List<String> incomplete) {
  /**
   * What one node can do.
   *
   * @param node its name
   * @param version of the program
   * @param roles {@code home}, {@code host}
   * @param kinds of programs that it runs: {@code command}, {@code java}; none without the role
   *     {@code host}
   * @param supervision {@code native}, or {@code weak}: no compiler was there for the keeper, and
   *     what detaches itself may outlive its daemon
   * @param platform operating system and processor, like {@code linux/amd64}
   * @param cgroup whose limits it obeys: {@code v2}, {@code v1}, absent where there are no control
   *     groups
   * @param container whether it runs in one
   * @param root whether it runs as root
   * @param store of its home: {@code embedded}, {@code postgresql}; absent without one
   * @param engines programs that jobs often need, found on its path: where, by name
   * @param limits in force, by name: slots, processes of a job, bytes and files of a checkpoint,
   *     bytes kept of a stream of output
   * @param labels words that jobs can ask for
   * @param resources what it has in all beside cores and memory, by name
   * @param live {@code any program moves here}, or why none does that does not save itself
   * @param liveCure what an administrator types there to change that, where it is known
   * @param memory who sees to it that commands use no more than they asked for: {@code kernel} (by
   *     control groups), or {@code watched} (by the daemon, now and then)
   * @param memoryWhy why it is not the kernel
   * @param files that it mounts the files of other nodes, or why it cannot and how to fix that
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
      String files) {

    /** Creates a node that says nothing about mounting files. */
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
          null);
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
          text);
    }
  }

  /**
   * What every node can that lets processes in.
   *
   * @param kinds of programs
   * @param engines names of programs
   * @param versions of Mosey that run, each once
   * @param weak nodes whose supervision is weak
   */
  @JsonInclude(JsonInclude.Include.NON_EMPTY)
  public record OfCluster(
      List<String> kinds, List<String> engines, List<String> versions, List<String> weak) {}
}
