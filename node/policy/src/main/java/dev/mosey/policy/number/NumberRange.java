package dev.mosey.policy.number;

import dev.mosey.protocol.id.NodeName;

/** The job numbers from {@code first} to {@code last}, inclusive, that a home has reserved. */
public record NumberRange(NodeName home, int first, int last) {
  boolean overlaps(long from, long to) {
    return first <= to && from <= last;
  }
}
