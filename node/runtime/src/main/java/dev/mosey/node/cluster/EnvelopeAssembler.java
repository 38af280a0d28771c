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
  static final int WHOLE_BYTES_MOST = 4 << 20;

  private static final int KEPT_BYTES_MOST = 8 * WHOLE_BYTES_MOST;

  private final Map<Whole, Collected> open = new LinkedHashMap<>();
  private long kept;

  private record Whole(HostId from, long number) {}

  private static final class Collected {
    final byte[][] parts;
    int missing;
    int bytes;

    Collected(int count) {
      parts = new byte[count][];
      missing = count;
    }
  }

  /** Splits an envelope into fragments of at most the given size. */
  static List<Part> of(long number, byte[] envelope, int partBytesMost) {
    int count = (envelope.length + partBytesMost - 1) / partBytesMost;
    List<Part> parts = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      int from = i * partBytesMost;
      int to = Math.min(envelope.length, from + partBytesMost);
      parts.add(new Part(number, i, count, Arrays.copyOfRange(envelope, from, to)));
    }
    return parts;
  }

  /**
   * Adds a fragment. Returns the envelope if it is now complete, otherwise null.
   *
   * @throws IOException if the fragment is invalid
   */
  byte[] take(HostId from, Part part) throws IOException {
    boolean possible =
        part.bytes() != null
            && part.bytes().length > 0
            && part.count() > 0
            && part.count() <= WHOLE_BYTES_MOST
            && part.index() >= 0
            && part.index() < part.count();
    Whole whole = new Whole(from, part.whole());
    Collected collected =
        possible ? open.computeIfAbsent(whole, begun -> new Collected(part.count())) : null;
    if (collected == null
        || collected.parts.length != part.count()
        || collected.bytes + part.bytes().length > WHOLE_BYTES_MOST) {
      throw new IOException("message part is out of sequence or too large");
    }
    if (collected.parts[part.index()] == null) {
      collected.parts[part.index()] = part.bytes();
      collected.missing--;
      collected.bytes += part.bytes().length;
      kept += part.bytes().length;
    }
    if (collected.missing > 0) {
      makeRoom();
      return null;
    }
    open.remove(whole);
    kept -= collected.bytes;
    byte[] bytes = new byte[collected.bytes];
    int at = 0;
    for (byte[] each : collected.parts) {
      System.arraycopy(each, 0, bytes, at, each.length);
      at += each.length;
    }
    return bytes;
  }

  private void makeRoom() {
    Iterator<Collected> eldest = open.values().iterator();
    while (kept > KEPT_BYTES_MOST && eldest.hasNext()) {
      kept -= eldest.next().bytes;
      eldest.remove();
    }
  }
}
