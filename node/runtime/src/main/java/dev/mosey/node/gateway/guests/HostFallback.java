package dev.mosey.node.gateway.guests;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.gateway.guests.LocalGuestsApi.HostedTask;
import dev.mosey.node.home.history.HomeQuery;
import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.OutputQuery;
import dev.mosey.node.query.TaskRange;
import dev.mosey.node.query.TaskSelection;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.OutputPart;
import dev.mosey.node.route.Route;
import dev.mosey.policy.home.message.TaskFilter;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.api.Problem;
import dev.mosey.protocol.api.WhyView;
import dev.mosey.protocol.id.JobNumber;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.json.Json;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Answers requests for the jobs of an unreachable home from the hosts of their tasks. If no host
 * has a selected task, the original error stands, because the job may still exist. Dependencies and
 * waiting never take these answers for a job's outcome.
 */
public final class HostFallback {
  /** A home that has been unreachable for longer is not merely restarting. */
  private static final long RESTART_MILLIS_MAX = 15_000;

  /** Answers a request from tasks that include at least one selected task. */
  private interface Answer {
    CompletableFuture<ApiResponse> apply(ApiRequest request, TaskSelection id, HostedTasks tasks);
  }

  private final ClusterQueries cluster;
  private final HostQueries hosts;

  public HostFallback(ClusterQueries cluster, Api api) {
    this.cluster = cluster;
    this.hosts = new HostQueries(cluster, api);
  }

  private <T> CompletableFuture<T> recover(
      CompletableFuture<T> atHome,
      TaskSelection id,
      Function<HostedTasks, CompletableFuture<T>> answer) {
    return atHome.exceptionallyCompose(failure -> {
      if (cluster.isSelf(id.job().home())
          || !(failure.getCause() instanceof ApiException error)
          || !error.problem().code().equals("away")) {
        return atHome;
      }
      return hosts
          .tasksOf(id)
          .thenCompose(tasks -> tasks.select(id).isEmpty() ? atHome : answer.apply(tasks));
    });
  }

  private Route.Handler recovering(Route.Handler atHome, Answer answer) {
    return (request, captures) -> {
      TaskSelection id = TaskSelection.parse(captures.getFirst());
      return recover(
          CompletableFuture.completedFuture(request)
              .thenCompose(original -> atHome.handle(original, captures)),
          id,
          tasks -> answer.apply(request, id, tasks));
    };
  }

  /** Completes a lookup at the job's home. */
  public CompletableFuture<Optional<JobView>> find(
      ProcessId id, CompletableFuture<Optional<JobView>> atHome) {
    TaskSelection selection = new TaskSelection(id.jobId(), id.task(), id.task());
    return recover(
        atHome, selection, tasks -> CompletableFuture.completedFuture(tasks.find(selection)));
  }

  /**
   * Returns the unfinished jobs of absent homes that have a task on a reachable host.
   *
   * @param onSilentHost receives each host that may have more, but did not answer
   */
  public CompletableFuture<List<JobView>> runningJobs(
      Collection<NodeName> homes, Consumer<NodeName> onSilentHost) {
    if (homes.isEmpty()) {
      return CompletableFuture.completedFuture(List.of());
    }
    return hosts
        .tasksOf(homes.stream().map(NodeName::value).toList())
        .thenApply(tasks -> {
          tasks.silentHosts().forEach(onSilentHost);
          return tasks.rows(/* expandArrays= */ true).stream()
              .filter(task -> !State.of(task.state()).isEnd())
              .toList();
        });
  }

  /** Returns the home's job or task with this number, if a host has it. */
  public CompletableFuture<List<ProcessId>> findNumber(NodeName home, long number) {
    return hosts
        .tasksOf(List.of(home.value()))
        .thenApply(tasks ->
            Stream.concat(
                    tasks.rows(/* expandArrays= */ false).stream(),
                    tasks.rows(/* expandArrays= */ true).stream())
                .filter(job -> Objects.equals(job.number(), number))
                .map(job -> ProcessId.parse(job.id()))
                .distinct()
                .toList());
  }

  /**
   * Adds the tasks of the homes that are missing from the first page of a listing. These homes
   * remain incomplete.
   */
  public CompletableFuture<Page<JobView>> complete(
      Page<JobView> page, HomeQuery query, boolean historyOnly) {
    List<String> homes = unreachableHomes(page);
    if (homes.isEmpty() || query.cursor() != null) {
      return CompletableFuture.completedFuture(page);
    }
    return hosts
        .tasksOf(homes)
        .thenApply(tasks ->
            withRows(
                page,
                tasks.rows(query.expandArrays()).stream()
                    .filter(query::matches)
                    .filter(job -> isListed(job, query, historyOnly))
                    .toList(),
                tasks.notes(),
                page.incomplete()));
  }

  private static List<String> unreachableHomes(Page<JobView> page) {
    return page.incomplete().stream()
        .filter(home -> page.oversized() == null || !page.oversized().contains(home))
        .toList();
  }

  /** The only finished tasks on a host are those that were cancelled there. */
  private static boolean isListed(JobView job, HomeQuery query, boolean historyOnly) {
    if (!State.of(job.state()).isEnd()) {
      return !historyOnly;
    }
    return (historyOnly || query.includeFinished())
        && (query.since() == null || job.ended() == null || !job.ended().isBefore(query.since()));
  }

  /**
   * Completes a lookup of several IDs. A home remains incomplete if one of its jobs is missing or
   * is an array.
   */
  public CompletableFuture<Page<JobView>> complete(Page<JobView> page, List<String> ids) {
    List<String> homes = unreachableHomes(page);
    if (homes.isEmpty()) {
      return CompletableFuture.completedFuture(page);
    }
    return hosts
        .tasksOf(homes)
        .thenApply(tasks -> {
          List<JobView> rows = new ArrayList<>();
          Set<String> incomplete = new TreeSet<>();
          for (String id : ids) {
            String home = id.substring(0, Math.max(0, id.indexOf('.')));
            if (page.incomplete().contains(home)
                && page.items().stream().noneMatch(job -> job.id().equals(id))) {
              Optional<JobView> row = tasks.find(TaskSelection.parse(id));
              row.ifPresent(rows::add);
              if (row.isEmpty() || row.get().array() != null) {
                incomplete.add(home);
              }
            }
          }
          return withRows(page, rows, tasks.notes(), List.copyOf(incomplete));
        });
  }

  private static Page<JobView> withRows(
      Page<JobView> page, List<JobView> rows, List<String> hostNotes, List<String> incomplete) {
    List<String> homes = rows.stream().map(JobView::home).distinct().toList();
    List<String> notes = new ArrayList<>(page.notes());
    homes.forEach(home ->
        notes.add(
            "showing the tasks of "
                + home
                + " that are on reachable hosts; its pending and finished tasks are missing"));
    notes.addAll(hostNotes);
    return new Page<>(
        Stream.concat(rows.stream(), page.items().stream()).toList(),
        page.next(),
        incomplete,
        notes,
        page.idle() == null
            ? null
            : page.idle().stream().filter(home -> !homes.contains(home)).toList(),
        page.undecided(),
        page.oversized());
  }

  public Route.Handler show(Route.Handler atHome) {
    return recovering(
        atHome,
        (request, id, tasks) ->
            CompletableFuture.completedFuture(ApiResponse.ok(tasks.find(id).orElseThrow())));
  }

  public Route.Handler listTaskRanges(Route.Handler atHome) {
    return recovering(
        atHome,
        (request, id, tasks) -> {
          List<JobView> views = tasks.rows(/* expandArrays= */ true);
          if (views.getFirst().task() == null) {
            throw ApiException.badRequest(
                id.job() + " is not a job array", "request the job itself: " + id.job());
          }
          return CompletableFuture.completedFuture(
              ApiResponse.ok(
                  new Page<>(
                      views.stream()
                          .map(task -> new TaskRange(task.task().toString(), task.state()))
                          .toList(),
                      /* next= */ null,
                      List.of(id.job().home().value()),
                      List.of(outage(id)))));
        });
  }

  /** The function returns a remark on a task's access to its home's files. */
  public Route.Handler explain(
      Route.Handler atHome, Function<JobView, CompletableFuture<Optional<String>>> fileRemark) {
    return recovering(
        atHome,
        (request, id, tasks) -> {
          JobView job = tasks.find(id).orElseThrow();
          String summary =
              job.id() + (job.host() == null ? "" : " on " + job.host()) + ": " + job.reason();
          return fileRemark
              .apply(job)
              .thenApply(remark ->
                  ApiResponse.ok(
                      new WhyView(
                          job.id(),
                          job.state(),
                          summary + remark.map(text -> "; " + text).orElse("") + "; " + job.note(),
                          job.cause().word(),
                          /* nodes= */ null,
                          /* moves= */ null,
                          /* recoverySeconds= */ null,
                          /* figures= */ null,
                          /* stays= */ null)));
        });
  }

  /**
   * A host has only the end of the output, so the client must accept a gap with {@code
   * partial=true}.
   */
  public Route.Handler readOutput(Route.Handler atHome) {
    Route.Handler withFallback = recovering(atHome, this::readBufferedOutput);
    return (request, captures) ->
        (request.flag("partial") ? withFallback : atHome).handle(request, captures);
  }

  private CompletableFuture<ApiResponse> readBufferedOutput(
      ApiRequest request, TaskSelection id, HostedTasks tasks) {
    HostedTask first = tasks.select(id).getFirst();
    JobView task = first.view();
    if (id.isWholeJob() && task.task() != null) {
      throw ApiException.badRequest(
          id.job() + " is a job array, and each array task has its own output",
          "specify one array task, such as " + task.id());
    }
    OutputQuery query = OutputQuery.parse(request);
    // Only the home knows where the output of one attempt ends and that of the next begins.
    if ((query.attempt() != 0 && query.attempt() != task.incarnation())
        || (query.offset() > 0 && query.lastSeenAttempt() < task.incarnation())) {
      throw ApiException.unavailable(outage(id), "only the home has the output of other attempts");
    }
    return hosts
        .call(
            NodeName.of(task.host()),
            request.withPath(List.of("local", "guests", task.id(), "output")))
        .thenApply(response -> {
          if (response.status() != 200) {
            return response;
          }
          ProcessHost.BufferedOutput part =
              Json.parse(response.body(), ProcessHost.BufferedOutput.class);
          return ApiResponse.ok(
              new OutputPart(
                  part.offset(),
                  part.size(),
                  task.state(),
                  /* truncated= */ false,
                  task.incarnation(),
                  part.bytes()));
        });
  }

  /**
   * The function returns a request's filter, or null if the request concerns only pending tasks.
   */
  public Route.Handler cancel(Route.Handler atHome, Function<ApiRequest, TaskFilter> filterOf) {
    return recovering(
        atHome,
        (request, id, tasks) -> {
          TaskFilter filter = filterOf.apply(request);
          if (filter == null) {
            throw ApiException.unavailable(outage(id), "only the home can cancel pending tasks");
          }
          return new HostCancellation(hosts, id, filter, request.user(), outage(id)).run(tasks);
        });
  }

  private String outage(TaskSelection id) {
    return cluster.unreachableNote(cluster.node(id.job().home()));
  }

  /**
   * Returns true if a change to a job failed because of an unreachable node, and the client should
   * not wait for that node.
   */
  public boolean isRetryFutile(ApiRequest request, ApiResponse response, long nowMillis) {
    List<String> path = request.path();
    if (response.status() != 503
        || request.method().equals("GET")
        || path.size() < 2
        || !Json.parse(response.body(), Problem.class).code().equals("away")) {
      return false;
    }
    // A job number does not name its home, so any unreachable node may be meant.
    String home = path.get(1).split("\\.", 2)[0];
    OptionalLong sinceMillis =
        cluster.nodes().stream()
            .filter(node ->
                !node.reachable() && (JobNumber.isNumber(home) || node.name().value().equals(home)))
            .mapToLong(MembershipView.Node::unreachableSinceMillis)
            .max();
    return path.getFirst().equals("processes")
        || (path.getFirst().equals("jobs")
            && nowMillis - sinceMillis.orElse(nowMillis) > RESTART_MILLIS_MAX);
  }
}
