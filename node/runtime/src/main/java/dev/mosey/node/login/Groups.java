package dev.mosey.node.login;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks Unix group membership with {@code id}, which covers all of the machine's sources, such as
 * files and LDAP.
 */
final class Groups {
  private static final Logger LOG = LoggerFactory.getLogger(Groups.class);
  private static final long TIMEOUT_SECONDS = 5;

  private Groups() {}

  /** Returns true if the user belongs to the group. Returns false if the lookup fails. */
  static boolean hasMember(String group, String user) {
    try {
      Process process =
          new ProcessBuilder("id", "-Gnz", "--", user)
              .redirectError(ProcessBuilder.Redirect.DISCARD)
              .start();
      process.getOutputStream().close();
      String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      boolean hasExited = process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS);
      // If a group has no name, id prints its number and exits with 1. For an unknown user, it
      // prints nothing.
      return hasExited && List.of(output.split("\0")).contains(group);
    } catch (IOException e) {
      LOG.warn("event=groups-unknown user={} reason=\"{}\"", user, e.getMessage());
      return false;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }
}
