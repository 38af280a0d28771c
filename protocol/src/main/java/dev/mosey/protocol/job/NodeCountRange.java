package dev.mosey.protocol.job;

import org.jspecify.annotations.NullMarked;

/** The numbers of nodes that a task accepts. In an accepted job, both bounds are equal. */
@NullMarked
public record NodeCountRange(int min, int max) {
  /** A single node. */
  public static final NodeCountRange ONE = new NodeCountRange(1, 1);

  static NodeCountRange parse(String text) {
    String[] bounds = text.split("-", 2);
    return new NodeCountRange(
        Integer.parseInt(bounds[0]), Integer.parseInt(bounds[bounds.length - 1]));
  }

  @Override
  public String toString() {
    return min == max ? Integer.toString(min) : min + "-" + max;
  }
}
