package dev.mosey.node.home.output;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.cluster.Transport;
import dev.mosey.node.home.ConditionWait;
import dev.mosey.node.home.TestHome;
import dev.mosey.node.store.NodeStore;
import dev.mosey.node.store.StoreFixtures;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.output.OutputStore;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.OutputTaken;
import dev.mosey.protocol.wire.Report.OutputEnds;
import dev.mosey.protocol.wire.WireMessage;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class OutputReceiverTest {
  private static final NodeName BETA = NodeName.of("beta");
  private static final ProcessId PROCESS_ID = new ProcessId(TestHome.ALPHA, 1, ProcessId.SINGLE);

  @TempDir Path directory;

  private final List<OutputTaken> acks = new CopyOnWriteArrayList<>();
  private final List<String> fatalErrors = new CopyOnWriteArrayList<>();
  private final AtomicBoolean isDiskFull = new AtomicBoolean();
  private final AtomicInteger rejectedWrites = new AtomicInteger();
  private final AtomicInteger syncs = new AtomicInteger();
  private volatile CountDownLatch syncGate = new CountDownLatch(0);
  private NodeStore store;
  private OutputReceiver receiver;

  @BeforeEach
  void open() {
    store = StoreFixtures.open(directory);
    receiver =
        new OutputReceiver(
            withFaultInjection(store.output()),
            new Transport() {
              @Override
              public HostId self() {
                return new HostId(TestHome.ALPHA, 1);
              }

              @Override
              public void send(NodeName recipient, WireMessage message) {
                acks.add((OutputTaken) message);
              }
            },
            1_000,
            new OutputReceiver.Listener() {
              @Override
              public void onSynced(Set<ProcessId> processIds) {}

              @Override
              public void onFatalError(StoreException cause) {
                fatalErrors.add(cause.getMessage());
              }
            });
    receiver.start();
  }

  @AfterEach
  void close() {
    receiver.close();
    store.close();
  }

  /** Wraps the real store so that a test can simulate a full disk, and count or block syncs. */
  private OutputStore withFaultInjection(OutputStore delegate) {
    return (OutputStore)
        Proxy.newProxyInstance(
            OutputStore.class.getClassLoader(),
            new Class<?>[] {OutputStore.class},
            (proxy, method, arguments) -> {
              boolean isWrite = Set.of("append", "cut").contains(method.getName());
              if (isWrite && isDiskFull.get()) {
                rejectedWrites.incrementAndGet();
                throw new StoreException(StoreException.Kind.FULL, "disk full", null, null);
              }
              if (method.getName().equals("sync")) {
                syncGate.await();
                syncs.incrementAndGet();
              }
              return method.invoke(delegate, arguments);
            });
  }

  @Test
  void acknowledgesOnlyAfterSync() {
    receiver.onTaskStarted(PROCESS_ID, 1, 0, 0);
    ConditionWait.until(() -> syncs.get() == 2);
    syncGate = new CountDownLatch(1);

    write(1, 0, "hello");
    ConditionWait.until(() -> store.output().state(PROCESS_ID, 1).size() == 5);
    assertThat(acks).isEmpty();
    assertThat(receiver.isDurable(PROCESS_ID, 1, new OutputEnds(5, 0))).isFalse();
    syncGate.countDown();

    ConditionWait.until(() -> acks.size() == 1);
    assertThat(acks.getFirst()).isEqualTo(new OutputTaken(PROCESS_ID, 1, 1, 5, null));
    assertThat(receiver.isDurable(PROCESS_ID, 1, new OutputEnds(5, 0))).isTrue();
  }

  @Test
  void sharesOneSyncAmongManyChunks() {
    receiver.onTaskStarted(PROCESS_ID, 1, 0, 0);
    ConditionWait.until(() -> syncs.get() == 2);
    syncGate = new CountDownLatch(1);
    for (int i = 0; i < 100; i++) {
      write(1, i, "x");
    }
    syncGate.countDown();

    ConditionWait.until(() -> acks.stream().anyMatch(ack -> ack.upTo() == 100));
    assertThat(syncs.get()).isLessThanOrEqualTo(4);
    assertThat(acks.size()).isLessThanOrEqualTo(2);
  }

  @Test
  void rejectsOutputOfOlderAttemptEvenWithoutTruncation() {
    receiver.onTaskStarted(PROCESS_ID, 1, 0, 0);
    write(1, 0, "hello");
    ConditionWait.until(() -> acks.size() == 1);
    receiver.onTaskStarted(PROCESS_ID, 2, 5, 0);

    write(1, 5, " late");
    ConditionWait.until(() -> acks.size() == 2);
    write(2, 5, " next");
    ConditionWait.until(() -> acks.size() == 3);

    assertThat(acks.get(1).refused()).isNotNull();
    assertThat(readOutput()).isEqualTo("hello next");
  }

  @Test
  void sendsNoAckOnFullDiskAndAcceptsRetransmission() {
    receiver.onTaskStarted(PROCESS_ID, 1, 0, 0);
    write(1, 0, "hello");
    ConditionWait.until(() -> acks.size() == 1);
    isDiskFull.set(true);
    receiver.onTaskStarted(PROCESS_ID, 2, 2, 0);
    write(2, 2, "avy");
    write(2, 2, "avy");
    ConditionWait.until(() -> rejectedWrites.get() == 3); // the truncation and both chunks
    write(1, 5, " late");
    ConditionWait.until(() -> acks.stream().anyMatch(ack -> ack.refused() != null));
    assertThat(acks)
        .as("acknowledgements are sent in order")
        .noneMatch(ack -> ack.incarnation() == 2);
    isDiskFull.set(false);

    write(2, 2, "avy");

    ConditionWait.until(() -> acks.contains(new OutputTaken(PROCESS_ID, 2, 1, 5, null)));
    assertThat(readOutput()).isEqualTo("heavy");
    assertThat(fatalErrors).isEmpty();
  }

  @Test
  void dropsChunksWhileBufferIsFull() {
    receiver.onTaskStarted(PROCESS_ID, 1, 0, 0);
    ConditionWait.until(() -> syncs.get() == 2);
    syncGate = new CountDownLatch(1);
    write(1, 0, "x".repeat(100));
    // The writer is then blocked in its sync and frees no buffer space.
    ConditionWait.until(() -> store.output().state(PROCESS_ID, 1).size() == 100);
    for (int i = 1; i < 30; i++) {
      write(1, i * 100L, "x".repeat(100));
    }
    syncGate.countDown();
    ConditionWait.until(() -> acks.size() == 2);
    long storedBytes = store.output().state(PROCESS_ID, 1).size();

    assertThat(storedBytes).isEqualTo(100 + 1_000);
    ConditionWait.until(() -> {
      write(1, store.output().state(PROCESS_ID, 1).size(), "y");
      return store.output().state(PROCESS_ID, 1).size() > storedBytes;
    });
  }

  @Test
  void zeroFillsGapWhenChunkPastEndIsRetransmitted() {
    receiver.onTaskStarted(PROCESS_ID, 1, 0, 0);
    write(1, 0, "kept ");
    ConditionWait.until(() -> acks.size() == 1);
    write(1, 10, "rest");
    ConditionWait.until(() -> acks.size() == 2);
    assertThat(readOutput()).as("the missing bytes may still arrive").isEqualTo("kept ");
    write(1, 10, "rest");
    ConditionWait.until(() -> acks.getLast().upTo() == 14);
    assertThat(readOutput()).isEqualTo("kept \0\0\0\0\0rest");
  }

  @Test
  void rejectsOutputOfFinishedTask() {
    receiver.onTaskStarted(PROCESS_ID, 1, 0, 0);
    receiver.onTaskFinished(PROCESS_ID);

    write(1, 0, "hello");

    ConditionWait.until(() -> acks.size() == 1);
    assertThat(acks.getFirst().refused()).contains("has finished");
    assertThat(store.output().processes()).isEmpty();
  }

  private void write(int incarnation, long offset, String text) {
    byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
    receiver.receive(BETA, new Output(PROCESS_ID, incarnation, 1, offset, bytes));
  }

  private String readOutput() {
    return new String(store.output().read(PROCESS_ID, 1, 0, 1_000).bytes(), StandardCharsets.UTF_8);
  }
}
