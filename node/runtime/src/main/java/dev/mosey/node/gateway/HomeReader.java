package dev.mosey.node.gateway;

import dev.mosey.node.home.HistoryRow;
import dev.mosey.node.home.HistoryTotals;
import dev.mosey.node.home.HomeQuery;
import dev.mosey.node.home.HomeView;
import dev.mosey.node.home.JobHistory;
import dev.mosey.node.store.OutputStore;
import dev.mosey.policy.balance.MachineCompatibility;
import dev.mosey.policy.files.DirectoryRules;
import dev.mosey.policy.home.BooksCommand;
import dev.mosey.policy.home.PendingReason;
import dev.mosey.policy.home.TaskRangeSet;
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
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;

/**
 * Reads this node's home: active jobs from the job records, finished jobs from the history, and
 * output from the output store.
 */
final class HomeReader implements JobReader {
  private static final String HISTORY_PLACE = "h:";

  private final ActorQueries asking;
  private final JobHistory history;
  private final OutputStore output;
  private final Executor blocking;

  HomeReader(ActorQueries asking, JobHistory history, OutputStore output, Executor blocking) {
    this.asking = asking;
    this.history = history;
    this.output = output;
    this.blocking = blocking;
  }

  @Override
  public CompletableFuture<Optional<JobView>> find(JobId job, int element) {
    record Seen(Optional<JobView> wanted, Optional<JobView> unwritten, Optional<JobView> whole) {}
    ProcessId process = job.process(element);
    return asking
        .home(
            view -> {
              Optional<JobView> wanted = view.find(job.number(), element);
              return lives(wanted)
                  ? new Seen(wanted, Optional.empty(), Optional.empty())
                  : new Seen(
                      wanted, view.unprojected(process), view.find(job.number(), ProcessId.SINGLE));
            })
        .thenApplyAsync(
            seen ->
                lives(seen.wanted())
                    ? seen.wanted()
                    : history.find(process, seen.unwritten(), id -> seen.whole()).or(seen::wanted),
            blocking);
  }

  /**
   * Returns the outcome of a job on which another job depends, or empty while the outcome can still
   * change. The history alone is not enough, because it may not yet include tasks that have just
   * finished.
   */
  CompletableFuture<Optional<BooksCommand.DependencyEnded>> dependency(JobId job) {
    return asking
        .home(view -> view.isOver(job.number()))
        .thenApplyAsync(
            over -> over ? Optional.of(history.dependency(job)) : Optional.empty(), blocking);
  }

  private static boolean lives(Optional<JobView> job) {
    return job.filter(found -> !State.of(found.state()).isEnd()).isPresent();
  }

  @Override
  public CompletableFuture<Boolean> copies(JobId job, int element) {
    return asking.home(view -> view.copies(job.number(), element));
  }

  @Override
  public CompletableFuture<Optional<JobView>> newest() {
    return asking
        .home(HomeView::newest)
        .thenCompose(
            job ->
                job.isEmpty()
                    ? CompletableFuture.completedFuture(Optional.empty())
                    : find(job.get(), ProcessId.SINGLE));
  }

  @Override
  public CompletableFuture<Optional<ArraySpec>> array(JobId job) {
    return find(job, ProcessId.SINGLE)
        .thenApply(found -> found.map(JobView::array).map(ArraySpec::parse));
  }

  @Override
  public CompletableFuture<Map<State, TaskRangeSet>> tasks(JobView array) {
    return asking
        .home(view -> view.tasks(JobId.parse(array.id()).number()))
        .thenApplyAsync(live -> live.orElseGet(() -> history.tasks(array)), blocking);
  }

  @Override
  public CompletableFuture<Page<JobView>> list(HomeQuery query, boolean historyOnly) {
    String after = query.after();
    if (historyOnly || (after != null && after.startsWith(HISTORY_PLACE))) {
      String place =
          after == null || !after.startsWith(HISTORY_PLACE)
              ? null
              : after.substring(HISTORY_PLACE.length());
      return ended(query, place == null || place.isEmpty() ? null : place, query.limit());
    }
    query.checkPlace();
    return asking
        .home(view -> view.list(query))
        .thenCompose(
            live -> {
              int room = query.limit() - live.items().size();
              if (!query.ended() || live.next() != null) {
                return CompletableFuture.completedFuture(live);
              }
              if (room <= 0) {
                return CompletableFuture.completedFuture(
                    new Page<>(live.items(), HISTORY_PLACE, null, null));
              }
              return ended(query, null, room).thenApply(more -> together(live.items(), more));
            });
  }

  private static Page<JobView> together(List<JobView> live, Page<JobView> ended) {
    // A job that finished between the two reads appears in both lists.
    Map<String, JobView> items = new LinkedHashMap<>();
    live.forEach(job -> items.put(job.id(), job));
    ended.items().forEach(job -> items.put(job.id(), job));
    return new Page<>(List.copyOf(items.values()), ended.next(), null, null);
  }

  /**
   * Lists rows of the history. Arrays that are still active are fetched from the job records once,
   * up front.
   */
  private CompletableFuture<Page<JobView>> ended(HomeQuery query, String place, int limit) {
    record Live(Map<JobId, JobView> arrays, List<HistoryRow> unwritten) {}
    return asking
        .home(view -> new Live(arrays(view), view.unprojected()))
        .thenApplyAsync(
            live -> {
              Function<JobId, Optional<JobView>> arrays =
                  id -> Optional.ofNullable(live.arrays.get(id));
              JobHistory.Part part = history.list(query, live.unwritten, place, limit, arrays);
              return new Page<>(
                  part.views(),
                  part.next().map(next -> HISTORY_PLACE + next).orElse(null),
                  null,
                  null);
            },
            blocking);
  }

  @Override
  public CompletableFuture<Page<SumView>> sums(HomeQuery query, List<String> keys) {
    long after = query.after() == null ? 0 : number(query.after());
    return asking
        .home(HomeView::unprojected)
        .thenApplyAsync(
            unwritten -> {
              HistoryTotals.Part part = history.sums(query, keys, unwritten, after);
              String next = part.next().map(job -> Long.toString(job)).orElse(null);
              return new Page<>(part.sums(), next, null, null);
            },
            blocking);
  }

  private static long number(String after) {
    try {
      return Long.parseUnsignedLong(after);
    } catch (NumberFormatException malformed) {
      throw new IllegalArgumentException("invalid history cursor '" + after + "'", malformed);
    }
  }

  private static Map<JobId, JobView> arrays(HomeView view) {
    Map<JobId, JobView> arrays = new TreeMap<>();
    view.partlyEnded().forEach(job -> arrays.put(JobId.parse(job.id()), job));
    return arrays;
  }

  @Override
  public CompletableFuture<Optional<OutputPart>> output(JobId job, int element, OutputQuery query) {
    ProcessId process = job.process(element);
    return find(job, element)
        .thenApplyAsync(
            found -> {
              if (found.isEmpty()) {
                return Optional.empty();
              }
              if (element == ProcessId.SINGLE && found.get().array() != null) {
                throw ApiException.badRequest(
                    job + " is a job array, and each array task has its own output",
                    "specify one array task, such as "
                        + job
                        + "."
                        + ArraySpec.parse(found.get().array()).indexAt(0));
              }
              int attempt = query.attempt() == 0 ? Integer.MAX_VALUE : query.attempt();
              OutputStore.Chunk chunk =
                  output.follow(
                      process, attempt, query.stream(), query.offset(), query.seen(), query.max());
              checkAttempt(found.get(), query.attempt(), chunk.incarnation());
              return Optional.of(
                  new OutputPart(
                      chunk.from(),
                      chunk.size(),
                      found.get().state(),
                      chunk.truncated(),
                      chunk.incarnation(),
                      chunk.bytes()));
            },
            blocking);
  }

  private static void checkAttempt(JobView job, int attempt, int written) {
    int last = Math.max(written, job.incarnation() == null ? 0 : job.incarnation());
    if (attempt > last) {
      throw ApiException.notFound(
          job.id() + " has no attempt " + attempt,
          last == 0 ? "the job has not started yet" : "the latest attempt is " + last);
    }
  }

  @Override
  public CompletableFuture<Optional<WhyView>> why(JobId job, int element, Optional<NodeName> node) {
    return find(job, element)
        .thenCompose(
            found ->
                found.isEmpty()
                    ? CompletableFuture.completedFuture(Optional.empty())
                    : why(found.get(), job, element, node).thenApply(Optional::of));
  }

  private CompletableFuture<WhyView> why(
      JobView view, JobId job, int element, Optional<NodeName> node) {
    record Known(
        Optional<PendingReason> waiting, Optional<HomeView.Loss> loss, Optional<JobSpec> spec) {}
    return asking
        .home(
            home ->
                new Known(
                    home.why(job.number(), element),
                    home.loss(job.number(), element),
                    home.spec(job.number())))
        .thenCompose(
            known ->
                candidates(view, job, known.waiting(), known.spec(), node)
                    .thenApply(
                        nodes -> TaskExplainer.of(view, known.waiting(), known.loss(), nodes, node))
                    .thenApply(
                        why ->
                            TaskExplainer.withRemark(
                                why, known.spec().flatMap(DirectoryRules::confinement))));
  }

  /**
   * Evaluates the nodes on which the task could run, but only if it is waiting for capacity or a
   * node was specified.
   */
  private CompletableFuture<List<Candidate>> candidates(
      JobView view,
      JobId job,
      Optional<PendingReason> waiting,
      Optional<JobSpec> spec,
      Optional<NodeName> node) {
    boolean queued = waiting.filter(why -> why.cause() == Cause.QUEUED).isPresent();
    if (spec.isEmpty() || (!queued && node.isEmpty())) {
      return CompletableFuture.completedFuture(List.of());
    }
    Map<NodeName, Reason> refused = waiting.map(PendingReason::refused).orElse(Map.of());
    boolean runs = view.host() != null && waiting.isEmpty() && spec.get().movesAsItIs();
    return asking.scheduler(
        known -> {
          MachineCompatibility needs =
              runs
                  ? known.needsAt(NodeName.of(view.host()))
                  : waiting.map(PendingReason::needs).orElse(null);
          return known.candidates(job, spec.get(), refused, needs);
        });
  }

  @Override
  public CompletableFuture<List<WhyView>> queue() {
    record Queue(Optional<ProcessId> first, Map<String, Double> figures) {}
    return asking
        .home(
            view ->
                new Queue(
                    view.first(),
                    Map.of(
                        "waiting",
                        (double) view.waiting(),
                        "startable",
                        (double) view.queue(Set.of()).heads().size())))
        .thenCompose(
            queue ->
                queue.first().isEmpty()
                    ? CompletableFuture.completedFuture(List.of())
                    : why(queue.first().get().jobId(), queue.first().get().task(), Optional.empty())
                        .thenApply(
                            why ->
                                why.stream()
                                    .map(first -> TaskExplainer.ofHome(first, queue.figures()))
                                    .toList()));
  }
}
