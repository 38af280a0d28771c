package dev.mosey.policy.home;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.JobsByName;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.Decision;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.policy.home.message.SingletonClaim;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.job.Reason;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Decides when a singleton job may start: after all earlier jobs with its user and name have
 * finished, and while no such job runs. Only the oldest such job of a home polls the other homes.
 */
final class SingletonResolver {
  /** Bounds the calls to other homes when many differently named singleton jobs are waiting. */
  private static final int CHECKS_IN_FLIGHT_MAX = 64;

  private final Books books;
  private final HomeLinks links;

  SingletonResolver(Books books, HomeLinks links) {
    this.books = books;
    this.links = links;
  }

  /** Returns the claims that decide whether a job at another home must wait. */
  List<SingletonClaim> claims(String user, String name) {
    return books
        .index()
        .jobsByName()
        .oldestAndActive(user, name)
        .limit(2)
        .map(this::claimOf)
        .toList();
  }

  private SingletonClaim claimOf(Job job) {
    return new SingletonClaim(
        new JobId(books.home(), job.number()),
        job.submittedAt(),
        JobsByName.isActive(job),
        job.awaitsSingleton(),
        job.singletonBlocker());
  }

  private Optional<JobId> localBlocker(Job job) {
    return books
        .index()
        .jobsByName()
        .oldestAndActive(job.spec().user(), job.spec().name())
        .filter(other -> other.number() != job.number())
        .findFirst()
        .map(other -> new JobId(books.home(), other.number()));
  }

  /** Starts the checks that are due. */
  List<HomeEffect> startChecks(ClockReading now) {
    List<HomeEffect> effects = new ArrayList<>();
    // A node that has just started may not know the other members yet.
    if (!links.isStartupGraceOver(now)) {
      return effects;
    }
    DependencyQueries queries = links.dependencyQueries();
    for (Job job : books.index().jobsByName().contenders()) {
      if (queries.singletonChecksInFlight() >= CHECKS_IN_FLIGHT_MAX) {
        break;
      }
      if (queries.isSingletonCheckDue(job.number(), now) && localBlocker(job).isEmpty()) {
        queries.onSingletonCheckStarted(job.number());
        effects.add(
            new HomeEffect.CheckSingleton(job.number(), job.spec().user(), job.spec().name()));
      }
    }
    return effects;
  }

  Decision decide(BooksCommand.SingletonClaims answer) {
    Job job = books.job(answer.job());
    if (job == null
        || job.isEnded()
        || !job.awaitsSingleton()
        || !job.spec().name().equals(answer.name())
        || localBlocker(job).isPresent()) {
      return Decision.EMPTY;
    }
    // A machine that is switched off must not stall all singleton jobs, so a former member counts
    // only if it is known to have a blocking job.
    JobId previous = job.singletonBlocker();
    if (!answer.unreachable().isEmpty()
        || (previous != null && answer.departed().contains(previous.home()))) {
      return Decision.EMPTY;
    }
    SingletonClaim own = claimOf(job);
    JobId blocker =
        answer.claims().stream()
            .filter(claim -> claim.blocks(own))
            .min(SingletonClaim.ORDER)
            .map(SingletonClaim::job)
            .orElse(null);
    return blocker != null && blocker.equals(previous)
        ? Decision.EMPTY
        : Decision.withoutReply(List.of(new BooksEvent.SingletonChecked(job.number(), blocker)));
  }

  Reason pendingReason(Job job) {
    JobId blocker = localBlocker(job).orElse(job.singletonBlocker());
    return blocker != null
        ? PendingReasons.singleton(blocker)
        : PendingReasons.singletonUnchecked(links.dependencyQueries().unreachableHomes());
  }
}
