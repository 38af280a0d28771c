package dev.mosey.chaos;

import dev.mosey.demo.CleanUp;
import dev.mosey.demo.DemoFailure;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Gives each node a network namespace, connected by a bridge on which this machine also has an
 * address. Requires root and {@code ip}. Partitions use a wrong MAC address in the neighbor table,
 * so that packets are dropped silently.
 */
public final class NodeNetworks implements AutoCloseable {
  private static final String NOBODY = "02:00:00:00:00:ff";

  private final String tag = Long.toString(ProcessHandle.current().pid(), 36);
  private final String bridge = "mcb" + tag;

  /** A subnet of 198.18.0.0/15, which is reserved for network tests (RFC 2544). */
  private final String prefix =
      "198.%d.%d."
          .formatted(
              ThreadLocalRandom.current().nextInt(18, 20),
              ThreadLocalRandom.current().nextInt(256));

  private final List<String> nodes;
  private final CleanUp cleanUp;

  /** Creates the bridge and one namespace per node. */
  public NodeNetworks(List<String> nodes) {
    this.nodes = List.copyOf(nodes);
    this.cleanUp = new CleanUp(this::remove);
    ip("link add " + bridge + " type bridge");
    ip("addr add " + prefix + "1/24 dev " + bridge);
    ip("link set " + bridge + " up");
    for (String node : nodes) {
      String space = space(node);
      ip("netns add " + space);
      ip("link add %s type veth peer name eth0 netns %s".formatted(link(node), space));
      ip("link set %s master %s up".formatted(link(node), bridge));
      ip("-n %s addr add %s/24 dev eth0".formatted(space, address(node)));
      ip("-n %s link set eth0 up".formatted(space));
      ip("-n %s link set lo up".formatted(space));
    }
  }

  /** True if running as root and {@code ip} is installed. */
  public static boolean arePossible() {
    return SystemCommands.isRoot() && SystemCommands.has("ip", "-V");
  }

  /** Returns this machine's address on the bridge. */
  String own() {
    return prefix + 1;
  }

  /** Returns the IP address of a node. */
  public String address(String node) {
    return prefix + (nodes.indexOf(node) + 2);
  }

  /** Returns the prefix that runs a command in the node's network namespace. */
  public List<String> within(String node) {
    return List.of("ip", "netns", "exec", space(node));
  }

  /**
   * Drops the traffic from the given nodes to all others and, unless one-way, the reverse traffic.
   */
  void cut(Set<String> from, boolean oneWay) {
    ways(from, oneWay, "neigh replace %s lladdr " + NOBODY + " dev eth0 nud permanent");
  }

  /** Removes a partition that was created with the same arguments. */
  void mend(Set<String> from, boolean oneWay) {
    ways(from, oneWay, "neigh del %s dev eth0");
  }

  private void ways(Set<String> from, boolean oneWay, String command) {
    for (String sender : from) {
      for (String other : nodes) {
        if (!from.contains(other)) {
          ip("-n " + space(sender) + " " + command.formatted(address(other)));
          if (!oneWay) {
            ip("-n " + space(other) + " " + command.formatted(address(sender)));
          }
        }
      }
    }
  }

  private String space(String node) {
    return "mosey-chaos-" + tag + "-" + node;
  }

  private String link(String node) {
    return "mc" + nodes.indexOf(node) + tag;
  }

  private void remove() {
    for (String node : nodes) {
      SystemCommands.run("ip", "link", "del", link(node));
      SystemCommands.run("ip", "netns", "del", space(node));
    }
    SystemCommands.run("ip", "link", "del", bridge);
  }

  @Override
  public void close() {
    cleanUp.close();
  }

  private static void ip(String words) {
    SystemCommands.Said said = SystemCommands.run(("ip " + words).split(" "));
    if (said.status() != 0) {
      throw new DemoFailure("ip " + words + ": " + said.text());
    }
  }
}
