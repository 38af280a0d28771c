package dev.mosey.node.keeper;

import java.util.List;
import java.util.stream.IntStream;

/**
 * Replaces the daemon with another program through {@code execv}. The process keeps its PID,
 * parent, standard streams and children, including the keeper.
 */
public final class ProcessExec {
  private static final int FIRST_AFTER_STANDARD = 3;

  private ProcessExec() {}

  /**
   * Executes the command, closing all descriptors except the standard streams and the keeper's
   * pipes.
   *
   * @param command the executable's path and its arguments
   * @param handed the keeper's handover state, or null
   * @throws IllegalStateException if the exec fails
   */
  public static void by(List<String> command, KeeperHandoverState handed) {
    int next = FIRST_AFTER_STANDARD;
    int[] kept =
        handed == null
            ? new int[0]
            : IntStream.of(handed.toKeeper(), handed.fromKeeper(), handed.complaints())
                .sorted()
                .toArray();
    for (int each : kept) {
      SystemCalls.closeOnReplacement(next, each - 1);
      next = each + 1;
    }
    SystemCalls.closeOnReplacement(next, Integer.MAX_VALUE);
    SystemCalls.execute(command);
    throw new IllegalStateException("cannot exec " + command.getFirst() + " to replace the daemon");
  }
}
