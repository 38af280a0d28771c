package dev.mosey.tools.mon;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.output.Table;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/** Fetches the end of a task's output for the monitor's log pages. */
final class LogTail {
  /** The largest chunk that a node returns per request. */
  private static final int TAIL_BYTES = 32 * 1024;

  private LogTail() {}

  /** Returns the lines to display, or the reason why there are none. */
  static List<String> fetch(Client client, String id, String stream, int width) {
    String path = "/jobs/" + id + "/output?stream=" + stream;
    try {
      Response head = client.execute(Request.get(path + "&limit=1"));
      if (head.isHomeUnreachable()) {
        path += "&partial=true";
        Response fromHost = client.execute(Request.get(path + "&limit=1"));
        head = fromHost.isOk() ? fromHost : head;
      }
      long offset =
          Math.max(
              head.orFail().longHeader("mosey-offset", 0),
              head.longHeader("mosey-size", 0) - TAIL_BYTES);
      byte[] bytes = client.execute(Request.get(path + "&offset=" + offset)).orFail().body();
      String text = new String(bytes, StandardCharsets.UTF_8);
      if (offset > 0) {
        text = "(run 'mosq logs " + id + "' for the earlier output)\n" + text;
      }
      return toLines(text.isEmpty() ? "(no output)" : text, width);
    } catch (Failure e) {
      return toLines("(cannot read the output: " + e.getMessage() + ")", width);
    }
  }

  /** Wraps the output, without colours and with only the last state of a redrawn progress line. */
  static List<String> toLines(String text, int width) {
    List<String> lines = new ArrayList<>();
    for (String rawLine : text.replaceAll("\033\\[[\\d;?]*[A-Za-z]", "").split("\n")) {
      String line = rawLine.stripTrailing();
      String visibleText = Table.printable(line.substring(line.lastIndexOf('\r') + 1));
      lines.addAll(List.of(Table.wrap(visibleText, Math.max(1, width), "\n").split("\n")));
    }
    return lines;
  }
}
