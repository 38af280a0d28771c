package dev.mosey.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.dataformat.cbor.CBORFactory;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.Call;
import dev.mosey.protocol.wire.CallAnswer;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.Part;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.Guest;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.io.IOException;
import java.io.NotSerializableException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.LockSupport;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.typed.ActorRef;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

final class ClusterTransportTest {
  private static final HostId ALPHA = new HostId(NodeName.of("alpha"), 3);
  private static final NodeName BETA = NodeName.of("beta");
  private static final int MESSAGE_BYTES_MAX = 64 * 1024;
  private static ActorTestKit kit;

  private final List<String> delivered = new CopyOnWriteArrayList<>();
  private final ClusterTransport transport = new ClusterTransport(ALPHA, MESSAGE_BYTES_MAX);

  @BeforeAll
  static void start() {
    kit = ActorTestKit.create();
  }

  @AfterAll
  static void stop() {
    kit.shutdownTestKit();
  }

  private void registerRecipients() {
    transport.deliverTo(
        new Recipients(
            envelope -> delivered.add("home"),
            envelope -> delivered.add("host"),
            envelope -> delivered.add("scheduler"),
            envelope -> delivered.add("load"),
            envelope -> delivered.add("gateway")));
  }

  @Test
  void routesLocalMessagesByType() {
    registerRecipients();
    transport.send(ALPHA.node(), new Report(ALPHA, 1, null, List.of()));
    transport.send(ALPHA.node(), new Orders(booksId(), 1, ALPHA, 1, List.of(), Map.of()));
    transport.send(ALPHA.node(), new CallAnswer(1, 200, null));
    assertThat(delivered).containsExactly("home", "host", "gateway");
  }

  @Test
  void countsMessageToUnknownNodeAsLost() {
    transport.send(BETA, new CallAnswer(1, 200, null));
    assertThat(transport.counters().lost().sum()).isEqualTo(1);
  }

  @Test
  void reassemblesLargeMessageFromParts() throws Exception {
    registerRecipients();
    ActorRef<SerializedEnvelope> endpoint = kit.spawn(transport.endpointBehavior("127.0.0.1:1"));
    byte[] output = new byte[5 * MESSAGE_BYTES_MAX + 1];
    new Random(7).nextBytes(output);
    Envelope sentEnvelope =
        new Envelope(ALPHA, ALPHA.node(), new Output(ProcessId.parse("alpha.1"), 1, 1, 0, output));
    List<Part> parts =
        EnvelopeAssembler.split(1, WireCodec.encode(sentEnvelope), MESSAGE_BYTES_MAX - 512);
    EnvelopeAssembler receiver = new EnvelopeAssembler();
    List<byte[]> assembled = new ArrayList<>();
    // Deliver the parts in reverse order, interleaved with parts from another sender.
    for (Part part : parts.reversed()) {
      byte[] encoded = WireCodec.encode(new Envelope(ALPHA, ALPHA.node(), part));
      assertThat(encoded.length).isLessThanOrEqualTo(MESSAGE_BYTES_MAX);
      endpoint.tell(new SerializedEnvelope("part/1", "127.0.0.1:9", encoded));
      receiver.add(new HostId(BETA, 1), part);
      assembled.add(receiver.add(ALPHA, part));
    }
    while (delivered.isEmpty()) {
      LockSupport.parkNanos(1_000_000);
    }
    assertThat(delivered).containsExactly("home");
    assertThat(assembled.subList(0, parts.size() - 1)).containsOnlyNulls();
    assertThat(WireCodec.decode(assembled.getLast()).message())
        .usingRecursiveComparison()
        .isEqualTo(sentEnvelope.message());
  }

  @Test
  void largestResponseFitsIntoAnEnvelope() {
    CallAnswer response = new CallAnswer(1, 200, new byte[SizeLimits.CALL_BYTES_MAX]);
    assertThat(WireCodec.encode(new Envelope(transport.self(), BETA, response)).length)
        .isLessThan(EnvelopeAssembler.ENVELOPE_BYTES_MAX);
  }

  @Test
  void senderDropsOversizedMessage() {
    kit.spawn(transport.endpointBehavior("127.0.0.1:1"));
    transport.updateAddresses(Map.of(BETA, "127.0.0.1:2"));
    ProcessId processId = ProcessId.parse("alpha.1");
    sendUntilSent(new Output(processId, 1, 1, 0, new byte[32 * 1024]));
    long sentBefore = transport.counters().sent().sum();
    transport.send(
        BETA, new Output(processId, 1, 1, 0, new byte[EnvelopeAssembler.ENVELOPE_BYTES_MAX]));
    assertThat(transport.counters().oversized().sum()).isEqualTo(1);
    assertThat(transport.counters().sent().sum()).isEqualTo(sentBefore);
  }

  /** Retries, because the endpoint actor starts asynchronously. */
  private void sendUntilSent(Output output) {
    while (transport.counters().sent().sum() == 0) {
      transport.send(BETA, output);
      LockSupport.parkNanos(1_000_000);
    }
  }

  @Test
  void dropsMisaddressedAndUnreadableMessages() throws Exception {
    registerRecipients();
    ActorRef<SerializedEnvelope> endpoint = kit.spawn(transport.endpointBehavior("127.0.0.1:1"));
    endpoint.tell(serialize(new Envelope(ALPHA, BETA, new CallAnswer(1, 200, null))));
    endpoint.tell(new SerializedEnvelope("call/1", "127.0.0.1:9", new byte[] {1, 2, 3}));
    endpoint.tell(serialize(new Envelope(ALPHA, ALPHA.node(), new CallAnswer(2, 200, null))));
    while (delivered.isEmpty()) {
      LockSupport.parkNanos(1_000_000);
    }
    assertThat(delivered).containsExactly("gateway");
    assertThat(transport.counters().unreadable().sum()).isEqualTo(2);
  }

  @Test
  void serializedEnvelopeRoundTrips() throws NotSerializableException {
    WireSerializer serializer = new WireSerializer();
    SerializedEnvelope serialized =
        serialize(new Envelope(ALPHA, BETA, new Call(7, "ann", "GET", "/jobs", null, null)));
    assertThat(serializer.manifest(serialized)).isEqualTo("call/1");
    SerializedEnvelope deserialized =
        (SerializedEnvelope) serializer.fromBinary(serializer.toBinary(serialized), "call/1");
    assertThat(deserialized).usingRecursiveComparison().isEqualTo(serialized);
    assertThatThrownBy(() -> serializer.fromBinary(new byte[] {9, 1}, "call/1"))
        .isInstanceOf(NotSerializableException.class);
  }

  @Test
  void skipsUnknownFieldsAndStatesFromNewerVersion() throws IOException {
    Report report =
        new Report(
            ALPHA,
            5,
            booksId(),
            List.of(
                Guest.of(ProcessId.parse("beta.1"), 1, new GuestState.Preparing()),
                Guest.of(ProcessId.parse("beta.2"), 4, new GuestState.Running(9, null))));
    ObjectMapper cbor = Json.mapper(new CBORFactory());
    ObjectNode tree =
        (ObjectNode) cbor.readTree(WireCodec.encode(new Envelope(ALPHA, BETA, report)));
    tree.put("priority", "new");
    ((ObjectNode) tree.at("/message/guests/0/state")).put("s", "frozen");
    Envelope decoded = WireCodec.decode(cbor.writeValueAsBytes(tree));
    assertThat((Report) decoded.message())
        .isEqualTo(new Report(ALPHA, 5, booksId(), List.of(report.guests().get(1)), true, 0))
        .as("the skipped guest may still exist")
        .returns(true, Report::partial);
    assertThat(new Report(ALPHA, 5, booksId(), report.guests()).partial()).isFalse();
    ((ObjectNode) tree.at("/message")).put("m", "farewell/1");
    assertThatThrownBy(() -> WireCodec.decode(cbor.writeValueAsBytes(tree)))
        .isInstanceOf(IOException.class);
  }

  @Test
  void decodesUnrecognizedEnumValueAsUnknown() throws IOException {
    GuestState.Refused refused = new GuestState.Refused(RefusalCode.FULL, "no slot is free");
    Guest guest = Guest.of(ProcessId.parse("beta.1"), 1, refused);
    Report report = new Report(ALPHA, 5, booksId(), List.of(guest));
    ObjectMapper cbor = Json.mapper(new CBORFactory());
    JsonNode tree = cbor.readTree(WireCodec.encode(new Envelope(ALPHA, BETA, report)));
    ((ObjectNode) tree.at("/message/guests/0/state")).put("code", "TOO_HOT");
    Report decoded = (Report) WireCodec.decode(cbor.writeValueAsBytes(tree)).message();
    assertThat(decoded.guests().getFirst().state())
        .isEqualTo(new GuestState.Refused(RefusalCode.UNKNOWN, "no slot is free"));
    assertThat(decoded.partial()).isFalse();
  }

  @Test
  void logsUnreadableMessageOncePerSenderAndType() {
    Logger log = (Logger) LoggerFactory.getLogger(ClusterTransport.class);
    ListAppender<ILoggingEvent> appender = new ListAppender<>();
    appender.list = new CopyOnWriteArrayList<>();
    appender.start();
    log.addAppender(appender);
    try {
      registerRecipients();
      ActorRef<SerializedEnvelope> endpoint = kit.spawn(transport.endpointBehavior("127.0.0.1:1"));
      for (String manifest : List.of("farewell/1", "farewell/1", "farewell/1", "report/2")) {
        endpoint.tell(new SerializedEnvelope(manifest, "127.0.0.1:9", new byte[] {1, 2, 3}));
      }
      endpoint.tell(serialize(new Envelope(ALPHA, ALPHA.node(), new CallAnswer(2, 200, null))));
      while (delivered.isEmpty()) {
        LockSupport.parkNanos(1_000_000);
      }
      assertThat(transport.counters().unreadable().sum()).isEqualTo(4);
      assertThat(appender.list.stream().filter(event -> event.getLevel() == Level.WARN))
          .extracting(event -> event.getFormattedMessage().split(": ")[0])
          .containsExactly(
              "dropped message farewell/1 from 127.0.0.1:9",
              "dropped message report/2 from 127.0.0.1:9");
    } finally {
      log.detachAppender(appender);
    }
  }

  private static SerializedEnvelope serialize(Envelope envelope) {
    return new SerializedEnvelope("call/1", "127.0.0.1:9", WireCodec.encode(envelope));
  }

  private static BooksId booksId() {
    return new BooksId(ALPHA.node(), "0123456789abcdef", 1, 1);
  }
}
