package dev.mosey.node.gateway.nodes;

import static dev.mosey.policy.right.Permission.ADMINISTRATOR;
import static dev.mosey.policy.right.Permission.AUTHENTICATED;

import dev.mosey.node.load.LoadMonitor;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.policy.partner.Partners;
import dev.mosey.policy.partner.Partners.Rule;
import dev.mosey.policy.tune.Tunes;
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
public final class PartnersApi {
  private static final Schema UPDATE_REQUEST =
      new Schema(
          """
          {"type": "object",
           "properties": {
             "nodes": {"description": "Member nodes, such as bio1..bio38", "type": "string"},
             "priority": {"type": "integer"},
             "may_go": {
               "description": "Whether this cluster allows its jobs to run on the partner",
               "type": "boolean"},
             "may_come": {
               "description": "Whether this cluster accepts the partner's jobs",
               "type": "boolean"}},
           "minProperties": 1,
           "additionalProperties": false}
          """);

  private final ActorQueries queries;
  private final NodeName self;

  public PartnersApi(ActorQueries queries, NodeName self) {
    this.queries = queries;
    this.self = self;
  }

  /** Changes to a partner cluster. An absent field keeps its current value or gets the default. */
  private record PartnerUpdate(String nodes, Integer priority, Boolean mayGo, Boolean mayCome) {
    boolean hasRuleFields() {
      return priority != null || mayGo != null || mayCome != null;
    }
  }

  public void register(Api api) {
    api.add(
        Route.get("partners", AUTHENTICATED, (request, captures) -> show(request))
            .query("limit", "after")
            .response(Schema.published("partner-list")));
    api.add(
        Route.put(
                "partners/{id}",
                ADMINISTRATOR,
                (request, captures) ->
                    read()
                        .thenCompose(partners ->
                            applyTunes(
                                tunesForUpdate(
                                    partners,
                                    captures.getFirst(),
                                    request.parseBody(PartnerUpdate.class)),
                                request)))
            .request(UPDATE_REQUEST)
            .response(Schema.published("partner-list")));
    api.add(
        Route.delete(
                "partners/{id}",
                ADMINISTRATOR,
                (request, captures) ->
                    read()
                        .thenCompose(partners ->
                            applyTunes(tunesForRemoval(partners, captures.getFirst()), request)))
            .response(Schema.published("partner-list")));
  }

  private CompletableFuture<Partners> read() {
    return queries.queryLoads(view -> new Tunes(view.tuneSet()).partners());
  }

  private CompletableFuture<ApiResponse> show(ApiRequest request) {
    return read()
        .thenApply(partners ->
            ApiResponse.ok(request.page(toViews(partners), PartnerView::name, /* notes= */ null)));
  }

  private List<PartnerView> toViews(Partners partners) {
    String localCluster = partners.clusterOf(self);
    List<PartnerView> views = new ArrayList<>();
    for (String name : partners.names()) {
      Rule localRule = partners.rule(localCluster, name);
      Rule partnerRule = partners.rule(name, localCluster);
      views.add(
          new PartnerView(
              name,
              partners.nodes(name),
              name.equals(localCluster),
              partners.hasRule(localCluster, name) ? localRule.priority() : null,
              localRule.allowsOutgoing(),
              localRule.allowsIncoming(),
              partners.hasRule(name, localCluster) ? partnerRule.priority() : null,
              localRule.allowsOutgoing() && partnerRule.allowsIncoming(),
              partnerRule.allowsOutgoing() && localRule.allowsIncoming()));
    }
    return views;
  }

  private Map<String, String> tunesForUpdate(Partners partners, String name, PartnerUpdate update) {
    String localCluster = partners.clusterOf(self);
    Map<String, String> values = new TreeMap<>();
    if (update.nodes() == null && !update.hasRuleFields()) {
      throw ApiException.badRequest(
          "no settings given for cluster " + name, "set nodes, priority, may_go or may_come");
    }
    if (update.nodes() == null && !partners.names().contains(name)) {
      throw ApiException.refused(
          "no such cluster: " + name, "run 'setcl " + name + " --nodes LIST' to define it");
    }
    if (update.nodes() != null) {
      values.put(Partners.nodesKey(name), update.nodes());
    }
    if (update.hasRuleFields()) {
      Partners updatedPartners =
          update.nodes() == null ? partners : singlePartner(name, update.nodes());
      if (name.equals(localCluster) || updatedPartners.clusterOf(self).equals(name)) {
        throw ApiException.refused(
            "cannot set rules for cluster " + name + " from its own node " + self,
            "rules apply to other clusters; use --node to set them from a node outside " + name);
      }
      Rule currentRule =
          partners.hasRule(localCluster, name) ? partners.rule(localCluster, name) : null;
      int defaultPriority =
          currentRule == null ? Partners.PRIORITY_DEFAULT : currentRule.priority();
      values.put(
          Partners.ruleKey(localCluster, name),
          new Rule(
                  update.priority() == null ? defaultPriority : update.priority(),
                  orDefault(update.mayGo(), currentRule == null || currentRule.allowsOutgoing()),
                  orDefault(update.mayCome(), currentRule == null || currentRule.allowsIncoming()))
              .text());
    }
    return values;
  }

  private static Partners singlePartner(String name, String nodes) {
    return Partners.of(Map.of(Partners.nodesKey(name), nodes));
  }

  private static boolean orDefault(Boolean value, boolean defaultValue) {
    return value == null ? defaultValue : value;
  }

  /**
   * Returns the tune updates that remove this cluster's rule for a partner. The partner itself is
   * also removed unless another cluster has a rule for it.
   */
  private Map<String, String> tunesForRemoval(Partners partners, String name) {
    String localCluster = partners.clusterOf(self);
    if (!partners.names().contains(name)) {
      throw ApiException.notFound("no such cluster: " + name, "run 'setcl' to list the clusters");
    }
    Map<String, String> values = new TreeMap<>();
    values.put(Partners.ruleKey(localCluster, name), "");
    if (name.equals(localCluster)) {
      values.clear();
    }
    boolean isReferenced =
        partners.names().stream()
            .filter(other -> !other.equals(localCluster) && !other.equals(name))
            .anyMatch(other -> partners.hasRule(other, name));
    if (!isReferenced && !name.equals(Partners.MAIN)) {
      values.put(Partners.nodesKey(name), "");
      partners.names().stream()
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

  private CompletableFuture<ApiResponse> applyTunes(
      Map<String, String> values, ApiRequest request) {
    return queries
        .<LoadMonitor.Command, LoadMonitor.SetTunesResult>ask(
            queries.actors().loadMonitor(),
            replyTo -> new LoadMonitor.SetTunes(values, request.user(), replyTo))
        .thenCompose(reply -> {
          if (!reply.errors().isEmpty()) {
            throw ApiException.refused(
                reply.errors().values().stream().distinct().collect(Collectors.joining("; ")),
                "run 'setcl --help' for the syntax of node lists and rules");
          }
          return queries
              .awaitSaved(reply.tunes().by(), reply.saved())
              .thenCompose(_ -> show(request));
        });
  }
}
