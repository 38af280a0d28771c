package dev.mosey.node.cluster;

import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.wire.Part;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Splits large envelopes into fragments and reassembles them. When the buffer is full, the oldest
 * incomplete envelopes are evicted. Confined to one actor.
 */
final class EnvelopeAssembler {
  /** The maximum size of an envelope, far above the size limit of a submission. */
  static final int ENVELOPE_BYTES_MAX = 4 << 20;

  private static final int BUFFERED_BYTES_MAX = 8 * ENVELOPE_BYTES_MAX;

  private final Map<EnvelopeKey, PartialEnvelope> incomplete = new LinkedHashMap<>();
  private long bufferedBytes;

  private record EnvelopeKey(HostId sender, long envelopeId) {}

  private static final class PartialEnvelope {
    final byte[][] parts;
    int missingParts;
    int bytes;

    PartialEnvelope(int count) {
      parts = new byte[count][];
      missingParts = count;
    }
  }

  /** Splits an envelope into fragments of at most the given size. */
  static List<Part> split(long envelopeId, byte[] envelope, int partBytesMax) {
    int count = (envelope.length + partBytesMax - 1) / partBytesMax;
    List<Part> parts = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      int from = i * partBytesMax;
      int to = Math.min(envelope.length, from + partBytesMax);
      parts.add(new Part(envelopeId, i, count, Arrays.copyOfRange(envelope, from, to)));
    }
    return parts;
  }

  /**
   * Adds a fragment. Returns the envelope if it is now complete, otherwise null.
   *
   * @throws IOException if the fragment is invalid
   */
  byte[] add(HostId sender, Part part) throws IOException {
    boolean valid =
        part.bytes() != null
            && part.bytes().length > 0
            && part.count() > 0
            && part.count() <= ENVELOPE_BYTES_MAX
            && part.index() >= 0
            && part.index() < part.count();
    EnvelopeKey key = new EnvelopeKey(sender, part.whole());
    PartialEnvelope partial =
        valid
            ? incomplete.computeIfAbsent(key, absentKey -> new PartialEnvelope(part.count()))
            : null;
    if (partial == null
        || partial.parts.length != part.count()
        || partial.bytes + part.bytes().length > ENVELOPE_BYTES_MAX) {
      throw new IOException("message fragment is invalid or too large");
    }
    if (partial.parts[part.index()] == null) {
      partial.parts[part.index()] = part.bytes();
      partial.missingParts--;
      partial.bytes += part.bytes().length;
      bufferedBytes += part.bytes().length;
    }
    if (partial.missingParts > 0) {
      evictOldest();
      return null;
    }
    incomplete.remove(key);
    bufferedBytes -= partial.bytes;
    byte[] bytes = new byte[partial.bytes];
    int offset = 0;
    for (byte[] fragment : partial.parts) {
      System.arraycopy(fragment, 0, bytes, offset, fragment.length);
      offset += fragment.length;
    }
    return bytes;
  }

  private void evictOldest() {
    Iterator<PartialEnvelope> oldestFirst = incomplete.values().iterator();
    while (bufferedBytes > BUFFERED_BYTES_MAX && oldestFirst.hasNext()) {
      bufferedBytes -= oldestFirst.next().bytes;
      oldestFirst.remove();
    }
  }
}
