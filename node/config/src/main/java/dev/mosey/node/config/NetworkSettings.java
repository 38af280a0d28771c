package dev.mosey.node.config;

import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.id.Subnet;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/**
 * The configured addresses and seeds of this node. {@code AddressMonitor} selects the address in
 * use.
 *
 * @param host an IP address, a host name, a network in CIDR notation, or {@code auto}
 * @param isBindHostSet false if {@code bindHost} only repeats {@code host}
 */
public record NetworkSettings(
    String host,
    String bindHost,
    boolean isBindHostSet,
    int port,
    int httpPort,
    List<NodeAddress> seeds) {

  /** The file in the data directory whose line begins with the last usable {@code mosd.host}. */
  public static final String ADDRESS_FILE = "address";

  public NetworkSettings {
    seeds = List.copyOf(seeds);
  }

  /**
   * Returns true if the node is reachable only from this machine. Otherwise the HTTP API requires
   * TLS.
   */
  public boolean isLoopback() {
    try {
      return NodeAddress.isLoopback(host) && InetAddress.getByName(bindHost).isLoopbackAddress();
    } catch (UnknownHostException e) {
      return false;
    }
  }

  /** Returns true if the host resolves to the address of a local network interface. */
  public static boolean isLocalAddress(String host) {
    try {
      return NetworkInterface.getByInetAddress(InetAddress.getByName(host)) != null;
    } catch (IOException e) {
      return false;
    }
  }

  static NetworkSettings read(ConfigSection section, Path dataDirectory) {
    String host = section.text("host");
    if (host.isBlank() || isWildcard(host)) {
      section.addError(
          "host",
          "invalid value '" + host + "' for mosd.host: other nodes cannot connect to this address",
          "use the address of one network interface; to listen on all interfaces, set"
              + " mosd.bind-host");
    } else if (NodeAddress.isAutomatic(host)) {
      checkAutomatic(section, host);
    } else if (!wasUsable(host, dataDirectory)) {
      checkResolvable(section, host);
    }
    List<NodeAddress> seeds = new ArrayList<>();
    for (String seed : section.list("seed")) {
      try {
        seeds.add(NodeAddress.parse(seed));
      } catch (IllegalArgumentException e) {
        String example = NodeAddress.example(seed);
        section.addError(
            "seed", "invalid seed '" + seed + "': expected HOST:PORT, " + example, null);
      }
    }
    return new NetworkSettings(
        NodeAddress.hostOf(host),
        NodeAddress.hostOf(section.isAuto("bind-host") ? host : section.text("bind-host")),
        !section.isAuto("bind-host"),
        section.integer("port"),
        section.integer("http-port"),
        seeds);
  }

  /** True if the node listens on all interfaces. */
  public boolean bindsAllInterfaces() {
    return isWildcard(bindHost);
  }

  private static boolean isWildcard(String host) {
    return Set.of("0.0.0.0", "::").contains(NodeAddress.hostOf(host));
  }

  private static void checkAutomatic(ConfigSection section, String host) {
    try {
      if (!host.equals(NodeAddress.AUTO) && NodeAddress.isLoopback(Subnet.parse(host).host())) {
        section.addError(
            "host",
            "invalid value '" + host + "' for mosd.host: a loopback network",
            "use 127.0.0.1");
      }
    } catch (IllegalArgumentException e) {
      section.addError("host", e.getMessage(), "write a network like 10.8.0.0/24");
    }
    if (!section.isAuto("bind-host") && !isWildcard(section.text("bind-host"))) {
      section.addError(
          "bind-host",
          "mosd.bind-host cannot be a single address while mosd.host is " + host,
          "remove mosd.bind-host, or set mosd.host to an address");
    }
  }

  /** A host name that worked before must not prevent a start while the network is down. */
  private static boolean wasUsable(String host, Path dataDirectory) {
    try {
      return Files.readAllLines(dataDirectory.resolve(ADDRESS_FILE)).stream()
          .anyMatch(line -> line.startsWith(host + " "));
    } catch (IOException neverStarted) {
      return false;
    }
  }

  private static void checkResolvable(ConfigSection section, String host) {
    try {
      InetAddress address = InetAddress.getByName(host);
      // Debian maps the machine's own name to a loopback address, which other nodes cannot reach.
      if (address.isLoopbackAddress() && !NodeAddress.isLoopback(host)) {
        section.addError(
            "host",
            "host name '"
                + host
                + "' resolves to the loopback address "
                + address.getHostAddress()
                + ", which other machines cannot reach",
            "use the address of a network interface, e.g. 10.0.0.5, or fix /etc/hosts");
      }
    } catch (UnknownHostException e) {
      section.addError(
          "host", "cannot resolve host name '" + host + "'", "use an IP address, e.g. 10.0.0.5");
    }
  }
}
