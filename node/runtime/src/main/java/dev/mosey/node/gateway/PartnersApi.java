package dev.mosey.node.gateway;

import dev.mosey.node.load.LoadMonitor;
import dev.mosey.policy.partner.Partners;
import dev.mosey.policy.partner.Partners.Rule;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.api.PartnerView;
import dev.mosey.protocol.id.NodeName;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;

/**
 * Lists partner clusters from the viewpoint of this node's cluster, and updates them for the whole
 * pool. Partner definitions are stored and replicated with the tunes.
 */
final class PartnersApi {
  private final ActorQueries asking;
  private final NodeName self;

  PartnersApi(ActorQueries asking, NodeName self) {
    this.asking = asking;
    this.self = self;
  }

  /** Changes to a partner cluster. An absent field keeps its current value or gets the default. */
  private record Wish(String nodes, Integer priority, Boolean mayGo, Boolean mayCome) {
    boolean rules() {
      return priority != null || mayGo != null || mayCome != null;
    }
  }

  void register(Api api) {
    api.on("GET", "partners", (request, none) -> show(), "limit", "after")
        .on(
            "PUT",
            "partners/*",
            (request, name) ->
                read()
                    .thenCompose(
                        now -> set(say(now, name.getFirst(), request.json(Wish.class)), request)))
        .on(
            "DELETE",
            "partners/*",
            (request, name) ->
                read().thenCompose(now -> set(forget(now, name.getFirst()), request)));
  }

  private CompletableFuture<Partners> read() {
    return asking.loads(view -> new Tunes(view.tuneSet()).partners());
  }

  private CompletableFuture<ApiResponse> show() {
    return read().thenApply(now -> ApiResponse.ok(Page.of(views(now))));
  }

  private List<PartnerView> views(Partners now) {
    String own = now.cluster(self);
    List<PartnerView> views = new ArrayList<>();
    for (String name : now.names()) {
      Rule ours = now.rule(own, name);
      Rule theirs = now.rule(name, own);
      views.add(
          new PartnerView(
              name,
              now.nodes(name),
              name.equals(own),
              now.says(own, name) ? ours.priority() : null,
              ours.go(),
              ours.come(),
              now.says(name, own) ? theirs.priority() : null,
              ours.go() && theirs.come(),
              theirs.go() && ours.come()));
    }
    return views;
  }

  private Map<String, String> say(Partners now, String name, Wish wish) {
    String own = now.cluster(self);
    Map<String, String> values = new TreeMap<>();
    if (wish.nodes() == null && !wish.rules()) {
      throw ApiException.badRequest(
          "no settings given for cluster " + name, "set nodes, priority, may_go or may_come");
    }
    if (wish.nodes() == null && !now.names().contains(name)) {
      throw ApiException.refused(
          "no such cluster: " + name, "run 'setcl " + name + " --nodes LIST' to define it");
    }
    if (wish.nodes() != null) {
      values.put(Partners.nodesKey(name), wish.nodes());
    }
    if (wish.rules()) {
      Partners then = wish.nodes() == null ? now : named(name, wish.nodes());
      if (name.equals(own) || then.cluster(self).equals(name)) {
        throw ApiException.refused(
            "cannot set rules for cluster " + name + " from its own node " + self,
            "rules apply to other clusters; use --node to set them from a node outside " + name);
      }
      Rule before = now.says(own, name) ? now.rule(own, name) : null;
      int usual = before == null ? Partners.PRIORITY_DEFAULT : before.priority();
      values.put(
          Partners.ruleKey(own, name),
          new Rule(
                  wish.priority() == null ? usual : wish.priority(),
                  or(wish.mayGo(), before == null || before.go()),
                  or(wish.mayCome(), before == null || before.come()))
              .text());
    }
    return values;
  }

  private static Partners named(String name, String nodes) {
    return Partners.of(Map.of(Partners.nodesKey(name), nodes));
  }

  private static boolean or(Boolean wish, boolean usual) {
    return wish == null ? usual : wish;
  }

  /**
   * Returns the tune updates that remove this cluster's rule for a partner. The partner itself is
   * also removed unless another cluster has a rule for it.
   */
  private Map<String, String> forget(Partners now, String name) {
    String own = now.cluster(self);
    if (!now.names().contains(name)) {
      throw ApiException.notFound("no such cluster: " + name, "run 'setcl' to list the clusters");
    }
    Map<String, String> values = new TreeMap<>();
    values.put(Partners.ruleKey(own, name), "");
    if (name.equals(own)) {
      values.clear();
    }
    boolean others =
        now.names().stream()
            .filter(other -> !other.equals(own) && !other.equals(name))
            .anyMatch(other -> now.says(other, name));
    if (!others && !name.equals(Partners.MAIN)) {
      values.put(Partners.nodesKey(name), "");
      now.names().stream()
          .filter(other -> !other.equals(name))
          .forEach(other -> values.put(Partners.ruleKey(name, other), ""));
    }
    if (values.isEmpty()) {
      throw ApiException.refused(
          "cannot remove cluster " + name + ": other clusters have rules for it",
          "remove those rules first, from a node of each of those clusters");
    }
    return values;
  }

  private CompletableFuture<ApiResponse> set(Map<String, String> values, ApiRequest request) {
    return asking
        .<LoadMonitor.Command, LoadMonitor.TunesAnswer>ask(
            asking.actors().loads(),
            replyTo -> new LoadMonitor.SetTunes(values, request.user(), replyTo))
        .thenCompose(
            answer -> {
              if (!answer.refused().isEmpty()) {
                throw ApiException.refused(
                    answer.refused().values().stream().distinct().collect(Collectors.joining("; ")),
                    "run 'setcl --help' for the syntax of node lists and rules");
              }
              return show();
            });
  }
}
