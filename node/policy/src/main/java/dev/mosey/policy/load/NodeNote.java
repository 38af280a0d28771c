package dev.mosey.policy.load;

import dev.mosey.protocol.job.Resources;
import java.util.List;

/**
 * The kinds of text that a node publishes about itself. They are entries of a load report's free
 * resources, which older nodes pass on unchanged.
 */
public enum NodeNote {
  /** Why the node takes no new tasks: an administrator's words, or the health command's. */
  REASON("note:reason:"),
  /** Why the node withholds a GPU; one note per GPU. */
  GPU_FAULT("note:gpu:");

  /** Notes are part of every gossip message, so longer ones are cut. */
  public static final int LENGTH_MAX = 200;

  private final String prefix;

  NodeNote(String prefix) {
    this.prefix = prefix;
  }

  /** Returns the resources with this note added, unless the text is empty. */
  public Resources addTo(Resources free, String text) {
    return text.isEmpty() ? free : free.with(prefix + clean(text), 1);
  }

  /** Returns the notes of this kind in a load report's free resources. */
  public List<String> listIn(Resources free) {
    return free.amounts().subMap(prefix, prefix + Character.MAX_VALUE).keySet().stream()
        .map(name -> name.substring(prefix.length()))
        .toList();
  }

  /** Reduces a program's output to one short line that is safe to print on a terminal. */
  public static String clean(String text) {
    String line = text.replaceAll("\\e\\[[0-9;]*[A-Za-z]", "").replaceAll("\\p{Cc}", " ").strip();
    return line.codePointCount(0, line.length()) <= LENGTH_MAX
        ? line
        : line.substring(0, line.offsetByCodePoints(0, LENGTH_MAX - 3)) + "...";
  }
}
