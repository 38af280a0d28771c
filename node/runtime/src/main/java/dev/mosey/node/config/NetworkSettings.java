package dev.mosey.node.config;

import dev.mosey.protocol.id.NodeAddress;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/** The addresses and seeds of this node. */
public record NetworkSettings(
    String host, String bindHost, int port, int httpPort, List<NodeAddress> seeds) {

  /** Matches names and addresses that explicitly denote the loopback interface. */
  private static final Pattern LOOPBACK =
      Pattern.compile("(?i)(ip6-)?localhost(\\..*)?|127\\..*|\\[?(::1|0:0:0:0:0:0:0:1)]?");

  public NetworkSettings {
    seeds = List.copyOf(seeds);
  }

  /**
   * Returns true if the node is reachable only from this machine. Otherwise the HTTP API requires
   * TLS.
   */
  public boolean isLoopback() {
    try {
      return InetAddress.getByName(host).isLoopbackAddress()
          && InetAddress.getByName(bindHost).isLoopbackAddress();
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

  static NetworkSettings read(ConfigSection section) {
    String host = section.text("host");
    if (host.isBlank() || host.equals("0.0.0.0") || host.equals("::")) {
      section.addError(
          "host",
          "invalid value '" + host + "' for mosd.host: other nodes cannot connect to this address",
          "use the address of one network interface; to listen on all interfaces, set"
              + " mosd.bind-host");
    } else {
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
        section.integer("port"),
        section.integer("http-port"),
        seeds);
  }

  private static void checkResolvable(ConfigSection section, String host) {
    try {
      InetAddress address = InetAddress.getByName(host);
      // Debian maps the machine's own name to a loopback address, which other nodes cannot reach.
      if (address.isLoopbackAddress() && !LOOPBACK.matcher(host).matches()) {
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
