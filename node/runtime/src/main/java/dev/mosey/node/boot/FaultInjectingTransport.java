package dev.mosey.node.boot;

import dev.mosey.node.cluster.Transport;
import dev.mosey.node.config.UnsafeSettings;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.wire.WireMessage;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.LongFunction;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A transport that duplicates and reorders messages, for fault-injection tests. The protocol must
 * tolerate both.
 *
 * @param office the underlying transport
 * @param share the probability, from 0 to 1, that a message is duplicated, and independently that
 *     it is delayed
 * @param latestMillis the maximum delay
 * @param random supplies a generator for the calling thread
 * @param later returns an executor that delays tasks by the given number of milliseconds
 */
record FaultInjectingTransport(
    Transport office,
    double share,
    long latestMillis,
    Supplier<RandomGenerator> random,
    LongFunction<Executor> later)
    implements Transport {
  private static final Logger LOG = LoggerFactory.getLogger(Node.class);

  /**
   * Wraps the transport if the settings enable message faults. Logs a warning if any unsafe setting
   * is on.
   */
  static Transport over(Transport office, UnsafeSettings unsafe) {
    if (unsafe.isOn()) {
      LOG.warn("event=unsafe settings=\"{}\": safety guarantees are disabled for testing", unsafe);
    }
    return unsafe.disorder() == 0
        ? office
        : new FaultInjectingTransport(
            office,
            unsafe.disorder(),
            unsafe.disorderMost().toMillis(),
            ThreadLocalRandom::current,
            millis -> CompletableFuture.delayedExecutor(millis, TimeUnit.MILLISECONDS));
  }

  @Override
  public HostId self() {
    return office.self();
  }

  @Override
  public void send(NodeName to, WireMessage message) {
    if (to.equals(self().node())) {
      office.send(to, message);
      return;
    }
    int times = random.get().nextDouble() < share ? 2 : 1;
    for (int i = 0; i < times; i++) {
      if (random.get().nextDouble() < share) {
        later
            .apply(1 + random.get().nextLong(latestMillis))
            .execute(() -> office.send(to, message));
      } else {
        office.send(to, message);
      }
    }
  }
}
