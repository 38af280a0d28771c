package dev.mosey.policy.home;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.TaskRangeSet;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.Decision;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.NodeRequest;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Validates a change to an unfinished job against the job's state and the home's limits. */
final class UpdateAdmission {
  /** Matches the job name's placeholder in a Slurm file name, and escaped percent signs. */
  private static final Pattern NAME_PLACEHOLDER = Pattern.compile("%%|%x");

  private final Books books;
  private final HomeLinks links;
  private final ClockReading now;

  UpdateAdmission(Books books, HomeLinks links, ClockReading now) {
    this.books = books;
    this.links = links;
    this.now = now;
  }

  /** Decides an update. If it is part of a retry, {@code retried} has the requeued tasks. */
  Decision decide(Job job, BooksCommand.Update update, TaskRangeSet retried) {
    List<BooksEvent> events = new ArrayList<>();
    if (!update.spec().equals(job.spec())) {
      Decision refusal = validate(job, update, retried);
      if (refusal != null) {
        return refusal;
      }
      events.add(
          new BooksEvent.Updated(
              job.number(), keepOutputFiles(job, update.spec()), now.epochMillis()));
    }
    // A job that starts regardless of load got that right for its earlier request only.
    boolean losesImmediateStart =
        job.runsNow()
            && (!update.spec().resources().equals(job.spec().resources())
                || !Objects.equals(update.spec().array(), job.spec().array())
                || update.spec().beginMillis() != job.spec().beginMillis());
    if (losesImmediateStart || (update.priority() != null && update.priority() != job.priority())) {
      events.add(
          new BooksEvent.Ordered(
              job.number(),
              Objects.requireNonNullElse(update.priority(), job.spec().priority()),
              job.number()));
    }
    int tasks = update.needsPendingTasks() ? job.waiting().size() : job.size() - job.endedCount();
    return Decision.done(events.isEmpty() ? 0 : tasks, events);
  }

  /** Keeps a started Slurm job writing to the files that are named after its former name. */
  private static JobSpec keepOutputFiles(Job job, JobSpec spec) {
    String name = job.spec().name();
    if (spec.slurm() == null || name.equals(spec.name()) || job.waiting().size() == job.size()) {
      return spec;
    }
    return spec.toBuilder()
        .stdoutFile(withName(spec.stdoutFile(), name))
        .stderrFile(withName(spec.stderrFile(), name))
        .build();
  }

  private static String withName(String pattern, String name) {
    // A backslash turns all placeholders of a file name off.
    if (pattern == null || pattern.contains("\\") || name.contains("\\")) {
      return pattern;
    }
    String literal = Matcher.quoteReplacement(name.replace('/', '_').replace("%", "%%"));
    return NAME_PLACEHOLDER
        .matcher(pattern)
        .replaceAll(match -> match.group().equals("%x") ? literal : "%%");
  }

  private Decision validate(Job job, BooksCommand.Update update, TaskRangeSet retried) {
    JobId id = new JobId(books.home(), job.number());
    if (!update.base().equals(job.spec())) {
      return Decision.refused(
          "conflict", id + " was changed by another request at the same time", "try again");
    }
    Decision inUse = checkStartedTasks(job, id, update.spec().options(), retried);
    if (inUse != null) {
      return inUse;
    }
    boolean isAllStarted = retried.isEmpty() && job.waiting().isEmpty();
    if (update.spec().timeLimitMillis() != job.spec().timeLimitMillis()) {
      Decision refusal = new UserQuota(books, links).checkTimeLimit(update.spec());
      if (refusal == null && isAllStarted) {
        refusal = checkRunningLimit(job, id, update.spec().timeLimitMillis());
      }
      if (refusal != null) {
        return refusal;
      }
    }
    if (!update.needsPendingTasks()) {
      return null;
    }
    if (isAllStarted) {
      return Decision.refused(
          "not-pending",
          id + " has started, and this change applies only to pending tasks",
          "restart the job with the change: mosq retry --running " + id + " OPTION...");
    }
    Decision refusal = new SubmitAdmission(books, links, now).validateDependencies(update.spec());
    if (refusal != null) {
      return refusal;
    }
    if (waitsFor(update.spec(), id)) {
      return Decision.refused(
          "bad-request", "circular dependency: " + id + " would wait for itself");
    }
    return new UserQuota(books, links).checkTaskSize(update.spec());
  }

  /** A task that runs or has a checkpoint depends on the job's software and number of nodes. */
  private static Decision checkStartedTasks(
      Job job, JobId id, JobOptions options, TaskRangeSet retried) {
    JobOptions current = job.spec().options();
    boolean changesNodes =
        !NodeRequest.of(options, options.nodeCount()).equals(NodeRequest.of(job.spec()));
    if (!changesNodes && Objects.equals(options.snapshot(), current.snapshot())) {
      return null;
    }
    for (TaskState task : job.taskStates()) {
      boolean hasStarted = task.isPlaced() || task.image() != null || task.checkpoint() != null;
      if (hasStarted && !retried.contains(task.position())) {
        return Decision.refused(
            "not-pending",
            "cannot change the "
                + (changesNodes ? "nodes" : "software")
                + " of "
                + id
                + " while its tasks are running or frozen",
            "wait until they have finished, or cancel the job and give the change to 'mosq retry'");
      }
    }
    return null;
  }

  private Decision checkRunningLimit(Job job, JobId id, long limitMillis) {
    List<TaskState> tasks = HomeCommands.placedTasks(job, /* tasks= */ null);
    if (tasks.stream()
        .noneMatch(task -> Job.acceptsTimeLimit(job.specOf(task.position()), limitMillis))) {
      return Decision.refused(
          "not-pending",
          id + " has no pending tasks, and the limit of running array tasks can only be extended");
    }
    boolean hasPassed =
        job.spec().array() == null
            && limitMillis > 0
            && (job.spec().timeLimitMillis() == 0 || limitMillis < job.spec().timeLimitMillis())
            && limitMillis <= new BooksView(books, links).usedLimitMillis(job, 0, now);
    return hasPassed
        ? Decision.refused(
            "not-pending",
            id + " has already run for more than " + ExitReasons.formatLimit(limitMillis),
            "the limit counts from the start; to stop the job now, cancel it")
        : null;
  }

  /** True if the specification depends on the job, directly or through other jobs of this home. */
  private boolean waitsFor(JobSpec spec, JobId target) {
    Deque<After> remaining = new ArrayDeque<>(spec.after());
    Set<JobId> visited = new HashSet<>();
    while (!remaining.isEmpty()) {
      JobId id = remaining.pop().job();
      if (id.equals(target)) {
        return true;
      }
      Job job = id.home().equals(books.home()) && visited.add(id) ? books.job(id.number()) : null;
      for (int i = 0; job != null && !job.isEnded() && i < job.spec().after().size(); i++) {
        if (!job.isDependencyMet(i)) {
          remaining.add(job.dependency(i));
        }
      }
    }
    return false;
  }
}
