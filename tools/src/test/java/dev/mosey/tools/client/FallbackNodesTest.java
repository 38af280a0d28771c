package dev.mosey.tools.client;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.util.List;
import org.junit.jupiter.api.Test;

class FallbackNodesTest {
  private static JsonValue node(String name, String state, String address, String http) {
    return JsonText.parse(
        "{\"name\":\"%s\",\"state\":\"%s\",\"address\":\"%s\",\"http\":\"%s\"}"
            .formatted(name, state, address, http));
  }

  private static List<String> fallbackUrls(String currentUrl) {
    List<JsonValue> nodes =
        List.of(
            node("alpha", "up", "10.0.0.1:17355", "http://127.0.0.1:7626"),
            node("beta", "up", "10.0.0.1:17356", "http://127.0.0.1:7627"),
            node("gamma", "up", "10.0.0.2:17355", "http://127.0.0.1:7699"),
            node("delta", "up", "10.0.0.3:17355", "http://10.0.0.3:7626"),
            node("omega", "up", "10.0.0.4:17355", "https://10.0.0.4:7626"),
            node("away", "away", "10.0.0.5:17355", "https://10.0.0.5:7626"));
    return FallbackNodes.select("alpha", nodes, Endpoint.parse(currentUrl, null)).stream()
        .map(Endpoint::toString)
        .toList();
  }

  @Test
  void fallsBackOnlyToHttpsOrLocalNodes() {
    assertThat(fallbackUrls("http://127.0.0.1:7626"))
        .containsExactly("http://127.0.0.1:7627", "https://10.0.0.4:7626");
    assertThat(fallbackUrls("https://10.0.0.1:7626")).containsExactly("https://10.0.0.4:7626");
    assertThat(FallbackNodes.select(null, List.of(), Endpoint.parse("http://127.0.0.1:1", null)))
        .isEmpty();
  }
}
