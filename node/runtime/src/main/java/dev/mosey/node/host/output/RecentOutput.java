package dev.mosey.node.host.output;

import java.util.Arrays;

/** The last bytes of a stream, in a buffer that grows to twice the limit. Not thread-safe. */
final class RecentOutput {
  private final int bytesMax;
  private byte[] buffer = new byte[0];
  private int size;

  RecentOutput(int bytesMax) {
    this.bytesMax = bytesMax;
  }

  /** Appends the first {@code length} bytes of the array. */
  void append(byte[] bytes, int length) {
    int added = Math.min(length, bytesMax);
    if (size + added > buffer.length) {
      int kept = Math.min(size, bytesMax - added);
      byte[] target = buffer.length < 2 * (kept + added) ? new byte[2 * (kept + added)] : buffer;
      System.arraycopy(buffer, size - kept, target, 0, kept);
      buffer = target;
      size = kept;
    }
    System.arraycopy(bytes, length - added, buffer, size, added);
    size += added;
  }

  byte[] toArray() {
    return Arrays.copyOfRange(buffer, Math.max(0, size - bytesMax), size);
  }
}
