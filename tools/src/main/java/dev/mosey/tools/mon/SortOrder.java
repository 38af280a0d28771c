package dev.mosey.tools.mon;

import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.mon.ViewState.Page;
import dev.mosey.tools.queue.JobText;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.ToDoubleFunction;

/** The sort order of a list. Numeric values sort in descending order, with unknown values last. */
enum SortOrder {
  GIVEN(""),
  CPU("CPU"),
  MEMORY("memory"),
  TIME("time"),
  MOVES("migrations"),
  HOST("host"),
  LOAD("load"),
  IN_USE("memory in use"),
  RUNNING("running"),
  SPEED("speed"),
  AGE("age");

  private static final List<SortOrder> OF_PROCESSES =
      List.of(GIVEN, CPU, MEMORY, TIME, MOVES, HOST);
  private static final List<SortOrder> OF_NODES = List.of(GIVEN, LOAD, IN_USE, RUNNING, SPEED, AGE);

  private final String title;

  SortOrder(String title) {
    this.title = title;
  }

  /** Returns the display name, which is empty for the API's default order. */
  String title() {
    return title;
  }

  /** Returns the orders that a page supports; empty if the page cannot be sorted. */
  static List<SortOrder> of(Page page) {
    return switch (page) {
      case NODES -> OF_NODES;
      case PROCESSES, NODE -> OF_PROCESSES;
      case QUEUE, MOVES, ENDED, PROCESS, HELP -> List.of();
    };
  }

  /** Returns the page's next order, wrapping around after the last. */
  SortOrder next(Page page) {
    List<SortOrder> all = of(page);
    return all.isEmpty() ? this : all.get((all.indexOf(this) + 1) % all.size());
  }

  /** An item with its precomputed sort keys. */
  private record Keyed(JsonValue item, double figure, String text) {}

  /**
   * Returns the items in this order. The sort is stable.
   *
   * @param at the time of the snapshot
   */
  List<JsonValue> sort(List<JsonValue> items, Instant at, boolean reversed) {
    if (this == GIVEN) {
      return reversed ? items.reversed() : items;
    }
    List<Keyed> keyed = new ArrayList<>(items.size());
    ToDoubleFunction<JsonValue> figure = figure(at);
    for (JsonValue item : items) {
      double value = figure.applyAsDouble(item);
      keyed.add(
          new Keyed(
              item,
              Double.isNaN(value) ? Double.NEGATIVE_INFINITY : value,
              item.text("host", "\uffff")));
    }
    Comparator<Keyed> order =
        this == HOST
            ? Comparator.comparing(Keyed::text)
            : Comparator.comparingDouble(Keyed::figure).reversed();
    keyed.sort(reversed ? order.reversed() : order);
    return keyed.stream().map(Keyed::item).toList();
  }

  private ToDoubleFunction<JsonValue> figure(Instant at) {
    return switch (this) {
      case GIVEN, HOST -> item -> 0;
      case CPU -> item -> at == null ? 0 : item.number("cpu_seconds") / new JobText(item).ran(at);
      case MEMORY -> item -> item.number("rss_bytes");
      case TIME -> item -> item.number("cpu_seconds");
      case MOVES -> item -> item.get("moves").items().size();
      case LOAD -> item -> item.number("load");
      case IN_USE -> item -> item.number("memory_total_mb") - item.number("memory_free_mb");
      case RUNNING -> item -> item.number("running");
      case SPEED -> item -> item.number("speed");
      case AGE -> item -> item.number("age_seconds");
    };
  }
}
