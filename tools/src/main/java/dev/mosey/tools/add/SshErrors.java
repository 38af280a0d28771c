package dev.mosey.tools.add;

import dev.mosey.protocol.option.Failure;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Translates ssh's login errors into one-line messages with hints. */
final class SshErrors {
  private static final Pattern CONNECT_ERROR =
      Pattern.compile("connect to host \\S+ port (\\d+): (.*)", Pattern.CASE_INSENSITIVE);

  private static final Pattern REMOVE_KEY_COMMAND = Pattern.compile("\\s*(ssh-keygen .*-R .*)");

  private SshErrors() {}

  /**
   * True if an interactive login could succeed, by entering a password or accepting an unknown host
   * key.
   */
  static boolean needsInteractiveLogin(List<String> diagnostics) {
    return !containsText(diagnostics, "HOST IDENTIFICATION HAS CHANGED")
        && (containsText(diagnostics, "Permission denied (")
            || containsText(diagnostics, "Host key verification failed"));
  }

  /**
   * Describes a failed login.
   *
   * @param diagnostics ssh's standard error and any output of the remote login
   * @param wasInteractive whether ssh was allowed to prompt for a password
   */
  static Failure toFailure(
      SshDestination destination, List<String> diagnostics, boolean wasInteractive) {
    if (containsText(diagnostics, "HOST IDENTIFICATION HAS CHANGED")) {
      String removeKeyCommand =
          diagnostics.stream()
              .map(REMOVE_KEY_COMMAND::matcher)
              .filter(Matcher::matches)
              .map(line -> line.group(1).replace("\"", "'").strip())
              .findFirst()
              .orElse("ssh-keygen -R '" + destination.host() + "'");
      return Failure.refused(
          "the ssh host key has changed",
          "another machine may be impersonating this host; if the host was reinstalled, run: "
              + removeKeyCommand);
    }
    if (containsText(diagnostics, "Host key verification failed")) {
      return Failure.refused(
          "the ssh host key is not in your known_hosts",
          "run '" + destination.command() + "' to verify and accept the key");
    }
    if (containsText(diagnostics, "Permission denied (")) {
      return wasInteractive
          ? Failure.refused(
              "ssh authentication failed", "check that '" + destination.command() + "' works")
          : Failure.refused(
              "ssh needs a password but has no terminal to prompt on",
              "run the command on a terminal, or install your key with 'ssh-copy-id "
                  + destination.account()
                  + "'");
    }
    if (containsText(diagnostics, "Could not resolve hostname")) {
      return Failure.refused("cannot resolve the host name", "check the spelling");
    }
    for (String line : diagnostics) {
      Matcher connectError = CONNECT_ERROR.matcher(line);
      if (connectError.find()) {
        return connectFailure(connectError.group(1), connectError.group(2).strip());
      }
    }
    String lastLine =
        diagnostics.isEmpty() ? "ssh printed no error message" : diagnostics.getLast();
    return Failure.refused(
        "cannot log in: " + lastLine.replaceFirst("^ssh: ", ""),
        "check that '" + destination.command() + "' works");
  }

  private static Failure connectFailure(String port, String reason) {
    String message = "cannot connect to ssh port " + port + ": " + reason;
    return Failure.refused(
        message,
        reason.equalsIgnoreCase("connection refused")
            ? "install or start openssh-server on that machine"
            : "check that the machine is on and that its firewall allows the port");
  }

  private static boolean containsText(List<String> diagnostics, String text) {
    return diagnostics.stream().anyMatch(line -> line.contains(text));
  }
}
