package dev.mosey.tools.slurm;

import dev.mosey.protocol.id.JobNumber;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.tools.job.JobText;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Units;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.temporal.ChronoUnit;
import java.time.zone.ZoneRules;
import java.util.List;
import java.util.Locale;

/**
 * One row of Slurm-style output: a job, an array task, or all pending tasks of an array.
 *
 * @param json the job or task as returned by the API; for pending tasks, their array
 * @param tasks the array indices, such as {@code 3} or {@code 4-9,12}; null if not an array
 * @param moseyState the name of the state in Mosey
 */
record SlurmJob(JsonValue json, String tasks, String moseyState) {
  /** Slurm's states by their short names. */
  enum State {
    PD("PENDING"),
    R("RUNNING"),
    S("SUSPENDED"),
    CG("COMPLETING"),
    CD("COMPLETED"),
    CA("CANCELLED"),
    F("FAILED"),
    TO("TIMEOUT"),
    OOM("OUT_OF_MEMORY"),
    NF("NODE_FAIL");

    private final String longName;

    State(String longName) {
      this.longName = longName;
    }

    String longName() {
      return longName;
    }

    boolean isTerminal() {
      return compareTo(CD) >= 0;
    }
  }

  State state() {
    return switch (moseyState) {
      case "waiting", "held" -> State.PD;
      case "frozen" -> State.S;
      case "done" -> State.CD;
      case "cancelled" -> State.CA;
      case "lost" -> State.NF;
      case "failed" -> failedState();
      // This includes "unknown": a task on an unreachable host is assumed to be running.
      default -> State.R;
    };
  }

  private State failedState() {
    Cause cause = new JobText(json).cause();
    if (cause == Cause.TIME_LIMIT) {
      return State.TO;
    }
    return cause == Cause.MEMORY_LIMIT || cause == Cause.OUT_OF_MEMORY ? State.OOM : State.F;
  }

  /** Returns the Slurm-style id, such as {@code 17384729102_3} or {@code 17384729102_[4-9]}. */
  String id() {
    String job = arrayNumber();
    return tasks == null
        ? job
        : job + "_" + (tasks.matches("\\d+") && !isPendingGroup() ? tasks : "[" + tasks + "]");
  }

  private boolean isPendingGroup() {
    return moseyState.equals("waiting") || moseyState.equals("held");
  }

  /** Returns the numeric id of the whole job or array. */
  String arrayNumber() {
    return Long.toString(JobNumber.of(ProcessId.parse(json.text("job")).jobId().process(-1)));
  }

  /** Returns the numeric id. A group of pending tasks uses the id of its array. */
  String number() {
    boolean isSingleTask = tasks != null && tasks.matches("\\d+") && !isPendingGroup();
    ProcessId job = ProcessId.parse(json.text("job"));
    return Long.toString(
        JobNumber.of(
            job.jobId().process(isSingleTask ? Integer.parseInt(tasks) : ProcessId.SINGLE)));
  }

  String name() {
    String name = json.text("name", "");
    List<String> command = json.texts("command");
    return !name.isEmpty() || command.isEmpty()
        ? name
        : command.getFirst().substring(command.getFirst().lastIndexOf('/') + 1);
  }

  /** Returns Slurm's reason code for a pending or failed job. */
  String reason() {
    return switch (state()) {
      case PD ->
          moseyState.equals("held")
              ? "JobHeldUser"
              : json.texts("after").isEmpty() ? "Resources" : "Dependency";
      case TO -> "TimeLimit";
      case F -> "NonZeroExitCode";
      case OOM -> "OutOfMemory";
      case NF -> "NodeDown";
      case R, S, CG, CD, CA -> "None";
    };
  }

  long elapsedSeconds() {
    double runSeconds = json.has("started") ? new JobText(json).runSeconds(Instant.now()) : 0;
    return Double.isNaN(runSeconds) ? 0 : (long) runSeconds;
  }

  /** Formats a duration as {@code [D-][H:]MM:SS}, or always with hours as sacct does. */
  static String formatDuration(long seconds, boolean alwaysShowHours) {
    long days = seconds / 86_400;
    long hours = seconds / 3600 % 24;
    String minutesAndSeconds =
        String.format(Locale.ROOT, "%02d:%02d", seconds / 60 % 60, seconds % 60);
    if (alwaysShowHours || days > 0) {
      return (days > 0 ? days + "-" : "")
          + String.format(Locale.ROOT, "%02d:", hours)
          + minutesAndSeconds;
    }
    return hours > 0 ? hours + ":" + minutesAndSeconds : minutesAndSeconds.replaceFirst("^0", "");
  }

  /**
   * Formats a timestamp field in the caller's time zone, or returns the placeholder if it is
   * missing.
   */
  String formatTime(String field, ZoneRules zone, String placeholder) {
    Instant instant = Units.parseInstant(json.text(field));
    return instant == null
        ? placeholder
        : LocalDateTime.ofInstant(instant, zone.getOffset(instant))
                .truncatedTo(ChronoUnit.SECONDS)
                .toString()
            + (instant.getEpochSecond() % 60 == 0 ? ":00" : "");
  }

  long cores() {
    double cores = json.get("resources").number("cores");
    return Double.isNaN(cores) ? 1 : Math.max(1, (long) Math.ceil(cores));
  }

  String memory() {
    double megabytes = json.get("resources").number("memory_mb");
    return Double.isNaN(megabytes) ? "0" : (long) megabytes + "M";
  }

  /** Formats the exit code and signal like {@code 1:0}. */
  String formatExit() {
    JsonValue exit = json.get("exit");
    return exit.text("code", "0") + ":" + exit.text("signal", "0");
  }

  String host() {
    return json.text("host", "");
  }
}
