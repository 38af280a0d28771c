package dev.mosey.node.files.mount;

import dev.mosey.node.files.wire.AttemptKey;
import dev.mosey.policy.files.StableTrees;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * A process that runs one attempt after another, and shows the current one in its command line; see
 * {@code lane.c}. The mount learns of such an attempt only if it sends a request.
 */
@NullMarked
final class Lane {
  private static final String TITLE = "\0mosey-attempt=";

  final int warden;

  /** The stable trees, which are the same for all tasks of an array. */
  final StableTrees trees;

  /** The attempt whose barrier serves the current batch. */
  Attempt first;

  Lane(int warden, Attempt first) {

    this.warden = warden;
    this.first = first;
    this.trees = first.trust.trees;
  }

  /** Returns null if the process has exited, or is no lane. */
  static @Nullable AttemptKey currentAttempt(Procfs procfs, int pid) {
    String arguments = procfs.read("/proc/" + pid + "/cmdline");
    int start = arguments.indexOf(TITLE);
    int end = arguments.indexOf(0, start + 1);
    try {
      return start < 0 ? null : AttemptKey.parse(arguments.substring(start + TITLE.length(), end));
    } catch (IndexOutOfBoundsException | NumberFormatException _) {
      return null; // The lane was changing its title, so the request is not from a running task.
    }
  }
}
