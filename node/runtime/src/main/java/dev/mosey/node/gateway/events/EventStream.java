package dev.mosey.node.gateway.events;

import static dev.mosey.policy.right.Permission.AUTHENTICATED;

import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Transfer;
import dev.mosey.protocol.api.EventView;
import dev.mosey.protocol.json.Json;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.UnaryOperator;
import org.apache.pekko.NotUsed;
import org.apache.pekko.http.javadsl.model.HttpEntities;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.model.MediaTypes;
import org.apache.pekko.http.javadsl.model.headers.RawHeader;
import org.apache.pekko.japi.Pair;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/**
 * Serves {@code GET /mosey/v1/events} as server-sent events. The only state per client is a cursor
 * into the log, so slow readers use no extra memory. A client that falls behind the bounded log is
 * told to reload and is disconnected. A client that stops reading is disconnected after a timeout.
 */
public final class EventStream {
  private static final int BATCH_SIZE = 64;

  private static final String DESCRIPTION =
      "Streams cluster-wide events as server-sent events. Each event has an ID, a type and a JSON"
          + " object with those of these fields that apply: event, at, node, job, tasks, count,"
          + " name, user, state, from, to, incarnation (the attempt number), exit, reason,"
          + " pause_seconds. The job's home node reports job-submitted, job-started, job-moved,"
          + " job-requeued, job-changed and job-ended. The source node of a migration reports move,"
          + " an entry of its migration log. The node on which tuning parameters were changed"
          + " reports tunes-changed. The node that serves the stream reports node-up and node-away."
          + " After reread, fetch the lists again: events were lost because the buffer overflowed,"
          + " the ID is from another node, or a node restarted or joined. Types and fields may be"
          + " added but are never removed. Without Last-Event-ID, the stream starts with the next"
          + " event. Comments are heartbeats. Events from different nodes are not ordered relative"
          + " to each other. A client that reads too slowly is disconnected and can resume from its"
          + " last ID.";

  /**
   * Limits of the event stream.
   *
   * @param watchersMax the maximum number of concurrent clients
   * @param heartbeatInterval the time between heartbeats
   * @param stallTimeout how long a client may go without reading
   */
  public record Settings(int watchersMax, Duration heartbeatInterval, Duration stallTimeout) {}

  /** Fetches the events of other nodes while clients are watching. */
  @FunctionalInterface
  public interface Feed {
    /**
     * Signals that a client is watching. The future completes once no further events can be missed,
     * and never fails.
     */
    CompletableFuture<Void> activate();
  }

  /** The life cycle of one client's stream. */
  enum Phase {
    /** Nothing has been read from the log yet. */
    STARTING,
    FOLLOWING,
    /** The client fell behind the log and is to be disconnected. */
    DROPPED;

    /** A gap at the start only means that the client resumed from an old or foreign event ID. */
    Phase afterGap() {
      return this == STARTING ? FOLLOWING : DROPPED;
    }
  }

  private record ClientState(String cursor, Phase phase) {}

  private final EventLog log;
  private final Feed feed;
  private final Settings settings;
  private final AtomicInteger watchers = new AtomicInteger();
  private final AtomicLong droppedWatchers = new AtomicLong();

  public EventStream(EventLog log, Feed feed, Settings settings) {
    this.log = log;
    this.feed = feed;
    this.settings = settings;
  }

  /** Registers the route, for which the HTTP server calls {@link #open}. */
  public static void register(Api api) {
    api.add(
        Route.get("events", AUTHENTICATED, (request, captures) -> rejectIndirectRequest())
            .description(DESCRIPTION)
            .transfer(Transfer.EVENT_STREAM));
  }

  private static CompletableFuture<ApiResponse> rejectIndirectRequest() {
    throw ApiException.badRequest("the event stream must be requested directly over HTTP");
  }

  public Map<String, Double> metrics() {
    return Map.of(
        "mosey_event_watchers",
        (double) watchers.get(),
        "mosey_events_total",
        (double) log.count(),
        "mosey_event_watchers_cut_off_total",
        (double) droppedWatchers.get());
  }

  /**
   * Opens a stream.
   *
   * @param lastId the ID of the last event that the client received, or null
   * @param redactor returns an event as this client may see it
   * @throws ApiException 503 if too many clients are connected
   */
  public CompletionStage<HttpResponse> open(String lastId, UnaryOperator<EventView> redactor) {
    if (watchers.get() >= settings.watchersMax()) {
      throw ApiException.busy(
          "too many event stream clients: " + watchers.get() + " are already connected",
          "try again later, use another node, or raise mosd.gateway.event-watchers");
    }
    String cursor = lastId == null || lastId.isBlank() ? log.latestCursor() : lastId.trim();
    return feed.activate()
        .thenApply(ignored ->
            HttpResponse.create()
                .addHeader(RawHeader.create("Cache-Control", "no-store"))
                .addHeader(RawHeader.create("X-Accel-Buffering", "no"))
                .withEntity(
                    HttpEntities.create(
                        MediaTypes.TEXT_EVENT_STREAM.toContentType(), stream(cursor, redactor))));
  }

  /** Returns the response body for one client, starting after the given cursor. */
  Source<ByteString, NotUsed> stream(String cursor, UnaryOperator<EventView> redactor) {
    return Source.single(ByteString.fromString("retry: 2000\n\n"))
        .concat(
            Source.unfoldAsync(
                new ClientState(cursor, Phase.STARTING), client -> nextChunk(client, redactor)))
        .backpressureTimeout(settings.stallTimeout())
        .watchTermination((notUsed, termination) -> {
          watchers.incrementAndGet();
          termination.whenComplete((ignored, failure) -> {
            watchers.decrementAndGet();
            if (failure instanceof java.util.concurrent.TimeoutException) {
              droppedWatchers.incrementAndGet();
            }
          });
          return notUsed;
        });
  }

  private CompletionStage<Optional<Pair<ClientState, ByteString>>> nextChunk(
      ClientState client, UnaryOperator<EventView> redactor) {
    if (client.phase() == Phase.DROPPED) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    feed.activate();
    // The first read does not wait, so the client learns its position immediately.
    Duration timeout =
        client.phase() == Phase.FOLLOWING ? settings.heartbeatInterval() : Duration.ZERO;
    return log.readAfter(client.cursor(), BATCH_SIZE, timeout)
        .thenApply(batch -> Optional.of(encodeBatch(client, batch, redactor)));
  }

  private Pair<ClientState, ByteString> encodeBatch(
      ClientState client, EventLog.Batch batch, UnaryOperator<EventView> redactor) {
    StringBuilder text = new StringBuilder();
    if (batch.gapReason() != null) {
      EventView reread = EventView.reread(/* time= */ null, /* node= */ null, batch.gapReason());
      append(text, batch.cursor(), reread);
      Phase next = client.phase().afterGap();
      if (next == Phase.DROPPED) {
        droppedWatchers.incrementAndGet();
      }
      return Pair.create(
          new ClientState(batch.cursor(), next), ByteString.fromString(text.toString()));
    }
    batch
        .items()
        .forEach(
            entry -> append(text, log.cursorOf(entry.sequence()), redactor.apply(entry.view())));
    if (text.isEmpty()) {
      text.append(client.phase() == Phase.FOLLOWING ? ":\n\n" : "id: " + client.cursor() + "\n\n");
    }
    return Pair.create(
        new ClientState(batch.cursor(), Phase.FOLLOWING), ByteString.fromString(text.toString()));
  }

  private static void append(StringBuilder text, String id, EventView event) {
    text.append("id: ")
        .append(id)
        .append("\nevent: ")
        .append(event.event())
        .append("\ndata: ")
        .append(new String(Json.bytes(event), java.nio.charset.StandardCharsets.UTF_8))
        .append("\n\n");
  }
}
