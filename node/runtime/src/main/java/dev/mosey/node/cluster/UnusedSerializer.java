package dev.mosey.node.cluster;

import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pekko.serialization.JSerializer;

/**
 * Takes the place of a serializer that no node uses. Pekko makes each that its own defaults name,
 * and checks that none is missing; the real ones would load a thousand classes at every start.
 */
public final class UnusedSerializer extends JSerializer {
  /** Each must have another number. Far above those of Pekko, and below ours. */
  private static final AtomicInteger LAST = new AtomicInteger(1 << 20);

  private final int identifier = LAST.incrementAndGet();

  @Override
  public int identifier() {
    return identifier;
  }

  @Override
  public boolean includeManifest() {
    return false;
  }

  @Override
  public byte[] toBinary(Object message) {
    throw new UnsupportedOperationException("serialization is disabled for " + message.getClass());
  }

  @Override
  public Object fromBinaryJava(byte[] bytes, Class<?> manifest) {
    throw new UnsupportedOperationException("deserialization is disabled for this type");
  }
}
