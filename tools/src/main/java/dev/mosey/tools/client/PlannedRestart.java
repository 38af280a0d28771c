package dev.mosey.tools.client;

import dev.mosey.protocol.key.RunNote;
import dev.mosey.tools.caller.Caller;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** Recognizes that a daemon on this machine is being replaced, so that commands can wait for it. */
final class PlannedRestart {
  /** A successor that takes longer has lost its tasks with any setting, and is assumed to hang. */
  private static final Duration AGE_MAX = Duration.ofHours(1);

  private PlannedRestart() {}

  /**
   * True if the file announces a restart of a living process, and the caller has set no timeout.
   */
  static boolean isAwaited(Caller caller, Path file) {
    if (caller.variable("MOSEY_TIMEOUT") != null
        || System.currentTimeMillis() - file.toFile().lastModified() > AGE_MAX.toMillis()) {
      return false;
    }
    try {
      RunNote daemon = CallerKeys.parseRunNote(Files.readString(file));
      return daemon != null && daemon.alive();
    } catch (IOException restartIsOver) {
      return false;
    }
  }
}
