package dev.mosey.policy.partner;

import dev.mosey.protocol.id.NodeName;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A range of node names with a numeric suffix, such as {@code lab1..lab38}, or a single node.
 *
 * @param prefix the text before the number, or the whole name of a single node
 * @param from the first number, or -1 for a single node
 * @param to the last number, inclusive
 * @param width the width to which numbers are zero-padded
 */
record NodeRange(String prefix, long from, long to, int width) {
  private static final Pattern NUMBERED_NAME = Pattern.compile("(.*?)(\\d{1,9})");
  private static final String SEPARATOR = "..";

  /**
   * Parses a list such as {@code lab1..lab38, bigmem}.
   *
   * @throws IllegalArgumentException with a user-facing message if the list is invalid
   */
  static List<NodeRange> parseList(String text) {
    List<NodeRange> ranges = new ArrayList<>();
    for (String item : text.split(",", -1)) {
      ranges.add(parse(item.strip()));
    }
    return ranges;
  }

  private static NodeRange parse(String item) {
    int separatorIndex = item.indexOf(SEPARATOR);
    if (separatorIndex < 0) {
      return new NodeRange(NodeName.of(item).value(), -1, -1, 0);
    }
    Matcher first = matchNumberedName(item.substring(0, separatorIndex));
    Matcher last = matchNumberedName(item.substring(separatorIndex + SEPARATOR.length()));
    long from = Long.parseLong(first.group(2));
    long to = Long.parseLong(last.group(2));
    if (!first.group(1).equals(last.group(1)) || to < from) {
      throw new IllegalArgumentException(
          "invalid node range '" + item + "': expected a range like lab1..lab38");
    }
    return new NodeRange(first.group(1), from, to, first.group(2).length());
  }

  private static Matcher matchNumberedName(String name) {
    Matcher matcher = NUMBERED_NAME.matcher(NodeName.of(name).value());
    if (!matcher.matches()) {
      throw new IllegalArgumentException(
          "'" + name + "' must end in a number to be part of a range, as in lab1..lab38");
    }
    return matcher;
  }

  boolean contains(NodeName node) {
    String name = node.value();
    if (from < 0) {
      return name.equals(prefix);
    }
    if (!name.startsWith(prefix) || name.length() - prefix.length() > 9) {
      return false;
    }
    String digits = name.substring(prefix.length());
    if (digits.isEmpty() || !digits.chars().allMatch(c -> c >= '0' && c <= '9')) {
      return false;
    }
    long number = Long.parseLong(digits);
    return number >= from && number <= to && digits.equals(zeroPad(number));
  }

  private String zeroPad(long number) {
    String digits = Long.toString(number);
    return "0".repeat(Math.max(0, width - digits.length())) + digits;
  }

  /** Returns a node that belongs to both ranges, or null. */
  NodeName findCommonNode(NodeRange other) {
    if (from < 0) {
      NodeName node = NodeName.of(prefix);
      return other.contains(node) ? node : null;
    }
    if (other.from < 0) {
      return other.findCommonNode(this);
    }
    long number = Math.max(from, other.from);
    NodeName candidate = NodeName.of(prefix + zeroPad(number));
    return contains(candidate) && other.contains(candidate) ? candidate : null;
  }

  @Override
  public String toString() {
    return from < 0 ? prefix : prefix + zeroPad(from) + SEPARATOR + prefix + zeroPad(to);
  }
}
