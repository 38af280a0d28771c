package dev.mosey.node.store.journal;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import dev.mosey.node.store.NodeStore;
import dev.mosey.node.store.StoreFixtures;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.LongStream;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.actor.BootstrapSetup;
import org.apache.pekko.actor.setup.ActorSystemSetup;
import org.apache.pekko.persistence.AtomicWrite;
import org.apache.pekko.persistence.DeleteMessagesSuccess;
import org.apache.pekko.persistence.JournalProtocol.DeleteMessagesTo;
import org.apache.pekko.persistence.JournalProtocol.RecoverySuccess;
import org.apache.pekko.persistence.JournalProtocol.ReplayMessages;
import org.apache.pekko.persistence.JournalProtocol.ReplayedMessage;
import org.apache.pekko.persistence.JournalProtocol.WriteMessageRejected;
import org.apache.pekko.persistence.JournalProtocol.WriteMessageSuccess;
import org.apache.pekko.persistence.JournalProtocol.WriteMessages;
import org.apache.pekko.persistence.JournalProtocol.WriteMessagesSuccessful$;
import org.apache.pekko.persistence.Persistence;
import org.apache.pekko.persistence.PersistentEnvelope;
import org.apache.pekko.persistence.PersistentRepr;
import org.apache.pekko.testkit.javadsl.TestKit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Tests the contract of a Pekko journal. Pekko's own TCK requires ScalaTest, which this build does
 * not use.
 */
class JournalContractTest {
  private static final String WRITER = "writer";
  private static final long MAX = Long.MAX_VALUE;

  /**
   * Shared by all tests, because an actor system is slow to start. Each test uses its own
   * persistence ID.
   */
  @TempDir static Path directory;

  private static NodeStore store;
  private static ActorSystem system;
  private static int testCount;

  private final String persistenceId = "home-" + ++testCount;
  private TestKit probe;
  private ActorRef journal;

  static ActorSystem createActorSystem(NodeStore store) {
    Config config =
        ConfigFactory.parseString(
                """
                pekko.persistence.journal.plugin = mosey.journal
                pekko.persistence.snapshot-store.plugin = mosey.snapshots
                pekko.actor.allow-java-serialization = off
                pekko.loglevel = ERROR
                pekko.test.single-expect-default = 30 s
                """)
            .withFallback(ConfigFactory.load());
    return ActorSystem.create(
        "cases",
        ActorSystemSetup.create(BootstrapSetup.create(config), new StoreSetup(store.books())));
  }

  @BeforeAll
  static void open() {
    store = StoreFixtures.open(directory.resolve("data"));
    system = createActorSystem(store);
  }

  @AfterAll
  static void close() {
    TestKit.shutdownActorSystem(system);
    store.close();
  }

  @BeforeEach
  void writeFiveEvents() {
    connect();
    assertThat(write(1, 3)).isEqualTo(3);
    // The last two events form one atomic write.
    sendWrites(List.of(atomicWrite(event(4), event(5))));
    probe.expectMsgEquals(WriteMessagesSuccessful$.MODULE$);
    probe.expectMsgClass(WriteMessageSuccess.class);
    probe.expectMsgClass(WriteMessageSuccess.class);
  }

  private void connect() {
    probe = new TestKit(system);
    journal = Persistence.get(system).journalFor(null, ConfigFactory.empty());
  }

  private PersistentRepr event(long number) {
    return event(number, "a-" + number);
  }

  private PersistentRepr event(long number, Object payload) {
    return PersistentRepr.apply(
        payload, number, persistenceId, "", false, ActorRef.noSender(), WRITER);
  }

  private static AtomicWrite atomicWrite(PersistentRepr... events) {
    return AtomicWrite.apply(CollectionConverters.asScala(List.of(events)).toList());
  }

  private void sendWrites(List<AtomicWrite> writes) {
    journal.tell(
        new WriteMessages(
            CollectionConverters.asScala(
                    writes.stream().map(write -> (PersistentEnvelope) write).toList())
                .toList(),
            probe.getRef(),
            1),
        probe.getRef());
  }

  private int write(long from, long to) {
    sendWrites(
        LongStream.rangeClosed(from, to).mapToObj(number -> atomicWrite(event(number))).toList());
    probe.expectMsgEquals(WriteMessagesSuccessful$.MODULE$);
    int writtenCount = 0;
    for (long number = from; number <= to; number++) {
      WriteMessageSuccess success = probe.expectMsgClass(WriteMessageSuccess.class);
      assertThat(success.persistent().sequenceNr()).isEqualTo(number);
      assertThat(success.persistent().payload()).isEqualTo("a-" + number);
      writtenCount++;
    }
    return writtenCount;
  }

  /** Returns the replayed sequence numbers, followed by the journal's highest sequence number. */
  private List<Long> replay(String persistenceId, long from, long to, long max) {
    journal.tell(new ReplayMessages(from, to, max, persistenceId, probe.getRef()), probe.getRef());
    List<Long> numbers = new ArrayList<>();
    while (true) {
      Object message = probe.receiveOne(Duration.ofSeconds(10));
      if (message instanceof RecoverySuccess success) {
        numbers.add(success.highestSequenceNr());
        return numbers;
      }
      PersistentRepr event = ((ReplayedMessage) message).persistent();
      assertThat(event.payload()).isEqualTo("a-" + event.sequenceNr());
      assertThat(event.persistenceId()).isEqualTo(persistenceId);
      assertThat(event.writerUuid()).isEqualTo(WRITER);
      numbers.add(event.sequenceNr());
    }
  }

  private void deleteTo(long number) {
    journal.tell(new DeleteMessagesTo(persistenceId, number, probe.getRef()), probe.getRef());
    probe.expectMsgEquals(new DeleteMessagesSuccess(number));
  }

  @Test
  void replaysAllEvents() {
    assertThat(replay(persistenceId, 1, MAX, MAX)).containsExactly(1L, 2L, 3L, 4L, 5L, 5L);
  }

  @Test
  void replaysAllEventsAfterRestart() {
    close();
    open();
    connect();
    assertThat(replay(persistenceId, 1, MAX, MAX)).containsExactly(1L, 2L, 3L, 4L, 5L, 5L);
  }

  @Test
  void replaysFromLowerBound() {
    assertThat(replay(persistenceId, 3, MAX, MAX)).containsExactly(3L, 4L, 5L, 5L);
  }

  @Test
  void replaysToUpperBound() {
    assertThat(replay(persistenceId, 1, 3, MAX)).containsExactly(1L, 2L, 3L, 5L);
  }

  @Test
  void replaysUpToCountLimit() {
    assertThat(replay(persistenceId, 1, MAX, 3)).containsExactly(1L, 2L, 3L, 5L);
  }

  @Test
  void replaysBetweenBounds() {
    assertThat(replay(persistenceId, 2, 3, MAX)).containsExactly(2L, 3L, 5L);
  }

  @Test
  void replaysUpToCountLimitBetweenBounds() {
    assertThat(replay(persistenceId, 2, 5, 2)).containsExactly(2L, 3L, 5L);
  }

  @Test
  void replaysSingleEventWhenBoundsAreEqual() {
    assertThat(replay(persistenceId, 2, 2, MAX)).containsExactly(2L, 5L);
  }

  @Test
  void replaysSingleEventWhenLimitIsOne() {
    assertThat(replay(persistenceId, 2, 4, 1)).containsExactly(2L, 5L);
  }

  @Test
  void replaysNothingWhenLimitIsZero() {
    assertThat(replay(persistenceId, 2, 4, 0)).containsExactly(5L);
  }

  @Test
  void replaysNothingWhenLowerBoundExceedsUpperBound() {
    assertThat(replay(persistenceId, 3, 2, MAX)).containsExactly(5L);
  }

  @Test
  void replaysNothingForUnknownPersistenceId() {
    assertThat(replay("other", 0, MAX, MAX)).containsExactly(0L);
    // One persistence ID is a prefix of the other.
    assertThat(replay(persistenceId.substring(0, 4), 0, MAX, MAX)).containsExactly(0L);
    assertThat(replay(persistenceId + "-2", 0, MAX, MAX)).containsExactly(0L);
  }

  @Test
  void doesNotReplayDeletedEvents() {
    deleteTo(3);
    assertThat(replay(persistenceId, 1, MAX, MAX)).containsExactly(4L, 5L, 5L);
    probe.expectNoMessage(Duration.ofMillis(200));
  }

  @Test
  void keepsHighestSequenceNumberAfterDeletion() {
    assertThat(replay(persistenceId, 0, MAX, MAX)).hasSize(6);
    deleteTo(3);
    assertThat(replay(persistenceId, 0, MAX, MAX)).containsExactly(4L, 5L, 5L);
  }

  @Test
  void keepsHighestSequenceNumberAfterDeletingAllEvents() {
    deleteTo(MAX);
    assertThat(replay(persistenceId, 0, MAX, MAX)).containsExactly(5L);
    assertThat(write(6, 7)).isEqualTo(2);
    assertThat(replay(persistenceId, 0, MAX, MAX)).containsExactly(6L, 7L, 7L);
  }

  @Test
  void rejectsOnlyUnserializableEventInBatch() {
    Object unserializablePayload = new Object();
    sendWrites(
        List.of(
            atomicWrite(event(6, "a-6")),
            atomicWrite(event(7, unserializablePayload)),
            atomicWrite(event(8, "a-8"))));
    probe.expectMsgEquals(WriteMessagesSuccessful$.MODULE$);
    assertThat(probe.expectMsgClass(WriteMessageSuccess.class).persistent().sequenceNr())
        .isEqualTo(6);
    WriteMessageRejected rejection = probe.expectMsgClass(WriteMessageRejected.class);
    assertThat(rejection.message().sequenceNr()).isEqualTo(7);
    assertThat(rejection.message().payload()).isSameAs(unserializablePayload);
    assertThat(probe.expectMsgClass(WriteMessageSuccess.class).persistent().sequenceNr())
        .isEqualTo(8);
    assertThat(replay(persistenceId, 6, MAX, MAX)).containsExactly(6L, 8L, 8L);
  }

  @Test
  void atomicWriteIsAllOrNothing() {
    sendWrites(List.of(atomicWrite(event(6, "a-6"), event(7, new Object()))));
    probe.expectMsgEquals(WriteMessagesSuccessful$.MODULE$);
    probe.expectMsgClass(WriteMessageRejected.class);
    probe.expectMsgClass(WriteMessageRejected.class);
    assertThat(replay(persistenceId, 6, MAX, MAX)).containsExactly(5L);
  }

  @Test
  void replayWaitsForEarlierWrites() {
    sendWrites(
        LongStream.rangeClosed(6, 2000).mapToObj(number -> atomicWrite(event(number))).toList());
    journal.tell(new ReplayMessages(2001, MAX, MAX, persistenceId, probe.getRef()), probe.getRef());
    long highestSequenceNr = -1;
    while (highestSequenceNr < 0) {
      if (probe.receiveOne(Duration.ofSeconds(10)) instanceof RecoverySuccess success) {
        highestSequenceNr = success.highestSequenceNr();
      }
    }
    assertThat(highestSequenceNr).isEqualTo(2000);
  }
}
