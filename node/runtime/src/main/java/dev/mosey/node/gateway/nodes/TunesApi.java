package dev.mosey.node.gateway.nodes;

import static dev.mosey.policy.right.Permission.ADMINISTRATOR;
import static dev.mosey.policy.right.Permission.AUTHENTICATED;

import dev.mosey.node.config.SettingsLoader;
import dev.mosey.node.load.LoadMonitor;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.policy.partner.Partners;
import dev.mosey.policy.tune.Tune;
import dev.mosey.protocol.api.TuneView;
import dev.mosey.protocol.text.Nearest;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;

/** Lists the tunes and updates them for the whole cluster. */
public final class TunesApi {
  private static final Schema UPDATE_REQUEST =
      new Schema(
          """
          {"description": "New values, keyed by the name of the tuning parameter.",
           "type": "object",
           "minProperties": 1,
           "additionalProperties": {"type": ["string", "number"]}}
          """);

  private final ActorQueries queries;

  public TunesApi(ActorQueries queries) {
    this.queries = queries;
  }

  public void register(Api api) {
    api.add(
        Route.get("tunes", AUTHENTICATED, (request, captures) -> show(request))
            .query("limit", "after")
            .response(Schema.published("tune-list")));
    api.add(
        Route.patch("tunes", ADMINISTRATOR, (request, captures) -> update(request))
            .request(UPDATE_REQUEST)
            .response(Schema.published("tune-list")));
  }

  private CompletableFuture<ApiResponse> show(ApiRequest request) {
    return queries
        .queryLoads(view -> List.copyOf(view.tunes()))
        .thenApply(tunes -> ApiResponse.ok(request.page(tunes, TuneView::name, /* notes= */ null)));
  }

  private CompletableFuture<ApiResponse> update(ApiRequest request) {
    Map<String, String> values = new TreeMap<>();
    request
        .parseBody(com.fasterxml.jackson.databind.JsonNode.class)
        .properties()
        .forEach(entry -> values.put(entry.getKey(), entry.getValue().asText()));
    if (values.isEmpty()) {
      throw ApiException.badRequest(
          "no tuning parameter given", "send a JSON object such as {\"differential\":\"0.3\"}");
    }
    return queries
        .<LoadMonitor.Command, LoadMonitor.SetTunesResult>ask(
            queries.actors().loadMonitor(),
            replyTo -> new LoadMonitor.SetTunes(values, request.user(), replyTo))
        .thenCompose(reply -> {
          if (!reply.errors().isEmpty()) {
            throw ApiException.refused(
                reply.errors().entrySet().stream()
                    .map(rejection -> rejection.getKey() + ": " + rejection.getValue())
                    .collect(Collectors.joining("; ")),
                hint(reply.errors().keySet()));
          }
          return queries
              .awaitSaved(reply.tunes().by(), reply.saved())
              .thenCompose(_ -> show(request));
        });
  }

  /** Suggests what the user may have meant by a rejected name that is not a tune. */
  static String hint(Set<String> rejectedNames) {
    for (String name : rejectedNames) {
      if (Tune.findByName(name).isPresent() || Partners.isKey(name)) {
        continue;
      }
      String suggestion =
          Nearest.hint(name, Arrays.stream(Tune.values()).map(Tune::wireName).toList());
      if (suggestion != null) {
        return suggestion;
      }
      String setting = name.startsWith("mosd.") ? name : "mosd." + name;
      if (SettingsLoader.isSetting(setting)) {
        return setting + " is a per-node setting; change it in the node's configuration file";
      }
    }
    return "run 'tune' to list the tuning parameters and their ranges";
  }
}
