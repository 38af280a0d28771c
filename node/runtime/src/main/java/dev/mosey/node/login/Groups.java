package dev.mosey.node.login;

import dev.mosey.node.user.Launcher;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks Unix group membership with {@code id}, which covers all of the machine's sources, such as
 * files and LDAP.
 */
final class Groups {
  private static final Logger LOG = LoggerFactory.getLogger(Groups.class);
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private Groups() {}

  /** Returns true if the user belongs to the group. Returns false if the lookup fails. */
  static boolean hasMember(String group, String user) {
    try {
      Launcher.Result result = Launcher.inheriting(List.of("id", "-Gnz", "--", user)).run(TIMEOUT);
      if (result.hasTimedOut()) {
        throw new IOException("the lookup timed out");
      }
      // If a group has no name, id prints its number and exits with 1. For an unknown user, it
      // prints nothing.
      return List.of(result.text().split("\0")).contains(group);
    } catch (IOException e) {
      LOG.warn("event=groups-unknown user={} reason=\"{}\"", user, e.getMessage());
      return false;
    }
  }
}
