package dev.mosey.tools.add;

import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.option.Failure;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/**
 * A machine as it is named for ssh. Neither part can be an option of ssh, or mean anything to a
 * shell through which the user's own settings may send it.
 *
 * @param user who logs in, or "" for whom ssh chooses
 * @param host name, address, or what the user's settings of ssh call it
 * @param port of its ssh, or 0 for the one that ssh chooses
 */
record SshDestination(String user, String host, int port) {
  private static final Pattern USER =
      Pattern.compile("[\\p{L}\\p{N}_.+@][\\p{L}\\p{N}_.+@\\\\-]*(?<!\\\\)");

  /**
   * As {@code [USER@]HOST[:PORT]}, also with {@code ssh://} before it.
   *
   * @throws Failure wrong usage
   */
  static SshDestination parse(String typed) {
    String text = typed.strip().replaceFirst("^ssh://([^/]+)/?$", "$1");
    int at = text.lastIndexOf('@');
    String user = text.substring(0, Math.max(at, 0));
    if (at >= 0 && !USER.matcher(user).matches()) {
      throw malformed(typed);
    }
    try {
      NodeAddress host = NodeAddress.parse(text.substring(at + 1), 0);
      return new SshDestination(user, host.host(), host.port());
    } catch (IllegalArgumentException noHost) {
      throw malformed(typed);
    }
  }

  private static Failure malformed(String typed) {
    return Failure.usage("invalid ssh destination '" + typed + "'", "write [USER@]HOST[:PORT]");
  }

  /** The words of ssh that lead there, behind its other options. */
  List<String> words() {
    List<String> words = new ArrayList<>();
    if (port > 0) {
      words.addAll(List.of("-p", Integer.toString(port)));
    }
    if (!user.isEmpty()) {
      words.addAll(List.of("-l", user));
    }
    words.addAll(List.of("--", host));
    return words;
  }

  /** What a person would type to log in there. */
  String command() {
    return "ssh " + (port > 0 ? "-p " + port + " " : "") + account();
  }

  /** Without the port. */
  String account() {
    return (user.isEmpty() ? "" : user + "@") + host;
  }
}
