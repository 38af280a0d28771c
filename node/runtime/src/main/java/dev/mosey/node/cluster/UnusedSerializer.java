package dev.mosey.node.cluster;

import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pekko.serialization.JSerializer;

/**
 * A stub for the serializers that nodes never use. Pekko requires and instantiates every serializer
 * in its default configuration, and the real ones would load a thousand classes at each start.
 */
public final class UnusedSerializer extends JSerializer {
  /** Each instance needs a unique identifier. The range starts far above Pekko's own. */
  private static final AtomicInteger LAST_IDENTIFIER = new AtomicInteger(1 << 20);

  private final int identifier = LAST_IDENTIFIER.incrementAndGet();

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
