package dev.mosey.tools.mon;

import dev.mosey.tools.job.JobText;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import dev.mosey.tools.mon.ViewState.Page;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.ToDoubleFunction;

/** The sort order of a list. Numeric values sort in descending order, with unknown values last. */
enum SortOrder {
  DEFAULT(""),
  CPU("CPU"),
  MEMORY("memory"),
  TIME("time"),
  MIGRATIONS("migrations"),
  HOST("host"),
  LOAD("load"),
  MEMORY_IN_USE("memory in use"),
  RUNNING("running"),
  SPEED("speed"),
  AGE("age");

  private static final List<SortOrder> TASK_ORDERS =
      List.of(DEFAULT, CPU, MEMORY, TIME, MIGRATIONS, HOST);
  private static final List<SortOrder> NODE_ORDERS =
      List.of(DEFAULT, LOAD, MEMORY_IN_USE, RUNNING, SPEED, AGE);

  private final String title;

  SortOrder(String title) {
    this.title = title;
  }

  /** Returns the display name, which is empty for the API's default order. */
  String title() {
    return title;
  }

  /** Returns the orders that a page supports; empty if the page cannot be sorted. */
  static List<SortOrder> availableFor(Page page) {
    return switch (page) {
      case NODES -> NODE_ORDERS;
      case TASKS, NODE -> TASK_ORDERS;
      case QUEUE, MIGRATIONS, FINISHED, TASK, STDOUT, STDERR, HELP -> List.of();
    };
  }

  /** Returns the page's next order, wrapping around after the last. */
  SortOrder next(Page page) {
    List<SortOrder> orders = availableFor(page);
    return orders.isEmpty() ? this : orders.get((orders.indexOf(this) + 1) % orders.size());
  }

  /** An item with its precomputed sort keys. */
  private record SortEntry(JsonValue item, double numericKey, String textKey) {}

  /**
   * Returns the items in this order. The sort is stable.
   *
   * @param snapshotTime the time of the snapshot
   */
  List<JsonValue> sort(List<JsonValue> items, Instant snapshotTime, boolean isReversed) {
    if (this == DEFAULT) {
      return isReversed ? items.reversed() : items;
    }
    List<SortEntry> entries = new ArrayList<>(items.size());
    ToDoubleFunction<JsonValue> keyExtractor = keyExtractor(snapshotTime);
    for (JsonValue item : items) {
      double value = keyExtractor.applyAsDouble(item);
      entries.add(
          new SortEntry(
              item,
              Double.isNaN(value) ? Double.NEGATIVE_INFINITY : value,
              item.text(JobKey.HOST, "\uffff")));
    }
    Comparator<SortEntry> order =
        this == HOST
            ? Comparator.comparing(SortEntry::textKey)
            : Comparator.comparingDouble(SortEntry::numericKey).reversed();
    entries.sort(isReversed ? order.reversed() : order);
    return entries.stream().map(SortEntry::item).toList();
  }

  private ToDoubleFunction<JsonValue> keyExtractor(Instant snapshotTime) {
    return switch (this) {
      case DEFAULT, HOST -> item -> 0;
      case CPU ->
          item ->
              snapshotTime == null
                  ? 0
                  : item.number(JobKey.CPU_SECONDS) / new JobText(item).runSeconds(snapshotTime);
      case MEMORY -> item -> item.number(JobKey.RSS_BYTES);
      case TIME -> item -> item.number(JobKey.CPU_SECONDS);
      case MIGRATIONS -> item -> item.get(JobKey.MOVES).items().size();
      case LOAD -> item -> item.number(NodeKey.LOAD);
      case MEMORY_IN_USE ->
          item -> item.number(NodeKey.MEMORY_TOTAL_MB) - item.number(NodeKey.MEMORY_FREE_MB);
      case RUNNING -> item -> item.number(NodeKey.RUNNING);
      case SPEED -> item -> item.number(NodeKey.SPEED);
      case AGE -> item -> item.number(NodeKey.AGE_SECONDS);
    };
  }
}
