package dev.mosey.node.gateway.auth;

import dev.mosey.node.route.ApiException;
import dev.mosey.policy.right.Principal;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * Authenticates HTTP requests. Health checks and metrics need no token. Other requests need the
 * cluster token or, in a multi-user cluster, a personal token. Requests with a foreign host name
 * (DNS rebinding) or origin are rejected even with a valid token.
 *
 * @param principalLookup maps a token to its principal, or to empty if the token is invalid
 * @param shared whether this is a multi-user cluster
 * @param allowedHosts the accepted hosts, without ports, in addition to the machine's own names
 * @param isAnonymousPath tests whether a path may be read without a token
 */
public record Authenticator(
    Function<String, Optional<Principal>> principalLookup,
    boolean shared,
    Set<String> allowedHosts,
    Predicate<String> isAnonymousPath) {

  /**
   * Returns the authenticated principal, or empty for an anonymous request to a public path.
   *
   * @param method the HTTP method
   * @param path the path without the query
   * @param authorization the {@code Authorization} header, or null
   * @param host the {@code Host} header, or null
   * @param origin the {@code Origin} header, or null
   * @throws ApiException 401 or 403 if the request is rejected
   */
  public Optional<Principal> authenticate(
      String method, String path, String authorization, String host, String origin) {
    if (host != null && !isOwnHost(withoutPort(host))) {
      throw new ApiException(
          403,
          "forbidden",
          "this node does not accept requests for host name '" + withoutPort(host) + "'",
          "use the node's IP address or host name, or add this name to the machine's line in its"
              + " /etc/hosts");
    }
    String originHost = origin == null ? null : origin.replaceFirst("^https?://", "");
    if (origin != null
        && !originHost.equalsIgnoreCase(host)
        && !allowedHosts.contains(withoutPort(originHost))) {
      throw new ApiException(
          403,
          "forbidden",
          "cross-origin requests are not allowed",
          "open the web page that this node serves");
    }
    Optional<Principal> principal = bearerToken(authorization).flatMap(principalLookup);
    if (principal.isPresent() || isPublic(method, path)) {
      return principal;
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
                + " add -H \"Authorization: Bearer $(moskey show --token)\"");
  }

  /** Accepts every IP address, because addresses change, and DNS rebinding needs a name. */
  private boolean isOwnHost(String host) {
    if (allowedHosts.contains(host)) {
      return true;
    }
    String name = host.toLowerCase(Locale.ROOT).replaceFirst("\\.$", "");
    return name.matches("\\d+(\\.\\d+){3}|[\\da-f]*:[\\da-f:.]+(%.+)?")
        || allowedHosts.stream().anyMatch(name::equalsIgnoreCase)
        || new MachineNames(Path.of("/")).contains(name);
  }

  private boolean isPublic(String method, String path) {
    return ("GET".equals(method) || "HEAD".equals(method)) && isAnonymousPath.test(path);
  }

  private static Optional<String> bearerToken(String authorization) {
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
