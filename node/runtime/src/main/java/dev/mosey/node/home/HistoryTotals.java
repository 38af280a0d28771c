package dev.mosey.node.home;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import dev.mosey.node.store.HistoryStore;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.api.SumView;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Aggregates the finished jobs of a home. It scans rows in storage order and parses only the fields
 * that it needs, because full deserialization dominates the cost for large histories.
 */
public final class HistoryTotals {
  /** The supported grouping keys. */
  public static final List<String> KEYS =
      List.of("user", "month", "day", "state", "home", "host", "name");

  private static final String NONE = "-";
  private static final int MONTH = 7;

  /** The approximate JSON size of one group, excluding its keys. */
  private static final int SUM_BYTES = 110;

  private static final int KEY_BYTES = 12;

  private final HistoryStore store;
  private final NodeName home;
  private final Bounds bounds;

  /**
   * The limits of one partial result, which ends at the first job boundary after either limit is
   * reached.
   *
   * @param rows the number of rows to scan
   * @param bytes the approximate JSON size of the totals
   */
  public record Bounds(int rows, int bytes) {}

  public HistoryTotals(HistoryStore store, NodeName home, Bounds bounds) {
    this.store = store;
    this.home = home;
    this.bounds = bounds;
  }

  /**
   * The totals for a range of jobs. Adding up all partial results gives the complete totals.
   *
   * @param sums one total per group
   * @param next the number of the last job counted, as a cursor for the next call; empty at the end
   */
  public record Part(List<SumView> sums, Optional<Long> next) {}

  /**
   * Aggregates the next range of matching jobs, in job number order. The query's limit is ignored.
   *
   * @param keys a subset of {@link #KEYS}
   * @param unwritten finished tasks that may not be in the store yet, read before this call
   * @param afterJob the cursor from the previous result, or 0 for the first call
   */
  public Part part(HomeQuery query, List<String> keys, List<HistoryRow> unwritten, long afterJob) {
    Counting counting = new Counting(query, keys);
    Map<ProcessId, HistoryRow> missing =
        unwritten.stream()
            .filter(row -> row.id().job() > afterJob)
            .collect(Collectors.toMap(HistoryRow::id, row -> row, (a, b) -> a, HashMap::new));
    long[] last = {afterJob};
    boolean[] more = {false};
    int[] rows = {0};
    store.visit(
        afterJob,
        entry -> {
          long job = entry.process().job();
          more[0] =
              job != last[0] && (rows[0] >= bounds.rows() || counting.bytes >= bounds.bytes());
          if (more[0]) {
            return false;
          }
          rows[0]++;
          last[0] = job;
          missing.remove(entry.process());
          counting.add(entry.process(), entry.endedAtMillis(), Fields.read(entry));
          return true;
        });
    for (HistoryRow row : missing.values()) {
      if (!more[0] || row.id().job() <= last[0]) {
        counting.add(row.id(), row.endedAtMillis(), Fields.of(row.view()));
      }
    }
    return new Part(counting.views(), more[0] ? Optional.of(last[0]) : Optional.empty());
  }

  /** The fields of a history row that aggregation needs. */
  private static final class Fields {
    private String user = NONE;
    private String state = NONE;
    private String host = NONE;
    private String name = NONE;
    private double cpuSeconds;
    private long tasks = 1;
    private long failed;

    static Fields read(HistoryStore.Entry entry) {
      Fields fields = new Fields();
      try (JsonParser row = HistoryRow.fieldsOf(entry)) {
        boolean array = false;
        row.nextToken();
        for (String field = row.nextFieldName(); field != null; field = row.nextFieldName()) {
          row.nextToken();
          switch (field) {
            case "user" -> fields.user = row.getText();
            case "state" -> fields.state = row.getText();
            case "host" -> fields.host = row.getText();
            case "name" -> fields.name = row.getText();
            case "cpu_seconds" -> fields.cpuSeconds = row.getDoubleValue();
            case "tasks" -> {
              array = true;
              fields.tasks(row);
            }
            default -> row.skipChildren();
          }
        }
        return array ? fields : fields.single();
      } catch (IOException e) {
        throw new IllegalArgumentException(
            "cannot read the history entry of " + entry.process(), e);
      }
    }

    private void tasks(JsonParser row) throws IOException {
      tasks = 0;
      for (String state = row.nextFieldName(); state != null; state = row.nextFieldName()) {
        row.nextToken();
        task(state, row.getLongValue());
      }
      if (row.currentToken() != JsonToken.END_OBJECT) {
        throw new IOException("expected task counts by state");
      }
    }

    private void task(String word, long count) {
      tasks += count;
      failed += isFailure(word) ? count : 0;
    }

    private static boolean isFailure(String word) {
      return word.equals(State.FAILED.word()) || word.equals(State.LOST.word());
    }

    private Fields single() {
      failed = isFailure(state) ? 1 : 0;
      return this;
    }

    static Fields of(JobView view) {
      Fields fields = new Fields();
      fields.user = orNone(view.user());
      fields.state = view.state();
      fields.host = orNone(view.host());
      fields.name = orNone(view.name());
      fields.cpuSeconds = view.cpuSeconds() == null ? 0 : view.cpuSeconds();
      if (view.tasks() == null) {
        return fields.single();
      }
      fields.tasks = 0;
      view.tasks().forEach(fields::task);
      return fields;
    }

    private static String orNone(String text) {
      return text == null ? NONE : text;
    }
  }

  /** Accumulates the totals per group. */
  private final class Counting {
    private static final class Sum {
      private long jobs;
      private long tasks;
      private long failed;
      private double cpuSeconds;
    }

    private final HomeQuery query;
    private final List<String> keys;
    private final Set<String> states;
    private final long since;
    private final long until;
    private final Map<List<String>, Sum> sums = new HashMap<>();
    private final Map<Long, Sum> countedIn = new HashMap<>();
    private final Map<Long, Double> ofElements = new HashMap<>();
    private int bytes;
    private long day = Long.MIN_VALUE;
    private String date;

    Counting(HomeQuery query, List<String> keys) {
      this.query = query;
      this.keys = keys;
      this.states = query.states().stream().map(State::word).collect(Collectors.toSet());
      this.since = millis(query.since(), Long.MIN_VALUE);
      this.until = millis(query.until(), Long.MAX_VALUE);
    }

    private static long millis(Instant time, long absent) {
      return time == null ? absent : time.toEpochMilli();
    }

    /** Adds a row. An array task contributes only its CPU time, to the group of its array. */
    void add(ProcessId id, long endedAtMillis, Fields row) {
      if (id.isElement()) {
        ofElements.merge(id.job(), row.cpuSeconds, Double::sum);
        return;
      }
      if (endedAtMillis < since
          || endedAtMillis >= until
          || (!states.isEmpty() && !states.contains(row.state))
          || (query.user() != null && !query.user().equals(row.user))) {
        return;
      }
      List<String> values = keys.stream().map(key -> value(key, endedAtMillis, row)).toList();
      Sum sum = sums.get(values);
      if (sum == null) {
        sum = new Sum();
        sums.put(values, sum);
        bytes += SUM_BYTES + values.stream().mapToInt(Counting::bytes).sum();
      }
      countedIn.put(id.job(), sum);
      sum.jobs++;
      sum.tasks += row.tasks;
      sum.failed += row.failed;
      sum.cpuSeconds += row.cpuSeconds;
    }

    private static int bytes(String value) {
      return KEY_BYTES + value.getBytes(StandardCharsets.UTF_8).length;
    }

    private String value(String key, long endedAtMillis, Fields row) {
      return switch (key) {
        case "user" -> row.user;
        case "state" -> row.state;
        case "host" -> row.host;
        case "name" -> row.name;
        case "home" -> home.value();
        case "month" -> date(endedAtMillis).substring(0, MONTH);
        case "day" -> date(endedAtMillis);
        default -> throw new IllegalArgumentException("cannot group the history by '" + key + "'");
      };
    }

    /** Returns the UTC date, caching the most recent one. */
    private String date(long millis) {
      long number = Math.floorDiv(millis, 86_400_000L);
      if (number != day) {
        day = number;
        date = LocalDate.ofInstant(Instant.ofEpochMilli(millis), ZoneOffset.UTC).toString();
      }
      return date;
    }

    /** Returns the totals. Call only once, after all rows have been added. */
    List<SumView> views() {
      countedIn.forEach((job, sum) -> sum.cpuSeconds += ofElements.getOrDefault(job, 0.0));
      List<SumView> views = new ArrayList<>();
      sums.forEach(
          (values, sum) -> {
            TreeMap<String, String> named = new TreeMap<>();
            for (int i = 0; i < keys.size(); i++) {
              named.put(keys.get(i), values.get(i));
            }
            views.add(new SumView(named, sum.jobs, sum.tasks, sum.failed, sum.cpuSeconds));
          });
      return views;
    }
  }
}
