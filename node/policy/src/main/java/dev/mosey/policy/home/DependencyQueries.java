package dev.mosey.policy.home;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.JobSpec;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * A home's in-memory record of its queries about jobs outside its job records, and their results.
 */
final class DependencyQueries {
  private static final long SINGLETON_POLL_MILLIS = 500;

  private final Map<JobId, BooksCommand.DependencyEnded> outcomes = new HashMap<>();
  private final Set<JobId> queriedJobs = new HashSet<>();
  private final Set<Long> singletonChecks = new HashSet<>();

  /** The earliest time of each job's next singleton check, in boot-time milliseconds. */
  private final Map<Long, Long> nextCheckMillis = new HashMap<>();

  private Set<NodeName> unreachableHomes = Set.of();

  void copyFrom(DependencyQueries other) {
    outcomes.putAll(other.outcomes);
    queriedJobs.addAll(other.queriedJobs);
    singletonChecks.addAll(other.singletonChecks);
    nextCheckMillis.putAll(other.nextCheckMillis);
    unreachableHomes = other.unreachableHomes;
  }

  /** Returns the last known outcome of a job, or null. */
  BooksCommand.DependencyEnded outcome(JobId job) {
    return outcomes.get(job);
  }

  /** Records an outcome, and returns true if it has changed. */
  boolean record(BooksCommand.DependencyEnded outcome) {
    return !outcome.equals(outcomes.put(outcome.job(), outcome));
  }

  /** Marks a job as queried. Returns false if it was already marked. */
  boolean markQueried(JobId job) {
    return queriedJobs.add(job);
  }

  /** Discards the outcomes of a job's dependencies, which may have been retried since. */
  void invalidate(JobSpec dependent) {
    for (After dependency : dependent.after()) {
      outcomes.remove(dependency.job());
      queriedJobs.remove(dependency.job());
    }
  }

  /** Drops the entries that no job needs any more. */
  void prune(Books books, ClockReading now) {
    outcomes.keySet().removeIf(job -> !books.index().hasDependents(job));
    queriedJobs.removeIf(job -> !books.index().hasDependents(job));
    nextCheckMillis.values().removeIf(millis -> millis <= now.bootMillis());
  }

  /** A job has at most one check in flight, so an old answer never overtakes a newer one. */
  boolean isSingletonCheckDue(long job, ClockReading now) {
    return !singletonChecks.contains(job)
        && nextCheckMillis.getOrDefault(job, Long.MIN_VALUE) <= now.bootMillis();
  }

  int singletonChecksInFlight() {
    return singletonChecks.size();
  }

  void onSingletonCheckStarted(long job) {
    singletonChecks.add(job);
  }

  void onSingletonCheckFinished(BooksCommand.SingletonClaims answer, ClockReading now) {
    singletonChecks.remove(answer.job());
    nextCheckMillis.put(answer.job(), now.bootMillis() + SINGLETON_POLL_MILLIS);
    unreachableHomes = answer.unreachable();
  }

  /** Returns the members that did not answer the latest singleton check. */
  Set<NodeName> unreachableHomes() {
    return unreachableHomes;
  }
}
