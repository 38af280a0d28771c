package dev.mosey.node.admission;

import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.JobFinder;
import dev.mosey.node.query.JobNumbers;
import dev.mosey.node.query.TaskSelection;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.JobSpec;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Admits the changes that an update or a retry makes to a job of this home. */
public final class Updates {
  /** The number of jobs that are searched for a dependency cycle that spans several homes. */
  private static final int CYCLE_SEARCH_MAX = 200;

  private final ActorQueries queries;
  private final JobFinder jobs;
  private final JobNumbers numbers;
  private final ClusterQueries clusterQueries;
  private final InstantSource clock;
  private final Admission admission;

  public Updates(
      ActorQueries queries,
      JobFinder jobs,
      JobNumbers numbers,
      ClusterQueries clusterQueries,
      InstantSource clock,
      Admission admission) {
    this.queries = queries;
    this.jobs = jobs;
    this.numbers = numbers;
    this.clusterQueries = clusterQueries;
    this.clock = clock;
    this.admission = admission;
  }

  /** An admitted change, and the command that asks the home to store it. */
  public record Change(Draft draft, BooksCommand.Update command) {}

  /** Admits a stored job with the changes in a request, which is null for a plain retry. */
  public CompletableFuture<Change> prepare(
      Draft.Occasion occasion, TaskSelection id, JobSpec base, @Nullable ApiRequest request) {
    if (request == null) {
      return admit(occasion, id.job(), base, /* changes= */ null);
    }
    return numbers
        .resolveDependencies(request, Submissions.dependencies(new JobChanges(request).values()))
        .orElseGet(() -> CompletableFuture.completedFuture(request))
        .thenCompose(resolved -> admit(occasion, id.job(), base, new JobChanges(resolved)));
  }

  /** Returns an empty result for a job that the job records lack. */
  public CompletableFuture<Optional<JobSpec>> currentSpec(TaskSelection id) {
    return queries.queryHome(view -> view.spec(id.job().number()));
  }

  private CompletableFuture<Change> admit(
      Draft.Occasion occasion, JobId job, JobSpec base, @Nullable JobChanges changes) {
    Set<After> earlier = Set.copyOf(base.after());
    return admission
        .admit(_ -> Draft.changed(occasion, job.home(), base, changes, clock.instant()).of(job))
        .thenCompose(draft -> {
          List<JobId> added =
              draft.spec().after().stream()
                  .filter(dependency -> !earlier.contains(dependency))
                  .map(After::job)
                  .toList();
          BooksCommand.Update command =
              new BooksCommand.Update(
                  job.number(),
                  base,
                  draft.spec(),
                  draft.request().priority(),
                  changes != null && changes.needsPendingTasks());
          return checkDependencies(job, added)
              .thenCompose(_ -> warnIfUnschedulable(draft))
              .thenApply(_ -> new Change(draft, command));
        });
  }

  /** Returns a warning about the running tasks that keep their earlier time limit. */
  public CompletableFuture<Optional<String>> checkHosts(BooksCommand.Update update) {
    long limitMillis = update.spec().timeLimitMillis();
    if (limitMillis == update.base().timeLimitMillis()) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    return queries.queryHome(view ->
        join(
            view.hasOverdueTask(update.job())
                ? Optional.of(
                    "a task has passed its earlier time limit; unless it was suspended for that"
                        + " long, it is already being terminated")
                : Optional.empty(),
            checkHosts(update, view.hostsOf(update.job()))));
  }

  private Optional<String> checkHosts(BooksCommand.Update update, Set<NodeName> hosts) {
    if (!hosts.isEmpty() && !Job.acceptsTimeLimit(update.base(), update.spec().timeLimitMillis())) {
      return Optional.of("running tasks with a longer time limit keep it");
    }
    return NodeRequirements.checkTimeLimitChange(
        update.spec(),
        clusterQueries.nodes().stream()
            .filter(node -> hosts.contains(node.name()) && !clusterQueries.isSelf(node.name()))
            .toList());
  }

  /** Rejects new dependencies that do not exist, because they would cancel the job, and cycles. */
  private CompletableFuture<Void> checkDependencies(JobId job, List<JobId> added) {
    return ClusterQueries.allOf(
            added.stream()
                .map(id ->
                    jobs.find(id.process(ProcessId.SINGLE))
                        .thenApply(view ->
                            view.orElseThrow(
                                () -> ApiException.refused("no such job to wait for: " + id))))
                .toList())
        .thenCompose(views -> checkCycle(job, views, new HashSet<>(added)));
  }

  private CompletableFuture<Void> checkCycle(JobId job, List<JobView> level, Set<JobId> visited) {
    List<CompletableFuture<Optional<JobView>>> lookups = new ArrayList<>();
    for (JobView view : level) {
      if (view.after() == null || !Set.of("waiting", "held").contains(view.state())) {
        continue;
      }
      for (String text : view.after()) {
        JobId id = ProcessId.parse(text).jobId();
        if (id.equals(job)) {
          throw ApiException.badRequest(
              "circular dependency: " + view.id() + " already waits for " + job);
        }
        if (visited.size() < CYCLE_SEARCH_MAX && visited.add(id)) {
          lookups.add(jobs.find(id.process(ProcessId.SINGLE)));
        }
      }
    }
    return lookups.isEmpty()
        ? CompletableFuture.completedFuture(null)
        : ClusterQueries.allOf(lookups)
            .thenCompose(views ->
                checkCycle(job, views.stream().flatMap(Optional::stream).toList(), visited));
  }

  private CompletableFuture<Void> warnIfUnschedulable(Draft draft) {
    return PlacementPreview.unschedulableReason(queries, draft.spec())
        .exceptionally(failure -> Optional.empty())
        .thenAccept(reason ->
            reason.ifPresent(text -> draft.warn("no node can currently run this job: " + text)));
  }

  private static Optional<String> join(Optional<String> warning, Optional<String> other) {
    return Stream.concat(warning.stream(), other.stream())
        .reduce((first, second) -> first + "; " + second);
  }
}
