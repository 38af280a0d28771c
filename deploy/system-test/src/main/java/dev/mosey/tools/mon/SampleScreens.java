package dev.mosey.tools.mon;

import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.mon.ViewState.Page;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.NullMarked;

/**
 * Draws the screens of {@code mon} for a made-up cluster, for {@code deploy/bench mon}. It is in
 * the tool's package because the renderer is not public.
 */
@NullMarked
public final class SampleScreens {
  private static final int TASKS_PER_NODE = 10;

  private static final String NODE =
      """
      {"name":"n%d","state":"up","mode":"open","load":%d,"speed":1.5,"cores":8,"slots":10,
       "running":10,"memory_total_mb":8192,"memory_free_mb":4096,"age_seconds":0.3}
      """;

  private static final String TASK =
      """
      {"id":"n0.%d","job":"n0.%<d","state":"%s","host":"n%d","home":"n0","user":"ann",
       "command":["crunch","--all"],"resources":{"cores":1.0,"memory_mb":200},"incarnation":1,
       "started":"2030-01-01T11:58:20Z","cpu_seconds":%d,"rss_bytes":52428800,"moves":[]}
      """;

  private SampleScreens() {}

  /** Returns, by name, the actions that each draw one screen of 200 by 50 characters. */
  public static Map<String, Supplier<String>> forCluster(int nodeCount) {
    Instant now = Instant.parse("2030-01-01T12:00:00Z");
    List<JsonValue> nodes =
        IntStream.range(0, nodeCount).mapToObj(i -> parse(NODE, i, i % 7)).toList();
    List<JsonValue> tasks =
        IntStream.range(0, nodeCount * TASKS_PER_NODE)
            .mapToObj(i -> parse(TASK, i, i % 3 == 0 ? "frozen" : "running", i % nodeCount, i % 97))
            .toList();
    ClusterSnapshot cluster =
        new ClusterSnapshot(now, "n0", nodes, tasks, List.of(), List.of(), List.of());
    ViewState initial = ViewState.initial(BarMetric.ALL);
    ViewState list = initial.switchTo(Page.TASKS).with(initial.options().withNextOrder(Page.TASKS));
    Map<String, ViewState> views = new LinkedHashMap<>();
    views.put("three panels", initial.with(initial.options().withNewPanel().withNewPanel()));
    views.put("sorted tasks", list);
    views.put("filtered tasks", list.with(list.currentFrame().withFilter("crunch")));
    Map<String, Supplier<String>> screens = new LinkedHashMap<>();
    views.forEach((name, view) ->
        screens.put(name, () -> ScreenRenderer.render(cluster, view, null, now, 200, 50).text()));
    return screens;
  }

  private static JsonValue parse(String template, Object... values) {
    return JsonText.parse(template.formatted(values));
  }
}
