package dev.mosey.protocol.id;

import java.net.Inet4Address;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.util.regex.Pattern;

/**
 * The address at which other nodes reach a node. The text form is {@code HOST:PORT}. IPv6 addresses
 * are bracketed and shortened, so equal addresses have equal text.
 *
 * @param host a host name or IP address, without brackets
 * @param port the cluster port
 */
public record NodeAddress(String host, int port) {
  /** The default cluster port. */
  public static final int PORT_USUAL = 17_355;

  /** The value of {@code mosd.host} with which a node selects its own address. */
  public static final String AUTO = "auto";

  private static final Pattern LOOPBACK_PATTERN =
      Pattern.compile("(?i)(ip6-)?localhost(\\..*)?|127\\..*|::1");

  private static final int PORT_MAX = 65_535;
  private static final Pattern HOST_NAME_PATTERN =
      Pattern.compile("[A-Za-z0-9_]([A-Za-z0-9_.-]*[A-Za-z0-9_.])?");
  private static final Pattern IPV4_PATTERN = Pattern.compile("[0-9]+(\\.[0-9]+){3}");
  private static final Pattern NUMERIC_PATTERN = Pattern.compile("[0-9.]+");

  /**
   * Parses {@code HOST:PORT}, or an IP address or qualified host name with the default port.
   * Rejects a single word, which is probably a mistake.
   *
   * @throws IllegalArgumentException with a user-facing message
   */
  public static NodeAddress parse(String text) {
    if (text.indexOf(':') < 0 && text.indexOf('.') < 0) {
      throw malformed(text);
    }
    return parse(text, PORT_USUAL);
  }

  /** Returns an example for error hints, in IPv6 form if the text looks like an IPv6 address. */
  public static String example(String text) {
    return text.indexOf(':') == text.lastIndexOf(':')
        ? "like 10.0.0.5:17355"
        : "like [fd00::5]:17355";
  }

  /**
   * Parses {@code HOST:PORT} or {@code HOST}.
   *
   * @param defaultPort the port to use if the text has none
   * @throws IllegalArgumentException with a user-facing message
   */
  public static NodeAddress parse(String text, int defaultPort) {
    String stripped = text.strip();
    int colon = stripped.lastIndexOf(':');
    boolean isBareIpv6 = colon != stripped.indexOf(':') && !stripped.startsWith("[");
    if (isBareIpv6 || colon < 0 || stripped.endsWith("]")) {
      return new NodeAddress(parseHost(text, stripped), defaultPort);
    }
    String port = stripped.substring(colon + 1);
    if (!port.matches("[0-9]{1,5}")
        || Integer.parseInt(port) < 1
        || Integer.parseInt(port) > PORT_MAX) {
      throw malformed(text);
    }
    return new NodeAddress(parseHost(text, stripped.substring(0, colon)), Integer.parseInt(port));
  }

  private static String parseHost(String text, String host) {
    boolean hasBrackets = host.startsWith("[") && host.endsWith("]");
    String literal = hasBrackets ? host.substring(1, host.length() - 1) : host;
    try {
      if (hasBrackets || literal.indexOf(':') >= 0) {
        InetAddress address = Inet6Address.ofLiteral(literal);
        boolean isIpv4Mapped = address instanceof Inet4Address;
        return isIpv4Mapped ? address.getHostAddress() : formatIpv6(address.getAddress(), literal);
      }
      if (NUMERIC_PATTERN.matcher(literal).matches()) {
        if (IPV4_PATTERN.matcher(literal).matches()) {
          return Inet4Address.ofLiteral(literal).getHostAddress();
        }
      } else if (HOST_NAME_PATTERN.matcher(literal).matches()) {
        return literal;
      }
    } catch (IllegalArgumentException ignored) {
      // Reported as a malformed address below.
    }
    throw malformed(text);
  }

  private static IllegalArgumentException malformed(String text) {
    return new IllegalArgumentException("invalid address '" + text + "': expected HOST:PORT");
  }

  /**
   * Normalizes a host: shortens an IPv6 address and removes its brackets. Returns invalid input
   * unchanged.
   */
  public static String hostOf(String host) {
    try {
      return parseHost("", host.strip());
    } catch (IllegalArgumentException e) {
      return host;
    }
  }

  /** True if the name or address explicitly denotes the loopback interface. */
  public static boolean isLoopback(String host) {
    return LOOPBACK_PATTERN.matcher(hostOf(host)).matches();
  }

  /** True if this value of {@code mosd.host} is {@link #AUTO} or a {@link Subnet}. */
  public static boolean isAutomatic(String host) {
    return host.equals(AUTO) || host.contains("/");
  }

  /** Puts an IPv6 address in brackets, for use before a port or in a URL. */
  public static String bracketed(String host) {
    return host.indexOf(':') >= 0 && !host.startsWith("[") ? "[" + host + "]" : host;
  }

  /** Formats an IPv6 address according to RFC 5952, omitting the first longest run of zeros. */
  private static String formatIpv6(byte[] address, String literal) {
    int[] groups = new int[address.length / 2];
    for (int i = 0; i < groups.length; i++) {
      groups[i] = (address[2 * i] & 0xff) << 8 | address[2 * i + 1] & 0xff;
    }
    int zeroRunStart = 0;
    int zeroRunLength = 1;
    for (int i = 0; i < groups.length; i++) {
      int end = i;
      while (end < groups.length && groups[end] == 0) {
        end++;
      }
      if (end - i > zeroRunLength) {
        zeroRunStart = i;
        zeroRunLength = end - i;
      }
    }
    StringBuilder text = new StringBuilder();
    for (int i = 0; i < groups.length; i++) {
      if (zeroRunLength > 1 && i == zeroRunStart) {
        text.append("::");
        i += zeroRunLength - 1;
      } else {
        boolean omitColon = text.isEmpty() || text.charAt(text.length() - 1) == ':';
        text.append(omitColon ? "" : ":").append(Integer.toHexString(groups[i]));
      }
    }
    // Java appends a scope id to every address, but only link-local addresses need one.
    boolean isLinkLocal = (groups[0] & 0xffc0) == 0xfe80;
    int scope = literal.indexOf('%');
    return isLinkLocal && scope >= 0 ? text + literal.substring(scope) : text.toString();
  }

  @Override
  public String toString() {
    return bracketed(host) + ":" + port;
  }
}
