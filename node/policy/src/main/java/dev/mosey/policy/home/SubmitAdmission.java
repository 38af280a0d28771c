package dev.mosey.policy.home;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.policy.home.message.Decision;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** Validates a submission against the home's limits, and deduplicates it by idempotency key. */
final class SubmitAdmission {
  private final Books books;
  private final HomeLinks links;
  private final ClockReading now;

  SubmitAdmission(Books books, HomeLinks links, ClockReading now) {
    this.books = books;
    this.links = links;
    this.now = now;
  }

  Decision decide(BooksCommand.Submit submit) {
    JobSpec spec = new UserQuota(books, links).withDefaultTimeLimit(submit.spec());
    JobId existingId = books.jobOfKey(submit.key());
    if (existingId != null) {
      if (books.isKeyOfOtherRequest(submit.key(), spec)) {
        return Decision.refused(
            "key-used",
            "this idempotency key was already used for a different job: " + existingId,
            "use a different --key (HTTP: Idempotency-Key) for each job");
      }
      return new Decision(List.of(), new BooksReply.Accepted(existingId, /* isDuplicate= */ true));
    }
    Decision refusal = validate(spec);
    if (refusal == null) {
      refusal = new UserQuota(books, links).checkSubmission(spec);
    }
    if (refusal != null) {
      return refusal;
    }
    long jobNumber = books.nextJob();
    return new Decision(
        List.of(
            new BooksEvent.Submitted(
                jobNumber, spec, submit.key(), submit.held(), now.epochMillis())),
        new BooksReply.Accepted(new JobId(books.home(), jobNumber), /* isDuplicate= */ false));
  }

  private Decision validate(JobSpec spec) {
    BooksLimits limits = books.limits();
    long commandBytes =
        spec.command().stream()
            .mapToLong(argument -> argument.getBytes(StandardCharsets.UTF_8).length + 1)
            .sum();
    if (spec.kind() == null || spec.kind() == Kind.UNKNOWN) {
      return Decision.refused("bad-request", "this node does not support this kind of job");
    }
    if (spec.user() == null || spec.user().isEmpty()) {
      return Decision.refused("bad-request", "the job has no user");
    }
    if (spec.priority() < 0) {
      return Decision.refused(
          "bad-request", "invalid priority: " + spec.priority(), "use 0 or more");
    }
    if (spec.tasks() > limits.arrayMax()) {
      return Decision.refused(
          "too-large",
          "array too large: " + spec.tasks() + " tasks (the limit is " + limits.arrayMax() + ")",
          "split the job into several arrays");
    }
    if (commandBytes > limits.commandBytesMax()) {
      return Decision.refused(
          "too-large",
          "command too long: "
              + commandBytes
              + " bytes (the limit is "
              + limits.commandBytesMax()
              + ")",
          "put the command into a script, or its input into a file");
    }

    long shortMillis = spec.options().checkpointLeaseMillis();
    long leaseMillis = shortMillis > 0 ? shortMillis : spec.leaseMillis();
    if (leaseMillis != 0 && leaseMillis < limits.leaseMillisMin()) {
      return Decision.refused(
          "bad-request",
          "a lease of " + leaseMillis + " ms is too short",
          "use " + limits.leaseMillisMin() / 1000.0 + " s or more");
    }
    if (books.liveJobs() >= limits.jobsMax()
        || books.liveTasks() + spec.tasks() > limits.tasksMax()) {
      return tooMany(
          "the queue of " + books.home() + " is full: " + books.liveTasks() + " tasks",
          "wait until some tasks have finished, or submit on another node");
    }
    return validateDependencies(spec);
  }

  /** Returns a refusal if a dependency is invalid, otherwise null. */
  Decision validateDependencies(JobSpec spec) {
    BooksLimits limits = books.limits();
    if (spec.after().size() > limits.dependenciesMax()) {
      return Decision.refused(
          "too-large",
          "too many dependencies: "
              + spec.after().size()
              + " (the limit is "
              + limits.dependenciesMax()
              + ")",
          "group the dependencies behind intermediate jobs");
    }
    return spec.after().stream()
        .map(this::validate)
        .filter(refusal -> refusal != null)
        .findFirst()
        .orElse(null);
  }

  private static Decision tooMany(String message, String hint) {
    return Decision.refused("too-many", message, hint);
  }

  private Decision validate(After dependency) {
    if (dependency.kind() == null || dependency.kind() == After.Kind.UNKNOWN) {
      return Decision.refused("bad-request", "this node does not support this kind of dependency");
    }
    if (dependency.job().home().equals(books.home())
        && dependency.job().number() >= books.nextJob()) {
      return Decision.refused("not-found", "no such job to wait for: " + dependency.job());
    }
    Job job =
        dependency.job().home().equals(books.home()) ? books.job(dependency.job().number()) : null;
    if (job != null && dependency.task() != null && job.positionOf(dependency.task()) < 0) {
      return Decision.refused(
          "not-found",
          "no such array task to wait for: " + dependency.target(),
          job.spec().array() == null
              ? dependency.job() + " is not a job array"
              : "valid indices: " + job.spec().array());
    }
    return null;
  }
}
