package dev.mosey.tools.queue;

import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * Implements the {@code mosq} subcommands that change jobs, such as cancel, hold, retry and signal.
 */
public final class JobControlCommands {
  static final Option YES = Option.flag("-y, --yes", "Do not ask for confirmation.");
  static final Option FAILED =
      Option.flag("--failed", "Retry only the array tasks that did not succeed.");

  static final Option RUNNING = Option.flag("--running", "Also kill and restart running tasks.");

  static final Option FOLLOWERS =
      Option.flag(
          "--followers", "Also retry jobs that were cancelled because they depended on these.");

  private static final String LIVE = "scope=cluster";
  private static final int PRIORITY_MOST = 1_000_000;
  private static final int SIGNAL_MOST = 64;
  private static final List<String> SIGNALS =
      List.of(
          "", "HUP", "INT", "QUIT", "ILL", "TRAP", "ABRT", "BUS", "FPE", "KILL", "USR1", "SEGV",
          "USR2", "PIPE", "ALRM", "TERM", "STKFLT", "CHLD", "CONT", "STOP", "TSTP", "TTIN", "TTOU",
          "URG", "XCPU", "XFSZ", "VTALRM", "PROF", "WINCH", "IO", "PWR", "SYS");

  private JobControlCommands() {}

  static int cancel(CommandContext run) {
    String first = run.in().operand();
    if (first.matches("-\\d+") || isDashedSignal(first)) {
      throw Failure.usage(
          "cancel does not take a signal: '" + first + "'",
          "omit the signal, or run 'mosq signal " + first.substring(1) + " ID'");
    }
    return each(run, run.in().operands(), "cancel", null, true, LIVE);
  }

  static int hold(CommandContext run) {
    return each(run, run.in().operands(), "hold", null, false, LIVE + "&state=waiting");
  }

  static int release(CommandContext run) {
    return each(run, run.in().operands(), "release", null, false, LIVE + "&state=held");
  }

  static int runNow(CommandContext run) {
    return each(run, run.in().operands(), "run", null, false, null);
  }

  static int advance(CommandContext run) {
    return each(run, run.in().operands(), "advance", null, false, LIVE + "&state=waiting");
  }

  static int retard(CommandContext run) {
    return each(run, run.in().operands(), "retard", null, false, LIVE + "&state=waiting");
  }

  static int retry(CommandContext run) {
    JsonValue.Members body = new JsonValue.Members().put("failed_only", run.in().has(FAILED));
    String all = LIVE + "&ended=true&state=failed,lost";
    if (run.in().has(RUNNING)) {
      body.put("running", true); // sent only when set, because older nodes lack this field
      all += ",running";
    }
    List<String> ids = JobIds.resolve(run, run.in().operands(), true, all);
    if (run.in().operands().contains("all")) {
      confirm(run, "retry all your jobs?");
    }
    if (run.in().has(FOLLOWERS)) {
      ids.addAll(CancelledDependents.of(run, ids));
      return to(run, ids, "retry", body);
    }
    int status = to(run, ids, "retry", body);
    if (run.mode().forPeople()) {
      CancelledDependents.say(run, ids);
    }
    return status;
  }

  static int changePriority(CommandContext run) {
    String typed = run.in().operand();
    long priority = -1;
    try {
      priority = Long.parseLong(typed);
    } catch (NumberFormatException notANumber) {
      // Reported below.
    }
    if (priority < 0 || priority > PRIORITY_MOST) {
      String error = "invalid priority '" + typed + "'";
      throw typed.matches("-?\\d+")
          ? Failure.usage(
              error + ": expected 0 to " + PRIORITY_MOST,
              "0 is the most urgent, and 50 is the default")
          : Failure.usage(error, "put the priority first: mosq priority 10 alpha.17");
    }
    JsonValue body = new JsonValue.Members().put("priority", priority);
    List<String> operands = run.in().operands();
    return each(run, operands.subList(1, operands.size()), "priority", body, false, LIVE);
  }

  static int signal(CommandContext run) {
    JsonValue body = new JsonValue.Members().put("signal", signalNumber(run.in().operand()));
    List<String> operands = run.in().operands();
    return each(
        run, operands.subList(1, operands.size()), "signal", body, false, LIVE + "&state=running");
  }

  /** Returns the signal's name, or its number if it has no name. */
  static String signalName(int number) {
    return number < SIGNALS.size() ? SIGNALS.get(number) : Integer.toString(number);
  }

  /** True for a signal name with a leading dash, such as {@code -KILL} or {@code -sigterm}. */
  static boolean isDashedSignal(String word) {
    return word.startsWith("-") && byName(word.substring(1)) > 0;
  }

  private static int byName(String word) {
    String name = word.toUpperCase(Locale.ROOT);
    return SIGNALS.indexOf(name.startsWith("SIG") ? name.substring(3) : name);
  }

  /** Parses a signal given as {@code TERM}, {@code SIGTERM}, {@code 15} or {@code -15}. */
  public static int signalNumber(String typed) {
    String word = typed.startsWith("-") ? typed.substring(1) : typed;
    if (byName(word) > 0) {
      return byName(word);
    }
    try {
      int number = Integer.parseInt(word);
      if (number >= 1 && number <= SIGNAL_MOST) {
        return number;
      }
    } catch (NumberFormatException notANumber) {
      // Reported below.
    }
    throw Failure.usage(
        "unknown signal '" + typed + "'", "put the signal first: mosq signal USR1 alpha.17");
  }

  private static int each(
      CommandContext run,
      List<String> typed,
      String verb,
      JsonValue body,
      boolean ranges,
      String all) {
    if (typed.contains("all")) {
      confirm(run, "apply '" + run.in().command().name() + "' to all your jobs?");
    }
    return to(run, JobIds.resolve(run, typed, ranges, all), verb, body);
  }

  private static int to(CommandContext run, List<String> ids, String verb, JsonValue body) {
    List<JsonValue> answers = new ArrayList<>();
    List<Failure> failures = new ArrayList<>();
    for (String id : ids) {
      Response answer = run.client().ask(Request.send("POST", "/jobs/" + id + "/" + verb, body));
      if (answer.ok()) {
        answers.add(answer.json());
        print(run, id, verb, answer.json());
      } else {
        failures.add(answer.failure());
      }
    }
    if (run.mode() == OutputFormat.JSON && ids.size() == 1) {
      if (!failures.isEmpty()) {
        throw failures.getFirst();
      }
      run.json(answers.getFirst());
      return 0;
    }
    return run.several(answers, failures);
  }

  private static void print(CommandContext run, String id, String verb, JsonValue answer) {
    switch (run.mode()) {
      case JSON -> {}
      case QUIET -> run.out().println(id);
      case TABLE, WIDE -> run.out().println(said(id, verb, answer));
    }
  }

  private static String said(String id, String verb, JsonValue answer) {
    String message = answer.text("message");
    if (message != null) {
      return message.startsWith(id) ? message : id + ": " + message;
    }
    String state = answer.text("state", "");
    if (verb.equals("cancel")) {
      return id + describeCancellation(state);
    }
    String priority = answer.text("priority");
    boolean waits = state.equals("waiting") || state.equals("held");
    return id + " " + state + (waits && priority != null ? ", priority " + priority : "");
  }

  private static String describeCancellation(String state) {
    return switch (state) {
      case "cancelled" -> " cancelled";
      case "done", "failed", "lost" -> " has finished (state: " + state + ")";
      case "unknown" ->
          " is being cancelled, but its host is unreachable; the task stops when the host"
              + " reconnects or its lease expires";
      default -> " is being cancelled: SIGTERM now, SIGKILL after the grace period";
    };
  }

  /** Asks for confirmation if stdin is a terminal, and throws unless the user answers yes. */
  static void confirm(CommandContext run, String question) {
    if (run.in().has(YES) || !run.caller().terminal().in()) {
      return;
    }
    run.caller().err().print(run.in().tool().name() + ": " + question + " [y/N] ");
    run.caller().err().flush();
    StringBuilder answer = new StringBuilder();
    try {
      for (int c = run.caller().in().read(); c >= 0 && c != '\n'; c = run.caller().in().read()) {
        answer.append((char) c);
      }
    } catch (IOException closed) {
      // Treat a missing answer as no.
    }
    String word = answer.toString().strip().toLowerCase(Locale.ROOT);
    if (!word.equals("y") && !word.equals("yes")) {
      throw Failure.refused("not confirmed; nothing was changed", null);
    }
  }
}
