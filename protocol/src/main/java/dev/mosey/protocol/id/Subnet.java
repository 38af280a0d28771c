package dev.mosey.protocol.id;

import java.math.BigInteger;
import java.net.InetAddress;

/**
 * An IPv4 or IPv6 network in CIDR notation, such as {@code 10.8.0.0/24}.
 *
 * @param host any IP address in the network
 * @param prefixLength the number of leading bits that the network's addresses share
 */
public record Subnet(String host, int prefixLength) {
  /**
   * Parses {@code ADDRESS/LENGTH}.
   *
   * @throws IllegalArgumentException with a user-facing message
   */
  public static Subnet parse(String text) {
    String[] parts = text.strip().split("/", -1);
    // Java would read the abbreviation 10.8 as 10.0.0.8.
    if (parts.length == 2
        && parts[0].matches(".*:.*|\\d+(\\.\\d+){3}")
        && parts[1].matches("\\d{1,3}")) {
      String host = NodeAddress.hostOf(parts[0]);
      int addressBits = bytesOf(host).length * Byte.SIZE;
      int prefixLength = Integer.parseInt(parts[1]);
      if (addressBits > 0 && prefixLength <= addressBits) {
        return new Subnet(host, prefixLength);
      }
    }
    throw new IllegalArgumentException("invalid network '" + text + "': expected ADDRESS/LENGTH");
  }

  /** True if the text is an IP address in this network. */
  public boolean contains(String address) {
    byte[] network = bytesOf(host);
    byte[] candidate = bytesOf(address);
    return network.length == candidate.length
        && new BigInteger(1, network).xor(new BigInteger(1, candidate)).bitLength()
            <= network.length * Byte.SIZE - prefixLength;
  }

  private static byte[] bytesOf(String address) {
    try {
      return InetAddress.ofLiteral(address).getAddress();
    } catch (IllegalArgumentException notAnAddress) {
      return new byte[0];
    }
  }

  @Override
  public String toString() {
    return host + "/" + prefixLength;
  }
}
