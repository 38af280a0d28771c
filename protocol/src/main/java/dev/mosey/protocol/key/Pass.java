package dev.mosey.protocol.key;

import java.time.Duration;

/**
 * The credentials that a node issues to a local user whom the kernel has identified on the login
 * socket.
 *
 * @param user the user name
 * @param administrator true if the user may manage other users' jobs
 * @param token a personal token, valid on every node
 * @param until the token's expiry time, in epoch seconds
 * @param node the issuing node's name
 * @param url the URL of that node's HTTP API
 */
public record Pass(
    String user, boolean administrator, String token, long until, String node, String url) {
  /** The default path of the login socket. */
  public static final String SOCKET = "/run/mosey/login";

  /** The maximum lifetime of a token. */
  public static final Duration LONGEST = Duration.ofDays(366);
}
