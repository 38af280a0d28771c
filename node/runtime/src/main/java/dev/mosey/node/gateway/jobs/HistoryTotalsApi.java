package dev.mosey.node.gateway.jobs;

import com.fasterxml.jackson.core.type.TypeReference;
import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.home.history.HistoryTotals;
import dev.mosey.node.home.history.HomeQuery;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.JobQueries;
import dev.mosey.node.query.JobReader;
import dev.mosey.node.query.PeerGateways;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.api.SumView;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Function;

/**
 * Serves {@code history?sum=user,month}. Each home aggregates its own finished jobs, and this class
 * merges the totals.
 */
public final class HistoryTotalsApi {
  /** The maximum number of groups in one response. */
  private static final int GROUPS_MAX = 100_000;

  private static final TypeReference<Page<SumView>> PAGE_TYPE = new TypeReference<>() {};

  private final JobReader reader;
  private final ClusterQueries clusterQueries;
  private final PeerGateways peerGateways;

  public HistoryTotalsApi(
      JobReader reader, ClusterQueries clusterQueries, PeerGateways peerGateways) {
    this.reader = reader;
    this.clusterQueries = clusterQueries;
    this.peerGateways = peerGateways;
  }

  /**
   * Returns one page of this home's totals for the local scope, or the complete totals of all
   * homes.
   */
  CompletableFuture<Page<SumView>> queryTotals(ApiRequest request, HomeQuery query) {
    List<String> keys = parseKeys(request);
    if (JobQueries.oneOf(request, "scope", "cluster", "local").equals("local")) {
      return reader.totals(query, keys);
    }
    String homeFilter = request.text("home").orElse(null);
    List<CompletableFuture<HomeResult>> results = new ArrayList<>();
    for (MembershipView.Node member : clusterQueries.nodes()) {
      if (homeFilter == null || homeFilter.equals(member.name().value())) {
        results.add(queryHome(member, request, query, keys));
      }
    }
    return ClusterQueries.allOf(results).thenApply(HistoryTotalsApi::merge);
  }

  private static List<String> parseKeys(ApiRequest request) {
    List<String> keys = List.of(request.text("sum").orElseThrow().split(",", -1));
    for (String key : keys) {
      if (!HistoryTotals.KEYS.contains(key)) {
        throw ApiException.badRequest(
            "cannot group the history by '" + key + "'",
            "use " + String.join(", ", HistoryTotals.KEYS) + "; separate several keys with commas");
      }
    }
    return keys.stream().distinct().toList();
  }

  /** The totals of one home, or the reason why they are missing. */
  private record HomeResult(NodeName home, Totals totals, String missingReason) {}

  private CompletableFuture<HomeResult> queryHome(
      MembershipView.Node member, ApiRequest request, HomeQuery query, List<String> keys) {
    NodeName home = member.name();
    if (clusterQueries.isSelf(home)) {
      return addAllPages(
              cursor -> reader.totals(query.withPage(cursor, 1), keys), null, new Totals())
          .thenApply(totals -> new HomeResult(home, totals, null));
    }
    if (!member.reachable()) {
      return CompletableFuture.completedFuture(
          new HomeResult(home, new Totals(), clusterQueries.unreachableNote(member)));
    }
    ApiRequest localRequest = request.withParameter("scope", "local");
    return addAllPages(
            cursor ->
                fetchRemotePage(
                    home,
                    cursor == null ? localRequest : localRequest.withParameter("after", cursor)),
            null,
            new Totals())
        .thenApply(totals -> new HomeResult(home, totals, null))
        .exceptionally(
            failure -> new HomeResult(home, new Totals(), describeFailure(home, failure)));
  }

  private static String describeFailure(NodeName home, Throwable failure) {
    Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
    if (cause instanceof TooManyGroupsException tooManyGroups) {
      throw tooManyGroups;
    }
    return ClusterQueries.describeFailure(home, failure);
  }

  private CompletableFuture<Page<SumView>> fetchRemotePage(NodeName home, ApiRequest request) {
    return peerGateways
        .call(home, request, Duration.ZERO)
        .thenApply(response -> {
          if (response.status() != 200) {
            throw ApiException.unavailable(
                "node " + home + " cannot summarize its job history", null);
          }
          try {
            return Json.MAPPER.readValue(response.body(), PAGE_TYPE);
          } catch (IOException e) {
            throw new IllegalStateException(
                "cannot parse the history summary from another node", e);
          }
        });
  }

  private static CompletableFuture<Totals> addAllPages(
      Function<String, CompletableFuture<Page<SumView>>> pageFetcher,
      String cursor,
      Totals totals) {
    return pageFetcher
        .apply(cursor)
        .thenCompose(page -> {
          page.items().forEach(totals::add);
          return page.next() == null
              ? CompletableFuture.completedFuture(totals)
              : addAllPages(pageFetcher, page.next(), totals);
        });
  }

  private static Page<SumView> merge(List<HomeResult> results) {
    Totals clusterTotals = new Totals();
    List<String> incomplete = new ArrayList<>();
    List<String> notes = new ArrayList<>();
    for (HomeResult result : results) {
      if (result.missingReason() == null) {
        result.totals().byKeys.values().forEach(clusterTotals::add);
      } else {
        incomplete.add(result.home().value());
        notes.add(result.missingReason());
      }
    }
    return new Page<>(List.copyOf(clusterTotals.byKeys.values()), null, incomplete, notes);
  }

  private static final class TooManyGroupsException extends ApiException {
    TooManyGroupsException() {
      super(
          422,
          "too_many",
          "the summary has more than " + GROUPS_MAX + " groups",
          "group by fewer keys, or filter by since, until, user or state");
    }
  }

  /** Accumulates totals by grouping keys. */
  private static final class Totals {
    private final Map<SortedMap<String, String>, SumView> byKeys = new HashMap<>();

    void add(SumView sum) {
      byKeys.merge(sum.keys(), sum, SumView::plus);
      if (byKeys.size() > GROUPS_MAX) {
        throw new TooManyGroupsException();
      }
    }
  }
}
