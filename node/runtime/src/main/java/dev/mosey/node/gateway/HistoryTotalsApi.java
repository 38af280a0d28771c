package dev.mosey.node.gateway;

import com.fasterxml.jackson.core.type.TypeReference;
import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.home.HistoryTotals;
import dev.mosey.node.home.HomeQuery;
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
final class HistoryTotalsApi {
  /** The maximum number of groups in one response. */
  private static final int SUMS_MOST = 100_000;

  private static final TypeReference<Page<SumView>> PAGE = new TypeReference<>() {};

  private final JobReader reader;
  private final ClusterQueries everywhere;
  private final PeerGateways federation;

  HistoryTotalsApi(JobReader reader, ClusterQueries everywhere, PeerGateways federation) {
    this.reader = reader;
    this.everywhere = everywhere;
    this.federation = federation;
  }

  /**
   * Returns one page of this home's totals for the local scope, or the complete totals of all
   * homes.
   */
  CompletableFuture<Page<SumView>> sums(ApiRequest request, HomeQuery query) {
    List<String> keys = keys(request);
    if (JobQueries.oneOf(request, "scope", "cluster", "local").equals("local")) {
      return reader.sums(query, keys);
    }
    String only = request.text("home").orElse(null);
    List<CompletableFuture<Part>> parts = new ArrayList<>();
    for (MembershipView.Node member : everywhere.nodes()) {
      if (only == null || only.equals(member.name().value())) {
        parts.add(part(member, request, query, keys));
      }
    }
    return ClusterQueries.all(parts).thenApply(HistoryTotalsApi::merge);
  }

  private static List<String> keys(ApiRequest request) {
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
  private record Part(NodeName home, Sums sums, String missing) {}

  private CompletableFuture<Part> part(
      MembershipView.Node member, ApiRequest request, HomeQuery query, List<String> keys) {
    NodeName home = member.name();
    if (everywhere.isSelf(home)) {
      return all(after -> reader.sums(JobQueries.page(query, 1, after), keys), null, new Sums())
          .thenApply(sums -> new Part(home, sums, null));
    }
    if (!member.reachable()) {
      return CompletableFuture.completedFuture(new Part(home, new Sums(), everywhere.note(member)));
    }
    ApiRequest local = request.with("scope", "local");
    return all(
            after -> remote(home, after == null ? local : local.with("after", after)),
            null,
            new Sums())
        .thenApply(sums -> new Part(home, sums, null))
        .exceptionally(failure -> new Part(home, new Sums(), missing(home, failure)));
  }

  private static String missing(NodeName home, Throwable failure) {
    Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
    if (cause instanceof TooMany tooMany) {
      throw tooMany;
    }
    return ClusterQueries.missing(home, failure);
  }

  private CompletableFuture<Page<SumView>> remote(NodeName home, ApiRequest request) {
    return federation
        .call(home, request, Duration.ZERO)
        .thenApply(
            answer -> {
              if (answer.status() != 200) {
                throw ApiException.away("node " + home + " cannot summarize its job history", null);
              }
              try {
                return Json.MAPPER.readValue(answer.body(), PAGE);
              } catch (IOException e) {
                throw new IllegalStateException(
                    "cannot parse the history summary from another node", e);
              }
            });
  }

  private static CompletableFuture<Sums> all(
      Function<String, CompletableFuture<Page<SumView>>> from, String after, Sums sums) {
    return from.apply(after)
        .thenCompose(
            page -> {
              page.items().forEach(sums::add);
              return page.next() == null
                  ? CompletableFuture.completedFuture(sums)
                  : all(from, page.next(), sums);
            });
  }

  private static Page<SumView> merge(List<Part> parts) {
    Sums all = new Sums();
    List<String> incomplete = new ArrayList<>();
    List<String> notes = new ArrayList<>();
    for (Part part : parts) {
      if (part.missing() == null) {
        part.sums().byKeys.values().forEach(all::add);
      } else {
        incomplete.add(part.home().value());
        notes.add(part.missing());
      }
    }
    return new Page<>(List.copyOf(all.byKeys.values()), null, incomplete, notes);
  }

  private static final class TooMany extends ApiException {
    TooMany() {
      super(
          422,
          "too_many",
          "the summary has more than " + SUMS_MOST + " groups",
          "group by fewer keys, or filter by since, until, user or state");
    }
  }

  /** Accumulates totals by grouping keys. */
  private static final class Sums {
    private final Map<SortedMap<String, String>, SumView> byKeys = new HashMap<>();

    void add(SumView sum) {
      byKeys.merge(sum.keys(), sum, SumView::plus);
      if (byKeys.size() > SUMS_MOST) {
        throw new TooMany();
      }
    }
  }
}
