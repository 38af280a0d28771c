package dev.mosey.node.gateway;

import dev.mosey.protocol.api.EventView;
import dev.mosey.protocol.json.Json;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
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
final class EventStream {
  private static final int AT_ONCE = 64;

  /**
   * Limits of the event stream.
   *
   * @param watchers the maximum number of concurrent clients
   * @param heartbeat the time between heartbeats
   * @param patience how long a client may go without reading
   */
  record Settings(int watchers, Duration heartbeat, Duration patience) {}

  /** Fetches the events of other nodes while clients are watching. */
  @FunctionalInterface
  interface Feed {
    /**
     * Signals that a client is watching. The future completes once no further events can be missed,
     * and never fails.
     */
    CompletableFuture<Void> wanted();
  }

  /**
   * A client's position in the stream. {@code over} is true if the client is to be disconnected.
   */
  private record Place(String place, boolean begun, boolean over) {}

  private final EventLog log;
  private final Feed feed;
  private final Settings settings;
  private final AtomicInteger watchers = new AtomicInteger();
  private final AtomicLong cutOff = new AtomicLong();

  EventStream(EventLog log, Feed feed, Settings settings) {
    this.log = log;
    this.feed = feed;
    this.settings = settings;
  }

  Map<String, Double> metrics() {
    return Map.of(
        "mosey_event_watchers",
        (double) watchers.get(),
        "mosey_events_total",
        (double) log.count(),
        "mosey_event_watchers_cut_off_total",
        (double) cutOff.get());
  }

  /**
   * Opens a stream.
   *
   * @param lastId the ID of the last event that the client received, or null
   * @throws ApiException 503 if too many clients are connected
   */
  CompletionStage<HttpResponse> open(String lastId) {
    if (watchers.get() >= settings.watchers()) {
      throw ApiException.busy(
          "too many event stream clients: " + watchers.get() + " are already connected",
          "try again later, use another node, or raise mosd.gateway.event-watchers");
    }
    String from = lastId == null || lastId.isBlank() ? log.now() : lastId.trim();
    return feed.wanted()
        .thenApply(
            ready ->
                HttpResponse.create()
                    .addHeader(RawHeader.create("Cache-Control", "no-store"))
                    .addHeader(RawHeader.create("X-Accel-Buffering", "no"))
                    .withEntity(
                        HttpEntities.create(
                            MediaTypes.TEXT_EVENT_STREAM.toContentType(), stream(from))));
  }

  /** Returns the response body for one client, starting after the given cursor. */
  Source<ByteString, NotUsed> stream(String from) {
    return Source.single(ByteString.fromString("retry: 2000\n\n"))
        .concat(Source.unfoldAsync(new Place(from, false, false), this::next))
        .backpressureTimeout(settings.patience())
        .watchTermination(
            (used, done) -> {
              watchers.incrementAndGet();
              done.whenComplete(
                  (end, failure) -> {
                    watchers.decrementAndGet();
                    if (failure instanceof java.util.concurrent.TimeoutException) {
                      cutOff.incrementAndGet();
                    }
                  });
              return used;
            });
  }

  private CompletionStage<Optional<Pair<Place, ByteString>>> next(Place at) {
    if (at.over()) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    feed.wanted();
    // The first read does not wait, so the client learns its position immediately.
    Duration patience = at.begun() ? settings.heartbeat() : Duration.ZERO;
    return log.after(at.place(), AT_ONCE, patience).thenApply(part -> Optional.of(told(at, part)));
  }

  private Pair<Place, ByteString> told(Place at, EventLog.Part part) {
    StringBuilder text = new StringBuilder();
    if (part.missed() != null) {
      EventView reread = EventView.reread(null, null, part.missed());
      append(text, part.place(), reread);
      if (at.begun()) {
        cutOff.incrementAndGet();
      }
      return Pair.create(
          new Place(part.place(), true, at.begun()), ByteString.fromString(text.toString()));
    }
    part.items().forEach(entry -> append(text, log.place(entry.number()), entry.view()));
    if (text.isEmpty()) {
      text.append(at.begun() ? ":\n\n" : "id: " + at.place() + "\n\n");
    }
    return Pair.create(
        new Place(part.place(), true, false), ByteString.fromString(text.toString()));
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
