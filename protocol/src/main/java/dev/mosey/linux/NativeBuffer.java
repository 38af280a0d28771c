package dev.mosey.linux;

import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;

/** Memory outside the Java heap, for the arguments of system calls. Not thread-safe. */
public final class NativeBuffer {
  private final ByteBuffer bytes;
  private final long address;

  /** Allocates zeroed memory, which is freed when this object is collected. */
  public NativeBuffer(int size) {
    bytes = ByteBuffer.allocateDirect(size).order(ByteOrder.nativeOrder());
    address = MemorySegment.ofBuffer(bytes).address();
  }

  /** Returns the memory, in the machine's byte order. */
  public ByteBuffer bytes() {
    return bytes;
  }

  /** Returns the address of the first byte. */
  public long address() {
    return address;
  }

  /**
   * Stores a file name as a C string and returns its address.
   *
   * @param name has one character for each byte, like all file names in the helpers
   */
  public long putName(String name) {
    if (name.length() >= bytes.capacity()) {
      throw new Errno(Errno.ENAMETOOLONG);
    }
    bytes.clear().put(name.getBytes(StandardCharsets.ISO_8859_1)).put((byte) 0);
    return address;
  }

  /** Reads the file name at an offset, up to its terminating zero. */
  public String nameAt(int offset) {
    int end = offset;
    while (bytes.get(end) != 0) {
      end++;
    }
    return new String(copy(offset, end - offset), StandardCharsets.ISO_8859_1);
  }

  /** Copies a part of the memory to the heap. */
  public byte[] copy(int offset, int length) {
    byte[] copy = new byte[length];
    bytes.get(offset, copy);
    return copy;
  }
}
