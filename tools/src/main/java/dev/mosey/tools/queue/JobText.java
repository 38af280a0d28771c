package dev.mosey.tools.queue;

import dev.mosey.protocol.job.Cause;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Reads the fields of a job or task and formats them for display.
 *
 * @param json the job or task as returned by the API
 */
public record JobText(JsonValue json) {
  private static final int SIGNALLED = 128;

  public String id() {
    return json.text("id", "-");
  }

  public String state() {
    return json.text("state", "unknown");
  }

  /**
   * Returns the state or, for an array with mixed states, counts such as {@code running:4,held:6}.
   */
  public String states() {
    if (!isArray()) {
      return state();
    }
    List<String> states = new ArrayList<>();
    for (Map.Entry<String, JsonValue> each : json.get("tasks").members().entrySet()) {
      if (!isEnd(each.getKey())) {
        states.add(each.getKey() + ":" + (long) each.getValue().asNumber());
      }
    }
    return states.size() < 2 ? state() : String.join(",", states);
  }

  public boolean ended() {
    return isEnd(state());
  }

  public static boolean isEnd(String state) {
    return switch (state) {
      case "done", "failed", "cancelled", "lost" -> true;
      default -> false;
    };
  }

  /** True if the job, or one of its array tasks, is assigned to a host. */
  public boolean onHost() {
    return switch (state()) {
      case "running", "starting", "moving" -> true;
      case "frozen" -> json.has("host");
      default -> isArray() && count("running") + count("starting") + count("moving") > 0;
    };
  }

  /** Returns the reason for a migration as tables show it. JSON keeps the released codes. */
  public static String migrationReason(JsonValue migration) {
    String code = migration.text("reason", "-");
    return code.equals("hand") ? "manual" : code;
  }

  public boolean isArray() {
    return json.has("tasks");
  }

  /** Returns the number of array tasks in a state. */
  public long count(String state) {
    double count = json.get("tasks").number(state);
    return Double.isNaN(count) ? 0 : (long) count;
  }

  /** Returns the number of tasks, which is 1 unless the job is an array. */
  public long tasks() {
    long all = 0;
    for (JsonValue each : json.get("tasks").members().values()) {
      all += (long) each.asNumber();
    }
    return isArray() ? all : 1;
  }

  /**
   * Formats an array's finished and total tasks like {@code 36/100}. Returns "1" for other jobs.
   */
  public String tasksEnded() {
    if (!isArray()) {
      return "1";
    }
    return endedTasks() + "/" + tasks();
  }

  public long endedTasks() {
    long ended = 0;
    for (Map.Entry<String, JsonValue> each : json.get("tasks").members().entrySet()) {
      ended += isEnd(each.getKey()) ? (long) each.getValue().asNumber() : 0;
    }
    return ended;
  }

  /** Returns the command on one line. */
  public String command() {
    List<String> words = json.texts("command");
    String line = String.join(" ", words);
    String main = json.text("class_name");
    return Table.printable(main == null ? line : (main + " " + line).strip());
  }

  /** Returns the command, prefixed with the job name if there is one. */
  public String nameAndCommand() {
    String name = json.text("name");
    if (name == null || name.isEmpty()) {
      return command();
    }
    return command().isEmpty() ? name : name + ": " + command();
  }

  /** Formats the requested memory like {@code 200M}. */
  public String memory() {
    double megabytes = json.get("resources").number("memory_mb");
    return Double.isNaN(megabytes) || megabytes == 0 ? "-" : Units.size(megabytes);
  }

  /**
   * Describes the lease and how soon the job is requeued after a host failure; null without a
   * lease.
   */
  public String lease() {
    double seconds = json.number("lease_seconds");
    double again = json.number("recovery_seconds");
    if (Double.isNaN(seconds)) {
      return null;
    }
    return Units.elapsed(seconds)
        + (Double.isNaN(again)
            ? ""
            : ": requeued within " + Units.elapsed(again) + " if its host is lost");
  }

  /** Returns the seconds from the start until the exit, or until now if the job is unfinished. */
  public double ran(Instant now) {
    Instant ended = Units.instant(json.text("ended"));
    return Units.since(json.text("started"), ended == null ? now : ended);
  }

  /** Estimates an array's remaining time from the rate at which its tasks have finished so far. */
  public String left(Instant now) {
    double since = Units.since(json.text("submitted"), now);
    long ended = endedTasks();
    if (!isArray() || ended == 0 || Double.isNaN(since)) {
      return "-";
    }
    return "~" + Units.elapsed(since * (tasks() - ended) / ended);
  }

  /** Formats the estimated time until the job starts, or returns null if unknown. */
  public String startsIn(Instant now) {
    double since = Units.since(json.text("starts"), now);
    return Double.isNaN(since) ? null : Units.elapsed(Math.max(1, -since));
  }

  /**
   * Describes the reported progress and any long gap in output. Returns null if there is neither.
   */
  public String progress() {
    String said = json.text("progress");
    double quiet = json.number("quiet_seconds");
    if (Double.isNaN(quiet)) {
      return said;
    }
    long minutes = (long) (quiet / 60);
    String silent = "no output for " + (minutes < 120 ? minutes + " min" : minutes / 60 + " h");
    return said == null ? silent : said + ", " + silent;
  }

  /**
   * Returns the exit status as a shell would report it, or -1 if the program did not exit on its
   * own.
   */
  public int status() {
    JsonValue exit = json.get("exit");
    if (exit.has("code")) {
      return (int) exit.number("code");
    }
    if (exit.has("signal") && !state().equals("cancelled")) {
      return SIGNALLED + (int) exit.number("signal");
    }
    return state().equals("done") ? 0 : -1;
  }

  /** Returns the code for the job's state, or null. Older nodes send only the text. */
  public Cause cause() {
    String code = json.text("cause");
    return code != null ? Cause.of(code) : Cause.resolve(null, json.text("reason"));
  }

  /** Returns the one-line exit note, or null if there is none or it repeats {@link #exit}. */
  public String note() {
    String note = json.text("note");
    boolean said = note != null && note.equals(json.get("exit").text("why"));
    return said ? null : note;
  }

  /**
   * Formats the exit like {@code exit 2} or {@code signal 9 (time limit)}; null if there is none.
   */
  public String exit() {
    JsonValue exit = json.get("exit");
    String how = null;
    if (exit.has("code")) {
      how = "exit " + exit.text("code");
    } else if (exit.has("signal")) {
      how = "signal " + exit.text("signal");
    }
    String why = exit.text("why");
    if (how == null || why == null) {
      return how == null ? why : how;
    }
    return how + " (" + why + ")";
  }
}
