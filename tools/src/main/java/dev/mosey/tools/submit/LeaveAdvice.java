package dev.mosey.tools.submit;

import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.command.ProgressLine;
import dev.mosey.tools.job.JobText;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Table;
import java.time.Duration;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * Tells a user on a terminal whether the machine can be turned off. Most programs open their files
 * in their first seconds, so this watches the job until it has run that long without a miss.
 */
@NullMarked
final class LeaveAdvice {
  static final Duration QUIET_TIME = Duration.ofSeconds(5);

  /** A job that has not started by then is probably waiting for a slot. */
  static final Duration START_TIME = Duration.ofSeconds(10);

  private static final Duration POLL_INTERVAL = Duration.ofMillis(250);

  private Duration quietSince = Duration.ZERO;
  private String lastFetches = "";

  /** Does nothing for a script, or for a job that has no copy. */
  static void give(CommandContext context, String id) {
    ProgressLine line = new ProgressLine(context);
    if (!line.isVisible() || !context.caller().terminal().out()) {
      return;
    }
    context.out().flush();
    LeaveAdvice advice = new LeaveAdvice();
    long startNanos = System.nanoTime();
    String verdict = null;
    try {
      while (verdict == null) {
        JobText job = new JobText(context.client().execute(Request.get("/jobs/" + id)).json());
        verdict = advice.verdictOn(job, Duration.ofNanos(System.nanoTime() - startNanos));
        if (verdict == null) {
          line.draw(progressOf(job) + " (Ctrl-C leaves the job running)");
          // sleeps because the API announces no misses
          Thread.sleep(POLL_INTERVAL);
        }
      }
    } catch (Failure e) {
      verdict = "cannot tell whether " + id + " needs this machine: " + e.getMessage();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return;
    } finally {
      line.clear();
    }
    context.printNote(Table.printable(verdict));
  }

  private static String progressOf(JobText job) {
    String path = job.json().get(JobKey.OPTIONS).text(JobOptions.WAITING_FOR, "");
    return path.isEmpty() ? "checking whether the job needs more files" : "sending " + path;
  }

  /** Returns the advice, or null if it is too early for that. */
  @Nullable String verdictOn(JobText job, Duration elapsed) {
    JsonValue options = job.json().get(JobKey.OPTIONS);
    if (!options.has(JobOptions.COPY_FETCHES)) {
      return "you can turn this machine off";
    }
    if (options.has(JobOptions.FETCH_PROBLEM)) {
      return "do not turn this machine off yet: " + job.id() + " is " + job.note();
    }
    if (job.isFinished()) {
      return job.state().equals("done")
          ? job.id() + " has finished; you can turn this machine off"
          : job.id() + " has already ended (" + job.state() + "); see 'mosq logs " + job.id() + "'";
    }
    boolean isRunning = job.state().equals("running") || job.count("running") > 0;
    if (!isRunning && job.finishedTaskCount() == 0) {
      boolean isStarting = job.state().equals("starting") || job.count("starting") > 0;
      quietSince = elapsed;
      boolean mayStartSoon = !job.state().equals("held") && elapsed.compareTo(START_TIME) < 0;
      return isStarting || mayStartSoon
          ? null
          : job.id()
              + " has not started yet; if you turn this machine off, "
              + consequence(options);
    }
    String fetches = options.text(JobOptions.FETCHES, "");
    if (options.has(JobOptions.WAITING_FOR) || !fetches.equals(lastFetches)) {
      lastFetches = fetches;
      quietSince = elapsed;
    }
    return elapsed.minus(quietSince).compareTo(QUIET_TIME) < 0
        ? null
        : "you can turn this machine off: %s has the files that it has asked for so far"
            .formatted(job.id());
  }

  private static String consequence(JsonValue options) {
    return options.text(JobOptions.MISSING, "wait").equals("skip")
        ? "it goes without the files that were not copied"
        : "it waits for any file that was not copied";
  }
}
