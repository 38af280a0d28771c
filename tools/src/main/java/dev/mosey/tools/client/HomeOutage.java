package dev.mosey.tools.client;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.CommandContext;

/** Lets a polling command wait out an unreachable home, with one warning per outage. */
public final class HomeOutage {
  private static final long PAUSE_MILLIS = 1_000;

  private final CommandContext run;
  private boolean said;

  public HomeOutage(CommandContext run) {
    this.run = run;
  }

  /**
   * If the response says that the home is unreachable, pauses and returns true so that the caller
   * retries. Prints a warning at the start of an outage.
   *
   * @param before runs before the warning is printed
   */
  public boolean goesOn(Response answer, Runnable before) {
    if (!answer.isAway()) {
      said = false;
      return false;
    }
    if (!said) {
      before.run();
      run.note(answer.failure().getMessage() + "; waiting and retrying");
      said = true;
    }
    try {
      // sleeps because there is no notification when the home is reachable again
      Thread.sleep(PAUSE_MILLIS);
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
      throw Failure.refused("interrupted", null);
    }
    return true;
  }
}
