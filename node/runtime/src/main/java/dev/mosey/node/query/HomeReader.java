package dev.mosey.node.query;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.home.HomeView;
import dev.mosey.node.home.TaskInputs;
import dev.mosey.node.home.history.HistoryRow;
import dev.mosey.node.home.history.HistoryTotals;
import dev.mosey.node.home.history.HomeQuery;
import dev.mosey.node.home.history.JobHistory;
import dev.mosey.node.home.history.JobRows;
import dev.mosey.node.home.history.NumberedJob;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.OutputPart;
import dev.mosey.node.store.output.OutputStore;
import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.policy.files.DirectoryRules;
import dev.mosey.policy.home.books.TaskRangeSet;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.queue.PendingReason;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.api.SumView;
import dev.mosey.protocol.api.WhyView;
import dev.mosey.protocol.api.WhyView.Candidate;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Reason;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.NullUnmarked;

/**
 * Reads this node's home: active jobs from the job records, finished jobs from the history, and
 * output from the output store.
 */
@NullUnmarked
public final class HomeReader implements JobReader {
  static final String HISTORY_CURSOR_PREFIX = "h:";

  private final ActorQueries queries;
  private final QueueOutlook outlook;
  private final JobHistory history;
  private final OutputStore output;
  private final TaskInputs inputs;
  private final UnaryOperator<JobView> addSoftwareNote;
  private final UnaryOperator<JobView> addCopyState;
  private final Supplier<Collection<MembershipView.Node>> members;
  private final Function<MembershipView.Node, Reason> absence;
  private final Executor blockingExecutor;

  public HomeReader(
      ActorQueries queries,
      JobHistory history,
      OutputStore output,
      TaskInputs inputs,
      UnaryOperator<JobView> addSoftwareNote,
      UnaryOperator<JobView> addCopyState,
      Supplier<Collection<MembershipView.Node>> members,
      Function<MembershipView.Node, Reason> absence,
      Executor blockingExecutor) {
    this.queries = queries;
    this.outlook = new QueueOutlook(queries, members);
    this.history = history;
    this.output = output;
    this.inputs = inputs;
    this.addSoftwareNote = addSoftwareNote;
    this.addCopyState = addCopyState;
    this.members = members;
    this.absence = absence;
    this.blockingExecutor = blockingExecutor;
  }

  @Override
  public CompletableFuture<Optional<JobView>> find(JobId job, int taskIndex) {
    record Lookup(
        Optional<JobView> active, Optional<JobView> pendingHistory, Optional<JobView> array) {}
    ProcessId id = job.process(taskIndex);
    return queries
        .queryHome(view ->
            view.isActive(id)
                ? new Lookup(view.find(job.number(), taskIndex), Optional.empty(), Optional.empty())
                : new Lookup(Optional.empty(), view.findUnprojected(id), unstoredArrayOf(id, view)))
        .thenApplyAsync(
            lookup ->
                lookup
                    .active()
                    .or(() -> history.find(id, lookup.pendingHistory(), arrayId -> lookup.array()))
                    .map(history::withTotals)
                    .map(addSoftwareNote)
                    .map(addCopyState),
            blockingExecutor)
        // The job records may still have a job that the history has pruned.
        .thenCompose(found ->
            found.isPresent()
                ? CompletableFuture.completedFuture(found)
                : queries.queryHome(view -> view.find(job.number(), taskIndex)))
        .thenCompose(found -> withInputs(found.stream().toList()))
        .thenCompose(found -> outlook.correct(found.stream().findFirst().map(JobRows::fit)));
  }

  private CompletableFuture<List<JobView>> withInputs(List<JobView> views) {
    List<String> jobs =
        views.stream().filter(TaskInputs::mayBeMissing).map(JobView::job).distinct().toList();
    if (jobs.isEmpty()) {
      return CompletableFuture.completedFuture(views);
    }
    return queries
        .queryHome(home -> {
          Map<String, JobSpec> specs = new HashMap<>();
          jobs.forEach(id -> specs.put(id, home.spec(JobId.parse(id).number()).orElse(null)));
          return specs;
        })
        .thenApplyAsync(
            specs -> views.stream().map(view -> inputs.addTo(view, specs.get(view.job()))).toList(),
            blockingExecutor);
  }

  /**
   * Returns the outcome of a job on which another job depends, or empty while the outcome can still
   * change. The history alone is not enough, because it may not yet include tasks that have just
   * finished.
   */
  public CompletableFuture<Optional<BooksCommand.DependencyEnded>> dependencyOutcome(JobId job) {
    return queries
        .queryHome(view -> view.isHistoryComplete(job.number()))
        .thenApplyAsync(
            isFinished ->
                isFinished ? Optional.of(history.dependencyOutcome(job)) : Optional.empty(),
            blockingExecutor);
  }

  /** Returns the array of a task, unless the history has the array's current row. */
  private static Optional<JobView> unstoredArrayOf(ProcessId task, HomeView view) {
    if (!task.isElement()) {
      return Optional.empty();
    }
    ProcessId array = task.jobId().process(ProcessId.SINGLE);
    return view.isActive(array)
        ? view.find(array.job(), ProcessId.SINGLE)
        : view.findUnprojected(array);
  }

  /** Returns this home's job with the highest assigned number up to {@code number}. */
  public CompletableFuture<Optional<NumberedJob>> jobAtOrBelow(int number) {
    return queries
        .queryHome(view -> view.jobAtOrBelow(number))
        .thenApplyAsync(
            recent ->
                recent
                    .filter(job -> job.last() >= number)
                    .or(() ->
                        Stream.concat(recent.stream(), history.jobAtOrBelow(number).stream())
                            .max(Comparator.comparingLong(NumberedJob::first))),
            blockingExecutor);
  }

  @Override
  public CompletableFuture<Boolean> hasPendingDetails(JobId job, int taskIndex) {
    return queries.queryHome(view -> view.hasPendingDetails(job.number(), taskIndex));
  }

  @Override
  public CompletableFuture<Optional<JobView>> findNewest() {
    return queries
        .queryHome(HomeView::newestJob)
        .thenCompose(job ->
            job.isEmpty()
                ? CompletableFuture.completedFuture(Optional.empty())
                : find(job.get(), ProcessId.SINGLE));
  }

  @Override
  public CompletableFuture<Optional<ArraySpec>> findArraySpec(JobId job) {
    return find(job, ProcessId.SINGLE)
        .thenApply(jobView -> jobView.map(JobView::array).map(ArraySpec::parse));
  }

  @Override
  public CompletableFuture<Map<State, TaskRangeSet>> tasksByState(JobView array) {
    return queries
        .queryHome(view -> view.tasks(JobId.parse(array.id()).number()))
        .thenApplyAsync(
            activeTasks -> activeTasks.orElseGet(() -> history.tasksByState(array)),
            blockingExecutor);
  }

  @Override
  public CompletableFuture<Page<JobView>> list(HomeQuery query, boolean historyOnly) {
    return listRows(query, historyOnly)
        .thenCompose(page -> withInputs(page.items()).thenApply(page::withItems))
        .thenApplyAsync(
            page ->
                page.withItems(
                    page.items().stream()
                        .map(history::withTotals)
                        .map(addCopyState)
                        .map(JobRows::fit)
                        .toList()),
            blockingExecutor);
  }

  private CompletableFuture<Page<JobView>> listRows(HomeQuery query, boolean historyOnly) {
    String cursor = query.cursor();
    if (historyOnly || (cursor != null && cursor.startsWith(HISTORY_CURSOR_PREFIX))) {
      String historyCursor =
          cursor == null || !cursor.startsWith(HISTORY_CURSOR_PREFIX)
              ? null
              : cursor.substring(HISTORY_CURSOR_PREFIX.length());
      return listHistory(
          query,
          historyCursor == null || historyCursor.isEmpty() ? null : historyCursor,
          query.limit());
    }
    query.validateCursor();
    return queries
        .queryHome(view -> view.list(query))
        .thenCompose(outlook::correct)
        .thenCompose(activePage -> {
          int remaining = query.limit() - activePage.items().size();
          if (!query.includeFinished() || activePage.next() != null) {
            return CompletableFuture.completedFuture(activePage);
          }
          if (remaining <= 0) {
            return CompletableFuture.completedFuture(
                new Page<>(activePage.items(), HISTORY_CURSOR_PREFIX, null, null));
          }
          return listHistory(query, null, remaining)
              .thenApply(historyPage -> mergePages(activePage.items(), historyPage));
        });
  }

  private static Page<JobView> mergePages(List<JobView> activeJobs, Page<JobView> historyPage) {
    // A job that finished between the two reads appears in both lists.
    Map<String, JobView> items = new LinkedHashMap<>();
    activeJobs.forEach(job -> items.put(job.id(), job));
    historyPage.items().forEach(job -> items.put(job.id(), job));
    return new Page<>(List.copyOf(items.values()), historyPage.next(), null, null);
  }

  /**
   * Lists rows of the history. Arrays that are still active are fetched from the job records once,
   * up front.
   */
  private CompletableFuture<Page<JobView>> listHistory(
      HomeQuery query, String historyCursor, int limit) {
    record Snapshot(List<JobView> arrays, List<HistoryRow> pendingHistory) {}
    return queries
        .queryHome(view ->
            query.expandArrays()
                ? new Snapshot(view.arraysWithFinishedTasks(), view.unprojectedRows())
                : new Snapshot(List.of(), view.unprojectedJobRows()))
        .thenApplyAsync(
            snapshot ->
                history.list(
                    query.withPage(historyCursor, limit), snapshot.pendingHistory, snapshot.arrays),
            blockingExecutor)
        .thenCompose(page -> queries.queryHome(view -> withoutRetried(page, view)));
  }

  /** A retried job keeps its old row until it finishes again, but must not look finished. */
  private static Page<JobView> withoutRetried(JobHistory.HistoryPage page, HomeView view) {
    return new Page<>(
        page.views().stream().filter(job -> !view.isActive(ProcessId.parse(job.id()))).toList(),
        page.next().map(next -> HISTORY_CURSOR_PREFIX + next).orElse(null),
        /* incomplete= */ null,
        /* notes= */ null);
  }

  @Override
  public CompletableFuture<Page<SumView>> totals(HomeQuery query, List<String> keys) {
    long cursor = query.cursor() == null ? 0 : parseCursor(query.cursor());
    return queries
        .queryHome(HomeView::unprojectedRows)
        .thenApplyAsync(
            pendingHistory -> {
              HistoryTotals.PartialTotals page =
                  history.totals(query, keys, pendingHistory, cursor);
              String next = page.next().map(job -> Long.toString(job)).orElse(null);
              return new Page<>(page.sums(), next, null, null);
            },
            blockingExecutor);
  }

  private static long parseCursor(String cursor) {
    try {
      return Long.parseUnsignedLong(cursor);
    } catch (NumberFormatException e) {
      throw new IllegalArgumentException("invalid history cursor '" + cursor + "'", e);
    }
  }

  @Override
  public CompletableFuture<Optional<OutputPart>> readOutput(
      JobId job, int taskIndex, OutputQuery query) {
    ProcessId processId = job.process(taskIndex);
    return find(job, taskIndex)
        .thenApplyAsync(
            jobView -> {
              if (jobView.isEmpty()) {
                return Optional.empty();
              }
              if (taskIndex == ProcessId.SINGLE && jobView.get().array() != null) {
                throw ApiException.badRequest(
                    job + " is a job array, and each array task has its own output",
                    "specify one array task, such as "
                        + job
                        + "."
                        + ArraySpec.parse(jobView.get().array()).indexAt(0));
              }
              int attempt = query.attempt() == 0 ? Integer.MAX_VALUE : query.attempt();
              OutputStore.Chunk chunk =
                  output.follow(
                      processId,
                      attempt,
                      query.stream(),
                      query.offset(),
                      query.lastSeenAttempt(),
                      query.maxBytes());
              checkAttempt(jobView.get(), query.attempt(), chunk.incarnation());
              return Optional.of(
                  new OutputPart(
                      chunk.from(),
                      chunk.size(),
                      jobView.get().state(),
                      chunk.truncated(),
                      chunk.incarnation(),
                      chunk.bytes()));
            },
            blockingExecutor);
  }

  private static void checkAttempt(JobView job, int attempt, int outputAttempt) {
    int latestAttempt = Math.max(outputAttempt, job.incarnation() == null ? 0 : job.incarnation());
    if (attempt > latestAttempt) {
      throw ApiException.notFound(
          job.id() + " has no attempt " + attempt,
          latestAttempt == 0
              ? "the job has not started yet"
              : "the latest attempt is " + latestAttempt);
    }
  }

  @Override
  public CompletableFuture<Optional<WhyView>> explain(
      JobId job, int taskIndex, Optional<NodeName> node) {
    return find(job, taskIndex)
        .thenCompose(jobView ->
            jobView.isEmpty()
                ? CompletableFuture.completedFuture(Optional.empty())
                : explainTask(jobView.get(), job, taskIndex, node).thenApply(Optional::of));
  }

  private CompletableFuture<WhyView> explainTask(
      JobView view, JobId job, int taskIndex, Optional<NodeName> node) {
    record TaskDetails(
        Optional<PendingReason> pendingReason,
        Optional<HomeView.HostLossImpact> loss,
        Optional<JobSpec> spec,
        Optional<String> notice) {}
    return queries
        .queryHome(home ->
            new TaskDetails(
                home.pendingReason(job.number(), taskIndex),
                home.hostLossImpact(job.number(), taskIndex),
                home.spec(job.number()),
                Stream.of(
                        home.cancellationNotice(job.number(), taskIndex),
                        home.fullDiskNotice().filter(_ -> view.ended() == null))
                    .flatMap(Optional::stream)
                    .reduce((first, second) -> first + "; " + second)))
        .thenCompose(details ->
            candidates(view, job, details.pendingReason(), details.spec(), node)
                .thenApply(nodes ->
                    TaskExplainer.explain(
                        view, details.pendingReason(), details.loss(), nodes, node))
                .thenApply(explanation ->
                    TaskExplainer.withRemark(
                        TaskExplainer.withRemark(explanation, details.notice()),
                        details.spec().flatMap(DirectoryRules::singleNodeNotice))));
  }

  /**
   * Evaluates the nodes on which the task could run, but only if it is waiting for capacity or a
   * node was specified.
   */
  private CompletableFuture<List<Candidate>> candidates(
      JobView view,
      JobId job,
      Optional<PendingReason> pendingReason,
      Optional<JobSpec> spec,
      Optional<NodeName> node) {
    boolean isQueued = pendingReason.filter(reason -> reason.cause() == Cause.QUEUED).isPresent();
    if (spec.isEmpty() || (!isQueued && node.isEmpty())) {
      return CompletableFuture.completedFuture(List.of());
    }
    Map<NodeName, Reason> refusals = pendingReason.map(PendingReason::refusals).orElse(Map.of());
    boolean isRunningAndMovable =
        view.host() != null && pendingReason.isEmpty() && spec.get().movesAsItIs();
    return queries.queryScheduler(schedulerView -> {
      MachineCompatibility compatibility =
          isRunningAndMovable
              ? schedulerView.restoreRequirements(NodeName.of(view.host()), spec.get())
              : pendingReason.map(PendingReason::requiredMachine).orElse(null);
      return TaskExplainer.withUnreachable(
          schedulerView.candidates(job, spec.get(), refusals, compatibility),
          spec.get(),
          members.get(),
          absence);
    });
  }

  @Override
  public CompletableFuture<List<WhyView>> explainQueue() {
    record QueueSummary(Optional<ProcessId> head, Map<String, Double> statistics) {}
    return queries
        .queryHome(view -> new QueueSummary(view.firstInQueue(), view.queueStatistics()))
        .thenCompose(queue ->
            queue.head().isEmpty()
                ? CompletableFuture.completedFuture(List.of())
                : explain(queue.head().get().jobId(), queue.head().get().task(), Optional.empty())
                    .thenApply(explanation ->
                        explanation.stream()
                            .map(head -> TaskExplainer.explainHomeQueue(head, queue.statistics()))
                            .toList()));
  }
}
