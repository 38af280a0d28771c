package dev.mosey.node.gateway;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.home.HomeQuery;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.json.Json;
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
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Answers cluster-wide queries by querying each node, merging the results and listing the nodes
 * that did not respond.
 */
final class ClusterQueries {
  /** The number of list rows that fit into one response between nodes. */
  private static final int ROWS_PER_CALL = 48;

  private final NodeName self;
  private final Supplier<MembershipView> cluster;
  private final PeerGateways federation;
  private final Function<NodeName, CompletableFuture<Long>> waitingAt;

  /**
   * Creates queries based on this node's view of the membership.
   *
   * @param waitingAt returns the last known number of pending tasks at a home, or 0 if unknown
   */
  ClusterQueries(
      NodeName self,
      Supplier<MembershipView> cluster,
      PeerGateways federation,
      Function<NodeName, CompletableFuture<Long>> waitingAt) {
    this.self = self;
    this.cluster = cluster;
    this.federation = federation;
    this.waitingAt = waitingAt;
  }

  NodeName self() {
    return self;
  }

  boolean isSelf(NodeName node) {
    return self.equals(node);
  }

  boolean keepsBooks() {
    MembershipView.Node own = known().get(self);
    return !own.member() || own.keepsBooks();
  }

  /** Forwards a request to the given node, or throws a 503 error if the node is unreachable. */
  CompletableFuture<ApiResponse> pass(NodeName node, ApiRequest request, Duration patience) {
    MembershipView.Node member = node(node);
    if (!member.reachable()) {
      throw ApiException.away(note(member), "try again when the node is back");
    }
    return federation.call(node, request, patience);
  }

  /**
   * Returns the node with the given name.
   *
   * @throws ApiException 404 if the node is unknown
   */
  MembershipView.Node node(NodeName name) {
    MembershipView.Node node = known().get(name);
    if (node == null) {
      throw ApiException.notFound("no such node: " + name, "run 'mosctl status' to list the nodes");
    }
    return node;
  }

  /**
   * Concatenates the lists that all nodes serve at {@code path}. Nodes that do not respond are
   * listed as missing.
   */
  <T> CompletableFuture<Page<T>> ofAll(
      String path, String user, CompletableFuture<List<T>> here, Class<T[]> type) {
    return ofAll(path, user, here, type, Integer.MAX_VALUE, last -> "");
  }

  /**
   * Concatenates paginated lists from all nodes.
   *
   * @param page the number of items in a full page
   * @param key maps the last item of a page to the {@code after} parameter of the next request
   */
  <T> CompletableFuture<Page<T>> ofAll(
      String path,
      String user,
      CompletableFuture<List<T>> here,
      Class<T[]> type,
      int page,
      Function<T, String> key) {
    List<CompletableFuture<List<T>>> parts = new ArrayList<>();
    List<String> missing = Collections.synchronizedList(new ArrayList<>());
    for (MembershipView.Node node : nodes()) {
      if (isSelf(node.name())) {
        parts.add(here);
      } else if (node.reachable()) {
        parts.add(
            pages(node.name(), path, user, type, page, key, new ArrayList<>())
                .exceptionally(
                    failure -> {
                      missing.add(node.name().value());
                      return List.of();
                    }));
      } else {
        missing.add(node.name().value());
      }
    }
    return all(parts)
        .thenApply(
            found ->
                new Page<>(found.stream().flatMap(List::stream).toList(), null, missing, null));
  }

  private <T> CompletableFuture<List<T>> pages(
      NodeName node,
      String path,
      String user,
      Class<T[]> type,
      int page,
      Function<T, String> key,
      List<T> found) {
    String from = found.isEmpty() ? path : path + "?after=" + key.apply(found.getLast());
    return pass(node, ApiRequest.parse("GET", from, user, null, null), Duration.ZERO)
        .thenCompose(
            answer -> {
              if (answer.status() != 200) {
                throw ApiException.away("request to node " + node + " failed", null);
              }
              T[] part = Json.parse(answer.body(), type);
              found.addAll(List.of(part));
              return part.length < page
                  ? CompletableFuture.completedFuture(found)
                  : pages(node, path, user, type, page, key, found);
            });
  }

  /** Returns all known nodes, including this one. */
  java.util.Collection<MembershipView.Node> nodes() {
    return known().values();
  }

  List<NodeName> names() {
    return List.copyOf(known().keySet());
  }

  /**
   * Returns one message for each connection between this node and another that a firewall blocks.
   */
  List<String> blocked() {
    return cluster.get().blocked().stream().map(Reason::text).toList();
  }

  /**
   * Always includes this node, so that it can answer for itself while it is not in a cluster, for
   * example after losing all peers.
   */
  private Map<NodeName, MembershipView.Node> known() {
    Map<NodeName, MembershipView.Node> nodes = cluster.get().nodes();
    if (nodes.containsKey(self)) {
      return nodes;
    }
    Map<NodeName, MembershipView.Node> all = new TreeMap<>(nodes);
    all.put(self, new MembershipView.Node(self, "", false, true, 0, null, false, Resources.NONE));
    return all;
  }

  /**
   * Fetches a job from its home, by ID or as {@code last}. The result is empty if there is no such
   * job.
   */
  CompletableFuture<Optional<JobView>> find(NodeName home, String id, String user) {
    if (!known().containsKey(home)) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    return pass(home, ApiRequest.parse("GET", "/jobs/" + id, user, null, null), Duration.ZERO)
        .thenApply(
            answer ->
                switch (answer.status()) {
                  case 200 -> Optional.of(Json.parse(answer.body(), JobView.class));
                  case 404 -> Optional.empty();
                  default -> throw ApiException.away("request to node " + home + " failed", null);
                });
  }

  /**
   * Finds the most recently submitted job across all homes. The caller may be about to cancel it,
   * so the lookup fails if an unreachable home could have a newer job. A home that was already
   * unreachable at the job's submit time is ignored.
   */
  CompletableFuture<Optional<JobView>> newest(String user) {
    List<CompletableFuture<Optional<JobView>>> asked = new ArrayList<>();
    List<MembershipView.Node> away = new ArrayList<>();
    for (MembershipView.Node node : nodes()) {
      if (node.reachable() && node.keepsBooks()) {
        asked.add(find(node.name(), "last", user));
      } else if (!node.reachable() && (node.keepsBooks() || !node.member())) {
        away.add(node);
      }
    }
    return all(asked)
        .thenApply(
            found -> {
              Optional<JobView> newest =
                  found.stream()
                      .flatMap(Optional::stream)
                      .max(Comparator.comparing(JobView::submitted));
              long since = newest.map(job -> job.submitted().toEpochMilli()).orElse(0L);
              for (MembershipView.Node node : away) {
                if (node.awaySinceMillis() >= since) {
                  throw ApiException.away(
                      note(node) + " and may have the most recent job",
                      "specify a job ID; run 'mosq listall' to see job IDs");
                }
              }
              return newest;
            });
  }

  /** Lists the jobs of all homes. */
  CompletableFuture<Page<JobView>> list(ApiRequest request, HomeQuery query, JobReader own) {
    Map<String, String> cursors = cursors(query.after());
    String only = request.text("home").orElse(null);
    List<CompletableFuture<Part>> parts = new ArrayList<>();
    for (MembershipView.Node member : nodes()) {
      String name = member.name().value();
      if ((only != null && !only.equals(name))
          || (query.after() != null && !cursors.containsKey(name))) {
        continue;
      }
      HomeQuery page = JobQueries.page(query, query.limit(), cursors.get(name));
      if (isSelf(member.name())) {
        parts.add(
            own.list(page, request.flag("history"))
                .thenApply(rows -> new Part(member, rows.items(), rows.next(), null)));
      } else if (!member.reachable()) {
        parts.add(
            lacking(member, request.flag("history"))
                .thenApply(note -> new Part(member, List.of(), null, note)));
      } else {
        parts.add(
            rows(member.name(), request, page, new ArrayList<>(), ROWS_PER_CALL)
                .thenApply(rows -> new Part(member, rows.items(), rows.next(), null))
                .exceptionally(
                    failure ->
                        new Part(
                            member,
                            List.of(),
                            null,
                            "node " + member.name() + " is not responding")));
      }
    }
    return all(parts).thenApply(found -> merge(found, query));
  }

  /**
   * Fetches pages from one home until the query's limit is reached. Halves the page size if a
   * response is too large.
   */
  private CompletableFuture<Page<JobView>> rows(
      NodeName node, ApiRequest request, HomeQuery query, List<JobView> found, int atOnce) {
    ApiRequest part =
        request
            .with("scope", "local")
            .with("limit", Integer.toString(Math.min(atOnce, query.limit() - found.size())));
    ApiRequest from = query.after() == null ? part : part.with("after", query.after());
    return federation
        .call(node, from, Duration.ZERO)
        .thenCompose(
            answer -> {
              if (atOnce > 1 && PeerGateways.isTooLarge(answer)) {
                return rows(node, request, query, found, atOnce / 2);
              }
              if (answer.status() != 200) {
                throw ApiException.away("request to node " + node + " failed", null);
              }
              Page<JobView> page = JobsApi.JobPage.parse(answer);
              found.addAll(page.items());
              boolean enough = page.next() == null || found.size() >= query.limit();
              return enough
                  ? CompletableFuture.completedFuture(new Page<>(found, page.next(), null, null))
                  : rows(
                      node,
                      request,
                      JobQueries.page(query, query.limit(), page.next()),
                      found,
                      Math.min(ROWS_PER_CALL, 2 * atOnce));
            });
  }

  private record Part(
      MembershipView.Node member, List<JobView> items, String next, String missing) {}

  private static Page<JobView> merge(List<Part> parts, HomeQuery query) {
    List<JobView> items = new ArrayList<>();
    List<String> incomplete = new ArrayList<>();
    List<String> notes = new ArrayList<>();
    Map<String, String> next = new TreeMap<>();
    for (Part part : parts) {
      items.addAll(part.items());
      if (part.missing() != null) {
        incomplete.add(part.member().name().value());
        notes.add(part.missing());
      }
      if (part.next() != null) {
        next.put(part.member().name().value(), part.next());
      }
    }
    if (query.newest()) {
      items.sort(NEWEST);
    } else {
      items = inTurn(parts.stream().map(Part::items).toList());
    }
    String cursor =
        next.isEmpty()
            ? null
            : Base64.getUrlEncoder().withoutPadding().encodeToString(Json.bytes(next));
    return new Page<>(items, cursor, incomplete, notes);
  }

  private static final Comparator<JobView> NEWEST =
      Comparator.comparing(
          (JobView job) -> job.ended() == null ? job.submitted() : job.ended(),
          Comparator.nullsLast(Comparator.reverseOrder()));

  /**
   * Merges the queues of several homes by repeatedly taking the best head. This preserves each
   * queue's order, which a user may have changed.
   */
  static List<JobView> inTurn(List<List<JobView>> queues) {
    Comparator<JobView> order = QUEUE.thenComparing(JobView::id);
    PriorityQueue<Deque<JobView>> left =
        new PriorityQueue<>(Comparator.comparing(Deque::getFirst, order));
    queues.stream().filter(queue -> !queue.isEmpty()).map(ArrayDeque::new).forEach(left::add);
    List<JobView> all = new ArrayList<>();
    while (!left.isEmpty()) {
      Deque<JobView> best = left.remove();
      all.add(best.removeFirst());
      if (!best.isEmpty()) {
        left.add(best);
      }
    }
    return all;
  }

  /** Orders started jobs first, then by priority and submit time. */
  private static final Comparator<JobView> QUEUE =
      Comparator.comparing(
              (JobView job) ->
                  !List.of("starting", "running", "moving", "frozen", "unknown")
                      .contains(job.state()))
          .thenComparing(job -> job.priority() == null ? 50 : job.priority())
          .thenComparing(JobView::submitted, Comparator.nullsLast(Comparator.naturalOrder()));

  /**
   * Looks up several jobs by ID. An unknown job produces a note. An unreachable home is listed as
   * missing, because no other node knows its jobs.
   */
  CompletableFuture<Page<JobView>> each(
      List<String> ids, Function<String, CompletableFuture<Optional<JobView>>> one) {
    Set<String> incomplete = new ConcurrentSkipListSet<>();
    Set<String> notes = new ConcurrentSkipListSet<>();
    List<CompletableFuture<Optional<JobView>>> found = new ArrayList<>();
    for (String id : ids) {
      NodeName home = TaskSelection.parse(id).job().home();
      found.add(
          CompletableFuture.completedFuture(id)
              .thenCompose(one)
              .handle(
                  (job, failure) -> {
                    if (failure != null && !isNotFound(failure)) {
                      incomplete.add(home.value());
                      notes.add(missing(home, failure));
                      return Optional.empty();
                    }
                    if (failure != null || job.isEmpty()) {
                      notes.add("no such job: " + id);
                      return Optional.empty();
                    }
                    return job;
                  }));
    }
    return all(found)
        .thenApply(
            jobs ->
                new Page<>(
                    jobs.stream().flatMap(Optional::stream).toList(),
                    null,
                    List.copyOf(incomplete),
                    List.copyOf(notes)));
  }

  private static boolean isNotFound(Throwable failure) {
    return cause(failure) instanceof ApiException said && said.problem().status() == 404;
  }

  /** Returns a one-line reason why a home's results are missing. */
  static String missing(NodeName home, Throwable failure) {
    return cause(failure) instanceof ApiException said
        ? said.getMessage()
        : "node " + home + " is not responding";
  }

  private static Throwable cause(Throwable failure) {
    return failure instanceof CompletionException ? failure.getCause() : failure;
  }

  /** Returns a message that says since when the node has been unreachable. */
  String note(MembershipView.Node member) {
    String since =
        member.awaySinceMillis() == 0
            ? ""
            : " (since "
                + Instant.ofEpochMilli(member.awaySinceMillis()).truncatedTo(ChronoUnit.SECONDS)
                + ")";
    return "node " + member.name() + " is unreachable" + since;
  }

  /**
   * Like {@link #note}, but adds the node's last known number of pending tasks unless only history
   * was requested.
   */
  private CompletableFuture<String> lacking(MembershipView.Node away, boolean historyOnly) {
    if (historyOnly) {
      return CompletableFuture.completedFuture(note(away));
    }
    return waitingAt
        .apply(away.name())
        .exceptionally(busy -> 0L)
        .thenApply(
            count ->
                note(away)
                    + (count == 0
                        ? ""
                        : "; it has " + count + (count == 1 ? " pending task" : " pending tasks")));
  }

  private static Map<String, String> cursors(String after) {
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
    } catch (IllegalArgumentException | java.io.IOException e) {
      throw ApiException.badRequest(
          "invalid value for 'after': expected the 'next' value of the previous page", null);
    }
  }

  /** Completes with the results of all futures, in order. */
  static <T> CompletableFuture<List<T>> all(List<CompletableFuture<T>> futures) {
    return CompletableFuture.allOf(futures.toArray(CompletableFuture[]::new))
        .thenApply(done -> futures.stream().map(CompletableFuture::join).toList());
  }
}
