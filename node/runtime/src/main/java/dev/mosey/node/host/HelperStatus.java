package dev.mosey.node.host;

import dev.mosey.protocol.wire.Report.RefusalCode;

/** A status line from {@code mosd-live} or {@code mosd-view} about the command being run. */
sealed interface HelperStatus {
  /** The program is running and can be checkpointed. */
  record Up() implements HelperStatus {}

  /** The program is running but cannot be checkpointed on this node. */
  record Plain(String why) implements HelperStatus {}

  /** The program has been dumped and is about to exit. */
  record Saved() implements HelperStatus {}

  /** The program has been dumped and keeps running. */
  record Kept() implements HelperStatus {}

  /** The program is paused, and the helper waits for all pending input to reach its stdin. */
  record Input() implements HelperStatus {}

  /** The dump failed, and the program keeps running. */
  record Unable(String why) implements HelperStatus {}

  /** The program could not be started or restored. */
  record NotStarted(RefusalCode code, String why) implements HelperStatus {}

  static HelperStatus of(String line) {
    int space = line.indexOf(' ');
    String word = space < 0 ? line : line.substring(0, space);
    String rest = space < 0 ? "" : line.substring(space + 1);
    return switch (word) {
      case "up" -> new Up();
      case "plain" -> new Plain(rest);
      case "saved" -> new Saved();
      case "kept" -> new Kept();
      case "input" -> new Input();
      case "unable" -> new Unable(rest);
      case "refused" -> refused(rest);
      case "directory" ->
          new NotStarted(
              RefusalCode.NO_DIRECTORY, "cannot enter the job's working directory: " + rest);
      case "files" ->
          new NotStarted(
              RefusalCode.NOT_ABLE, "cannot access the job's files on the home node: " + rest);
      case "stale" -> new NotStarted(RefusalCode.IMAGE_STALE, rest);
      case "lost" -> new NotStarted(RefusalCode.RESTORE_FAILED, rest);
      default -> new Unable("unexpected reply from mosd-live: " + line);
    };
  }

  /** Maps the errno of a failed exec to a refusal. */
  private static NotStarted refused(String number) {
    return switch (number) {
      case "2", "20" -> new NotStarted(RefusalCode.NO_COMMAND, "No such file or directory");
      case "13" -> new NotStarted(RefusalCode.NOT_EXECUTABLE, "Permission denied");
      default ->
          new NotStarted(RefusalCode.NOT_EXECUTABLE, "cannot execute the command: errno " + number);
    };
  }
}
