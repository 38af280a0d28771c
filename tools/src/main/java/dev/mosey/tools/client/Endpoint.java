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
  private static final int PORT_MOST = 65_535;

  /**
   * Parses {@code http://HOST:PORT}, {@code https://HOST:PORT} or {@code HOST[:PORT]}.
   *
   * @throws Failure a usage error if the address is invalid
   */
  public static Endpoint parse(String url, String node) {
    String rest = url;
    boolean secure = false;
    if (rest.startsWith("https://")) {
      secure = true;
      rest = rest.substring("https://".length());
    } else if (rest.startsWith("http://")) {
      rest = rest.substring("http://".length());
    }
    while (rest.endsWith("/")) {
      rest = rest.substring(0, rest.length() - 1);
    }
    int colon = rest.endsWith("]") ? -1 : rest.lastIndexOf(':');
    String host = colon < 0 ? rest : rest.substring(0, colon);
    if (host.startsWith("[") && host.endsWith("]")) {
      host = host.substring(1, host.length() - 1);
    }
    int port = colon < 0 ? PORT_DEFAULT : port(rest.substring(colon + 1));
    boolean odd =
        host.isEmpty() || host.chars().anyMatch(c -> c <= ' ' || "/?#@\\".indexOf(c) >= 0);
    if (odd || port < 1 || port > PORT_MOST) {
      throw Failure.usage(
          "invalid node address '" + url + "'",
          "use a URL such as http://127.0.0.1:7626; 'mosixd status' lists your nodes");
    }
    return new Endpoint(secure, host, port, node);
  }

  private static int port(String text) {
    try {
      return Integer.parseInt(text);
    } catch (NumberFormatException notANumber) {
      return -1;
    }
  }

  /** Returns a copy without the optional node name, for comparing addresses. */
  Endpoint address() {
    return new Endpoint(secure, host, port, null);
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
