package dev.mosey.tools.add;

import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.option.Failure;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/**
 * A validated ssh destination. Neither the user nor the host can be mistaken for an ssh option, or
 * be interpreted by a shell that the user's ssh configuration invokes.
 *
 * @param user the login name, or "" for ssh's default
 * @param host a host name, an address, or an alias from the ssh configuration
 * @param port the ssh port, or 0 for ssh's default
 */
record SshDestination(String user, String host, int port) {
  private static final Pattern USER =
      Pattern.compile("[\\p{L}\\p{N}_.+@][\\p{L}\\p{N}_.+@\\\\-]*(?<!\\\\)");

  /**
   * Parses {@code [USER@]HOST[:PORT]}, with an optional {@code ssh://} prefix.
   *
   * @throws Failure if the destination is malformed
   */
  static SshDestination parse(String input) {
    String text = input.strip().replaceFirst("^ssh://([^/]+)/?$", "$1");
    int atIndex = text.lastIndexOf('@');
    String user = text.substring(0, Math.max(atIndex, 0));
    if (atIndex >= 0 && !USER.matcher(user).matches()) {
      throw invalidDestination(input);
    }
    try {
      NodeAddress host = NodeAddress.parse(text.substring(atIndex + 1), 0);
      return new SshDestination(user, host.host(), host.port());
    } catch (IllegalArgumentException e) {
      throw invalidDestination(input);
    }
  }

  private static Failure invalidDestination(String input) {
    return Failure.usage("invalid ssh destination '" + input + "'", "write [USER@]HOST[:PORT]");
  }

  /** Returns the ssh arguments for this destination, which must follow all other options. */
  List<String> sshArguments() {
    List<String> arguments = new ArrayList<>();
    if (port > 0) {
      arguments.addAll(List.of("-p", Integer.toString(port)));
    }
    if (!user.isEmpty()) {
      arguments.addAll(List.of("-l", user));
    }
    arguments.addAll(List.of("--", host));
    return arguments;
  }

  /** Returns the command with which the user can log in manually. */
  String command() {
    return "ssh " + (port > 0 ? "-p " + port + " " : "") + account();
  }

  /** Returns {@code [USER@]HOST}, without the port. */
  String account() {
    return (user.isEmpty() ? "" : user + "@") + host;
  }
}
