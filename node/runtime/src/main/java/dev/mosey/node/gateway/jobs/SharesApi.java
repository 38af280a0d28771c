package dev.mosey.node.gateway.jobs;

import static dev.mosey.policy.right.Permission.AUTHENTICATED;

import dev.mosey.node.home.HomeView;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.api.ShareView;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/** Serves the fair-share report: each user's recent usage, summed over all homes. */
public final class SharesApi {
  /** The number of users in one response between nodes. */
  private static final int PAGE_SIZE = 200;

  private final ActorQueries queries;
  private final ClusterQueries clusterQueries;

  public SharesApi(ActorQueries queries, ClusterQueries clusterQueries) {
    this.queries = queries;
    this.clusterQueries = clusterQueries;
  }

  public void register(Api api) {
    api.add(
        Route.get("shares", AUTHENTICATED, (request, captures) -> listShares(request))
            .response(Schema.published("share-list")));
    api.add(
        Route.localGet("local/shares", (request, captures) -> listLocalPage(request))
            .query("after"));
  }

  private CompletableFuture<List<ShareView>> localShares() {
    return queries.queryHome(HomeView::shares);
  }

  private CompletableFuture<ApiResponse> listLocalPage(ApiRequest request) {
    String after = request.text("after").orElse("");
    return localShares()
        .thenApply(shares ->
            ApiResponse.ok(
                shares.stream()
                    .filter(share -> share.user().compareTo(after) > 0)
                    .sorted(Comparator.comparing(ShareView::user))
                    .limit(PAGE_SIZE)
                    .toList()));
  }

  private CompletableFuture<ApiResponse> listShares(ApiRequest request) {
    return clusterQueries
        .gather(
            "/local/shares",
            request.user(),
            localShares(),
            ShareView[].class,
            PAGE_SIZE,
            ShareView::user)
        .thenApply(page ->
            ApiResponse.ok(
                new Page<>(mergeByUser(page.items()), null, page.incomplete(), page.notes())));
  }

  /** Merges the rows of all homes into one row per user, highest usage first. */
  static List<ShareView> mergeByUser(List<ShareView> homeShares) {
    Map<String, ShareView> byUser = new TreeMap<>();
    double totalSeconds = 0;
    for (ShareView row : homeShares) {
      totalSeconds += row.usedSeconds();
      byUser.merge(
          row.user(),
          row,
          (a, b) ->
              new ShareView(
                  a.user(),
                  a.usedSeconds() + b.usedSeconds(),
                  0,
                  a.running() + b.running(),
                  a.waiting() + b.waiting(),
                  a.limits() == null ? b.limits() : a.limits()));
    }
    List<ShareView> shares = new ArrayList<>();
    for (ShareView row : byUser.values()) {
      double share = totalSeconds > 0 ? row.usedSeconds() / totalSeconds : 0;
      shares.add(
          new ShareView(
              row.user(), row.usedSeconds(), share, row.running(), row.waiting(), row.limits()));
    }
    shares.sort(Comparator.comparingDouble(ShareView::usedSeconds).reversed());
    return shares;
  }
}
