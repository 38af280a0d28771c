package dev.mosey.tools.queue;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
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
  private static final int TERM = 15;

  /** HUP, INT, QUIT, ABRT, KILL and TERM, which also cancel pending tasks. */
  private static final Set<Integer> ENDING = Set.of(1, 2, 3, 6, 9, TERM);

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
            "A task killed by the signal is retried if it was submitted with --retries. Use 'mosq"
                + " cancel' to stop it permanently.",
            "In MOSIX, a process's class decided whether it could run in other clusters. Mosey"
                + " configures that per cluster with setcl, so -G exists only for compatibility.")
        .operands(
            Operand.maybe(
                "SIGNAL", Values.ANY, "The signal, e.g. -9, -KILL or -SIGKILL (default: -TERM)."))
        .options(JobGroup.JOB, CLASS, JobControlCommands.YES)
        .takesWithDash(JobControlCommands::isDashedSignal)
        .exits(
            "0:every matching job was signalled or cancelled",
            "1:no job matched, or a job could not be signalled or cancelled",
            "2:usage error",
            "3:no node is reachable")
        .examples("moskillall", "moskillall -9 -J nightly", "moskillall -USR1 -y")
        .does(Killall::run);
  }

  private static int run(CommandContext run) {
    List<String> typed = run.in().operands();
    if (!typed.isEmpty() && !typed.getFirst().startsWith("-")) {
      throw Failure.usage(
          "unexpected argument '" + typed.getFirst() + "'",
          "write a signal as 'moskillall -KILL' and a job as 'moskillall -J alpha.17'");
    }
    int signal = typed.isEmpty() ? TERM : signal(typed.getFirst());
    Long clazz = run.in().number(CLASS, 0, Integer.MAX_VALUE);
    List<JobText> jobs = clazz == null || clazz <= 1 ? jobs(run) : List.of();
    if (jobs.isEmpty()) {
      throw Failure.refused("you have no matching jobs", "run 'mosq ls' to list jobs");
    }
    String number = jobs.size() == 1 ? "1 job" : jobs.size() + " jobs";
    JobControlCommands.confirm(
        run, "send " + JobControlCommands.signalName(signal) + " to " + number + "?");
    return new Sending(run, signal).to(jobs);
  }

  private static int signal(String word) {
    try {
      return JobControlCommands.signalNumber(word);
    } catch (Failure failure) {
      throw Failure.usage(failure.getMessage(), "for example: moskillall -9 or moskillall -KILL");
    }
  }

  private static List<JobText> jobs(CommandContext run) {
    JsonValue.Members page =
        Pages.all(run.client(), "/jobs?mine=true&scope=cluster", Long.MAX_VALUE);
    if (run.mode() != OutputFormat.JSON) {
      run.notes(page);
    }
    return JobGroup.only(run, page, Long.MAX_VALUE).get("items").items().stream()
        .map(JobText::new)
        .toList();
  }

  /** Sends one signal to a list of jobs and collects the results. */
  private static final class Sending {
    private final CommandContext run;
    private final int signal;
    private final List<JsonValue> answers = new ArrayList<>();
    private final List<Failure> failures = new ArrayList<>();

    Sending(CommandContext run, int signal) {
      this.run = run;
      this.signal = signal;
    }

    int to(List<JobText> jobs) {
      // Cancel pending tasks first, or they would start in the slots that the signal frees.
      List<JobText> left = new ArrayList<>();
      for (JobText job : jobs) {
        JobText now = ENDING.contains(signal) ? cancelWaiting(job) : job;
        if (now != null) {
          left.add(now);
        }
      }
      left.forEach(this::signal);
      if (answers.isEmpty() && failures.isEmpty()) {
        throw Failure.refused("you have no running jobs", "run 'mosq ls' to list jobs");
      }
      return run.several(answers, failures);
    }

    /**
     * Cancels the pending tasks. Returns the updated job, or null if it has finished or the request
     * failed.
     */
    private JobText cancelWaiting(JobText job) {
      JsonValue waiting = new JsonValue.Members().put("waiting_only", true);
      Response answer = ask(job, "cancel", waiting);
      if (!answer.ok()) {
        if (!answer.failure().code().equals("ended")) {
          failures.add(answer.failure());
        }
        return null;
      }
      JobText now = new JobText(answer.json());
      if (!now.ended()) {
        return now;
      }
      say(job, answer.json(), "cancelled");
      return null;
    }

    private void signal(JobText job) {
      Response answer = ask(job, "signal", new JsonValue.Members().put("signal", signal));
      if (answer.ok()) {
        say(job, answer.json(), JobControlCommands.signalName(signal));
        return;
      }
      switch (answer.failure().code()) {
        case "ended" -> {}
        case "not_running" -> {
          // The task was requeued or finished in the meantime.
          boolean stays = ENDING.contains(signal) && cancelWaiting(job) != null;
          if (stays) {
            failures.add(answer.failure());
          }
        }
        default -> failures.add(answer.failure());
      }
    }

    private Response ask(JobText job, String verb, JsonValue body) {
      return run.client().ask(Request.send("POST", "/jobs/" + job.id() + "/" + verb, body));
    }

    private void say(JobText job, JsonValue answer, String what) {
      answers.add(answer);
      switch (run.mode()) {
        case JSON -> {}
        case QUIET -> run.out().println(job.id());
        case TABLE, WIDE -> run.out().println(job.id() + " " + what);
      }
    }
  }
}
