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
  private static final long PATIENCE_SECONDS = 5;

  private Groups() {}

  /** Returns true if the user belongs to the group. Returns false if the lookup fails. */
  static boolean has(String group, String user) {
    try {
      Process id =
          new ProcessBuilder("id", "-Gnz", "--", user)
              .redirectError(ProcessBuilder.Redirect.DISCARD)
              .start();
      id.getOutputStream().close();
      String said = new String(id.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      boolean ended = id.waitFor(PATIENCE_SECONDS, TimeUnit.SECONDS);
      return ended && id.exitValue() == 0 && List.of(said.split("\0")).contains(group);
    } catch (IOException untold) {
      LOG.warn("event=groups-unknown user={} reason=\"{}\"", user, untold.getMessage());
      return false;
    } catch (InterruptedException ending) {
      Thread.currentThread().interrupt();
      return false;
    }
  }
}
