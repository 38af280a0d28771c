package dev.mosey.machines;

import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;

/** Network namespaces that are connected by bridges in a further namespace. Requires root. */
public final class VirtualNetwork implements AutoCloseable {
  private static final String HUB = "hub";
  private static final String BLACKHOLE_MAC = "02:00:00:00:00:ff";
  private static final int SUBNET_COUNT = 512;
  private static final AtomicInteger NEXT_SUBNET =
      new AtomicInteger(ThreadLocalRandom.current().nextInt(SUBNET_COUNT));

  private final int subnet = NEXT_SUBNET.getAndIncrement() % SUBNET_COUNT;
  private final String tag = Long.toString(ProcessHandle.current().pid(), 36) + "-" + subnet;

  /** A subnet of 198.18.0.0/15, which is reserved for network tests (RFC 2544). */
  private final String prefix = "198.%d.%d.".formatted(18 + subnet / 256, subnet % 256);

  private final List<String> names = new CopyOnWriteArrayList<>();
  private final Set<String> bridges = new HashSet<>();
  private final CleanUp cleanUp = new CleanUp(this::remove);

  public VirtualNetwork() {
    addUnplugged(HUB);
  }

  /** True if running as root and {@code ip} is installed. */
  public static boolean isSupported() {
    return SystemCommands.isRoot() && SystemCommands.succeeds("ip", "-V");
  }

  /**
   * Adds a machine with its {@link #address}. A second link connects it to the caller, who can
   * therefore observe it during a partition.
   */
  public void add(String name) {
    addUnplugged(name);
    plug(name, "eth0", "lab", address(name) + "/24");
    ip(
        "link add %s up type veth peer name eth1 netns %s"
            .formatted(controlLink(name), namespace(name)));
    ipOn(name, "link set eth1 up");
    ipOn(name, "route add %s dev eth1".formatted(callerAddress()));
    ip("addr add %s peer %s dev %s".formatted(callerAddress(), address(name), controlLink(name)));
  }

  /** Adds a machine that has only a loopback interface. */
  public void addUnplugged(String name) {
    names.add(name);
    ip("netns add " + namespace(name));
    ipOn(name, "link set lo up");
  }

  /** Connects a new interface to a bridge. The address includes its prefix length. */
  public void plug(String name, String device, String bridge, String address) {
    if (bridges.add(bridge)) {
      ipOn(HUB, "link add %s up type bridge".formatted(bridge));
    }
    ipOn(
        HUB,
        "link add %s up master %s type veth peer name %s netns %s"
            .formatted(hubLink(name, device), bridge, device, namespace(name)));
    ipOn(name, "addr add %s dev %s".formatted(address, device));
    ipOn(name, "link set %s up".formatted(device));
  }

  /** Returns the address at which the machines reach the caller. */
  public String callerAddress() {
    return prefix + 1;
  }

  public String address(String name) {
    return prefix + (names.indexOf(name) + 1);
  }

  /** Returns the prefix that runs a command in a machine's network. */
  public List<String> commandPrefix(String name) {
    return List.of("ip", "netns", "exec", namespace(name));
  }

  /**
   * Like {@link #commandPrefix}, but {@code /sys} still shows this machine's network cards. A node
   * needs their addresses to tell a renamed machine from a clone.
   */
  public List<String> commandPrefixWithHardware(String name) {
    return List.of("nsenter", "--net=/run/netns/" + namespace(name));
  }

  /** Limits the rate at which a machine sends to the others. */
  public void limitRate(String name, int megabitsPerSecond) {
    ip(
        "netns exec %s tc qdisc replace dev eth0 root tbf rate %dmbit burst 1mb latency 20ms"
            .formatted(namespace(name), megabitsPerSecond));
  }

  /** Lengthens the round trips between one machine and the others, until the result is closed. */
  public DelayedLink delay(String name, Duration roundTrip) throws IOException {
    String link = hubLink(name, "eth0");
    ipOn(HUB, "link add delayed up master lab type veth peer name relay");
    ipOn(HUB, "link set relay up");
    ipOn(HUB, "link set %s nomaster".formatted(link));
    return new DelayedLink(
        commandPrefix(HUB),
        List.of(link, "relay"),
        roundTrip,
        () -> {
          ipOn(HUB, "link del delayed");
          ipOn(HUB, "link set %s master lab".formatted(link));
        });
  }

  /** Pulls a machine's cable. */
  public void partition(String name) {
    ipOn(HUB, "link set %s down".formatted(hubLink(name, "eth0")));
  }

  /** Silently drops the traffic from the senders to all others and, unless one-way, back. */
  public void partition(Set<String> senders, boolean oneWay) {
    applyAcross(
        senders, oneWay, "neigh replace %s lladdr " + BLACKHOLE_MAC + " dev eth0 nud permanent");
  }

  public void heal(String name) {
    ipOn(HUB, "link set %s up".formatted(hubLink(name, "eth0")));
  }

  public void heal(Set<String> senders, boolean oneWay) {
    applyAcross(senders, oneWay, "neigh del %s dev eth0");
  }

  /** Disconnects two machines, which both still reach the others. */
  public void breakRoute(String from, String to) {
    ipOn(from, "route add blackhole " + address(to));
  }

  public void repairRoute(String from, String to) {
    ipOn(from, "route del blackhole " + address(to));
  }

  private void applyAcross(Set<String> senders, boolean oneWay, String command) {
    for (String sender : senders) {
      for (String receiver : names) {
        if (!receiver.equals(HUB) && !senders.contains(receiver)) {
          ipOn(sender, command.formatted(address(receiver)));
          if (!oneWay) {
            ipOn(receiver, command.formatted(address(sender)));
          }
        }
      }
    }
  }

  private String namespace(String name) {
    return "mosey-test-" + tag + "-" + name;
  }

  private String hubLink(String name, String device) {
    return device + "-" + names.indexOf(name);
  }

  private String controlLink(String name) {
    return "mo" + names.indexOf(name) + tag;
  }

  private void ipOn(String name, String arguments) {
    ip("-n " + namespace(name) + " " + arguments);
  }

  private static void ip(String arguments) {
    SystemCommands.Result result = SystemCommands.run(("ip " + arguments).split(" "));
    if (result.status() != 0) {
      throw new TestbedException("ip " + arguments + ": " + result.output());
    }
  }

  private void remove() {
    for (String name : names) {
      SystemCommands.run("ip", "link", "del", controlLink(name));
      SystemCommands.run("ip", "netns", "del", namespace(name));
    }
  }

  @Override
  public void close() {
    cleanUp.close();
  }
}
