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
 * Answers for the whole cluster: asks every home for its part, merges, and says whose part is
 * missing.
 */
final class ClusterQueries {
  /** So many rows of a list fit into one answer between nodes. */
  private static final int ROWS_PER_CALL = 48;

  private final NodeName self;
  private final Supplier<MembershipView> cluster;
  private final PeerGateways federation;
  private final Function<NodeName, CompletableFuture<Long>> waitingAt;

  /**
   * Of the cluster as this node sees it.
   *
   * @param waitingAt how many tasks waited at a home when it was last heard of; 0 = unknown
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

  /** Whether this node is a home. */
  boolean keepsBooks() {
    MembershipView.Node own = known().get(self);
    return !own.member() || own.keepsBooks();
  }

  /** Passes a request on to the node that it is about. */
  CompletableFuture<ApiResponse> pass(NodeName node, ApiRequest request, Duration patience) {
    MembershipView.Node member = node(node);
    if (!member.reachable()) {
      throw ApiException.away(note(member), "try again when the node is back");
    }
    return federation.call(node, request, patience);
  }

  /**
   * A node that is known.
   *
   * @throws ApiException 404 when it is not
   */
  MembershipView.Node node(NodeName name) {
    MembershipView.Node node = known().get(name);
    if (node == null) {
      throw ApiException.notFound("no such node: " + name, "run 'mosctl status' to list the nodes");
    }
    return node;
  }

  /**
   * What all nodes say together, each asked for its own list at {@code path}; who did not answer is
   * named as missing.
   */
  <T> CompletableFuture<Page<T>> ofAll(
      String path, String user, CompletableFuture<List<T>> here, Class<T[]> type) {
    return ofAll(path, user, here, type, Integer.MAX_VALUE, last -> "");
  }

  /**
   * The same where a node's list may be long.
   *
   * @param page how many it gives at once
   * @param key what it is asked to go on {@code after}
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

  /** Every node that is known, this one among them. */
  java.util.Collection<MembershipView.Node> nodes() {
    return known().values();
  }

  /** What they are called. */
  List<NodeName> names() {
    return List.copyOf(known().keySet());
  }

  /** One line for each way between this node and another that a firewall blocks. */
  List<String> blocked() {
    return cluster.get().blocked().stream().map(Reason::text).toList();
  }

  /** A node that is in no cluster, as after its others were lost, still answers for itself. */
  private Map<NodeName, MembershipView.Node> known() {
    Map<NodeName, MembershipView.Node> nodes = cluster.get().nodes();
    if (nodes.containsKey(self)) {
      return nodes;
    }
    Map<NodeName, MembershipView.Node> all = new TreeMap<>(nodes);
    all.put(self, new MembershipView.Node(self, "", false, true, 0, null, false, Resources.NONE));
    return all;
  }

  /** One job as its home shows it, by id or {@code last}; empty when there is none. */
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
   * The job that any home was given last. Somebody may be about to cancel it: it fails when one
   * that can't be asked may have a newer one, which it can't if it was away by then.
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

  /** The jobs of all homes. */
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

  /** The pages of one home, until there are enough; smaller ones where rows are long. */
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
   * The queues of several homes as one. Each keeps its own order, which a user may have changed;
   * the next is the better one of those that are first.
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

  /** What runs first, then the queue by priority and age. */
  private static final Comparator<JobView> QUEUE =
      Comparator.comparing(
              (JobView job) ->
                  !List.of("starting", "running", "moving", "frozen", "unknown")
                      .contains(job.state()))
          .thenComparing(job -> job.priority() == null ? 50 : job.priority())
          .thenComparing(JobView::submitted, Comparator.nullsLast(Comparator.naturalOrder()));

  /**
   * Several jobs by id. What its home does not know is noted; a home that is away or does not
   * answer is named as missing, for nobody else knows what there is of it.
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

  /** Why a home's part is missing, in one line. */
  static String missing(NodeName home, Throwable failure) {
    return cause(failure) instanceof ApiException said
        ? said.getMessage()
        : "node " + home + " is not responding";
  }

  private static Throwable cause(Throwable failure) {
    return failure instanceof CompletionException ? failure.getCause() : failure;
  }

  /** That a node is away, and since when. */
  String note(MembershipView.Node member) {
    String since =
        member.awaySinceMillis() == 0
            ? ""
            : " (since "
                + Instant.ofEpochMilli(member.awaySinceMillis()).truncatedTo(ChronoUnit.SECONDS)
                + ")";
    return "node " + member.name() + " is unreachable" + since;
  }

  /** The same, and how much a list of what is to run lacks by it, as far as that is known. */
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

  /** All of them, in order, when the last is there. */
  static <T> CompletableFuture<List<T>> all(List<CompletableFuture<T>> futures) {
    return CompletableFuture.allOf(futures.toArray(CompletableFuture[]::new))
        .thenApply(done -> futures.stream().map(CompletableFuture::join).toList());
  }
}
