package dev.mosey.protocol.job;

import org.jspecify.annotations.NullMarked;

/** The numbers of nodes that a task accepts. In an accepted job, both bounds are equal. */
@NullMarked
public record NodeRange(int min, int max) {
  /** A single node. */
  public static final NodeRange ONE = new NodeRange(1, 1);

  static NodeRange parse(String text) {
    String[] bounds = text.split("-", 2);
    return new NodeRange(Integer.parseInt(bounds[0]), Integer.parseInt(bounds[bounds.length - 1]));
  }

  @Override
  public String toString() {
    return min == max ? Integer.toString(min) : min + "-" + max;
  }
}
