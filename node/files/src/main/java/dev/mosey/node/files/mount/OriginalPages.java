package dev.mosey.node.files.mount;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.zip.CRC32C;

/**
 * Remembers what the kernel's pages contained before a task could change them through a mapping.
 * FUSE does not report mappings, so this covers every file that is open for reading and writing.
 * Recent pages are copied. Older ones keep a checksum, which can verify the home's copy.
 */
final class OriginalPages {
  static final int PAGE_BYTES = 4096;

  /** 16 MiB. */
  private static final int COPIES_MAX = 4096;

  private static final int PAGES_PER_BLOCK = 512;

  /** Describes 16 GiB in 36 MiB. */
  private static final int BLOCKS_MAX = 8192;

  private static final byte UNKNOWN = 0;
  private static final byte CHECKSUM = 1;

  /** The page repeats one 64-bit value, as a newly filled array does, and needs no copy. */
  private static final byte PATTERN = 2;

  private record Key(long inode, long index) {
    // The generated methods of a record are linked on first use, which delays a cold mount.
    @Override
    public boolean equals(Object other) {
      return other instanceof Key key && inode == key.inode && index == key.index;
    }

    @Override
    public int hashCode() {
      return Long.hashCode(inode * 1_000_003 + index);
    }
  }

  private static final class Block {
    final byte[] kinds = new byte[PAGES_PER_BLOCK];
    final long[] values = new long[PAGES_PER_BLOCK];
  }

  private final LinkedHashMap<Key, Block> blocks = new LinkedHashMap<>();
  private final LinkedHashMap<Key, byte[]> copies = new LinkedHashMap<>();
  private final byte[] page = new byte[PAGE_BYTES];
  private final ByteBuffer words = ByteBuffer.wrap(page);
  private final CRC32C crc = new CRC32C();

  /** Records whole pages. The kernel fills the part of the length beyond the data with zeros. */
  void put(Inode inode, long offset, int length, ByteBuffer data) {
    for (int start = 0; start < length; start += PAGE_BYTES) {
      loadFrom(data, start);
      store(inode, (offset + start) / PAGE_BYTES);
    }
  }

  /** Records an ordinary write, which also changes the kernel's pages. */
  void update(Inode inode, long offset, ByteBuffer data) {
    for (int start = 0; start < data.limit(); ) {
      long index = (offset + start) / PAGE_BYTES;
      int position = (int) ((offset + start) % PAGE_BYTES);
      int count = Math.min(PAGE_BYTES - position, data.limit() - start);
      if (count == PAGE_BYTES || load(inode, index)) {
        data.get(start, page, position, count);
        store(inode, index);
      } else {
        blockOf(inode, index).kinds[slotOf(index)] = UNKNOWN;
      }
      start += count;
    }
  }

  /**
   * Returns the original content of a range, or null if a page is not available.
   *
   * @param current the home's content of the same pages, or null
   * @param isOnlyWriter whether that content can replace a page without a checksum
   */
  ByteBuffer get(Inode inode, long offset, int length, ByteBuffer current, boolean isOnlyWriter) {
    ByteBuffer original = ByteBuffer.allocate(length);
    for (int start = 0; start < length; start += PAGE_BYTES) {
      long index = (offset + start) / PAGE_BYTES;
      if (!load(inode, index)) {
        if (current == null) {
          return null;
        }
        loadFrom(current, start);
        Block block = blockOf(inode, index);
        if (block.kinds[slotOf(index)] == UNKNOWN
            ? !isOnlyWriter
            : block.values[slotOf(index)] != checksum()) {
          return null;
        }
      }
      original.put(start, page, 0, Math.min(PAGE_BYTES, length - start));
    }
    return original;
  }

  void clear() {
    blocks.clear();
    copies.clear();
  }

  private void loadFrom(ByteBuffer data, int start) {
    int count = Math.clamp((long) data.limit() - start, 0, PAGE_BYTES);
    data.get(Math.min(start, data.limit()), page, 0, count);
    Arrays.fill(page, count, PAGE_BYTES, (byte) 0);
  }

  private boolean load(Inode inode, long index) {
    Block block = blockOf(inode, index);
    byte[] copy = copies.get(new Key(inode.number, index));
    if (copy != null) {
      words.put(0, copy);
      return true;
    }
    if (block.kinds[slotOf(index)] != PATTERN) {
      return false;
    }
    words.putLong(0, block.values[slotOf(index)]);
    for (int filled = Long.BYTES; filled < PAGE_BYTES; filled *= 2) {
      System.arraycopy(page, 0, page, filled, filled);
    }
    return true;
  }

  private void store(Inode inode, long index) {
    boolean isPattern =
        Arrays.equals(page, 0, PAGE_BYTES - Long.BYTES, page, Long.BYTES, PAGE_BYTES);
    Block block = blockOf(inode, index);
    block.kinds[slotOf(index)] = isPattern ? PATTERN : CHECKSUM;
    block.values[slotOf(index)] = isPattern ? words.getLong(0) : checksum();
    Key key = new Key(inode.number, index);
    byte[] copy = copies.remove(key);
    if (!isPattern) {
      if (copy == null) {
        copy =
            copies.size() < COPIES_MAX ? new byte[PAGE_BYTES] : copies.pollFirstEntry().getValue();
      }
      words.get(0, copy);
      copies.put(key, copy);
    }
  }

  private long checksum() {
    crc.reset();
    crc.update(page);
    return crc.getValue();
  }

  private Block blockOf(Inode inode, long index) {
    Key key = new Key(inode.number, index / PAGES_PER_BLOCK);
    Block block = blocks.computeIfAbsent(key, _ -> new Block());
    blocks.putLast(key, block);
    if (blocks.size() > BLOCKS_MAX) {
      blocks.pollFirstEntry();
    }
    return block;
  }

  private static int slotOf(long index) {
    return (int) (index % PAGES_PER_BLOCK);
  }
}
