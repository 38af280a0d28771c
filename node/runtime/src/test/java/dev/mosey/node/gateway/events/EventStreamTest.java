package dev.mosey.node.gateway.events;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.mosey.node.route.ApiException;
import dev.mosey.protocol.api.EventView;
import dev.mosey.testkit.Await;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.http.javadsl.Http;
import org.apache.pekko.http.javadsl.ServerBinding;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.japi.function.Function;
import org.apache.pekko.stream.Attributes;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.SinkQueueWithCancel;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

class EventStreamTest {
  private static final ActorTestKit KIT = ActorTestKit.create();
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private static final int CHUNKS_MAX = 100;

  private final EventLog log = new EventLog("alpha", 7, 100);

  private EventStream stream(Duration stallTimeout) {
    return new EventStream(
        log,
        () -> CompletableFuture.completedFuture(null),
        new EventStream.Settings(2, Duration.ofMillis(50), stallTimeout));
  }

  @AfterAll
  static void stop() {
    KIT.shutdownTestKit();
  }

  private void addEvents(int count, String reason) {
    for (int i = 0; i < count; i++) {
      log.add(EventView.reread(Instant.EPOCH, "alpha", reason));
    }
  }

  private static Client subscribe(EventStream stream, String cursor) {
    return new Client(
        stream.stream(cursor, event -> event)
            .runWith(
                Sink.<ByteString>queue().withAttributes(Attributes.inputBuffer(1, 1)),
                KIT.system()));
  }

  /** Reads one chunk at a time. At most two more chunks are buffered. */
  private record Client(SinkQueueWithCancel<ByteString> queue) {
    /** Returns the next chunk, or empty at the end of the stream. */
    Optional<String> pull() {
      return queue
          .pull()
          .toCompletableFuture()
          .orTimeout(TIMEOUT.toSeconds(), TimeUnit.SECONDS)
          .join()
          .map(ByteString::utf8String);
    }

    /** Returns the next chunk that contains the text. */
    String next(String text) {
      for (int i = 0; i < CHUNKS_MAX; i++) {
        String chunk = pull().orElseThrow();
        if (chunk.contains(text)) {
          return chunk;
        }
      }
      throw new AssertionError("no chunk contains: " + text);
    }

    void cancel() {
      queue.cancel();
    }
  }

  @Test
  void gapDropsOnlyClientThatIsAlreadyFollowing() {
    assertThat(EventStream.Phase.STARTING.afterGap()).isEqualTo(EventStream.Phase.FOLLOWING);
    assertThat(EventStream.Phase.FOLLOWING.afterGap()).isEqualTo(EventStream.Phase.DROPPED);
  }

  @Test
  void reconnectingClientMissesNoEvents() {
    EventStream events = stream(TIMEOUT);
    Client client = subscribe(events, log.latestCursor());
    assertThat(client.pull()).hasValue("retry: 2000\n\n");
    assertThat(client.pull()).hasValue("id: alpha-7-0\n\n");
    addEvents(1, "one");
    assertThat(client.next("id: "))
        .startsWith("id: alpha-7-1\nevent: reread\ndata: {")
        .contains("\"reason\":\"one\"")
        .endsWith("}\n\n");
    client.cancel();

    addEvents(99, "while away");
    client = subscribe(events, "alpha-7-1");
    String text = client.next("id: ") + client.next("id: ");
    for (int number = 2; number <= 100; number++) {
      assertThat(text).containsOnlyOnce("id: alpha-7-" + number + "\n");
    }
    assertThat(text).doesNotContain("overflowed");
    client.cancel();
  }

  @Test
  void sendsRereadForInvalidCursorAndContinues() {
    addEvents(150, "old");
    for (String invalidCursor :
        new String[] {"alpha-7-49", "alpha-6-149", "beta-7-149", "nonsense"}) {
      Client client = subscribe(stream(TIMEOUT), invalidCursor);
      assertThat(client.next("id: "))
          .as(invalidCursor)
          .startsWith("id: alpha-7-")
          .contains("reread\n");
      addEvents(1, "new");
      assertThat(client.next("id: ")).as(invalidCursor).contains("\"reason\":\"new\"");
      client.cancel();
    }
  }

  @Test
  void sendsHeartbeatAsComment() {
    Client client = subscribe(stream(TIMEOUT), log.latestCursor());
    client.next("id: ");
    assertThat(client.pull()).hasValue(":\n\n");
    client.cancel();
  }

  @Test
  void disconnectsClientAfterBufferOverflow() {
    EventStream events = stream(TIMEOUT);
    Client client = subscribe(events, log.latestCursor());
    client.next("id: ");
    addEvents(1, "read");
    client.next("\"read\"");
    addEvents(100_000, "not read");
    assertThat(client.next("the event buffer overflowed and older events were dropped"))
        .contains("event: reread\n");
    assertThat(client.pull()).isEmpty();
    assertThat(log.readAfter("alpha-7-99901", 1000, Duration.ZERO).join().items()).hasSize(100);
    Await.until(
        TIMEOUT, "the watcher is removed", () -> events.metrics().get("mosey_event_watchers") == 0);
    assertThat(events.metrics()).containsEntry("mosey_event_watchers_cut_off_total", 1.0);
  }

  @Test
  void disconnectsClientThatDoesNotRead() {
    EventStream events = stream(Duration.ofMillis(200));
    subscribe(events, log.latestCursor());
    Await.until(
        TIMEOUT,
        "the watcher is disconnected",
        () -> events.metrics().get("mosey_event_watchers_cut_off_total") == 1);
    Await.until(
        TIMEOUT, "the watcher is removed", () -> events.metrics().get("mosey_event_watchers") == 0);
  }

  private static Function<HttpRequest, CompletionStage<HttpResponse>> httpHandler(
      EventStream events) {
    return request -> {
      request.discardEntityBytes(KIT.system());
      return events.open(null, event -> event);
    };
  }

  @Test
  void releasesWatcherOfStalledSocket() throws IOException {
    EventStream events = stream(Duration.ofSeconds(1));
    ServerBinding binding =
        Http.get(KIT.system())
            .newServerAt("127.0.0.1", 0)
            .bind(httpHandler(events))
            .toCompletableFuture()
            .join();
    try (Socket socket = new Socket()) {
      socket.setReceiveBufferSize(4096);
      socket.connect(
          new InetSocketAddress(
              InetAddress.getLoopbackAddress(), binding.localAddress().getPort()));
      socket
          .getOutputStream()
          .write("GET / HTTP/1.1\r\nHost: a\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
      Await.until(
          TIMEOUT,
          "the watcher is registered",
          () -> events.metrics().get("mosey_event_watchers") == 1);
      Await.until(
          TIMEOUT,
          "the watcher is disconnected",
          () -> {
            addEvents(50, "x".repeat(20_000));
            return events.metrics().get("mosey_event_watchers_cut_off_total") == 1;
          });
      Await.until(
          TIMEOUT,
          "the watcher is removed",
          () -> events.metrics().get("mosey_event_watchers") == 0);
    } finally {
      binding.unbind();
    }
  }

  @Test
  void enforcesWatcherLimit() {
    EventStream events = stream(TIMEOUT);
    Client firstClient = subscribe(events, log.latestCursor());
    Client secondClient = subscribe(events, log.latestCursor());
    firstClient.next("id: ");
    secondClient.next("id: ");
    ApiException error =
        catchThrowableOfType(ApiException.class, () -> events.open(null, event -> event));
    assertThat(error.problem().status()).isEqualTo(503);
    firstClient.cancel();
    Await.until(
        TIMEOUT,
        "the first watcher is removed",
        () -> events.metrics().get("mosey_event_watchers") == 1);
    assertThat(events.open(null, event -> event).toCompletableFuture().join().status().intValue())
        .isEqualTo(200);
    secondClient.cancel();
  }
}
