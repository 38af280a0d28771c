package dev.mosey.demo;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Instant;
import java.util.List;
import java.util.Map;

/** Draws where each task ran over time, for the README. */
final class DemoPicture {
  private static final Map<String, String> COLORS =
      Map.of("alpha", "#1f5fa8", "beta", "#a8501f", "gamma", "#1f7a4d");
  private static final int LEFT = 70;
  private static final int WIDTH = 620;
  private static final int ROW_HEIGHT = 28;

  private final StringBuilder svg = new StringBuilder();
  private final long startMillis;
  private final long endMillis;

  private DemoPicture(List<JsonNode> tasks) {
    startMillis = tasks.stream().mapToLong(task -> millis(task, "submitted")).min().orElseThrow();
    endMillis = tasks.stream().mapToLong(task -> millis(task, "ended")).max().orElseThrow();
  }

  /** Returns an SVG image of finished tasks, given in the format of {@code mosq show -o json}. */
  static String draw(List<JsonNode> tasks) {
    DemoPicture picture = new DemoPicture(tasks);
    int top = 12;
    for (JsonNode task : tasks) {
      picture.drawTask(task, top);
      top += ROW_HEIGHT;
    }
    for (long millis = 0; picture.startMillis + millis <= picture.endMillis; millis += 5_000) {
      picture.drawText(
          picture.position(picture.startMillis + millis), top, "black", millis / 1_000 + " s");
    }
    return """
    <svg xmlns="http://www.w3.org/2000/svg" width="720" height="%d" font-family="sans-serif"
    font-size="13"><rect width="100%%" height="100%%" fill="white"/>
    %s</svg>
    """
        .formatted(top + ROW_HEIGHT, picture.svg);
  }

  private void drawTask(JsonNode task, int top) {
    drawText(12, top, "black", task.path("name").asText() + " " + (top / ROW_HEIGHT + 1));
    long since = millis(task, "submitted");
    for (JsonNode move : task.path("moves")) {
      long pauseMillis = Math.round(1_000 * move.path("pause_seconds").asDouble());
      drawBar(move.path("from").asText(), since, millis(move, "at") - pauseMillis, top);
      since = millis(move, "at");
    }
    drawBar(task.path("host").asText(), since, millis(task, "ended"), top);
  }

  private void drawBar(String host, long from, long to, int top) {
    svg.append(
        "<rect x='%d' y='%d' width='%d' height='22' rx='3' fill='%s'/>%n"
            .formatted(
                position(from), top, Math.max(0, position(to) - position(from)), COLORS.get(host)));
    drawText(position(from) + 8, top, "white", host);
  }

  private void drawText(long left, int top, String color, String text) {
    svg.append("<text x='%d' y='%d' fill='%s'>%s</text>%n".formatted(left, top + 15, color, text));
  }

  private long position(long millis) {
    return LEFT + WIDTH * (millis - startMillis) / (endMillis - startMillis);
  }

  private static long millis(JsonNode json, String field) {
    return Instant.parse(json.path(field).asText()).toEpochMilli();
  }
}
