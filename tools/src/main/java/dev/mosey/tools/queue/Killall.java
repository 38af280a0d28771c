package dev.mosey.tools.queue;

import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.JobFilter;
import dev.mosey.tools.job.JobText;
import dev.mosey.tools.job.SignalNames;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/**
 * Implements {@code moskillall}, which signals all of the caller's jobs. A terminating signal also
 * cancels pending tasks.
 */
public final class Killall {
  private static final int HUP = 1;
  private static final int TERM = 15;
  private static final int BAD_REQUEST = 400;

  /** HUP, INT, QUIT, ABRT, KILL and TERM, which also cancel pending tasks. */
  private static final Set<Integer> TERMINATING_SIGNALS = Set.of(HUP, 2, 3, 6, 9, TERM);

  private static final Option CLASS =
      Option.value(
          "-G, --class",
          "CLASS",
          "Select a MOSIX class: 0 and 1 match all your jobs, other classes match none.");

  private Killall() {}

  public static Command<CommandContext> command() {
    return CommandContext.command("moskillall", "Send a signal to all your jobs, on every node")
        .details(
            "Running tasks receive the signal. For HUP, INT, QUIT, ABRT, KILL and TERM, pending"
                + " tasks are cancelled first; other signals do not affect them.",
            "After INT, QUIT, ABRT, KILL or TERM, a task counts as cancelled whatever its exit"
                + " status, and is killed if it keeps running. To only send the signal, use 'mosq"
                + " signal'.",
            "In MOSIX, a process's class decided whether it could run in other clusters. Mosey"
                + " configures that per cluster with setcl, so -G exists only for compatibility.")
        .operands(
            Operand.maybe(
                "SIGNAL", Values.ANY, "The signal, e.g. -9, -KILL or -SIGKILL (default: -TERM)."))
        .options(JobFilter.JOB, CLASS, JobControlCommands.YES)
        .takesWithDash(SignalNames::isDashedSignal)
        .exits(
            "0:every matching job was signalled or cancelled",
            "1:no job matched, or a job could not be signalled or cancelled",
            "2:usage error",
            "3:no node is reachable")
        .examples("moskillall", "moskillall -9 -J nightly", "moskillall -USR1 -y")
        .does(Killall::run);
  }

  private static int run(CommandContext context) {
    List<String> operands = context.arguments().operands();
    if (!operands.isEmpty() && !operands.getFirst().startsWith("-")) {
      throw Failure.usage(
          "unexpected argument '" + operands.getFirst() + "'",
          "write a signal as 'moskillall -KILL' and a job as 'moskillall -J alpha.17'");
    }
    int signal = operands.isEmpty() ? TERM : parseSignal(operands.getFirst());
    Long mosixClass = context.arguments().number(CLASS, 0, Integer.MAX_VALUE);
    List<JobText> jobs = mosixClass == null || mosixClass <= 1 ? matchingJobs(context) : List.of();
    if (jobs.isEmpty()) {
      throw Failure.refused("you have no matching jobs", "run 'mosq ls' to list jobs");
    }
    String jobCountText = jobs.size() == 1 ? "1 job" : jobs.size() + " jobs";
    JobControlCommands.confirm(
        context, "send " + SignalNames.signalName(signal) + " to " + jobCountText + "?");
    return new SignalSender(context, signal).sendTo(jobs);
  }

  private static int parseSignal(String argument) {
    try {
      return SignalNames.parseSignal(argument);
    } catch (Failure failure) {
      throw Failure.usage(failure.getMessage(), "for example: moskillall -9 or moskillall -KILL");
    }
  }

  private static List<JobText> matchingJobs(CommandContext context) {
    JsonValue.Members page =
        Pages.fetchAll(context.client(), "/jobs?mine=true&scope=cluster", Long.MAX_VALUE);
    if (context.format() != OutputFormat.JSON) {
      context.printNotes(page);
    }
    return JobFilter.apply(context, page, Long.MAX_VALUE).get("items").items().stream()
        .map(JobText::new)
        .toList();
  }

  /** Sends one signal to a list of jobs and collects the results. */
  private static final class SignalSender {
    private final CommandContext context;
    private final int signal;
    private final List<JsonValue> responses = new ArrayList<>();
    private final List<Failure> failures = new ArrayList<>();

    SignalSender(CommandContext context, int signal) {
      this.context = context;
      this.signal = signal;
    }

    int sendTo(List<JobText> jobs) {
      // Cancel pending tasks first, or they would start in the slots that the signal frees.
      List<JobText> remainingJobs = new ArrayList<>();
      for (JobText job : jobs) {
        boolean isHomeReachable =
            !Cause.HOME_UNREACHABLE.word().equals(job.json().text(JobKey.CAUSE));
        JobText updatedJob =
            isHomeReachable && TERMINATING_SIGNALS.contains(signal) ? cancelPending(job) : job;
        if (updatedJob != null) {
          remainingJobs.add(updatedJob);
        }
      }
      remainingJobs.forEach(this::sendSignal);
      if (responses.isEmpty() && failures.isEmpty()) {
        throw Failure.refused("you have no running jobs", "run 'mosq ls' to list jobs");
      }
      return context.reportResults(responses, failures);
    }

    /**
     * Cancels the pending tasks. Returns the updated job, or null if it has finished or the request
     * failed.
     */
    private JobText cancelPending(JobText job) {
      JsonValue body = new JsonValue.Members().put("waiting_only", true);
      Response response = post(job, "cancel", body);
      if (!response.isOk()) {
        if (!response.failure().code().equals("ended")) {
          failures.add(response.failure());
        }
        return null;
      }
      JobText updatedJob = new JobText(response.json());
      if (!updatedJob.isFinished()) {
        return updatedJob;
      }
      reportSuccess(job, response.json(), "cancelled");
      return null;
    }

    private void sendSignal(JobText job) {
      Response response = postSignal(job);
      if (response.isOk()) {
        reportSuccess(job, response.json(), SignalNames.signalName(signal));
        return;
      }
      switch (response.failure().code()) {
        case "ended" -> {}
        case "not_running" -> {
          // The task was requeued or finished in the meantime.
          boolean isStillActive =
              TERMINATING_SIGNALS.contains(signal) && cancelPending(job) != null;
          if (isStillActive) {
            failures.add(response.failure());
          }
        }
        default -> failures.add(response.failure());
      }
    }

    /**
     * Also cancels the tasks, or a program that exits with 0 on the signal would have succeeded.
     */
    private Response postSignal(JobText job) {
      if (signal == TERM) {
        return post(job, "cancel", /* body= */ null);
      }
      // Many programs take HUP as a request to reload their configuration.
      if (signal != HUP && TERMINATING_SIGNALS.contains(signal)) {
        Response response =
            post(job, "signal", new JsonValue.Members().put("signal", signal).put("cancel", true));
        if (response.status() != BAD_REQUEST) {
          return response;
        }
        context.printNote("only signalling " + job.id() + ": its home is too old to cancel it too");
      }
      return post(job, "signal", new JsonValue.Members().put("signal", signal));
    }

    private Response post(JobText job, String action, JsonValue body) {
      return context
          .client()
          .execute(Request.json("POST", "/jobs/" + job.id() + "/" + action, body));
    }

    private void reportSuccess(JobText job, JsonValue response, String outcome) {
      responses.add(response);
      context.printWarning(response);
      switch (context.format()) {
        case JSON -> {}
        case QUIET -> context.out().println(job.id());
        case TABLE, WIDE -> context.out().println(job.id() + " " + outcome);
      }
    }
  }
}
