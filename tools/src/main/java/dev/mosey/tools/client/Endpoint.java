package dev.mosey.tools.client;

import dev.mosey.protocol.option.Failure;

/**
 * The address of a node's HTTP API.
 *
 * @param secure true for HTTPS
 * @param host the host name or IP address
 * @param port the HTTP port
 * @param node the node name, or null if unknown
 */
public record Endpoint(boolean secure, String host, int port, String node) {
  private static final int PORT_DEFAULT = 7626;
  private static final int PORT_MAX = 65_535;

  /**
   * Parses {@code http://HOST:PORT}, {@code https://HOST:PORT} or {@code HOST[:PORT]}.
   *
   * @throws Failure a usage error if the address is invalid
   */
  public static Endpoint parse(String url, String node) {
    String authority = url;
    boolean secure = false;
    if (authority.startsWith("https://")) {
      secure = true;
      authority = authority.substring("https://".length());
    } else if (authority.startsWith("http://")) {
      authority = authority.substring("http://".length());
    }
    while (authority.endsWith("/")) {
      authority = authority.substring(0, authority.length() - 1);
    }
    int colon = authority.endsWith("]") ? -1 : authority.lastIndexOf(':');
    String host = colon < 0 ? authority : authority.substring(0, colon);
    if (host.startsWith("[") && host.endsWith("]")) {
      host = host.substring(1, host.length() - 1);
    }
    int port = colon < 0 ? PORT_DEFAULT : parsePort(authority.substring(colon + 1));
    boolean isInvalidHost =
        host.isEmpty() || host.chars().anyMatch(c -> c <= ' ' || "/?#@\\".indexOf(c) >= 0);
    if (isInvalidHost || port < 1 || port > PORT_MAX) {
      throw Failure.usage(
          "invalid node address '" + url + "'",
          "use a URL such as http://127.0.0.1:7626; 'mosixd status' lists your nodes");
    }
    return new Endpoint(secure, host, port, node);
  }

  private static int parsePort(String text) {
    try {
      return Integer.parseInt(text);
    } catch (NumberFormatException e) {
      return -1;
    }
  }

  /** Returns a copy without the optional node name, for comparing addresses. */
  Endpoint address() {
    return new Endpoint(secure, host, port, /* node= */ null);
  }

  /** Returns the value of the Host header. */
  String authority() {
    return (host.indexOf(':') >= 0 ? "[" + host + "]" : host) + ":" + port;
  }

  @Override
  public String toString() {
    return (secure ? "https://" : "http://") + authority();
  }
}
