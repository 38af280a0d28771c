package dev.mosey.tools.follow;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;

/** Lets a polling command wait out an unreachable home, with one warning per outage. */
final class HomeOutage {
  private static final long RETRY_DELAY_MILLIS = 1_000;

  private final CommandContext context;
  private boolean hasWarned;

  HomeOutage(CommandContext context) {
    this.context = context;
  }

  /**
   * If the response says that the home is unreachable, pauses and returns true so that the caller
   * retries. Prints a warning at the start of an outage.
   *
   * @param beforeWarning runs before the warning is printed
   */
  boolean pauseIfUnreachable(Response response, Runnable beforeWarning) {
    if (!response.isHomeUnreachable()) {
      hasWarned = false;
      return false;
    }
    if (!hasWarned) {
      beforeWarning.run();
      context.printNote(response.failure().getMessage() + "; waiting and retrying");
      hasWarned = true;
    }
    pause();
    return true;
  }

  static void pause() {
    try {
      // sleeps because there is no notification when the home is reachable again
      Thread.sleep(RETRY_DELAY_MILLIS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw Failure.refused("interrupted", /* hint= */ null);
    }
  }
}
