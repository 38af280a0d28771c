package dev.mosey.tools.add;

import dev.mosey.tools.command.CommandContext;
import java.time.Duration;
import org.jspecify.annotations.NullMarked;

/**
 * Reports on a terminal how much of the installation one machine has received. It prints whole
 * lines, because a redrawn line would erase other machines' progress and password prompts.
 */
@NullMarked
final class CopyProgress {
  private static final Duration INTERVAL_MIN = Duration.ofSeconds(5);
  private static final int STEP_PERCENT_MIN = 10;

  private final CommandContext context;
  private final String host;
  private long reportedAtNanos = System.nanoTime();
  private long reportedPercent;

  CopyProgress(CommandContext context, String host) {
    this.context = context;
    this.host = host;
  }

  void start(long sizeMb) {
    print("copying Mosey (" + sizeMb + " MB)");
  }

  void update(long sentBytes, long totalBytes) {
    long percent = 100 * sentBytes / totalBytes;
    if (sentBytes == totalBytes) {
      print("copied 100%; waiting for its node");
    } else if (percent >= reportedPercent + STEP_PERCENT_MIN
        && System.nanoTime() - reportedAtNanos >= INTERVAL_MIN.toNanos()) {
      reportedPercent = percent;
      reportedAtNanos = System.nanoTime();
      print("copied " + percent + "%");
    }
  }

  private void print(String text) {
    if (context.caller().terminal().err() && context.format().isHumanReadable()) {
      context.printNote(host + ": " + text);
    }
  }
}
