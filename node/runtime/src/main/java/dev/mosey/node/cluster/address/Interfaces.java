package dev.mosey.node.cluster.address;

import dev.mosey.policy.address.LocalAddress;
import dev.mosey.protocol.id.NodeAddress;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.InterfaceAddress;
import java.net.NetworkInterface;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** Reads this machine's addresses and routes, without sending any packet. */
final class Interfaces {
  /** IFA_F_TEMPORARY, IFA_F_DADFAILED and IFA_F_TENTATIVE from {@code linux/if_addr.h}. */
  private static final int UNUSABLE_FLAGS = 0x01 | 0x08 | 0x40;

  private static final int IFA_F_DEPRECATED = 0x20;
  private static final int FLAGS_COLUMN = 4;
  private static final int DISCARD_PORT = 9;

  private Interfaces() {}

  /**
   * Returns the addresses that a node may advertise, IPv4 first. Omits interfaces without a
   * carrier, and loopback, link-local and short-lived addresses.
   *
   * @param configuredHost an address to include even if it is deprecated
   */
  static List<LocalAddress> usableAddresses(String configuredHost) throws IOException {
    List<NetworkInterface> devices =
        NetworkInterface.networkInterfaces()
            .sorted(Comparator.comparingInt(NetworkInterface::getIndex))
            .toList();
    Path ipv6Table = Path.of("/proc/net/if_inet6");
    Set<String> shortLived =
        Files.exists(ipv6Table)
            ? shortLivedAddresses(Files.readAllLines(ipv6Table), configuredHost)
            : Set.of();
    List<LocalAddress> addresses = new ArrayList<>();
    for (NetworkInterface device : devices) {
      for (InterfaceAddress entry : device.getInterfaceAddresses()) {
        InetAddress address = entry.getAddress();
        if (!address.isLoopbackAddress()
            && !address.isLinkLocalAddress()
            && !shortLived.contains(format(address))
            && device.isUp()) {
          addresses.add(
              new LocalAddress(format(address), entry.getNetworkPrefixLength(), device.getName()));
        }
      }
    }
    addresses.sort(Comparator.comparing(address -> address.host().contains(":")));
    return addresses;
  }

  /** Parses the lines of {@code /proc/net/if_inet6}. */
  static Set<String> shortLivedAddresses(List<String> lines, String configuredHost)
      throws IOException {
    Set<String> hosts = new HashSet<>();
    for (String line : lines) {
      String[] columns = line.strip().split(" +");
      String host = format(InetAddress.getByAddress(HexFormat.of().parseHex(columns[0])));
      int flags = HexFormat.fromHexDigits(columns[FLAGS_COLUMN]);
      if ((flags & UNUSABLE_FLAGS) != 0
          || (flags & IFA_F_DEPRECATED) != 0 && !host.equals(configuredHost)) {
        hosts.add(host);
      }
    }
    return hosts;
  }

  /**
   * Returns the source address of the route to an IP address. A temporary source is replaced by the
   * stable address in its subnet.
   */
  static Optional<String> sourceFor(String destination, List<LocalAddress> usable) {
    try (DatagramSocket socket = new DatagramSocket()) {
      socket.connect(new InetSocketAddress(destination, DISCARD_PORT));
      String source = format(socket.getLocalAddress());
      return usable.stream()
          .filter(address -> address.subnet().contains(source))
          .map(LocalAddress::host)
          .max(Comparator.comparing(source::equals));
    } catch (IOException | UncheckedIOException noRoute) {
      return Optional.empty();
    }
  }

  /** True if a socket can be bound to the IP address. */
  static boolean canBind(String host) {
    try (Socket socket = new Socket()) {
      socket.bind(new InetSocketAddress(host, 0));
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  static String format(InetAddress address) {
    return NodeAddress.hostOf(address.getHostAddress());
  }
}
