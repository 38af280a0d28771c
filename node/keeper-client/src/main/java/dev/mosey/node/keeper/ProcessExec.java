package dev.mosey.node.keeper;

import dev.mosey.linux.SystemCalls;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Replaces the daemon with another program through {@code execv}. The process keeps its PID,
 * parent, standard streams and children, including the keeper.
 */
public final class ProcessExec {
  private static final int FIRST_NONSTANDARD_FD = 3;

  private ProcessExec() {}

  /**
   * Executes the command, closing all descriptors except the standard streams and the keeper's
   * pipes.
   *
   * @param command the executable's path and its arguments
   * @param keeperState the detached keeper, or null
   * @throws IllegalStateException if the exec fails
   */
  public static void exec(List<String> command, DetachedKeeper keeperState) {
    int nextFd = FIRST_NONSTANDARD_FD;
    int[] inheritedFds =
        keeperState == null
            ? new int[0]
            : IntStream.of(
                    keeperState.toKeeper(), keeperState.fromKeeper(), keeperState.complaints())
                .sorted()
                .toArray();
    for (int fd : inheritedFds) {
      SystemCalls.setCloseOnExec(nextFd, fd - 1);
      nextFd = fd + 1;
    }
    SystemCalls.setCloseOnExec(nextFd, Integer.MAX_VALUE);
    SystemCalls.execute(command);
    throw new IllegalStateException("cannot exec " + command.getFirst() + " to replace the daemon");
  }
}
