package dev.mosey.node.host.command;

import dev.mosey.protocol.wire.Report.RefusalCode;

/** A status line from {@code mosd-live} or {@code mosd-view} about the command being run. */
sealed interface HelperStatus {
  /** The program is running and can be checkpointed. */
  record Running() implements HelperStatus {}

  /** The program is running but cannot be checkpointed on this node. */
  record NotMigratable(String reason) implements HelperStatus {}

  /** The program has been dumped and is about to exit. */
  record Saved() implements HelperStatus {}

  /** The program has been dumped, and stays stopped. */
  record Held() implements HelperStatus {}

  /** The program has been restored, and stays stopped. */
  record Staged() implements HelperStatus {}

  /** The program has been dumped and keeps running. */
  record Checkpointed() implements HelperStatus {}

  /** The program is paused, and the helper waits for all pending input to reach its stdin. */
  record AwaitingInput() implements HelperStatus {}

  /** The program is paused, and the helper asks whether other processes use its shared memory. */
  record AwaitingSegmentUsers(String question) implements HelperStatus {}

  /** The program is paused, and the helper asks whether its code permits the dump. */
  record AwaitingApproval(String serial, boolean hasProtectionKeys) implements HelperStatus {}

  /** A line about the copy of a direct migration, for {@link MemorySender}. */
  record Copy(String keyword, String arguments) implements HelperStatus {}

  /** The reply to the command {@code compare}. */
  record Changed(long changedBytes, long memoryBytes, long otherBytes) implements HelperStatus {}

  /** The partial image of the held program now has all of its memory. */
  record Completed() implements HelperStatus {}

  /** The reply to the command {@code echo}. */
  record Echo(long number) implements HelperStatus {}

  /** The dump failed, and the program keeps running. */
  record DumpFailed(String reason) implements HelperStatus {}

  /** The dump was refused because it would exceed its limit, and the program keeps running. */
  record Oversized(long bytes) implements HelperStatus {}

  /** The peak memory of a task that has taken a lane over. */
  record Peak(long bytes) implements HelperStatus {}

  /** The program could not be started or restored. */
  record NotStarted(RefusalCode code, String reason) implements HelperStatus {}

  static HelperStatus parse(String line) {
    int space = line.indexOf(' ');
    String keyword = space < 0 ? line : line.substring(0, space);
    String argument = space < 0 ? "" : line.substring(space + 1);
    return switch (keyword) {
      case "up" -> new Running();
      case "plain" -> new NotMigratable(argument);
      case "saved" -> new Saved();
      case "held" -> new Held();
      case "staged" -> new Staged();
      case "echo" -> new Echo(number(argument));
      case "peak" -> new Peak(number(argument));
      case "oversized" -> new Oversized(number(argument));
      case "copying", "copied", "uncopied" -> new Copy(keyword, argument);
      case "changed" -> {
        String[] sizes = (argument + "  ").split(" ", -1);
        yield new Changed(number(sizes[0]), number(sizes[1]), number(sizes[2]));
      }
      case "completed" -> new Completed();
      case "kept" -> new Checkpointed();
      case "input" -> new AwaitingInput();
      case "segments" -> new AwaitingSegmentUsers(argument);
      case "stopped" -> new AwaitingApproval(argument.split(" ", 2)[0], argument.endsWith(" keys"));
      case "unable" -> new DumpFailed(argument);
      case "refused" -> fromErrno(argument);
      case "directory" ->
          new NotStarted(
              RefusalCode.NO_DIRECTORY, "cannot enter the job's working directory: " + argument);
      case "files" ->
          new NotStarted(
              RefusalCode.NOT_ABLE, "cannot access the job's files on the home node: " + argument);
      case "snapshot" ->
          new NotStarted(
              RefusalCode.NOT_ABLE,
              "cannot mount the home's software: " + argument.strip().replace("\t", "; fix: "));
      case "stale" -> new NotStarted(RefusalCode.IMAGE_STALE, argument);
      case "lost" -> new NotStarted(RefusalCode.RESTORE_FAILED, argument);
      default -> new DumpFailed("unexpected reply from mosd-live: " + line);
    };
  }

  private static long number(String text) {
    return text.matches("\\d{1,18}") ? Long.parseLong(text) : 0;
  }

  /** Maps the errno of a failed exec to a refusal. */
  private static NotStarted fromErrno(String errno) {
    return switch (errno) {
      case "2", "20" -> new NotStarted(RefusalCode.NO_COMMAND, "No such file or directory");
      case "13" -> new NotStarted(RefusalCode.NOT_EXECUTABLE, "Permission denied");
      default ->
          new NotStarted(RefusalCode.NOT_EXECUTABLE, "cannot execute the command: errno " + errno);
    };
  }
}
