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
  private static final int BYTES_MOST = 64 * 1024;
  private static ActorTestKit kit;

  private final List<String> delivered = new CopyOnWriteArrayList<>();
  private final ClusterTransport office = new ClusterTransport(ALPHA, BYTES_MOST);

  @BeforeAll
  static void start() {
    kit = ActorTestKit.create();
  }

  @AfterAll
  static void stop() {
    kit.shutdownTestKit();
  }

  private void deliver() {
    office.deliverTo(
        new Recipients(
            envelope -> delivered.add("home"),
            envelope -> delivered.add("host"),
            envelope -> delivered.add("scheduler"),
            envelope -> delivered.add("load"),
            envelope -> delivered.add("gateway")));
  }

  @Test
  void whatIsForThisNodeIsDeliveredHereByItsType() {
    deliver();
    office.send(ALPHA.node(), new Report(ALPHA, 1, null, List.of()));
    office.send(ALPHA.node(), new Orders(books(), 1, ALPHA, 1, List.of(), Map.of()));
    office.send(ALPHA.node(), new CallAnswer(1, 200, null));
    assertThat(delivered).containsExactly("home", "host", "gateway");
  }

  @Test
  void whatIsForANodeThatIsNotKnownIsLostAndCounted() {
    office.send(BETA, new CallAnswer(1, 200, null));
    assertThat(office.counters().lost().sum()).isEqualTo(1);
  }

  @Test
  void aMessageOfAnySizeThatIsAdmittedArrivesWhole() throws Exception {
    deliver();
    ActorRef<SerializedEnvelope> endpoint = kit.spawn(office.endpoint("127.0.0.1:1"));
    byte[] output = new byte[5 * BYTES_MOST + 1];
    new Random(7).nextBytes(output);
    Envelope sent =
        new Envelope(ALPHA, ALPHA.node(), new Output(ProcessId.parse("alpha.1"), 1, 1, 0, output));
    List<Part> parts = EnvelopeAssembler.of(1, WireCodec.encode(sent), BYTES_MOST - 512);
    EnvelopeAssembler receiver = new EnvelopeAssembler();
    List<byte[]> whole = new ArrayList<>();
    // Deliver the parts in reverse order, interleaved with parts from another sender.
    for (Part part : parts.reversed()) {
      byte[] letter = WireCodec.encode(new Envelope(ALPHA, ALPHA.node(), part));
      assertThat(letter.length).isLessThanOrEqualTo(BYTES_MOST);
      endpoint.tell(new SerializedEnvelope("part/1", "127.0.0.1:9", letter));
      receiver.take(new HostId(BETA, 1), part);
      whole.add(receiver.take(ALPHA, part));
    }
    while (delivered.isEmpty()) {
      LockSupport.parkNanos(1_000_000);
    }
    assertThat(delivered).containsExactly("home");
    assertThat(whole.subList(0, parts.size() - 1)).containsOnlyNulls();
    assertThat(WireCodec.decode(whole.getLast()).message())
        .usingRecursiveComparison()
        .isEqualTo(sent.message());
  }

  @Test
  void whatIsBeyondAllBoundsIsRefusedAtTheSender() {
    kit.spawn(office.endpoint("127.0.0.1:1"));
    office.addresses(Map.of(BETA, "127.0.0.1:2"));
    ProcessId process = ProcessId.parse("alpha.1");
    sendUntilSent(new Output(process, 1, 1, 0, new byte[32 * 1024]));
    long before = office.counters().sent().sum();
    office.send(BETA, new Output(process, 1, 1, 0, new byte[EnvelopeAssembler.WHOLE_BYTES_MOST]));
    assertThat(office.counters().oversized().sum()).isEqualTo(1);
    assertThat(office.counters().sent().sum()).isEqualTo(before);
  }

  /** Retries, because the endpoint actor starts asynchronously. */
  private void sendUntilSent(Output output) {
    while (office.counters().sent().sum() == 0) {
      office.send(BETA, output);
      LockSupport.parkNanos(1_000_000);
    }
  }

  @Test
  void whatArrivesForAnotherNameIsDropped() throws Exception {
    deliver();
    ActorRef<SerializedEnvelope> endpoint = kit.spawn(office.endpoint("127.0.0.1:1"));
    endpoint.tell(letter(new Envelope(ALPHA, BETA, new CallAnswer(1, 200, null))));
    endpoint.tell(new SerializedEnvelope("call/1", "127.0.0.1:9", new byte[] {1, 2, 3}));
    endpoint.tell(letter(new Envelope(ALPHA, ALPHA.node(), new CallAnswer(2, 200, null))));
    while (delivered.isEmpty()) {
      LockSupport.parkNanos(1_000_000);
    }
    assertThat(delivered).containsExactly("gateway");
    assertThat(office.counters().unreadable().sum()).isEqualTo(2);
  }

  @Test
  void aLetterComesOutAsItWentIn() throws NotSerializableException {
    WireSerializer serializer = new WireSerializer();
    SerializedEnvelope letter =
        letter(new Envelope(ALPHA, BETA, new Call(7, "ann", "GET", "/jobs", null, null)));
    assertThat(serializer.manifest(letter)).isEqualTo("call/1");
    SerializedEnvelope back =
        (SerializedEnvelope) serializer.fromBinary(serializer.toBinary(letter), "call/1");
    assertThat(back).usingRecursiveComparison().isEqualTo(letter);
    assertThatThrownBy(() -> serializer.fromBinary(new byte[] {9, 1}, "call/1"))
        .isInstanceOf(NotSerializableException.class);
  }

  @Test
  void whatANewerVersionAddsIsLeftOutAndTheRestIsRead() throws IOException {
    Report report =
        new Report(
            ALPHA,
            5,
            books(),
            List.of(
                Guest.of(ProcessId.parse("beta.1"), 1, new GuestState.Preparing()),
                Guest.of(ProcessId.parse("beta.2"), 4, new GuestState.Running(9, null))));
    ObjectMapper cbor = Json.mapper(new CBORFactory());
    ObjectNode tree =
        (ObjectNode) cbor.readTree(WireCodec.encode(new Envelope(ALPHA, BETA, report)));
    tree.put("priority", "new");
    ((ObjectNode) tree.at("/message/guests/0/state")).put("s", "frozen");
    Envelope read = WireCodec.decode(cbor.writeValueAsBytes(tree));
    assertThat((Report) read.message())
        .isEqualTo(new Report(ALPHA, 5, books(), List.of(report.guests().get(1)), true, 0))
        .as("the skipped guest may still exist")
        .returns(true, Report::partial);
    assertThat(new Report(ALPHA, 5, books(), report.guests()).partial()).isFalse();
    ((ObjectNode) tree.at("/message")).put("m", "farewell/1");
    assertThatThrownBy(() -> WireCodec.decode(cbor.writeValueAsBytes(tree)))
        .isInstanceOf(IOException.class);
  }

  @Test
  void aWordOfANewerVersionIsReadAsOneThatIsNotKnown() throws IOException {
    GuestState.Refused refused = new GuestState.Refused(RefusalCode.FULL, "no slot is free");
    Guest guest = Guest.of(ProcessId.parse("beta.1"), 1, refused);
    Report report = new Report(ALPHA, 5, books(), List.of(guest));
    ObjectMapper cbor = Json.mapper(new CBORFactory());
    JsonNode tree = cbor.readTree(WireCodec.encode(new Envelope(ALPHA, BETA, report)));
    ((ObjectNode) tree.at("/message/guests/0/state")).put("code", "TOO_HOT");
    Report read = (Report) WireCodec.decode(cbor.writeValueAsBytes(tree)).message();
    assertThat(read.guests().getFirst().state())
        .isEqualTo(new GuestState.Refused(RefusalCode.UNKNOWN, "no slot is free"));
    assertThat(read.partial()).isFalse();
  }

  @Test
  void whatCanNotBeReadIsSaidOnceForEachSenderAndKind() {
    Logger log = (Logger) LoggerFactory.getLogger(ClusterTransport.class);
    ListAppender<ILoggingEvent> said = new ListAppender<>();
    said.list = new CopyOnWriteArrayList<>();
    said.start();
    log.addAppender(said);
    try {
      deliver();
      ActorRef<SerializedEnvelope> endpoint = kit.spawn(office.endpoint("127.0.0.1:1"));
      for (String name : List.of("farewell/1", "farewell/1", "farewell/1", "report/2")) {
        endpoint.tell(new SerializedEnvelope(name, "127.0.0.1:9", new byte[] {1, 2, 3}));
      }
      endpoint.tell(letter(new Envelope(ALPHA, ALPHA.node(), new CallAnswer(2, 200, null))));
      while (delivered.isEmpty()) {
        LockSupport.parkNanos(1_000_000);
      }
      assertThat(office.counters().unreadable().sum()).isEqualTo(4);
      assertThat(said.list.stream().filter(event -> event.getLevel() == Level.WARN))
          .extracting(event -> event.getFormattedMessage().split(": ")[0])
          .containsExactly(
              "dropped message farewell/1 from 127.0.0.1:9",
              "dropped message report/2 from 127.0.0.1:9");
    } finally {
      log.detachAppender(said);
    }
  }

  private static SerializedEnvelope letter(Envelope envelope) {
    return new SerializedEnvelope("call/1", "127.0.0.1:9", WireCodec.encode(envelope));
  }

  private static BooksId books() {
    return new BooksId(ALPHA.node(), "0123456789abcdef", 1, 1);
  }
}
