package dev.mosey.node.config;

import dev.mosey.protocol.id.NodeAddress;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Where this node listens and whom it knows.
 *
 * @param host the address that other nodes reach it by
 * @param bindHost the address that it listens on; usually the same
 * @param port between nodes; 0 = any free one
 * @param httpPort of the HTTP interface; 0 = any free one
 * @param seeds nodes to ask for a cluster, beside those that are remembered
 */
public record NetworkSettings(
    String host, String bindHost, int port, int httpPort, List<NodeAddress> seeds) {
  private static final int PORT_MAX = 65_535;

  /** What says that it is for this machine alone. */
  private static final Pattern LOOPBACK =
      Pattern.compile("(?i)(ip6-)?localhost(\\..*)?|127\\..*|\\[?(::1|0:0:0:0:0:0:0:1)]?");

  public NetworkSettings {
    seeds = List.copyOf(seeds);
  }

  /** Whether only this machine can reach it; elsewhere the HTTP interface wants TLS. */
  public boolean loopback() {
    try {
      return InetAddress.getByName(host).isLoopbackAddress()
          && InetAddress.getByName(bindHost).isLoopbackAddress();
    } catch (UnknownHostException unknown) {
      return false;
    }
  }

  /** Whether a node of this machine can listen there. */
  public static boolean isOfThisMachine(String host) {
    try {
      return NetworkInterface.getByInetAddress(InetAddress.getByName(host)) != null;
    } catch (IOException unknown) {
      return false;
    }
  }

  static NetworkSettings read(ConfigSection section) {
    String host = section.text("host");
    if (host.isBlank() || host.equals("0.0.0.0") || host.equals("::")) {
      section.refuse(
          "host",
          "invalid value '" + host + "' for mosd.host: other nodes cannot connect to this address",
          "use the address of one network interface; to listen on all interfaces, set"
              + " mosd.bind-host");
    } else {
      checkKnown(section, host);
    }
    List<NodeAddress> seeds = new ArrayList<>();
    for (String seed : section.list("seed")) {
      try {
        seeds.add(NodeAddress.parse(seed));
      } catch (IllegalArgumentException malformed) {
        String example = NodeAddress.example(seed);
        section.refuse("seed", "invalid seed '" + seed + "': expected HOST:PORT, " + example, null);
      }
    }
    return new NetworkSettings(
        NodeAddress.hostOf(host),
        NodeAddress.hostOf(section.isAuto("bind-host") ? host : section.text("bind-host")),
        section.whole("port", 0, PORT_MAX),
        section.whole("http-port", 0, PORT_MAX),
        seeds);
  }

  private static void checkKnown(ConfigSection section, String host) {
    try {
      InetAddress address = InetAddress.getByName(host);
      // Debian has a machine's own name there, and the others can't reach it by that.
      if (address.isLoopbackAddress() && !LOOPBACK.matcher(host).matches()) {
        section.refuse(
            "host",
            "host name '"
                + host
                + "' resolves to the loopback address "
                + address.getHostAddress()
                + ", which other machines cannot reach",
            "use the address of a network interface, e.g. 10.0.0.5, or fix /etc/hosts");
      }
    } catch (UnknownHostException unknown) {
      section.refuse(
          "host", "cannot resolve host name '" + host + "'", "use an IP address, e.g. 10.0.0.5");
    }
  }
}
