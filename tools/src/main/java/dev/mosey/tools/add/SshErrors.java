package dev.mosey.tools.add;

import dev.mosey.protocol.option.Failure;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Translates ssh's login errors into one-line messages with hints. */
final class SshErrors {
  private static final Pattern NO_WAY =
      Pattern.compile("connect to host \\S+ port (\\d+): (.*)", Pattern.CASE_INSENSITIVE);

  private static final Pattern FORGET = Pattern.compile("\\s*(ssh-keygen .*-R .*)");

  private SshErrors() {}

  /**
   * True if an interactive login could succeed, by entering a password or accepting an unknown host
   * key.
   */
  static boolean wantsPerson(List<String> said) {
    return !has(said, "HOST IDENTIFICATION HAS CHANGED")
        && (has(said, "Permission denied (") || has(said, "Host key verification failed"));
  }

  /**
   * Describes a failed login.
   *
   * @param said ssh's standard error and any output of the remote login
   * @param asked whether ssh was allowed to prompt for a password
   */
  static Failure of(SshDestination to, List<String> said, boolean asked) {
    if (has(said, "HOST IDENTIFICATION HAS CHANGED")) {
      String forget =
          said.stream()
              .map(FORGET::matcher)
              .filter(Matcher::matches)
              .map(line -> line.group(1).replace("\"", "'").strip())
              .findFirst()
              .orElse("ssh-keygen -R '" + to.host() + "'");
      return Failure.refused(
          "the ssh host key has changed",
          "another machine may be impersonating this host; if the host was reinstalled, run: "
              + forget);
    }
    if (has(said, "Host key verification failed")) {
      return Failure.refused(
          "the ssh host key is not in your known_hosts",
          "run '" + to.command() + "' to verify and accept the key");
    }
    if (has(said, "Permission denied (")) {
      return asked
          ? Failure.refused("ssh authentication failed", "check that '" + to.command() + "' works")
          : Failure.refused(
              "ssh needs a password but has no terminal to prompt on",
              "run the command on a terminal, or install your key with 'ssh-copy-id "
                  + to.account()
                  + "'");
    }
    if (has(said, "Could not resolve hostname")) {
      return Failure.refused("cannot resolve the host name", "check the spelling");
    }
    for (String line : said) {
      Matcher noWay = NO_WAY.matcher(line);
      if (noWay.find()) {
        return noWay(noWay.group(1), noWay.group(2).strip());
      }
    }
    String last = said.isEmpty() ? "ssh printed no error message" : said.getLast();
    return Failure.refused(
        "cannot log in: " + last.replaceFirst("^ssh: ", ""),
        "check that '" + to.command() + "' works");
  }

  private static Failure noWay(String port, String why) {
    String what = "cannot connect to ssh port " + port + ": " + why;
    return Failure.refused(
        what,
        why.equalsIgnoreCase("connection refused")
            ? "install or start openssh-server on that machine"
            : "check that the machine is on and that its firewall allows the port");
  }

  private static boolean has(List<String> said, String words) {
    return said.stream().anyMatch(line -> line.contains(words));
  }
}
