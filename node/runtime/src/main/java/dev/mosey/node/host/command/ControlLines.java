package dev.mosey.node.host.command;

import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/** Splits a helper's control channel output into lines. */
final class ControlLines {
  private final ByteArrayOutputStream partialLine = new ByteArrayOutputStream();

  /** Returns the lines that these bytes complete. */
  List<String> add(byte[] bytes) {
    List<String> lines = new ArrayList<>();
    for (byte next : bytes) {
      if (next == '\n') {
        lines.add(partialLine.toString(StandardCharsets.UTF_8));
        partialLine.reset();
      } else {
        partialLine.write(next);
      }
    }
    return lines;
  }

  void clear() {
    partialLine.reset();
  }
}
