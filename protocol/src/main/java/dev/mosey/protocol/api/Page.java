package dev.mosey.protocol.api;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.util.List;

/**
 * One page of a list.
 *
 * @param items the items on this page
 * @param next the cursor to pass as {@code after} for the next page; absent on the last page
 * @param incomplete the homes that did not respond, whose items are missing; absent if none
 * @param notes a user-facing line for each of those homes
 * @param idle those of the homes that had no matching unfinished job when they last reported
 * @param undecided those of the homes that will count as idle unless they respond again before the
 *     cluster removes them
 * @param oversized those of the homes that did respond, but have a job that is too large for their
 *     version to forward
 * @param <T> the item type
 */
public record Page<T>(
    List<T> items,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) String next,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> incomplete,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> notes,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> idle,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> undecided,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> oversized) {
  /** Creates a page whose missing homes all failed to respond. */
  public Page(
      List<T> items,
      String next,
      List<String> incomplete,
      List<String> notes,
      List<String> idle,
      List<String> undecided) {
    this(items, next, incomplete, notes, idle, undecided, /* oversized= */ null);
  }

  /** Creates a page on which no missing home is known to be idle. */
  public Page(List<T> items, String next, List<String> incomplete, List<String> notes) {
    this(items, next, incomplete, notes, /* idle= */ null, /* undecided= */ null);
  }

  /** Returns this page with other items. */
  public Page<T> withItems(List<T> newItems) {
    return new Page<>(newItems, next, incomplete, notes, idle, undecided, oversized);
  }

  /** Returns a single page that holds the complete list. */
  public static <T> Page<T> of(List<T> items) {
    return new Page<>(items, /* next= */ null, /* incomplete= */ null, /* notes= */ null);
  }
}
