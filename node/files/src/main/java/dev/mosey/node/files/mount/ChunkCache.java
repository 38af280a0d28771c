package dev.mosey.node.files.mount;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Holds file data from its arrival until the kernel has read it. The real cache is the kernel's.
 */
final class ChunkCache {
  private static final int CHUNKS_MAX = 128;

  /** One piece of a file. */
  static final class Chunk {
    final Inode inode;
    final long index;
    final List<Runnable> waiters = new ArrayList<>(1);

    /** Null until the home has answered. */
    ByteBuffer data;

    int error;
    int deliveredBytes;

    Chunk(Inode inode, long index) {
      this.inode = inode;
      this.index = index;
    }

    boolean isReady() {
      return data != null || error != 0;
    }
  }

  private final Map<Inode, Map<Long, Chunk>> byInode = new HashMap<>();
  private final LinkedHashSet<Chunk> byAge = new LinkedHashSet<>();

  private Consumer<Inode> onDrop = inode -> {};

  /** Sets the listener for files whose fetched data must not be used any more. */
  void onDrop(Consumer<Inode> listener) {
    onDrop = listener;
  }

  /** Returns null if the chunk is neither cached nor requested. */
  Chunk find(Inode inode, long index) {
    Map<Long, Chunk> chunks = byInode.get(inode);
    return chunks == null ? null : chunks.get(index);
  }

  Chunk add(Inode inode, long index) {
    Chunk chunk = new Chunk(inode, index);
    byAge.remove(byInode.computeIfAbsent(inode, _ -> new HashMap<>()).put(index, chunk));
    byAge.add(chunk);
    if (byAge.size() > CHUNKS_MAX) {
      remove(byAge.getFirst());
    }
    return chunk;
  }

  void putFirst(Inode inode, ByteBuffer data) {
    add(inode, 0).data = data;
  }

  void remove(Chunk chunk) {
    if (byAge.remove(chunk)) {
      Map<Long, Chunk> chunks = byInode.get(chunk.inode);
      chunks.remove(chunk.index);
      if (chunks.isEmpty()) {
        byInode.remove(chunk.inode);
      }
    }
  }

  /** Reads that already wait for a dropped chunk still get it. */
  void drop(Inode inode) {
    onDrop.accept(inode);
    Map<Long, Chunk> chunks = byInode.remove(inode);
    if (chunks != null) {
      chunks.values().forEach(byAge::remove);
    }
  }
}
