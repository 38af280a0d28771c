package dev.mosey.tools.queue;

import static dev.mosey.tools.job.JobNames.UNFINISHED_QUERY;

import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.JobIds;
import dev.mosey.tools.job.JobText;
import dev.mosey.tools.job.SignalNames;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.Function;

/** Implements the {@code mosq} subcommands that change jobs, such as cancel, hold and signal. */
final class JobControlCommands {
  static final Option YES = Option.flag("-y, --yes", "Do not ask for confirmation.");

  private static final int PRIORITY_MAX = 1_000_000;

  /** An operation that is posted to {@code /jobs/ID/ROUTE} for each job. */
  private enum Action {
    CANCEL("cancel", UNFINISHED_QUERY),
    HOLD("hold", UNFINISHED_QUERY + "&state=waiting"),
    RELEASE("release", UNFINISHED_QUERY + "&state=held"),
    RUN_NOW("run", /* allQuery= */ null),
    MOVE_TO_TOP("advance", UNFINISHED_QUERY + "&state=waiting"),
    MOVE_TO_BOTTOM("retard", UNFINISHED_QUERY + "&state=waiting"),
    CHANGE_PRIORITY("priority", UNFINISHED_QUERY),
    UPDATE("update", UNFINISHED_QUERY),
    SIGNAL("signal", UNFINISHED_QUERY + "&state=starting,running,moving");

    private final String route;

    /** The {@code /jobs} query that the operand {@code all} stands for, or null to reject it. */
    private final String allQuery;

    Action(String route, String allQuery) {
      this.route = route;
      this.allQuery = allQuery;
    }

    boolean acceptsTaskRanges() {
      return this == CANCEL || this == HOLD || this == RELEASE || this == SIGNAL;
    }
  }

  private JobControlCommands() {}

  static int cancel(CommandContext context) {
    String firstOperand = context.arguments().operand();
    if (firstOperand.matches("-\\d+") || SignalNames.isDashedSignal(firstOperand)) {
      throw Failure.usage(
          "cancel does not take a signal: '" + firstOperand + "'",
          "omit the signal, or run 'mosq signal " + firstOperand.substring(1) + " ID'");
    }
    return applyToOperands(context, Action.CANCEL);
  }

  static int hold(CommandContext context) {
    return applyToOperands(context, Action.HOLD);
  }

  static int release(CommandContext context) {
    return applyToOperands(context, Action.RELEASE);
  }

  static int runNow(CommandContext context) {
    return applyToOperands(context, Action.RUN_NOW);
  }

  static int moveToTop(CommandContext context) {
    return applyToOperands(context, Action.MOVE_TO_TOP);
  }

  static int moveToBottom(CommandContext context) {
    return applyToOperands(context, Action.MOVE_TO_BOTTOM);
  }

  static int changePriority(CommandContext context) {
    String argument = context.arguments().operand();
    long priority = -1;
    try {
      priority = Long.parseLong(argument);
    } catch (NumberFormatException e) {
      // Reported below.
    }
    if (priority < 0 || priority > PRIORITY_MAX) {
      String error = "invalid priority '" + argument + "'";
      throw argument.matches("-?\\d+")
          ? Failure.usage(
              error + ": expected 0 to " + PRIORITY_MAX,
              "0 is the most urgent, and 50 is the default")
          : Failure.usage(error, "put the priority first: mosq priority 10 alpha.17");
    }
    JsonValue body = new JsonValue.Members().put("priority", priority);
    List<String> operands = context.arguments().operands();
    return applyToOperands(
        context, Action.CHANGE_PRIORITY, operands.subList(1, operands.size()), body);
  }

  static int update(CommandContext context) {
    JsonValue changes = UpdateOptions.changes(context);
    if (changes.members().isEmpty()) {
      throw Failure.usage(
          "nothing to change", "add an option, e.g. mosq update alpha.17 --time-limit 2h");
    }
    return applyToOperands(context, Action.UPDATE, context.arguments().operands(), changes);
  }

  static int signal(CommandContext context) {
    JsonValue body =
        new JsonValue.Members()
            .put("signal", SignalNames.parseSignal(context.arguments().operand()));
    List<String> operands = context.arguments().operands();
    return applyToOperands(context, Action.SIGNAL, operands.subList(1, operands.size()), body);
  }

  private static int applyToOperands(CommandContext context, Action action) {
    return applyToOperands(context, action, context.arguments().operands(), /* body= */ null);
  }

  private static int applyToOperands(
      CommandContext context, Action action, List<String> operands, JsonValue body) {
    if (operands.contains("all")) {
      confirm(context, "apply '" + context.arguments().command().name() + "' to all your jobs?");
    }
    List<Failure> lookupFailures = new ArrayList<>();
    List<String> ids =
        JobIds.resolve(
            context,
            operands,
            action.acceptsTaskRanges(),
            (names, name) -> {
              List<JobText> jobs =
                  action.allQuery == null
                      ? names.matching(JobIds.requireName(name), UNFINISHED_QUERY)
                      : names.matching(name, action.allQuery);
              if (name == null || !jobs.isEmpty()) {
                names.missedJobs().ifPresent(lookupFailures::add);
              }
              return jobs;
            });
    return applyToJobs(context, ids, action.route, id -> body, lookupFailures);
  }

  /** Posts a request to {@code /jobs/ID/ACTION} for each job, and prints the results. */
  static int applyToJobs(
      CommandContext context,
      List<String> ids,
      String action,
      Function<String, JsonValue> bodyForId,
      List<Failure> lookupFailures) {
    List<JsonValue> responses = new ArrayList<>();
    List<Failure> failures = new ArrayList<>(lookupFailures);
    for (String id : ids) {
      Response response =
          context
              .client()
              .execute(Request.json("POST", "/jobs/" + id + "/" + action, bodyForId.apply(id)));
      if (response.isOk() && action.equals("retry") && wasCancelledAgain(response.json())) {
        failures.add(
            Failure.refused(
                id + " was cancelled again: " + response.json().text(JobKey.REASON),
                "retry the job that it depends on, with --dependents"));
      } else if (response.isOk()) {
        responses.add(response.json());
        printResult(context, id, action, response.json());
      } else {
        failures.add(JobIds.withNameHint(context, List.of(id), response.failure()));
      }
    }
    if (ids.isEmpty() && failures.isEmpty() && context.format().isHumanReadable()) {
      context.printNote("no matching jobs; nothing was changed");
    }
    if (context.format() == OutputFormat.JSON && ids.size() == 1 && lookupFailures.isEmpty()) {
      if (!failures.isEmpty()) {
        throw failures.getFirst();
      }
      context.printJson(responses.getFirst());
      return 0;
    }
    return context.reportResults(responses, failures);
  }

  private static boolean wasCancelledAgain(JsonValue job) {
    return job.number("changed") > 0
        && new JobText(job).isFinished()
        && Cause.DEPENDENCY_FAILED.word().equals(job.text(JobKey.CAUSE));
  }

  private static void printResult(
      CommandContext context, String id, String action, JsonValue response) {
    switch (context.format()) {
      case JSON -> {}
      case QUIET -> context.out().println(id);
      case TABLE, WIDE ->
          context.out().println(context.localizeTimes(describeResult(id, action, response)));
    }
    context.printWarning(response);
  }

  private static String describeResult(String id, String action, JsonValue response) {
    String message = response.text("message");
    if (message != null) {
      return message.startsWith(id) ? message : id + ": " + message;
    }
    String state = response.text("state", "");
    if (action.equals("cancel")) {
      return id + describeCancellation(state);
    }
    String priority = response.text("priority");
    boolean isPending = state.equals("waiting") || state.equals("held");
    return id + " " + state + (isPending && priority != null ? ", priority " + priority : "");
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
  static void confirm(CommandContext context, String question) {
    if (context.arguments().has(YES) || !context.caller().terminal().in()) {
      return;
    }
    context.caller().err().print(context.arguments().tool().name() + ": " + question + " [y/N] ");
    context.caller().err().flush();
    StringBuilder answer = new StringBuilder();
    try {
      for (int c = context.caller().in().read();
          c >= 0 && c != '\n';
          c = context.caller().in().read()) {
        answer.append((char) c);
      }
    } catch (IOException e) {
      // Treat a missing answer as no.
    }
    String normalizedAnswer = answer.toString().strip().toLowerCase(Locale.ROOT);
    if (!normalizedAnswer.equals("y") && !normalizedAnswer.equals("yes")) {
      throw Failure.refused("not confirmed; nothing was changed", /* hint= */ null);
    }
  }
}
