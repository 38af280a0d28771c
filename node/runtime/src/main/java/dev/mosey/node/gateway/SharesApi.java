package dev.mosey.node.gateway;

import dev.mosey.node.home.HomeView;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.api.ShareView;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/** Serves the fair-share report: each user's recent usage, summed over all homes. */
final class SharesApi {
  /** The number of users in one response between nodes. */
  private static final int PAGE = 200;

  private final ActorQueries asking;
  private final ClusterQueries everywhere;

  SharesApi(ActorQueries asking, ClusterQueries everywhere) {
    this.asking = asking;
    this.everywhere = everywhere;
  }

  void register(Api api) {
    api.on("GET", "shares", (request, none) -> all(request))
        .on("GET", "local/shares", (request, none) -> page(request), "after");
  }

  private CompletableFuture<List<ShareView>> here() {
    return asking.home(HomeView::shares);
  }

  private CompletableFuture<ApiResponse> page(ApiRequest request) {
    String after = request.text("after").orElse("");
    return here()
        .thenApply(
            shares ->
                ApiResponse.ok(
                    shares.stream()
                        .filter(share -> share.user().compareTo(after) > 0)
                        .sorted(Comparator.comparing(ShareView::user))
                        .limit(PAGE)
                        .toList()));
  }

  private CompletableFuture<ApiResponse> all(ApiRequest request) {
    return everywhere
        .ofAll("/local/shares", request.user(), here(), ShareView[].class, PAGE, ShareView::user)
        .thenApply(
            page ->
                ApiResponse.ok(
                    new Page<>(together(page.items()), null, page.incomplete(), page.notes())));
  }

  /** Merges the rows of all homes into one row per user, highest usage first. */
  static List<ShareView> together(List<ShareView> ofHomes) {
    Map<String, ShareView> byUser = new TreeMap<>();
    double all = 0;
    for (ShareView one : ofHomes) {
      all += one.usedSeconds();
      byUser.merge(
          one.user(),
          one,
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
    for (ShareView one : byUser.values()) {
      double share = all > 0 ? one.usedSeconds() / all : 0;
      shares.add(
          new ShareView(
              one.user(), one.usedSeconds(), share, one.running(), one.waiting(), one.limits()));
    }
    shares.sort(Comparator.comparingDouble(ShareView::usedSeconds).reversed());
    return shares;
  }
}
