package dev.mosey.node.gateway;

import dev.mosey.policy.right.Principal;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/**
 * Who asks. Readers of health and metrics need no token; all else wants the cluster's, or in a
 * cluster that several people share one's own. A browser that was lured to a node by a foreign name
 * (DNS rebinding), or a foreign page, is refused whatever it knows.
 *
 * @param people who has this token; empty when nobody has
 * @param shared whether several people share the cluster
 * @param hosts the host names and addresses under which this node may be asked, without port
 */
record Authenticator(
    Function<String, Optional<Principal>> people, boolean shared, Set<String> hosts) {
  private static final Set<String> OPEN =
      Set.of("/ready", "/alive", "/health", "/metrics", "/cluster/members");

  /**
   * Says who asks, or why nobody may ask so; empty where it does not matter.
   *
   * @param method as in HTTP
   * @param path with no query
   * @param authorization the header, or null
   * @param host the header, or null
   * @param origin the header, or null
   * @throws ApiException 401 or 403
   */
  Optional<Principal> admit(
      String method, String path, String authorization, String host, String origin) {
    if (host != null && !hosts.contains(withoutPort(host))) {
      throw new ApiException(
          403,
          "forbidden",
          "this node does not accept requests for host name '" + withoutPort(host) + "'",
          "connect to the node by its IP address");
    }
    if (origin != null && !hosts.contains(withoutPort(origin.replaceFirst("^https?://", "")))) {
      throw new ApiException(
          403,
          "forbidden",
          "cross-origin requests are not allowed",
          "open the web page that this node serves");
    }
    Optional<Principal> who = token(authorization).flatMap(people);
    if (who.isPresent() || isOpen(method, path)) {
      return who;
    }
    throw shared
        ? new ApiException(
            401,
            "unauthorised",
            authorization == null
                ? "authentication required: no personal token was sent"
                : "invalid or expired token",
            "run 'moskey token' on a cluster node to get a token; tokens expire, and rotating the"
                + " cluster key revokes them")
        : new ApiException(
            401,
            "unauthorised",
            authorization == null
                ? "authentication required: no token was sent"
                : "authentication failed: wrong cluster key or token",
            "run 'moskey invite' on a cluster node for a command that installs the key; with curl,"
                + " send 'Authorization: Bearer $(moskey show --token)'");
  }

  private static boolean isOpen(String method, String path) {
    return ("GET".equals(method) || "HEAD".equals(method))
        && (OPEN.contains(path) || WebPage.isFor(path) || path.startsWith("/cluster/members/"));
  }

  private static Optional<String> token(String authorization) {
    return authorization != null && authorization.regionMatches(true, 0, "Bearer ", 0, 7)
        ? Optional.of(authorization.substring(7).trim())
        : Optional.empty();
  }

  private static String withoutPort(String host) {
    if (host.startsWith("[")) {
      int end = host.indexOf(']');
      return end < 0 ? host : host.substring(1, end);
    }
    int colon = host.indexOf(':');
    return colon < 0 ? host : host.substring(0, colon);
  }
}
