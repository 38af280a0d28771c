package dev.mosey.tools.slurm.job;

import dev.mosey.tools.caller.Caller;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Looks up numeric IDs and groups on this machine, because jobs record only a user name. */
public final class UserDirectory {
  private static final Pattern ID_OUTPUT =
      Pattern.compile("uid=(\\d+)\\(([^)]*)\\) gid=(\\d+)(?:\\(([^)]*)\\))?");

  private final Map<String, Entry> entries = new HashMap<>();

  /** A user and the primary group. All but the name are {@code N/A} for an unknown user. */
  public record Entry(String name, String uid, String group, String gid) {}

  public static String currentUser(Caller caller) {
    String user = caller.variable("USER");
    return user == null || user.isEmpty() ? System.getProperty("user.name") : user;
  }

  /** Returns the name of a user who is given by name or UID. */
  public String nameOf(String user) {
    return user.matches("\\d+") ? find(user).name() : user;
  }

  public Entry find(String user) {
    return entries.computeIfAbsent(user, UserDirectory::lookUp);
  }

  /** Runs id(1), which unlike /etc/passwd covers LDAP users. */
  private static Entry lookUp(String user) {
    Entry unknown = new Entry(user, "N/A", "N/A", "N/A");
    ProcessBuilder builder =
        new ProcessBuilder("id", "--", user).redirectError(ProcessBuilder.Redirect.DISCARD);
    builder.environment().put("LC_ALL", "C");
    try (BufferedReader output = builder.start().inputReader(StandardCharsets.UTF_8)) {
      Matcher ids = ID_OUTPUT.matcher(Objects.requireNonNullElse(output.readLine(), ""));
      return ids.lookingAt()
          ? new Entry(
              ids.group(2),
              ids.group(1),
              Objects.requireNonNullElse(ids.group(4), ids.group(3)),
              ids.group(3))
          : unknown;
    } catch (IOException e) {
      return unknown;
    }
  }
}
