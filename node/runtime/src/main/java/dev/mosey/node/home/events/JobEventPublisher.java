package dev.mosey.node.home.events;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.Job;
import dev.mosey.protocol.api.EventView;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.JobSpec;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * Converts journal events into events for subscribers. It sees each event of a batch before the
 * event is applied, while the job's details are still available. The home publishes the results
 * after the commit.
 */
public final class JobEventPublisher {
  /** An event with more task ranges than this reports only the task count. */
  private static final int RANGES_MAX = 20;

  private final Books books;
  private List<EventView> events = new ArrayList<>();

  public JobEventPublisher(Books books) {
    this.books = books;
  }

  /** Returns and clears the events collected since the last call, in order. */
  public List<EventView> drainEvents() {
    List<EventView> result = List.copyOf(events);
    events = new ArrayList<>();
    return result;
  }

  public void beforeEvent(BooksEvent event) {
    switch (event) {
      case BooksEvent.Submitted e -> {
        EventBuilder builder = new EventBuilder("job-submitted", e.job(), e.spec(), e.at());
        builder.state = e.held() ? "held" : "waiting";
        builder.count = e.spec().array() == null ? 1 : e.spec().array().size();
        builder.emit();
      }
      case BooksEvent.Placed e -> onPlaced(e);
      case BooksEvent.Moved e -> onMoved(e);
      case BooksEvent.Requeued e -> onRequeued(e);
      case BooksEvent.Ended e -> onEnded(e);
      case BooksEvent.Held e -> {
        String reason = e.why() == null ? "held" : "held: " + e.why();
        addChangeEvent(e.job(), e.at(), reason, "held", e.tasks());
      }
      case BooksEvent.Released e ->
          addChangeEvent(e.job(), e.at(), "released", "waiting", e.tasks());
      case BooksEvent.CancelAsked e ->
          addChangeEvent(e.job(), e.at(), "cancelled", /* state= */ null, e.tasks());
      case BooksEvent.Retried e -> addChangeEvent(e.job(), e.at(), "retried", "waiting", e.tasks());
      case BooksEvent.Ordered e ->
          addChangeEvent(
              e.job(), /* timeMillis= */ 0, "ordered", /* state= */ null, /* tasks= */ null);
      case BooksEvent.MoveAborted e -> {
        // The host's move ledger reports aborted migrations.
      }
      case BooksEvent.Cleared e -> onCleared(e);
      case BooksEvent.ImageLost e ->
          addChangeEvent(e.job(), e.at(), e.why(), /* state= */ null, List.of(Run.of(e.task())));
      case BooksEvent.Opened e -> {}
      case BooksEvent.ShareEnded e -> {}
      case BooksEvent.Checkpointed e -> {}
      case BooksEvent.DependencyMet e -> {}
      case BooksEvent.SingletonChecked e -> {}
      case BooksEvent.Updated e -> {
        EventBuilder builder = new EventBuilder("job-changed", e.job(), e.spec(), e.at());
        builder.count = e.spec().tasks();
        builder.reason = "updated";
        builder.emit();
      }
    }
  }

  private void onPlaced(BooksEvent.Placed event) {
    EventBuilder builder = newEvent("job-started", event.job(), event.at(), event.tasks());
    if (builder != null) {
      builder.state = "starting";
      builder.to = nodeName(event.host());
      builder.incarnation = event.incarnation();
      builder.emit();
    }
  }

  private void onMoved(BooksEvent.Moved event) {
    EventBuilder builder =
        newEvent("job-moved", event.job(), event.at(), List.of(Run.of(event.task())));
    if (builder != null) {
      builder.state = "moving";
      builder.from = nodeName(event.from());
      builder.to = nodeName(event.to());
      builder.incarnation = event.incarnation();
      builder.reason = event.reason();
      builder.pauseSeconds =
          event.pausedAt() <= 0 ? null : Math.max(0, event.at() - event.pausedAt()) / 1000.0;
      builder.emit();
    }
  }

  private void onRequeued(BooksEvent.Requeued event) {
    EventBuilder builder =
        newEvent("job-requeued", event.job(), event.at(), List.of(Run.of(event.task())));
    if (builder != null) {
      builder.state = "waiting";
      builder.incarnation = event.incarnation();
      builder.reason = event.why();
      builder.cause = event.cause();
      builder.emit();
    }
  }

  /** Publishes an event only if the task was held on suspicion of crashing its host. */
  private void onCleared(BooksEvent.Cleared event) {
    Job job = books.job(event.job());
    if (job != null && job.heldTasks().contains(event.task())) {
      String reason =
          "released: a host that seemed to have died under the task was only unreachable";
      addChangeEvent(event.job(), event.at(), reason, "waiting", List.of(Run.of(event.task())));
    }
  }

  private void onEnded(BooksEvent.Ended event) {
    EventBuilder builder = newEvent("job-ended", event.job(), event.at(), event.tasks());
    if (builder != null) {
      builder.state = event.outcome().name().toLowerCase(Locale.ROOT);
      builder.from = nodeName(event.host());
      builder.incarnation = event.incarnation() == 0 ? null : Integer.valueOf(event.incarnation());
      builder.exit = event.exit();
      builder.emit();
    }
  }

  private void addChangeEvent(
      long jobNumber, long timeMillis, String reason, String state, List<Run> tasks) {
    EventBuilder builder = newEvent("job-changed", jobNumber, timeMillis, tasks);
    if (builder != null) {
      builder.reason = reason;
      builder.state = state;
      builder.emit();
    }
  }

  /** Returns a builder for the event, or null if the job is not in the job records. */
  private EventBuilder newEvent(String type, long jobNumber, long timeMillis, List<Run> tasks) {
    Job job = books.job(jobNumber);
    if (job == null) {
      return null;
    }
    EventBuilder builder = new EventBuilder(type, jobNumber, job.spec(), timeMillis);
    builder.count = tasks == null ? job.size() : tasks.stream().mapToInt(Run::size).sum();
    boolean isSubset = tasks != null && builder.count < job.size();
    builder.tasks =
        isSubset && tasks.size() <= RANGES_MAX ? formatIndices(job.spec().array(), tasks) : null;
    return builder;
  }

  /** Returns null if there are too many ranges. Consecutive tasks may have scattered indices. */
  private static String formatIndices(ArraySpec array, List<Run> tasks) {
    List<String> ranges = new ArrayList<>();
    tasks.forEach(range -> ranges.addAll(array.indices(range.from(), range.to())));
    return ranges.size() <= RANGES_MAX ? String.join(",", ranges) : null;
  }

  private static String nodeName(HostId host) {
    return host == null ? null : host.node().value();
  }

  private final class EventBuilder {
    private final String event;
    private final long job;
    private final JobSpec spec;
    private final long timeMillis;
    private String tasks;
    private Integer count;
    private String state;
    private String from;
    private String to;
    private Integer incarnation;
    private Exit exit;
    private String reason;
    private Cause cause;
    private Double pauseSeconds;

    EventBuilder(String event, long job, JobSpec spec, long timeMillis) {
      this.event = event;
      this.job = job;
      this.spec = spec;
      this.timeMillis = timeMillis;
    }

    void emit() {
      events.add(
          new EventView(
              event,
              timeMillis == 0 ? null : Instant.ofEpochMilli(timeMillis),
              books.home().value(),
              books.home() + "." + job,
              tasks,
              count,
              spec.name(),
              spec.user(),
              state,
              from,
              to,
              incarnation,
              exit,
              reason,
              pauseSeconds,
              cause));
    }
  }
}
