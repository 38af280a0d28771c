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
 * @param delegate the underlying transport
 * @param probability the probability, from 0 to 1, that a message is duplicated, and independently
 *     that it is delayed
 * @param maxDelayMillis the maximum delay
 * @param random supplies a generator for the calling thread
 * @param delayedExecutor returns an executor that delays tasks by the given number of milliseconds
 */
record FaultInjectingTransport(
    Transport delegate,
    double probability,
    long maxDelayMillis,
    Supplier<RandomGenerator> random,
    LongFunction<Executor> delayedExecutor)
    implements Transport {
  private static final Logger LOG = LoggerFactory.getLogger(Node.class);

  /**
   * Wraps the transport if the settings enable message faults. Logs a warning if any unsafe setting
   * is on.
   */
  static Transport wrapIfEnabled(Transport delegate, UnsafeSettings unsafe) {
    if (unsafe.isEnabled()) {
      LOG.warn("event=unsafe settings=\"{}\": safety guarantees are disabled for testing", unsafe);
    }
    return unsafe.messageFaultRate() == 0
        ? delegate
        : new FaultInjectingTransport(
            delegate,
            unsafe.messageFaultRate(),
            unsafe.messageDelayMax().toMillis(),
            ThreadLocalRandom::current,
            millis -> CompletableFuture.delayedExecutor(millis, TimeUnit.MILLISECONDS));
  }

  @Override
  public HostId self() {
    return delegate.self();
  }

  @Override
  public void send(NodeName recipient, WireMessage message) {
    if (recipient.equals(self().node())) {
      delegate.send(recipient, message);
      return;
    }
    int copies = random.get().nextDouble() < probability ? 2 : 1;
    for (int i = 0; i < copies; i++) {
      if (random.get().nextDouble() < probability) {
        delayedExecutor
            .apply(1 + random.get().nextLong(maxDelayMillis))
            .execute(() -> delegate.send(recipient, message));
      } else {
        delegate.send(recipient, message);
      }
    }
  }
}
