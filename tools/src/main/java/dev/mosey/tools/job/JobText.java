package dev.mosey.tools.job;

import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.tools.json.ExitKey;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * Reads the fields of a job or task and formats them for display.
 *
 * @param json the job or task as returned by the API
 */
public record JobText(JsonValue json) {
  private static final int SIGNAL_STATUS_BASE = 128;

  public String id() {
    return json.text(JobKey.ID, "-");
  }

  public String state() {
    return json.text(JobKey.STATE, "unknown");
  }

  /**
   * Returns the state or, for an array with mixed states, counts such as {@code
   * running:4,failed:6}.
   */
  public String stateSummary() {
    long blocked = blockedCount();
    if (blocked > 0 && blocked == taskCount()) {
      return "blocked";
    }
    if (!isArray()) {
      return state();
    }
    List<String> states = new ArrayList<>();
    int activeStateCount = 0;
    for (Map.Entry<String, JsonValue> entry : json.get(JobKey.TASKS).members().entrySet()) {
      boolean isFailure = isFailureState(entry.getKey()) && !isFinished();
      long count =
          (long) entry.getValue().asNumber() - (entry.getKey().equals("running") ? blocked : 0);
      if (count > 0 && (isFailure || !isTerminalState(entry.getKey()))) {
        states.add(isFailure ? states.size() : activeStateCount++, entry.getKey() + ":" + count);
      }
    }
    if (blocked > 0) {
      states.add(activeStateCount, "blocked:" + blocked);
    }
    return states.size() < 2 && blocked == 0 ? state() : String.join(",", states);
  }

  public boolean isFinished() {
    return isTerminalState(state());
  }

  public static boolean isTerminalState(String state) {
    return switch (state) {
      case "done", "failed", "cancelled", "lost" -> true;
      default -> false;
    };
  }

  private static boolean isFailureState(String state) {
    return state.equals("failed") || state.equals("lost");
  }

  /** Returns the number of tasks that failed or were lost, also while an array is running. */
  public long failedTaskCount() {
    return isArray() ? count("failed") + count("lost") : isFailureState(state()) ? 1 : 0;
  }

  /** Returns the submission time, or the epoch if it is unknown. */
  public Instant submitted() {
    return Objects.requireNonNullElse(
        Units.parseInstant(json.text(JobKey.SUBMITTED)), Instant.EPOCH);
  }

  /** Returns the finish time, or {@link Instant#MAX} if the job has not finished. */
  public Instant ended() {
    Instant time = isFinished() ? Units.parseInstant(json.text(JobKey.ENDED)) : null;
    return time == null ? Instant.MAX : time;
  }

  /** True if the job, or one of its array tasks, is assigned to a host. */
  public boolean isOnHost() {
    return switch (state()) {
      case "running", "starting", "moving" -> true;
      case "frozen" -> json.has(JobKey.HOST);
      default -> isArray() && count("running") + count("starting") + count("moving") > 0;
    };
  }

  /** Returns the reason for a migration as tables show it. JSON keeps the released codes. */
  public static String migrationReason(JsonValue migration) {
    String code = migration.text("reason", "-");
    return code.equals("hand") ? "manual" : code;
  }

  public boolean isArray() {
    return json.has(JobKey.TASKS);
  }

  /** Returns the number of array tasks in a state. */
  public long count(String state) {
    double count = json.get(JobKey.TASKS).number(state);
    return Double.isNaN(count) ? 0 : (long) count;
  }

  /** Returns how many of the running tasks have exited and no longer use a slot. */
  public long completingCount() {
    return json.has(JobKey.COMPLETING) ? (long) json.number(JobKey.COMPLETING) : 0;
  }

  /** Returns how many of the running tasks wait for an absent home and use no slot. */
  public long blockedCount() {
    return Long.parseLong(json.get(JobKey.OPTIONS).text(JobOptions.BLOCKED_TASKS, "0"));
  }

  /** Returns the number of tasks, which is 1 unless the job is an array. */
  public long taskCount() {
    long total = 0;
    for (JsonValue count : json.get(JobKey.TASKS).members().values()) {
      total += (long) count.asNumber();
    }
    return isArray() ? total : 1;
  }

  /**
   * Formats an array's finished and total tasks like {@code 36/100}. Returns "1" for other jobs.
   */
  public String taskProgress() {
    if (!isArray()) {
      return "1";
    }
    return finishedTaskCount() + "/" + taskCount();
  }

  public long finishedTaskCount() {
    long finishedCount = 0;
    for (Map.Entry<String, JsonValue> entry : json.get(JobKey.TASKS).members().entrySet()) {
      finishedCount += isTerminalState(entry.getKey()) ? (long) entry.getValue().asNumber() : 0;
    }
    return finishedCount;
  }

  /** Returns the command, followed by a comment with the task's input if the command lacks it. */
  public String command() {
    String input = json.get(JobKey.OPTIONS).text(JobOptions.INPUT, "");
    String words = String.join(" ", json.texts(JobKey.COMMAND));
    return commandLine()
        + (Stream.of(input.replaceFirst("[.]{3}$", "").split(" ")).allMatch(words::contains)
            ? ""
            : " # " + Table.printable(input));
  }

  /** Returns the command on one line, quoted as for a shell. */
  public String commandLine() {
    List<String> argv = json.texts(JobKey.COMMAND);
    argv.replaceAll(JobText::quote);
    String line = String.join(" ", argv);
    String main = json.text(JobKey.CLASS_NAME);
    return Table.printable(main == null ? line : (main + " " + line).strip());
  }

  private static String quote(String argument) {
    boolean isPlain = !argument.isEmpty();
    for (int i = 0; isPlain && i < argument.length(); i++) {
      char c = argument.charAt(i);
      isPlain = Character.isLetterOrDigit(c) || "_@%+=:,./{}-".indexOf(c) >= 0;
    }
    if (isPlain) {
      return argument;
    }
    boolean prefersDoubleQuotes =
        argument.contains("'") && argument.chars().noneMatch(c -> "\"$`\\!".indexOf(c) >= 0);
    return prefersDoubleQuotes ? '"' + argument + '"' : "'" + argument.replace("'", "'\\''") + "'";
  }

  /** Returns the command, prefixed with the job name if there is one. */
  public String nameAndCommand() {
    String name = json.text(JobKey.NAME);
    if (name == null || name.isEmpty()) {
      return command();
    }
    return command().isEmpty() ? name : name + ": " + command();
  }

  /** Returns the indices of the task's GPUs, separated by commas, or null. */
  public String gpus() {
    return json.get(JobKey.OPTIONS).text(JobOptions.GPUS);
  }

  /** Formats the requested memory like {@code 200M}. */
  public String memory() {
    double megabytes = json.get(JobKey.RESOURCES).number("memory_mb");
    return Double.isNaN(megabytes) || megabytes == 0 ? "-" : Units.formatSize(megabytes);
  }

  /**
   * Describes the lease and how soon the job is requeued after a host failure; null without a
   * lease.
   */
  public String lease() {
    double seconds = json.number(JobKey.LEASE_SECONDS);
    double recoverySeconds = json.number(JobKey.RECOVERY_SECONDS);
    if (Double.isNaN(seconds)) {
      return null;
    }
    boolean hasShortLease =
        recoverySeconds < seconds
            && "running".equals(json.text(JobKey.STATE))
            && json.has(JobKey.CHECKPOINT)
            && json.get(JobKey.OPTIONS).has("checkpoint_lease_ms");
    return Units.formatDuration(seconds)
        + (Double.isNaN(recoverySeconds)
            ? ""
            : ": requeued within " + Units.formatDuration(recoverySeconds) + " if its host is lost")
        + (hasShortLease ? " (short lease)" : "");
  }

  /** Returns the seconds from the start until the exit, or until now if the job is unfinished. */
  public double runSeconds(Instant now) {
    if (json.has(JobKey.RUN_SECONDS)) {
      return json.number(JobKey.RUN_SECONDS); // unlike the timestamps, immune to clock changes
    }
    Instant endTime = Units.parseInstant(json.text(JobKey.ENDED));
    return Units.secondsSince(json.text(JobKey.STARTED), endTime == null ? now : endTime);
  }

  /** Estimates an array's remaining time from the rate at which its tasks have finished so far. */
  public String remainingTime(Instant now) {
    double elapsedSeconds = Units.secondsSince(json.text(JobKey.SUBMITTED), now);
    long finishedCount = finishedTaskCount();
    if (!isArray() || finishedCount == 0 || Double.isNaN(elapsedSeconds)) {
      return "-";
    }
    return "~"
        + Units.formatDuration(elapsedSeconds * (taskCount() - finishedCount) / finishedCount);
  }

  /** Formats the estimated time until the job starts, or returns null if unknown. */
  public String startsIn(Instant now) {
    double secondsSinceStart = Units.secondsSince(json.text(JobKey.STARTS), now);
    return Double.isNaN(secondsSinceStart)
        ? null
        : Units.formatDuration(Math.max(1, -secondsSinceStart));
  }

  /**
   * Describes the reported progress and any long gap in output. Returns null if there is neither.
   */
  public String progress() {
    String reportedProgress = json.text(JobKey.PROGRESS);
    double idleSeconds = json.number(JobKey.QUIET_SECONDS);
    if (Double.isNaN(idleSeconds)) {
      return reportedProgress;
    }
    long minutes = (long) (idleSeconds / 60);
    String idleText = "no output for " + (minutes < 120 ? minutes + " min" : minutes / 60 + " h");
    return reportedProgress == null ? idleText : reportedProgress + ", " + idleText;
  }

  /**
   * Returns the exit status as a shell would report it, or -1 if the program did not exit on its
   * own.
   */
  public int exitStatus() {
    JsonValue exit = json.get(JobKey.EXIT);
    if (exit.has(ExitKey.CODE)) {
      return (int) exit.number(ExitKey.CODE);
    }
    if (exit.has(ExitKey.SIGNAL) && !state().equals("cancelled")) {
      return SIGNAL_STATUS_BASE + (int) exit.number(ExitKey.SIGNAL);
    }
    return state().equals("done") ? 0 : -1;
  }

  /** Returns the progress of a migration that is copying the task's memory, or null. */
  public String migrationProgress() {
    return cause() == Cause.MIGRATING ? json.text(JobKey.REASON) : null;
  }

  /** Returns the cause of the job's state, or null. Older nodes send only the reason text. */
  public Cause cause() {
    String code = json.text(JobKey.CAUSE);
    return code != null
        ? Cause.of(code)
        : Cause.resolve(/* code= */ null, json.text(JobKey.REASON));
  }

  /**
   * Returns the one-line exit note, or null if there is none or it repeats {@link #describeExit}.
   */
  public String note() {
    String note = json.text(JobKey.NOTE);
    boolean repeatsExitReason =
        note != null && note.equals(json.get(JobKey.EXIT).text(ExitKey.WHY));
    return repeatsExitReason ? null : note;
  }

  /**
   * Formats the exit like {@code exit 2} or {@code signal 9 (time limit)}; null if there is none.
   */
  public String describeExit() {
    JsonValue exit = json.get(JobKey.EXIT);
    String status = null;
    if (exit.has(ExitKey.CODE)) {
      status = "exit " + exit.text(ExitKey.CODE);
    } else if (exit.has(ExitKey.SIGNAL)) {
      status = "signal " + exit.text(ExitKey.SIGNAL);
    }
    String reason = exitReason();
    if (status == null || reason == null) {
      return status == null ? reason : status;
    }
    return status + " (" + reason + ")";
  }

  /** Returns why Mosey terminated or failed the task, or null. */
  public String exitReason() {
    JsonValue exit = json.get(JobKey.EXIT);
    return Cause.NOT_SAVED.word().equals(exit.text(ExitKey.CAUSE))
        ? Exit.NOT_SAVED_DESCRIPTION
        : exit.text(ExitKey.WHY);
  }

  /** Returns all nodes of a task, separated by commas, or the default if it has none. */
  public static String hosts(JsonValue task, String defaultValue) {
    return task.get(JobKey.OPTIONS).text(JobOptions.HOSTS, task.text(JobKey.HOST, defaultValue));
  }
}
