package dev.mosey.node.boot;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.cluster.Transport;
import dev.mosey.policy.host.HostEffect;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.wire.OutputTaken;
import dev.mosey.protocol.wire.WireMessage;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Tests that the fault injectors duplicate, delay and crash only as configured. */
class FaultInjectionTest {
  private record First() {}

  private record Second() {}

  private static final NodeName BETA = NodeName.of("beta");

  private final List<Long> sent = new ArrayList<>();
  private final List<Runnable> delayedSends = new ArrayList<>();
  private final Transport delegate =
      new Transport() {
        @Override
        public HostId self() {
          return new HostId(NodeName.of("alpha"), 1);
        }

        @Override
        public void send(NodeName recipient, WireMessage message) {
          sent.add(((OutputTaken) message).upTo());
        }
      };

  private void send(double faultRate, NodeName to) {
    Random random = new Random(5);
    Transport transport =
        new FaultInjectingTransport(
            delegate, faultRate, 100, () -> random, millis -> delayedSends::add);
    for (int i = 0; i < 1_000; i++) {
      transport.send(to, new OutputTaken(ProcessId.parse("beta.1"), 1, 1, i, null));
    }
  }

  @Test
  void duplicatesAndDelaysMessagesWithoutLoss() {
    send(0.1, BETA);
    assertThat(sent.size() + delayedSends.size()).isBetween(1_050, 1_150);
    assertThat(delayedSends).hasSizeBetween(70, 150);
    assertThat(sent).isSorted();
    delayedSends.forEach(Runnable::run);
    assertThat(sent).containsAll(java.util.stream.LongStream.range(0, 1_000).boxed().toList());
  }

  @Test
  void keepsLocalMessagesInOrder() {
    send(1, NodeName.of("alpha"));
    assertThat(sent).hasSize(1_000).isSorted();
    assertThat(delayedSends).isEmpty();
  }

  @Test
  void crashesOnceAtConfiguredStep() {
    AtomicInteger crashes = new AtomicInteger();
    CrashInjector injector = new CrashInjector("Second", 2, crashes::incrementAndGet);
    List.of(new Second(), new First(), new First()).forEach(injector);
    assertThat(crashes).hasValue(0);
    List.of(new Second(), new Second(), new Second()).forEach(injector);
    assertThat(crashes).hasValue(1);
    CrashInjector disabledInjector = new CrashInjector("", 1, crashes::incrementAndGet);
    disabledInjector.accept(new First());
    assertThat(crashes).hasValue(1);
  }

  @Test
  void acceptsEffectNameOfEarlierReleases() {
    AtomicInteger crashes = new AtomicInteger();
    new CrashInjector("PauseBody", 1, crashes::incrementAndGet)
        .accept(new HostEffect.PauseWorkload(ProcessId.parse("alpha.1"), 1));
    assertThat(crashes).hasValue(1);
  }
}
