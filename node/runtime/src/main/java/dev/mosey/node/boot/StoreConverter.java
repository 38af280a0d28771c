package dev.mosey.node.boot;

import dev.mosey.node.config.NodeSettings;
import dev.mosey.node.config.SharedSettings;
import dev.mosey.node.store.StoreConversion;
import dev.mosey.node.store.disk.StoreException;
import java.io.PrintStream;
import java.security.SecureRandom;

/**
 * Implements {@code mosd --convert-store KIND}, which copies a stopped node's job records to the
 * other storage engine.
 */
final class StoreConverter {
  private StoreConverter() {}

  /**
   * Copies the records, prints their counts and returns the exit status.
   *
   * @throws DaemonException with a user-facing message
   */
  static int run(NodeSettings settings, String kind, PrintStream out) {
    boolean toDatabase = kind.equals(SharedSettings.POSTGRESQL);
    if (settings.sharing().url().isEmpty()) {
      throw new DaemonException(
          DaemonException.USAGE,
          "--convert-store needs mosd.store.postgresql.url, which is not set",
          "set it in the configuration file (see --config)");
    }
    try {
      StoreConversion.run(
              settings.data(),
              settings.name(),
              Daemon.storeSettings(settings),
              settings.sharing(),
              toDatabase,
              new SecureRandom())
          .forEach((category, totals) ->
              out.printf("%-10s %8d, %d bytes%n", category, totals.count(), totals.bytes()));
    } catch (StoreException e) {
      throw new DaemonException(DaemonException.REFUSED, e.getMessage(), e.hint());
    }
    out.println(
        "the job records of "
            + settings.name()
            + " were copied; now set mosd.store.kind = "
            + kind);
    return 0;
  }
}
