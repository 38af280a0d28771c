package dev.mosey.tools.queue;

import dev.mosey.protocol.option.Option;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.JobIds;
import dev.mosey.tools.job.JobNames;
import dev.mosey.tools.job.JobText;
import dev.mosey.tools.json.JsonValue;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/** Implements {@code mosq retry}. */
final class RetryCommand {
  static final Option FAILED =
      Option.flag(
          "--failed",
          "Retry only the array tasks that failed, were lost or were stopped by --max-failures.");
  static final Option RUNNING = Option.flag("--running", "Also kill and restart running tasks.");
  static final Option DEPENDENTS =
      Option.flag(
          "--followers, --dependents",
          "Also retry jobs that were cancelled because they depended on these.");

  static final Option HOLD = Option.flag("--hold", "Hold the tasks until 'mosq release'.");

  private final CommandContext context;

  /** The unfinished arrays that were selected for their failures. Their other tasks are kept. */
  private final Set<String> unfinishedArrayIds = new HashSet<>();

  private RetryCommand(CommandContext context) {
    this.context = context;
  }

  static int run(CommandContext context) {
    RetryCommand command = new RetryCommand(context);
    JsonValue changes = UpdateOptions.changes(context);
    List<String> operands = context.arguments().operands();
    List<String> ids =
        JobIds.resolve(context, operands, /* keepTaskRanges= */ true, command::select);
    if (operands.contains("all")) {
      JobControlCommands.confirm(context, "retry all your jobs?");
    }
    Set<String> namedIds = Set.copyOf(ids);
    if (context.arguments().has(DEPENDENTS)) {
      ids.addAll(CancelledDependents.find(context, ids));
    }
    int status =
        JobControlCommands.applyToJobs(
            context,
            ids,
            "retry",
            id -> command.body(id, namedIds.contains(id) ? changes.members() : Map.of()),
            /* lookupFailures= */ List.of());
    if (!context.arguments().has(DEPENDENTS) && context.format().isHumanReadable()) {
      CancelledDependents.printHint(context, ids);
    }
    return status;
  }

  private JsonValue body(String id, Map<String, JsonValue> changes) {
    JsonValue.Members body = new JsonValue.Members();
    body.entries().putAll(changes);
    return body.put("hold", context.arguments().has(HOLD) ? true : null)
        .put(
            "current_software",
            context.arguments().has(UpdateOptions.CURRENT_SOFTWARE) ? true : null)
        .put("failed_only", context.arguments().has(FAILED) || unfinishedArrayIds.contains(id))
        .put("running", context.arguments().has(RUNNING) ? true : null); // older nodes lack it
  }

  private List<JobText> select(JobNames names, String name) {
    boolean includesRunning = context.arguments().has(RUNNING);
    List<JobText> candidates =
        name == null
            ? names.list(
                name, "scope=cluster&ended=true&state=failed,lost,running,starting,waiting,held")
            : names.series(name);
    List<JobText> jobs = new ArrayList<>(candidates);
    jobs.removeIf(job -> job.failedTaskCount() == 0 && !(includesRunning && job.isOnHost()));
    if (!includesRunning) {
      jobs.stream()
          .filter(job -> !job.isFinished())
          .forEach(job -> unfinishedArrayIds.add(job.id()));
    }
    if (name == null || candidates.isEmpty()) {
      return jobs;
    }
    Optional<JobText> newestUnfinished =
        candidates.reversed().stream().filter(job -> !job.isFinished()).findFirst();
    if (newestUnfinished.isEmpty()) {
      return jobs.isEmpty() ? List.of(candidates.getLast()) : jobs;
    }
    removeSuperseded(jobs, newestUnfinished.get());
    if (jobs.isEmpty()) {
      throw names.notApplicable(name, newestUnfinished.get());
    }
    return jobs;
  }

  /** A job that was submitted after a failure may be its replacement, and write the same files. */
  private void removeSuperseded(List<JobText> jobs, JobText newerJob) {
    Predicate<JobText> isSuperseded = job -> job.ended().isBefore(newerJob.submitted());
    List<JobText> supersededJobs = jobs.stream().filter(isSuperseded).toList();
    if (jobs.removeIf(isSuperseded)) {
      context.printNote(
          "not retrying "
              + JobNames.describe(supersededJobs)
              + " while the newer "
              + newerJob.id()
              + " is unfinished; use IDs to override");
    }
  }
}
