package dev.mosey.node.gateway;

import dev.mosey.node.config.SettingsLoader;
import dev.mosey.node.load.LoadMonitor;
import dev.mosey.policy.partner.Partners;
import dev.mosey.policy.tune.Tune;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.text.Nearest;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;

/** Lists the tunes and updates them for the whole cluster. */
final class TunesApi {
  private final ActorQueries asking;

  TunesApi(ActorQueries asking) {
    this.asking = asking;
  }

  void register(Api api) {
    api.on("GET", "tunes", (request, none) -> show(), "limit", "after")
        .on("PATCH", "tunes", (request, none) -> change(request));
  }

  private CompletableFuture<ApiResponse> show() {
    return asking
        .loads(view -> List.copyOf(view.tunes()))
        .thenApply(tunes -> ApiResponse.ok(Page.of(tunes)));
  }

  private CompletableFuture<ApiResponse> change(ApiRequest request) {
    Map<String, String> values = new TreeMap<>();
    request
        .json(com.fasterxml.jackson.databind.JsonNode.class)
        .properties()
        .forEach(entry -> values.put(entry.getKey(), entry.getValue().asText()));
    if (values.isEmpty()) {
      throw ApiException.badRequest(
          "no tuning parameter given", "send a JSON object such as {\"differential\":\"0.3\"}");
    }
    return asking
        .<LoadMonitor.Command, LoadMonitor.TunesAnswer>ask(
            asking.actors().loads(),
            replyTo -> new LoadMonitor.SetTunes(values, request.user(), replyTo))
        .thenCompose(
            answer -> {
              if (!answer.refused().isEmpty()) {
                throw ApiException.refused(
                    answer.refused().entrySet().stream()
                        .map(refused -> refused.getKey() + ": " + refused.getValue())
                        .collect(Collectors.joining("; ")),
                    hint(answer.refused().keySet()));
              }
              return show();
            });
  }

  /** Suggests what the user may have meant by a rejected name that is not a tune. */
  static String hint(Set<String> refused) {
    for (String name : refused) {
      if (Tune.named(name).isPresent() || Partners.isKey(name)) {
        continue;
      }
      String near = Nearest.hint(name, Arrays.stream(Tune.values()).map(Tune::wireName).toList());
      if (near != null) {
        return near;
      }
      String setting = name.startsWith("mosd.") ? name : "mosd." + name;
      if (SettingsLoader.isSetting(setting)) {
        return setting + " is a per-node setting; change it in the node's configuration file";
      }
    }
    return "run 'tune' to list the tuning parameters and their ranges";
  }
}
