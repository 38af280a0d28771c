package dev.mosey.node.home.history;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import dev.mosey.node.store.table.HistoryStore;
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
  private static final int YEAR_MONTH_LENGTH = 7;

  /** The approximate JSON size of one group, excluding its keys. */
  private static final int SUM_BYTES = 110;

  private static final int KEY_OVERHEAD_BYTES = 12;

  private final HistoryStore store;
  private final NodeName home;
  private final Limits limits;

  /**
   * The limits of one partial result, which ends at the first job boundary after either limit is
   * reached.
   *
   * @param rows the number of rows to scan
   * @param bytes the approximate JSON size of the totals
   */
  public record Limits(int rows, int bytes) {}

  public HistoryTotals(HistoryStore store, NodeName home, Limits limits) {
    this.store = store;
    this.home = home;
    this.limits = limits;
  }

  /**
   * The totals for a range of jobs. Adding up all partial results gives the complete totals.
   *
   * @param sums one total per group
   * @param next the number of the last job counted, as a cursor for the next call; empty at the end
   */
  public record PartialTotals(List<SumView> sums, Optional<Long> next) {}

  /**
   * Aggregates the next range of matching jobs, in job number order. The query's limit is ignored.
   *
   * @param keys a subset of {@link #KEYS}
   * @param unprojectedRows finished tasks that may not be in the store yet, read before this call
   * @param afterJob the cursor from the previous result, or 0 for the first call
   */
  public PartialTotals aggregate(
      HomeQuery query, List<String> keys, List<HistoryRow> unprojectedRows, long afterJob) {
    Aggregator aggregator = new Aggregator(query, keys);
    Map<ProcessId, HistoryRow> rowsNotInStore =
        unprojectedRows.stream()
            .filter(row -> row.id().job() > afterJob)
            .collect(Collectors.toMap(HistoryRow::id, row -> row, (a, b) -> a, HashMap::new));
    long[] lastJob = {afterJob};
    boolean[] hasMore = {false};
    int[] rowCount = {0};
    store.visit(
        afterJob,
        entry -> {
          long job = entry.processId().job();
          hasMore[0] =
              job != lastJob[0]
                  && (rowCount[0] >= limits.rows() || aggregator.bytes >= limits.bytes());
          if (hasMore[0]) {
            return false;
          }
          rowCount[0]++;
          lastJob[0] = job;
          rowsNotInStore.remove(entry.processId());
          aggregator.add(entry.processId(), entry.endedAtMillis(), RowFields.read(entry));
          return true;
        });
    for (HistoryRow row : rowsNotInStore.values()) {
      if (!hasMore[0] || row.id().job() <= lastJob[0]) {
        aggregator.add(row.id(), row.endedAtMillis(), RowFields.of(row.view()));
      }
    }
    return new PartialTotals(
        aggregator.views(), hasMore[0] ? Optional.of(lastJob[0]) : Optional.empty());
  }

  /** The fields of a history row that aggregation needs. */
  private static final class RowFields {
    private String user = NONE;
    private String state = NONE;
    private String host = NONE;
    private String name = NONE;
    private double cpuSeconds;
    private long tasks = 1;
    private long failed;

    static RowFields read(HistoryStore.Entry entry) {
      RowFields fields = new RowFields();
      try (JsonParser parser = HistoryRow.parserOf(entry)) {
        boolean isArray = false;
        parser.nextToken();
        for (String field = parser.nextFieldName(); field != null; field = parser.nextFieldName()) {
          parser.nextToken();
          switch (field) {
            case "user" -> fields.user = parser.getText();
            case "state" -> fields.state = parser.getText();
            case "host" -> fields.host = parser.getText();
            case "name" -> fields.name = parser.getText();
            case "cpu_seconds" -> fields.cpuSeconds = parser.getDoubleValue();
            case "tasks" -> {
              isArray = true;
              fields.readTaskCounts(parser);
            }
            default -> parser.skipChildren();
          }
        }
        return isArray ? fields : fields.asSingleTask();
      } catch (IOException e) {
        throw new IllegalArgumentException(
            "cannot read the history entry of " + entry.processId(), e);
      }
    }

    private void readTaskCounts(JsonParser parser) throws IOException {
      tasks = 0;
      for (String state = parser.nextFieldName(); state != null; state = parser.nextFieldName()) {
        parser.nextToken();
        addTasks(state, parser.getLongValue());
      }
      if (parser.currentToken() != JsonToken.END_OBJECT) {
        throw new IOException("expected task counts by state");
      }
    }

    private void addTasks(String stateName, long count) {
      tasks += count;
      failed += isFailure(stateName) ? count : 0;
    }

    private static boolean isFailure(String stateName) {
      return stateName.equals(State.FAILED.word()) || stateName.equals(State.LOST.word());
    }

    private RowFields asSingleTask() {
      failed = isFailure(state) ? 1 : 0;
      return this;
    }

    static RowFields of(JobView view) {
      RowFields fields = new RowFields();
      fields.user = orNone(view.user());
      fields.state = view.state();
      fields.host = orNone(view.host());
      fields.name = orNone(view.name());
      fields.cpuSeconds = view.cpuSeconds() == null ? 0 : view.cpuSeconds();
      if (view.tasks() == null) {
        return fields.asSingleTask();
      }
      fields.tasks = 0;
      view.tasks().forEach(fields::addTasks);
      return fields;
    }

    private static String orNone(String text) {
      return text == null ? NONE : text;
    }
  }

  /** Accumulates the totals per group. */
  private final class Aggregator {
    private static final class Sum {
      private long jobs;
      private long tasks;
      private long failed;
      private double cpuSeconds;
    }

    private final HomeQuery query;
    private final List<String> keys;
    private final Set<String> states;
    private final long sinceMillis;
    private final long untilMillis;
    private final Map<List<String>, Sum> sums = new HashMap<>();
    private final Map<Long, Sum> sumByJob = new HashMap<>();
    private final Map<Long, Double> taskCpuSecondsByJob = new HashMap<>();
    private int bytes;
    private long cachedEpochDay = Long.MIN_VALUE;
    private String cachedDate;

    Aggregator(HomeQuery query, List<String> keys) {
      this.query = query;
      this.keys = keys;
      this.states = query.states().stream().map(State::word).collect(Collectors.toSet());
      this.sinceMillis = millis(query.since(), Long.MIN_VALUE);
      this.untilMillis = millis(query.until(), Long.MAX_VALUE);
    }

    private static long millis(Instant time, long defaultMillis) {
      return time == null ? defaultMillis : time.toEpochMilli();
    }

    /** Adds a row. An array task contributes only its CPU time, to the group of its array. */
    void add(ProcessId id, long endedAtMillis, RowFields row) {
      if (id.isElement()) {
        taskCpuSecondsByJob.merge(id.job(), row.cpuSeconds, Double::sum);
        return;
      }
      if (endedAtMillis < sinceMillis
          || endedAtMillis >= untilMillis
          || (!states.isEmpty() && !states.contains(row.state))
          || (query.user() != null && !query.user().equals(row.user))) {
        return;
      }
      List<String> values = keys.stream().map(key -> groupValue(key, endedAtMillis, row)).toList();
      Sum sum = sums.get(values);
      if (sum == null) {
        sum = new Sum();
        sums.put(values, sum);
        bytes += SUM_BYTES + values.stream().mapToInt(Aggregator::estimateBytes).sum();
      }
      sumByJob.put(id.job(), sum);
      sum.jobs++;
      sum.tasks += row.tasks;
      sum.failed += row.failed;
      sum.cpuSeconds += row.cpuSeconds;
    }

    private static int estimateBytes(String value) {
      return KEY_OVERHEAD_BYTES + value.getBytes(StandardCharsets.UTF_8).length;
    }

    private String groupValue(String key, long endedAtMillis, RowFields row) {
      return switch (key) {
        case "user" -> row.user;
        case "state" -> row.state;
        case "host" -> row.host;
        case "name" -> row.name;
        case "home" -> home.value();
        case "month" -> date(endedAtMillis).substring(0, YEAR_MONTH_LENGTH);
        case "day" -> date(endedAtMillis);
        default -> throw new IllegalArgumentException("cannot group the history by '" + key + "'");
      };
    }

    /** Returns the UTC date, caching the most recent one. */
    private String date(long millis) {
      long epochDay = Math.floorDiv(millis, 86_400_000L);
      if (epochDay != cachedEpochDay) {
        cachedEpochDay = epochDay;
        cachedDate = LocalDate.ofInstant(Instant.ofEpochMilli(millis), ZoneOffset.UTC).toString();
      }
      return cachedDate;
    }

    /** Returns the totals. Call only once, after all rows have been added. */
    List<SumView> views() {
      sumByJob.forEach((job, sum) -> sum.cpuSeconds += taskCpuSecondsByJob.getOrDefault(job, 0.0));
      List<SumView> views = new ArrayList<>();
      sums.forEach((values, sum) -> {
        TreeMap<String, String> groupValues = new TreeMap<>();
        for (int i = 0; i < keys.size(); i++) {
          groupValues.put(keys.get(i), values.get(i));
        }
        views.add(new SumView(groupValues, sum.jobs, sum.tasks, sum.failed, sum.cpuSeconds));
      });
      return views;
    }
  }
}
