package dev.mosey.chaos;

import dev.mosey.machines.CleanUp;
import dev.mosey.machines.SystemCommands;
import dev.mosey.machines.TestbedException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Gives each node a network namespace, connected by a bridge on which this machine also has an
 * address. Requires root and {@code ip}. Partitions use a wrong MAC address in the neighbor table,
 * so that packets are dropped silently.
 */
public final class NodeNetworks implements AutoCloseable {
  private static final String BLACKHOLE_MAC = "02:00:00:00:00:ff";

  private final String tag = Long.toString(ProcessHandle.current().pid(), 36);
  private final String bridge = "mcb" + tag;

  /** A subnet of 198.18.0.0/15, which is reserved for network tests (RFC 2544). */
  private final String subnetPrefix =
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
    ip("addr add " + subnetPrefix + "1/24 dev " + bridge);
    ip("link set " + bridge + " up");
    for (String node : nodes) {
      String namespace = namespace(node);
      ip("netns add " + namespace);
      ip("link add %s type veth peer name eth0 netns %s".formatted(vethName(node), namespace));
      ip("link set %s master %s up".formatted(vethName(node), bridge));
      ip("-n %s addr add %s/24 dev eth0".formatted(namespace, address(node)));
      ip("-n %s link set eth0 up".formatted(namespace));
      ip("-n %s link set lo up".formatted(namespace));
    }
  }

  /** True if running as root and {@code ip} is installed. */
  public static boolean isSupported() {
    return SystemCommands.isRoot() && SystemCommands.succeeds("ip", "-V");
  }

  /** Returns this machine's address on the bridge. */
  String bridgeAddress() {
    return subnetPrefix + 1;
  }

  /** Returns the IP address of a node. */
  public String address(String node) {
    return subnetPrefix + (nodes.indexOf(node) + 2);
  }

  /** Returns the prefix that runs a command in the node's network namespace. */
  public List<String> commandPrefix(String node) {
    return List.of("ip", "netns", "exec", namespace(node));
  }

  /**
   * Drops the traffic from the given nodes to all others and, unless one-way, the reverse traffic.
   */
  void partition(Set<String> senders, boolean oneWay) {
    applyAcrossPartition(
        senders, oneWay, "neigh replace %s lladdr " + BLACKHOLE_MAC + " dev eth0 nud permanent");
  }

  /** Removes a partition that was created with the same arguments. */
  void heal(Set<String> senders, boolean oneWay) {
    applyAcrossPartition(senders, oneWay, "neigh del %s dev eth0");
  }

  private void applyAcrossPartition(Set<String> senders, boolean oneWay, String command) {
    for (String sender : senders) {
      for (String receiver : nodes) {
        if (!senders.contains(receiver)) {
          ip("-n " + namespace(sender) + " " + command.formatted(address(receiver)));
          if (!oneWay) {
            ip("-n " + namespace(receiver) + " " + command.formatted(address(sender)));
          }
        }
      }
    }
  }

  private String namespace(String node) {
    return "mosey-chaos-" + tag + "-" + node;
  }

  private String vethName(String node) {
    return "mc" + nodes.indexOf(node) + tag;
  }

  private void remove() {
    for (String node : nodes) {
      SystemCommands.run("ip", "link", "del", vethName(node));
      SystemCommands.run("ip", "netns", "del", namespace(node));
    }
    SystemCommands.run("ip", "link", "del", bridge);
  }

  @Override
  public void close() {
    cleanUp.close();
  }

  private static void ip(String arguments) {
    SystemCommands.Result result = SystemCommands.run(("ip " + arguments).split(" "));
    if (result.status() != 0) {
      throw new TestbedException("ip " + arguments + ": " + result.output());
    }
  }
}
