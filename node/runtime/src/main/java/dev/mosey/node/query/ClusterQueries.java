package dev.mosey.node.query;

import com.fasterxml.jackson.core.type.TypeReference;
import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.home.history.HomeQuery;
import dev.mosey.node.home.history.JobRows;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.store.table.HistoryKey;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.function.BiPredicate;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.NullUnmarked;

/**
 * Answers cluster-wide queries by querying each node, merging the results and listing the nodes
 * that did not respond.
 */
@NullUnmarked
public final class ClusterQueries {
  /** The number of typical list rows that fit into one unfragmented response between nodes. */
  private static final int ROWS_PER_CALL = 48;

  private final NodeName self;
  private final Supplier<MembershipView> membership;
  private final PeerGateways peerGateways;
  private final Function<NodeName, CompletableFuture<Long>> pendingTaskLookup;
  private final BiPredicate<NodeName, String> wasIdle;

  /** Creates queries for which no unreachable home is known to be idle. */
  public ClusterQueries(
      NodeName self,
      Supplier<MembershipView> membership,
      PeerGateways peerGateways,
      Function<NodeName, CompletableFuture<Long>> pendingTaskLookup) {
    this(self, membership, peerGateways, pendingTaskLookup, (home, user) -> false);
  }

  /**
   * Creates queries based on this node's view of the membership.
   *
   * @param pendingTaskLookup returns the last known number of pending tasks at a home, or 0 if
   *     unknown
   * @param wasIdle see {@link ClusterRecord#wasIdle}
   */
  public ClusterQueries(
      NodeName self,
      Supplier<MembershipView> membership,
      PeerGateways peerGateways,
      Function<NodeName, CompletableFuture<Long>> pendingTaskLookup,
      BiPredicate<NodeName, String> wasIdle) {
    this.wasIdle = wasIdle;
    this.self = self;
    this.membership = membership;
    this.peerGateways = peerGateways;
    this.pendingTaskLookup = pendingTaskLookup;
  }

  public NodeName self() {
    return self;
  }

  public boolean isSelf(NodeName node) {
    return self.equals(node);
  }

  public boolean isHome() {
    MembershipView.Node localNode = knownNodes().get(self);
    return !localNode.member() || localNode.isHome();
  }

  /** Forwards a request to the given node, or throws a 503 error if the node is unreachable. */
  public CompletableFuture<ApiResponse> forward(
      NodeName node, ApiRequest request, Duration extraTimeout) {
    MembershipView.Node member = node(node);
    if (!member.reachable()) {
      throw ApiException.unavailable(unreachableNote(member), "try again when the node is back");
    }
    return peerGateways.call(node, request, extraTimeout);
  }

  /**
   * Returns the node with the given name.
   *
   * @throws ApiException 404 if the node is unknown
   */
  public MembershipView.Node node(NodeName name) {
    MembershipView.Node node = knownNodes().get(name);
    if (node == null) {
      throw ApiException.notFound("no such node: " + name, "run 'mosctl status' to list the nodes");
    }
    return node;
  }

  /**
   * Concatenates the lists that all nodes serve at {@code path}. Nodes that do not respond are
   * listed as missing.
   */
  public <T> CompletableFuture<Page<T>> gather(
      String path, String user, CompletableFuture<List<T>> localItems, Class<T[]> type) {
    return gather(path, user, localItems, type, Integer.MAX_VALUE, lastItem -> "");
  }

  /**
   * Concatenates paginated lists from all nodes.
   *
   * @param pageSize the number of items in a full page
   * @param cursorOf maps the last item of a page to the {@code after} parameter of the next request
   */
  public <T> CompletableFuture<Page<T>> gather(
      String path,
      String user,
      CompletableFuture<List<T>> localItems,
      Class<T[]> type,
      int pageSize,
      Function<T, String> cursorOf) {
    List<CompletableFuture<List<T>>> futures = new ArrayList<>();
    List<String> missingNodes = Collections.synchronizedList(new ArrayList<>());
    for (MembershipView.Node node : nodes()) {
      if (isSelf(node.name())) {
        futures.add(localItems);
      } else if (node.reachable()) {
        futures.add(
            fetchAllPages(node.name(), path, user, type, pageSize, cursorOf, new ArrayList<>())
                .exceptionally(failure -> {
                  missingNodes.add(node.name().value());
                  return List.of();
                }));
      } else {
        missingNodes.add(node.name().value());
      }
    }
    return allOf(futures)
        .thenApply(results ->
            new Page<>(results.stream().flatMap(List::stream).toList(), null, missingNodes, null));
  }

  private <T> CompletableFuture<List<T>> fetchAllPages(
      NodeName node,
      String path,
      String user,
      Class<T[]> type,
      int pageSize,
      Function<T, String> cursorOf,
      List<T> results) {
    ApiRequest request = ApiRequest.get(path).withUser(user);
    if (!results.isEmpty()) {
      request = request.withParameter("after", cursorOf.apply(results.getLast()));
    }
    return forward(node, request, Duration.ZERO)
        .thenCompose(response -> {
          if (response.status() != 200) {
            throw PeerGateways.errorOf(node, response);
          }
          T[] page = Json.parse(response.body(), type);
          results.addAll(List.of(page));
          return page.length < pageSize
              ? CompletableFuture.completedFuture(results)
              : fetchAllPages(node, path, user, type, pageSize, cursorOf, results);
        });
  }

  /** Returns all known nodes, including this one. */
  public java.util.Collection<MembershipView.Node> nodes() {
    return knownNodes().values();
  }

  public List<NodeName> nodeNames() {
    return List.copyOf(knownNodes().keySet());
  }

  /**
   * Returns the text of each connectivity problem: a blocked route to or from a peer, or a cluster
   * key mismatch.
   */
  public List<String> connectivityProblems() {
    return membership.get().connectivityProblems().stream().map(Reason::text).toList();
  }

  /** True if the node answers with another cluster key. */
  public boolean hasOtherKey(MembershipView.Node node) {
    return membership.get().hasOtherKey(node);
  }

  /**
   * Always includes this node, so that it can answer for itself while it is not in a cluster, for
   * example after losing all peers.
   */
  private Map<NodeName, MembershipView.Node> knownNodes() {
    Map<NodeName, MembershipView.Node> nodes = membership.get().nodes();
    if (nodes.containsKey(self)) {
      return nodes;
    }
    Map<NodeName, MembershipView.Node> nodesWithSelf = new TreeMap<>(nodes);
    nodesWithSelf.put(
        self,
        new MembershipView.Node(
            self,
            /* address= */ "",
            /* member= */ false,
            /* reachable= */ true,
            /* unreachableSinceMillis= */ 0,
            /* hello= */ null,
            /* isHome= */ false,
            Resources.NONE));
    return nodesWithSelf;
  }

  /**
   * Fetches a job from its home, by ID or as {@code last}. The result is empty if there is no such
   * job.
   */
  public CompletableFuture<Optional<JobView>> find(NodeName home, String id, String user) {
    if (!knownNodes().containsKey(home)) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    return forward(home, ApiRequest.get("/jobs/" + id).withUser(user), Duration.ZERO)
        .thenApply(response ->
            switch (response.status()) {
              case 200 -> Optional.of(Json.parse(response.body(), JobView.class));
              case 404 -> Optional.empty();
              default -> throw PeerGateways.errorOf(home, response);
            });
  }

  /**
   * Finds the most recently submitted job across all homes. The caller may be about to cancel it,
   * so the lookup fails if an unreachable home could have a newer job. A home that was already
   * unreachable at the job's submit time is ignored.
   */
  public CompletableFuture<Optional<JobView>> findNewestJob(String user) {
    List<CompletableFuture<Optional<JobView>>> lookups = new ArrayList<>();
    List<MembershipView.Node> unreachableHomes = new ArrayList<>();
    for (MembershipView.Node node : nodes()) {
      if (node.reachable() && node.isHome()) {
        lookups.add(find(node.name(), "last", user));
      } else if (!node.reachable() && (node.isHome() || !node.member())) {
        unreachableHomes.add(node);
      }
    }
    return allOf(lookups)
        .thenApply(results -> {
          Optional<JobView> newest =
              results.stream()
                  .flatMap(Optional::stream)
                  .max(Comparator.comparing(JobView::submitted));
          long submittedMillis = newest.map(job -> job.submitted().toEpochMilli()).orElse(0L);
          for (MembershipView.Node node : unreachableHomes) {
            if (node.unreachableSinceMillis() >= submittedMillis) {
              throw ApiException.unavailable(
                  unreachableNote(node) + " and may have the most recent job",
                  "specify a job ID; run 'mosq listall' to see job IDs");
            }
          }
          return newest;
        });
  }

  /** Lists the jobs of all homes. */
  public CompletableFuture<Page<JobView>> list(
      ApiRequest request, HomeQuery query, JobReader localReader) {
    Map<String, String> cursors = decodeCursors(query.cursor());
    String homeFilter = request.text("home").orElse(null);
    List<CompletableFuture<HomeResult>> futures = new ArrayList<>();
    for (MembershipView.Node member : nodes()) {
      String name = member.name().value();
      if ((homeFilter != null && !homeFilter.equals(name))
          || (query.cursor() != null && !cursors.containsKey(name))) {
        continue;
      }
      HomeQuery homeQuery = query.withPage(cursors.get(name), query.limit());
      if (isSelf(member.name())) {
        futures.add(
            (request.flag("history")
                    ? readHistory(localReader, homeQuery, new JobRows(query.limit()))
                    : localReader.list(homeQuery, /* historyOnly= */ false))
                .thenApply(rows -> HomeResult.of(member, rows)));
      } else if (!member.reachable()) {
        futures.add(
            missingJobsNote(member, request.flag("history"))
                .thenApply(note -> HomeResult.missing(member, note)));
      } else {
        futures.add(fetchHome(member, request, homeQuery));
      }
    }
    return allOf(futures)
        .thenApply(results ->
            request.flag("history") ? newestOf(results, cursors, query.limit()) : results)
        .thenApply(results -> merge(results, query, wasIdle));
  }

  private CompletableFuture<HomeResult> fetchHome(
      MembershipView.Node home, ApiRequest request, HomeQuery query) {
    JobRows rows = new JobRows(query.limit());
    return fetchRows(home.name(), request, query, rows, ROWS_PER_CALL)
        .thenApply(page -> HomeResult.of(home, page))
        .exceptionally(failure ->
            PeerGateways.isTooLarge(unwrap(failure))
                ? new HomeResult(
                    home,
                    rows.items(),
                    /* next= */ null,
                    "node "
                        + home.name()
                        + " has a job that is too large to forward, so its list ends there;"
                        + " upgrade that node, or run the command there",
                    /* isOversized= */ true)
                : HomeResult.missing(home, "node " + home.name() + " is not responding"));
  }

  /** Reads a full page, because {@link #newestOf} needs every home's newest rows. */
  private static CompletableFuture<Page<JobView>> readHistory(
      JobReader reader, HomeQuery query, JobRows results) {
    return reader
        .list(query, /* historyOnly= */ true)
        .thenCompose(page -> {
          page.items().forEach(results::add);
          return page.next() == null || results.isFull()
              ? CompletableFuture.completedFuture(page.withItems(results.items()))
              : readHistory(reader, query.withPage(page.next(), results.remaining()), results);
        });
  }

  /** Keeps the newest rows of all homes, and moves each home's cursor back to its last kept row. */
  private static List<HomeResult> newestOf(
      List<HomeResult> results, Map<String, String> cursors, int limit) {
    // A home with large rows returns fewer, and its next row may be newer than those of the others.
    int count =
        results.stream()
            .filter(result -> result.next() != null)
            .mapToInt(result -> result.items().size())
            .reduce(limit, Math::min);
    Set<String> newestIds =
        results.stream()
            .flatMap(result -> result.items().stream())
            .sorted(NEWEST_FIRST)
            .limit(count)
            .map(JobView::id)
            .collect(Collectors.toSet());
    List<HomeResult> trimmed = new ArrayList<>();
    for (HomeResult result : results) {
      List<JobView> kept =
          result.items().stream().filter(job -> newestIds.contains(job.id())).toList();
      String next = result.next();
      if (kept.size() < result.items().size()) {
        next =
            kept.isEmpty()
                ? cursors.getOrDefault(
                    result.member().name().value(), HomeReader.HISTORY_CURSOR_PREFIX)
                : HomeReader.HISTORY_CURSOR_PREFIX
                    + HistoryKey.of(
                        kept.getLast().ended().toEpochMilli(),
                        ProcessId.parse(kept.getLast().id()));
      }
      trimmed.add(
          new HomeResult(
              result.member(), kept, next, result.missingReason(), result.isOversized()));
    }
    return trimmed;
  }

  /**
   * Fetches pages from one home until the results are full. Halves the page size if a response is
   * too large.
   */
  private CompletableFuture<Page<JobView>> fetchRows(
      NodeName node, ApiRequest request, HomeQuery query, JobRows results, int pageSize) {
    ApiRequest baseRequest =
        request
            .withParameter("scope", "local")
            .withParameter("limit", Integer.toString(Math.min(pageSize, results.remaining())));
    ApiRequest pageRequest =
        query.cursor() == null ? baseRequest : baseRequest.withParameter("after", query.cursor());
    return peerGateways
        .call(node, pageRequest, Duration.ZERO)
        .thenCompose(response -> {
          if (pageSize > 1 && PeerGateways.isTooLarge(response)) {
            return fetchRows(node, request, query, results, pageSize / 2);
          }
          if (response.status() != 200) {
            throw PeerGateways.errorOf(node, response);
          }
          Page<JobView> page = parseJobPage(response);
          // Older homes ignore the name.
          page.items().stream()
              .filter(job -> query.matchesUserAndName(job.user(), job.name()))
              .forEach(results::add);
          boolean isComplete = page.next() == null || results.isFull();
          return isComplete
              ? CompletableFuture.completedFuture(
                  new Page<>(results.items(), page.next(), null, null))
              : fetchRows(
                  node,
                  request,
                  query.withPage(page.next(), query.limit()),
                  results,
                  Math.min(ROWS_PER_CALL, 2 * pageSize));
        });
  }

  /** Parses a successful response of {@code GET jobs}. */
  public static Page<JobView> parseJobPage(ApiResponse response) {
    try {
      return Json.MAPPER.readValue(response.body(), new TypeReference<Page<JobView>>() {});
    } catch (IOException e) {
      throw new IllegalStateException("cannot parse the job list from another node", e);
    }
  }

  private record HomeResult(
      MembershipView.Node member,
      List<JobView> items,
      String next,
      String missingReason,
      boolean isOversized) {
    static HomeResult of(MembershipView.Node member, Page<JobView> page) {
      return new HomeResult(
          member, page.items(), page.next(), /* missingReason= */ null, /* isOversized= */ false);
    }

    static HomeResult missing(MembershipView.Node member, String reason) {
      return new HomeResult(member, List.of(), /* next= */ null, reason, /* isOversized= */ false);
    }
  }

  private static Page<JobView> merge(
      List<HomeResult> homeResults, HomeQuery query, BiPredicate<NodeName, String> wasIdle) {
    List<String> undecided = new ArrayList<>();
    List<String> oversized = new ArrayList<>();
    List<String> idle = new ArrayList<>();
    List<JobView> items = new ArrayList<>();
    List<String> incomplete = new ArrayList<>();
    List<String> notes = new ArrayList<>();
    Map<String, String> nextCursors = new TreeMap<>();
    for (HomeResult result : homeResults) {
      items.addAll(result.items());
      if (result.missingReason() != null) {
        incomplete.add(result.member().name().value());
        notes.add(result.missingReason());
        MembershipView.Node node = result.member();
        // A home that has only just stopped responding may have jobs that it has not reported yet.
        if (node.member() ? !node.isHome() : wasIdle.test(node.name(), query.user())) {
          idle.add(node.name().value());
        } else if (result.isOversized()) {
          oversized.add(node.name().value());
        } else if (wasIdle.test(node.name(), query.user())) {
          undecided.add(node.name().value());
        }
      }
      if (result.next() != null) {
        nextCursors.put(result.member().name().value(), result.next());
      }
    }
    if (query.newestFirst()) {
      items.sort(NEWEST_FIRST);
    } else {
      items = mergeQueues(homeResults.stream().map(HomeResult::items).toList());
    }
    String cursor =
        nextCursors.isEmpty()
            ? null
            : Base64.getUrlEncoder().withoutPadding().encodeToString(Json.bytes(nextCursors));
    return new Page<>(items, cursor, incomplete, notes, idle, undecided, oversized);
  }

  private static final Comparator<JobView> NEWEST_FIRST =
      Comparator.comparing(
          (JobView job) -> job.ended() == null ? job.submitted() : job.ended(),
          Comparator.nullsLast(Comparator.reverseOrder()));

  /**
   * Merges the queues of several homes by repeatedly taking the best head. This preserves each
   * queue's order, which a user may have changed.
   */
  static List<JobView> mergeQueues(List<List<JobView>> queues) {
    Comparator<JobView> order = QUEUE_ORDER.thenComparing(JobView::id);
    PriorityQueue<Deque<JobView>> remainingQueues =
        new PriorityQueue<>(Comparator.comparing(Deque::getFirst, order));
    queues.stream()
        .filter(queue -> !queue.isEmpty())
        .map(ArrayDeque::new)
        .forEach(remainingQueues::add);
    List<JobView> mergedJobs = new ArrayList<>();
    while (!remainingQueues.isEmpty()) {
      Deque<JobView> bestQueue = remainingQueues.remove();
      mergedJobs.add(bestQueue.removeFirst());
      if (!bestQueue.isEmpty()) {
        remainingQueues.add(bestQueue);
      }
    }
    return mergedJobs;
  }

  /** Orders started jobs first, then by priority and submit time. */
  private static final Comparator<JobView> QUEUE_ORDER =
      Comparator.comparing((JobView job) ->
              !List.of("starting", "running", "moving", "frozen", "unknown").contains(job.state()))
          .thenComparingInt(job -> job.priority() == null ? 50 : job.priority())
          .thenComparing(JobView::submitted, Comparator.nullsLast(Comparator.naturalOrder()));

  /**
   * Looks up several jobs by ID. An unknown job produces a note. An unreachable home is listed as
   * missing, because no other node knows its jobs.
   */
  public CompletableFuture<Page<JobView>> findByIds(
      ApiRequest request, Function<String, CompletableFuture<Optional<JobView>>> jobLookup) {
    Set<String> incomplete = new ConcurrentSkipListSet<>();
    Set<String> notes = new ConcurrentSkipListSet<>();
    Set<String> oversized = new ConcurrentSkipListSet<>();
    List<String> unanswered =
        List.of(request.text(JobNumbers.UNANSWERED_PARAMETER).orElse("").split(","));
    List<CompletableFuture<Optional<JobView>>> lookups = new ArrayList<>();
    for (String id : request.text("ids").orElseThrow().split(",")) {
      if (id.matches("[0-9]+")) {
        notes.add("no such job: " + id);
        continue;
      }
      NodeName home = TaskSelection.parse(id).job().home();
      if (unanswered.contains(home.value())) {
        incomplete.add(home.value());
        notes.add(
            node(home).reachable()
                ? "node " + home + " is not responding"
                : unreachableNote(node(home)));
        continue;
      }
      lookups.add(
          CompletableFuture.completedFuture(id)
              .thenCompose(jobLookup)
              .handle((job, failure) -> {
                if (failure != null && !isNotFound(failure)) {
                  incomplete.add(home.value());
                  notes.add(describeFailure(home, failure));
                  if (PeerGateways.isTooLarge(unwrap(failure))) {
                    oversized.add(home.value());
                  }
                  return Optional.empty();
                }
                if (failure != null || job.isEmpty()) {
                  notes.add("no such job: " + id);
                  return Optional.empty();
                }
                return job;
              }));
    }
    return allOf(lookups)
        .thenApply(jobs ->
            new Page<>(
                jobs.stream().flatMap(Optional::stream).toList(),
                null,
                List.copyOf(incomplete),
                List.copyOf(notes),
                /* idle= */ null,
                /* undecided= */ null,
                List.copyOf(oversized)));
  }

  private static boolean isNotFound(Throwable failure) {
    return unwrap(failure) instanceof ApiException apiError && apiError.problem().status() == 404;
  }

  /** Returns a one-line reason why a home's results are missing. */
  public static String describeFailure(NodeName home, Throwable failure) {
    return unwrap(failure) instanceof ApiException apiError
        ? apiError.getMessage()
        : "node " + home + " is not responding";
  }

  private static Throwable unwrap(Throwable failure) {
    return failure instanceof CompletionException ? failure.getCause() : failure;
  }

  /** Returns a message that says since when the node has been unreachable. */
  public String unreachableNote(MembershipView.Node member) {
    String since =
        member.unreachableSinceMillis() == 0
            ? ""
            : " (since "
                + Instant.ofEpochMilli(member.unreachableSinceMillis())
                    .truncatedTo(ChronoUnit.SECONDS)
                + ")";
    return "node " + member.name() + " is unreachable" + since;
  }

  /**
   * Like {@link #unreachableNote}, but adds the node's last known number of pending tasks unless
   * only history was requested.
   */
  private CompletableFuture<String> missingJobsNote(MembershipView.Node node, boolean historyOnly) {
    if (historyOnly) {
      return CompletableFuture.completedFuture(unreachableNote(node));
    }
    return pendingTaskLookup
        .apply(node.name())
        .exceptionally(failure -> 0L)
        .thenApply(count ->
            unreachableNote(node)
                + (count == 0
                    ? ""
                    : "; it has " + count + (count == 1 ? " pending task" : " pending tasks")));
  }

  private static Map<String, String> decodeCursors(String after) {
    if (after == null) {
      return Map.of();
    }
    try {
      Map<String, String> cursors = new TreeMap<>();
      Json.MAPPER
          .readTree(new String(Base64.getUrlDecoder().decode(after), StandardCharsets.UTF_8))
          .properties()
          .forEach(entry -> cursors.put(entry.getKey(), entry.getValue().asText()));
      return cursors;
    } catch (IllegalArgumentException | IOException e) {
      throw ApiException.badRequest(
          "invalid value for 'after': expected the 'next' value of the previous page");
    }
  }

  /** Completes with the results of all futures, in order. */
  public static <T> CompletableFuture<List<T>> allOf(List<CompletableFuture<T>> futures) {
    return CompletableFuture.allOf(futures.toArray(CompletableFuture[]::new))
        .thenApply(ignored -> futures.stream().map(CompletableFuture::join).toList());
  }
}
