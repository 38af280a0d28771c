package dev.mosey.node.files.mount;

import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.Op;
import dev.mosey.policy.files.CachePolicy;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/** Reads file data from the home, with read-ahead for sequential reads. */
final class Reads {
  private static final int CHUNK_BYTES = CachePolicy.CHUNK_BYTES;

  /** Bounds the queue in front of other requests, and the host's share of the home's link. */
  private static final int CHUNKS_IN_FLIGHT_MAX = 16;

  /** Only direct I/O sets this flag. */
  private static final int FUSE_READ_LOCKOWNER = 2;

  /** A network file system can report a size that its data never reaches. */
  private static final int REREADS_MAX = 64;

  private record Read(
      FuseRequest request, Handle handle, long offset, int length, boolean fillsPages) {
    /** Returns whether the kernel might fill the rest of this read with zeros. */
    boolean endsEarly(int bytes) {
      return fillsPages && bytes < length && offset + bytes < handle.inode.largestSize;
    }
  }

  private final FuseDevice device;
  private final InodeTable inodes;
  private final KernelCache kernel;
  private final HomeLink home;

  private final ChunkCache chunks;
  private final Attempts attempts;
  private final OriginalPages originals;
  private int chunksInFlight;

  Reads(
      FuseDevice device,
      InodeTable inodes,
      KernelCache kernel,
      HomeLink home,
      ChunkCache chunks,
      Attempts attempts,
      OriginalPages originals) {
    this.originals = originals;
    this.device = device;
    this.inodes = inodes;
    this.kernel = kernel;
    this.home = home;

    this.chunks = chunks;
    this.attempts = attempts;
  }

  /** Handles a READ request. The buffer is positioned at the {@code offset} argument. */
  void read(FuseRequest request, Handle handle, ByteBuffer in) {
    long offset = in.getLong();
    int length = in.getInt();
    Read read = new Read(request, handle, offset, length, (in.getInt() & FUSE_READ_LOCKOWNER) == 0);
    Attempt attempt = attempts.of(request.pid);
    if (attempt != null) {
      handle.reader = attempt;
      attempt.transferredBytes += Math.clamp(handle.inode.attributes.size() - offset, 0, length);
    }
    boolean usesChunks =
        chunks.find(handle.inode, offset / CHUNK_BYTES) != null
            || CachePolicy.fetchesWholeChunk(
                offset == handle.nextReadOffset, length, handle.inode.attributes.size());
    handle.nextReadOffset = offset + length;
    // The rest of a chunk would be dropped again by the next write or lock.
    if (!usesChunks || handle.inode.hasWriter() || handle.hasLocked) {
      readUncached(read, /* rereads= */ 0);
      return;
    }
    handle.inode.mayHavePages = true;
    long last = (offset + length - 1) / CHUNK_BYTES;
    List<ChunkCache.Chunk> neededChunks = new ArrayList<>();
    for (long index = offset / CHUNK_BYTES; index <= last; index++) {
      neededChunks.add(chunk(handle, index));
    }
    readAhead(handle, last);
    replyWhenReady(read, neededChunks);
  }

  private void readAhead(Handle handle, long index) {
    if (index != handle.lastChunk) {
      handle.sequentialChunks = index == handle.lastChunk + 1 ? handle.sequentialChunks + 1 : 0;
      handle.lastChunk = index;
    }
    long end = index + CachePolicy.readAheadChunks(handle.sequentialChunks);
    long size = handle.inode.attributes.size();
    for (long next = index + 1;
        next <= end && next * CHUNK_BYTES < size && chunksInFlight < CHUNKS_IN_FLIGHT_MAX;
        next++) {
      chunk(handle, next);
    }
  }

  private ChunkCache.Chunk chunk(Handle handle, long index) {
    ChunkCache.Chunk cachedChunk = chunks.find(handle.inode, index);
    if (cachedChunk != null) {
      return cachedChunk;
    }
    ChunkCache.Chunk chunk = chunks.add(handle.inode, index);
    chunksInFlight++;
    fetch(
        handle,
        index * CHUNK_BYTES,
        CHUNK_BYTES,
        (errno, reply) -> {
          chunksInFlight--;
          chunk.error = errno;
          if (errno == 0) {
            chunk.data = reply.remainingBytes();
          } else {
            chunks.remove(chunk);
          }
          chunk.waiters.forEach(Runnable::run);
          chunk.waiters.clear();
        });
    return chunk;
  }

  private void fetch(Handle handle, long offset, int length, HomeLink.Reply reply) {

    HomeLink.Call call = home.begin(Op.READ);
    call.frame.put(handle.number).put(offset).put(length);
    home.send(
        call,
        (error, data) -> {
          handle.loseIfStale(handle.reader);
          reply.accept(error, data);
        });
  }

  private void readUncached(Read read, int rereads) {
    long startNanos = System.nanoTime();
    fetch(
        read.handle(),
        read.offset(),
        read.length(),
        (errno, reply) -> {
          read.handle().inode.refillNanos += System.nanoTime() - startNanos;
          if (errno != 0) {
            device.reply(read.request(), errno);
          } else if (read.endsEarly(reply.remainingBytes().limit()) && rereads < REREADS_MAX) {
            confirmEnd(read, reply.remainingBytes(), () -> readUncached(read, rereads + 1));
          } else {
            replyUncached(read, reply.remainingBytes());
          }
        });
  }

  /** Replies once the kernel's size ends with the data. Rereads if the file keeps changing. */
  private void confirmEnd(Read read, ByteBuffer data, Runnable reread) {
    Inode file = read.handle().inode;
    Attributes version = file.attributes;
    if (version.size() > read.offset() + data.limit()) {
      home.send(
          Op.STAT,
          file,
          frame -> {},
          (errno, reply) -> {
            if (errno == 0) {
              inodes.update(file, Attributes.read(reply));
            }
            reread.run();
          });
      return;
    }
    kernel.publishTruncations(
        read.request(),
        List.of(read.handle()),
        () -> {
          if (file.attributes.isSameVersion(version) && file.lastWrite == null) {
            replyUncached(read, data);
          } else {
            reread.run();
          }
        });
  }

  private void replyUncached(Read read, ByteBuffer data) {
    Inode file = read.handle().inode;
    if (read.fillsPages() && file.mayHaveWritableMapping()) {
      originals.put(file, read.offset(), read.length(), data);
    }
    file.mayHavePages = true;
    device.begin().put(data);
    device.send(read.request());
  }

  private void replyWhenReady(Read read, List<ChunkCache.Chunk> neededChunks) {
    FuseRequest request = read.request();
    long offset = read.offset();
    int length = read.length();
    for (ChunkCache.Chunk chunk : neededChunks) {
      if (!chunk.isReady()) {
        chunk.waiters.add(() -> replyWhenReady(read, neededChunks));
        return;
      }
      if (chunk.error != 0) {
        device.reply(request, chunk.error);
        return;
      }
    }
    ByteBuffer out = device.begin();
    int headerBytes = out.position();
    for (ChunkCache.Chunk chunk : neededChunks) {
      long start = chunk.index * CHUNK_BYTES;
      int size = chunk.data.remaining();
      int from = Math.clamp(offset - start, 0, size);
      int count = Math.clamp(offset + length - start, 0, size) - from;
      out.put(chunk.data.slice(from, count));

      chunk.deliveredBytes += count;
      if (chunk.deliveredBytes >= size) {
        chunks.remove(chunk);
      }
      if (size < CHUNK_BYTES) {
        break;
      }
    }
    if (read.endsEarly(out.position() - headerBytes)) {
      readUncached(read, /* rereads= */ 0);
    } else {
      device.send(request);
    }
  }
}
