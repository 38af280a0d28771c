package dev.mosey.tools.caller;

/**
 * A signal by which the calling process dies instead of exiting. Shells, make and xargs treat that
 * differently from the status 128+N: for example, only then does Ctrl-C end a loop.
 *
 * @param isForGroup true if the whole process group gets the signal, because the terminal's raw
 *     mode kept the user's key from raising it
 */
public record FatalSignal(int number, boolean isForGroup) {
  private static final int STATUS_BASE = 128;

  /** Returns a signal for the calling process alone. */
  public static FatalSignal of(int number) {
    return new FatalSignal(number, /* isForGroup= */ false);
  }

  /** Returns the status that a shell reports. */
  public int status() {
    return STATUS_BASE + number;
  }
}
