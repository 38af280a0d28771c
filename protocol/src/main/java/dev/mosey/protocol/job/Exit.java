package dev.mosey.protocol.job;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.util.List;

/**
 * How a task's program ended. The node's {@code ExitClassifier} decides whether that counts as
 * success.
 *
 * @param code exit status from 0 to 255, or null if a signal killed the program
 * @param signal number of that signal, or null
 * @param why the text for {@code cause}, or null
 * @param endedWithIt how many child processes were still running and were killed; null if none
 * @param cause why Mosey terminated or failed the task; null if the program exited on its own
 * @param note what became of files in the task's private directories, or null
 */
@JsonInclude(JsonInclude.Include.NON_NULL)
public record Exit(
    Integer code, Integer signal, String why, Integer endedWithIt, Cause cause, String note) {
  /** The text for {@link Cause#OUT_OF_MEMORY}. Older homes recognize the cause by this text. */
  public static final String OUT_OF_MEMORY = "out of memory";

  /** The text for {@link Cause#NOT_SAVED}. Older homes recognize the cause by this text. */
  public static final String NOT_SAVED = "it was asked to save itself, and ended instead";

  /** The text that people see instead of {@link #NOT_SAVED}. */
  public static final String NOT_SAVED_DESCRIPTION =
      "exited during a checkpoint request without saving its state";

  /** Older homes treat an exit as a failure if it has any reason that does not start like this. */
  private static final String MISSING_PREFIX = "it left no ";

  private static final String MISSING_SEPARATOR = ", no ";

  /** Derives the cause from the text if an older version wrote no code. */
  public Exit {
    cause = Cause.resolve(cause, why);
  }

  /** Creates an exit without a note. */
  public Exit(Integer code, Integer signal, String why, Integer endedWithIt, Cause cause) {
    this(code, signal, why, endedWithIt, cause, /* note= */ null);
  }

  /** Creates an exit whose cause is derived from the text of an older version. */
  public Exit(Integer code, Integer signal, String why, Integer endedWithIt) {
    this(code, signal, why, endedWithIt, /* cause= */ null);
  }

  /** Creates an exit at which no child processes were killed. */
  public Exit(Integer code, Integer signal, String why) {
    this(code, signal, why, /* endedWithIt= */ null, /* cause= */ null);
  }

  /** Returns the exit of a program that exited with this status. */
  public static Exit code(int code) {
    return new Exit(code, /* signal= */ null, /* why= */ null);
  }

  /** Returns the exit of a program that this signal killed. */
  public static Exit signal(int signal) {
    return new Exit(/* code= */ null, signal, /* why= */ null);
  }

  /** Returns the exit of a task that has no exit status, because it never ran or was lost. */
  public static Exit withoutStatus(Reason reason) {
    return new Exit(/* code= */ null, /* signal= */ null, /* why= */ null).withReason(reason);
  }

  /** Returns a copy with this text. Prefer {@link #withReason}, which also sets the cause. */
  public Exit because(String reason) {
    return new Exit(code, signal, reason, endedWithIt).withNote(note);
  }

  /** Returns a copy with this reason, which may be null. */
  public Exit withReason(Reason reason) {
    return new Exit(code, signal, Reason.textOf(reason), endedWithIt, Reason.causeOf(reason), note);
  }

  /** Returns a copy with this note, which may be null. */
  public Exit withNote(String text) {
    return new Exit(code, signal, why, endedWithIt, cause, text);
  }

  /** Returns the cause and its text, or null if the program ended on its own. */
  public Reason reason() {
    return Reason.of(cause, why);
  }

  /** Like {@link #reason}, but rewords a text that is kept only for compatibility. */
  public Reason displayReason() {
    return cause == Cause.NOT_SAVED ? new Reason(cause, NOT_SAVED_DESCRIPTION) : reason();
  }

  /**
   * Returns a copy that names the {@code --out} patterns without a match, in the form that homes of
   * every version understand.
   */
  public Exit without(List<String> patterns) {
    String text = MISSING_PREFIX + String.join(MISSING_SEPARATOR, patterns);
    return patterns.isEmpty() ? this : withReason(new Reason(Cause.OUTPUT_MISSING, text));
  }

  /** Returns the patterns that {@link #without} recorded; empty once the text has been replaced. */
  public List<String> unmatchedPatterns() {
    return lacksFiles() && why.startsWith(MISSING_PREFIX)
        ? List.of(why.substring(MISSING_PREFIX.length()).split(MISSING_SEPARATOR, -1))
        : List.of();
  }

  /** Whether the only reason is that an {@code --out} pattern matched no file. */
  public boolean lacksFiles() {
    return cause == Cause.OUTPUT_MISSING;
  }

  /** Returns the note for a program that left this many child processes running. */
  public static String wereEndedWithIt(int processCount) {
    return processCount == 1
        ? "1 background process was killed when the task exited; use 'wait' to let it finish"
        : processCount
            + " background processes were killed when the task exited; use 'wait' to let them"
            + " finish";
  }

  /** Returns the status that a shell would report: the exit code, or 128 plus the signal. */
  public int shellStatus() {
    return code != null ? code : 128 + (signal == null ? 0 : signal);
  }
}
