package dev.mosey.node.files.mount;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.Op;
import dev.mosey.policy.files.CachePolicy;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Deque;

/**
 * Sends writes to the home. A write is acknowledged to the task immediately, and coalesced with
 * adjacent writes of the same handle. If the home rejects it, the attempt fails.
 */
final class Writes {
  private static final int WINDOW_BYTES = 8 << 20;

  /** Each attempt may send this much even if one on a stalled disk has filled the window. */
  private static final int RESERVED_BYTES = 128 << 10;

  private static final ByteBuffer ZEROS = ByteBuffer.allocate(CachePolicy.CHUNK_BYTES);
  private static final int FRAME_OVERHEAD_BYTES = 64;

  /** Counts toward the window, so that tiny writes cannot fill the heap during an outage. */
  private static final int BATCH_OVERHEAD_BYTES = 64;

  /** Enough of an append to tell it from those of other tasks. */
  private static final int CHECKED_BYTES_MAX = 1_024;

  /** Writes that are sent in one request. */
  private static final class Batch {
    final Handle handle;
    final HomeLink.Call call;
    long nextOffset;
    int bytes;
    boolean hasMappedPages;

    Batch(Handle handle, HomeLink.Call call) {
      this.handle = handle;
      this.call = call;
    }

    ByteBuffer data() {
      return call.frame.writtenBytes().slice(call.frame.size() - bytes, bytes);
    }

    void writeCheck(Frame frame) {
      handle.inode.target().write(frame).put(handle.inode.attributes.size());
      frame.putRest(data(), 0, Math.min(bytes, CHECKED_BYTES_MAX));
    }
  }

  private record PendingWrite(FuseRequest request, int length) {}

  private final FuseDevice device;
  private final InodeTable inodes;
  private final HomeLink home;
  private final ChunkCache chunks;
  private final OriginalPages originals;
  private final Deque<PendingWrite> waitingForWindow = new ArrayDeque<>();
  private Batch bufferedBatch;
  private long bytesInFlight;

  Writes(
      FuseDevice device,
      InodeTable inodes,
      HomeLink home,
      ChunkCache chunks,
      OriginalPages originals) {
    this.originals = originals;
    this.device = device;
    this.inodes = inodes;
    this.home = home;
    this.chunks = chunks;
  }

  /** Handles a WRITE request. The buffer is positioned at the {@code offset} argument. */
  void write(FuseRequest request, Handle handle, ByteBuffer in) {
    long offset = in.getLong();
    int length = in.getInt();
    boolean isWriteback = (in.getInt() & 1) != 0;
    in.getLong();
    boolean appends = (in.getInt() & Flags.O_APPEND) != 0 && !isWriteback;
    in.getInt();
    request.attempt = handle.attempt;
    request.isWriteback = isWriteback;
    if (handle.error != 0 || (handle.attempt.isLost() && isWriteback)) {
      int errno = handle.error != 0 ? handle.error : Errno.EIO;
      reject(handle, errno, isWriteback);
      throw new Errno(errno);
    }
    if (handle.attempt.isLost()) {
      return;
    }
    handle.attempt.transferredBytes += length;
    handle.inode.isCacheCurrent = false;
    handle.inode.mayHavePages = true;
    handle.inode.refillNanos =
        CachePolicy.refillNanosAfterWrite(handle.inode.refillNanos, length, isWriteback);
    handle.inode.largestSize = Math.max(handle.inode.largestSize, offset + length);
    chunks.drop(handle.inode);
    ByteBuffer data = in.slice(in.position(), length);
    if (isWriteback && handle.attempt.hasCurrentServer) {
      writeBack(request, handle, offset, data);
      return;
    }
    if (!appends && handle.inode.mayHaveWritableMapping()) {
      originals.update(handle.inode, offset, data);
    }
    Batch batch = batchFor(handle, appends ? Op.APPEND : offset, length);
    batch.call.frame.putRest(data, 0, length);
    batch.nextOffset = appends ? Op.APPEND : offset + length;
    batch.bytes += length;
    batch.hasMappedPages |= isWriteback;
    addInFlight(handle, length);
    if (batch.bytes >= CachePolicy.CHUNK_BYTES) {
      sendBuffered();
    }
    waitingForWindow.add(new PendingWrite(request, length));
    acknowledge();
  }

  /** Writes pages of a mapping, after fetching their originals if those were evicted. */
  private void writeBack(FuseRequest request, Handle handle, long offset, ByteBuffer data) {
    int length = data.limit();
    ByteBuffer original =
        originals.get(handle.inode, offset, length, /* current= */ null, /* isOnlyWriter= */ false);
    if (original != null) {
      merge(request, handle, offset, original, data);
      return;
    }
    ByteBuffer copy = ByteBuffer.allocate(length).put(0, data, 0, length);
    HomeLink.Call call = home.begin(Op.READ);
    call.frame
        .put(handle.number)
        .put(offset)
        .put(Math.ceilDiv(length, OriginalPages.PAGE_BYTES) * (long) OriginalPages.PAGE_BYTES);
    home.send(
        call,
        (errno, reply) -> {
          ByteBuffer fetched =
              errno != 0
                  ? null
                  : originals.get(
                      handle.inode,
                      offset,
                      length,
                      reply.remainingBytes(),
                      !handle.hasSeenOtherWriter);
          if (fetched != null) {
            merge(request, handle, offset, fetched, copy);
          } else {
            reject(handle, errno == 0 ? Op.CONFLICT : errno, /* hasMappedPages= */ true);
            device.reply(request, Errno.EIO);
          }
        });
  }

  private void merge(
      FuseRequest request, Handle handle, long offset, ByteBuffer original, ByteBuffer data) {
    sendBuffered();
    originals.put(handle.inode, offset, data.limit(), data);
    for (int start = 0; start < data.limit(); start += ZEROS.limit()) {
      int length = Math.min(ZEROS.limit(), data.limit() - start);
      int originalBytes = original.slice(start, length).equals(ZEROS.slice(0, length)) ? 0 : length;
      HomeLink.Call call =
          home.begin(Op.MERGE, handle.attempt, originalBytes + length + FRAME_OVERHEAD_BYTES);
      call.frame.put(handle.number).put(offset + start).put(originalBytes);
      call.frame.putRest(original, start, originalBytes).putRest(data, start, length);
      bufferedBatch = new Batch(handle, call);
      bufferedBatch.bytes = length;
      bufferedBatch.hasMappedPages = true;
      handle.inode.lastWrite = call;
      addInFlight(handle, length + BATCH_OVERHEAD_BYTES);
      sendBuffered();
    }
    waitingForWindow.add(new PendingWrite(request, data.limit()));
    acknowledge();
  }

  private void addInFlight(Handle handle, int bytes) {
    bytesInFlight += bytes;
    handle.attempt.bytesInFlight += bytes;
  }

  private Batch batchFor(Handle handle, long offset, int length) {
    if (bufferedBatch != null
        && (bufferedBatch.handle != handle
            || bufferedBatch.nextOffset != offset
            || bufferedBatch.bytes + length > FuseDevice.TRANSFER_BYTES_MAX)) {
      sendBuffered();
    }
    if (bufferedBatch == null) {
      bufferedBatch =
          new Batch(handle, home.begin(Op.WRITE, handle.attempt, length + FRAME_OVERHEAD_BYTES));
      bufferedBatch.call.frame.put(handle.number).put(offset);
      bufferedBatch.call.isRepeatable = offset != Op.APPEND;
      if (offset == Op.APPEND) {
        bufferedBatch.call.check =
            new HomeLink.Check(
                Op.CHECK_NOT_APPENDED, handle.inode::path, bufferedBatch::writeCheck);
      }
      addInFlight(handle, BATCH_OVERHEAD_BYTES);
      handle.inode.lastWrite = bufferedBatch.call;
    }
    return bufferedBatch;
  }

  private void acknowledge() {
    for (PendingWrite write : waitingForWindow) {
      if (bytesInFlight <= WINDOW_BYTES
          || write.request().attempt.bytesInFlight <= RESERVED_BYTES) {
        device.begin().putInt(write.length()).putInt(0);
        device.send(write.request());
      }
    }
    waitingForWindow.removeIf(write -> write.request().isAnswered);
  }

  boolean hasBuffered() {
    return bufferedBatch != null;
  }

  void sendBuffered() {
    Batch batch = bufferedBatch;
    if (batch != null) {
      bufferedBatch = null;
      home.send(batch.call, (errno, reply) -> onWriteReply(batch, errno, reply));
    }
  }

  private void onWriteReply(Batch batch, int errno, Frame reply) {
    Inode inode = batch.handle.inode;
    addInFlight(batch.handle, -batch.bytes - BATCH_OVERHEAD_BYTES);
    if (inode.lastWrite == batch.call) {
      inode.lastWrite = null;
    }
    if (errno == 0) {
      Attributes before = Attributes.read(reply);
      Attributes after = Attributes.read(reply);
      inodes.update(inode, before); // A difference means another writer.
      inodes.store(inode, after);
      // The kernel may have added the length to an outdated size.
      inode.hasGrown |= batch.nextOffset == Op.APPEND && batch.handle.hasSeenOtherWriter;
      if (after.links() > 0) {
        keepUntilCommitted(batch, reply.readLong(), before, after);
        if (reply.hasMore() && !reply.readBoolean()) {
          // Restoring the whole pages would undo another machine's changes.
          batch.handle.attempt.uncommitted.addUnrecoverable(batch.call.sequence);
        }
      }
      if (batch.handle.predatesDirectoryLock && batch.handle.hasSeenOtherWriter) {
        batch.handle.attempt.markConflict(
            inode,
            "another machine changed the file, and a directory lock protects only files that are"
                + " opened under it; lock the file itself");
      }
    } else {
      reject(batch.handle, errno, batch.hasMappedPages);
    }
    acknowledge();
  }

  private void keepUntilCommitted(Batch batch, long offset, Attributes before, Attributes after) {
    Handle handle = batch.handle;
    boolean isAppend = batch.nextOffset == Op.APPEND;
    handle.attempt.uncommitted.add(
        new UncommittedChanges.Write(
            batch.call.sequence,
            handle,
            handle.inode.path(),
            offset,
            isAppend,
            batch.data(),
            before,
            after));
    if (batch.hasMappedPages) {
      for (Handle other : handle.inode.openHandles()) {
        if (other.isWritable() && other.attempt != handle.attempt) {
          other.attempt.uncommitted.addForeign(home.lastSequence());
        }
      }
    }
  }

  /** The kernel writes mapped pages through any writable handle, so they may be another task's. */
  private void reject(Handle handle, int errno, boolean hasMappedPages) {
    Inode inode = handle.inode;
    handle.loseIfStale(handle.attempt);
    boolean isFirst = handle.error == 0;
    handle.error = errno == Op.CONFLICT ? Errno.EIO : errno;
    for (Handle other : inode.openHandles()) {
      if (errno == Op.CONFLICT && other.canWriteThroughMapping()) {
        other.attempt.markConflict(
            inode,
            "another machine changed the same part of this mapped file; lock the file, or keep its"
                + " writers on one node with --on");
      }
    }
    handle.attempt.failWrite(inode.path(), errno);
    for (Handle other : inode.openHandles()) {
      if (hasMappedPages && other.isWritable()) {
        other.attempt.failWrite(inode.path(), errno);
      }
    }
    if (isFirst) {
      inode.fetchedMillis = 0;
      inodes.invalidateContent(inode);
    }
  }

  /** Runs the callback once the home has acknowledged every write to the file so far. */
  void afterWrites(Inode inode, Runnable callback) {
    if (inode.lastWrite == null) {
      callback.run();
    } else {
      inode.lastWrite.then(callback);
      sendBuffered();
    }
  }
}
