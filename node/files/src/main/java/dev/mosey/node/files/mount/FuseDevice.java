package dev.mosey.node.files.mount;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.linux.Libc;
import dev.mosey.linux.NativeBuffer;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.Op;
import java.nio.ByteBuffer;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Reads requests from {@code /dev/fuse} and writes replies, as {@code linux/fuse.h} defines them.
 */
final class FuseDevice {
  static final int TRANSFER_BYTES_MAX = 1 << 20;

  private static final int IN_HEADER_BYTES = 40;
  private static final int OUT_HEADER_BYTES = 16;
  private static final int BUFFER_BYTES = TRANSFER_BYTES_MAX + 4096;
  private static final int ENTRY_BYTES = 128;
  private static final int STATX_BYTES = 256;
  private static final long NANOS_PER_SECOND = 1_000_000_000;
  private static final long WATCHED_SECONDS = 86_400;

  /**
   * ASYNC_READ, POSIX_LOCKS, BIG_WRITES, DONT_MASK, FLOCK_LOCKS, PARALLEL_DIROPS, MAX_PAGES,
   * CACHE_SYMLINKS, HANDLE_KILLPRIV_V2 and INIT_EXT. Without HANDLE_KILLPRIV_V2, each write would
   * ask for the file's capabilities. WRITEBACK_CACHE would lose appends from other machines.
   */
  private static final int FEATURES =
      1 | 1 << 1 | 1 << 5 | 1 << 6 | 1 << 10 | 1 << 18 | 1 << 22 | 1 << 23 | 1 << 28 | 1 << 30;

  private static final int DIRECT_IO_ALLOW_MMAP = 1 << 4;

  private final int descriptor;
  private final int user;
  private final int group;
  private final NativeBuffer input = new NativeBuffer(BUFFER_BYTES);
  private final NativeBuffer output = new NativeBuffer(BUFFER_BYTES);
  private final Map<Long, FuseRequest> blockedRequests = new LinkedHashMap<>();

  /** Every file appears to belong to the given ids, the only ones that the namespace maps. */
  FuseDevice(int descriptor, int user, int group) {
    this.descriptor = descriptor;
    this.user = user;
    this.group = group;
  }

  int descriptor() {
    return descriptor;
  }

  /** Returns null if no request is waiting. */
  FuseRequest next() {
    long size = Libc.READ.tryCall(descriptor, input.address(), BUFFER_BYTES);
    if (size == -Errno.EAGAIN || size == -Errno.ENOENT) {
      return null;
    }
    if (size == -Errno.ENODEV) {
      System.exit(0); // Every mount point has been removed, and no task uses the files.
    }
    if (size < 0) {
      throw new Errno((int) -size);
    }
    ByteBuffer in = input.bytes().clear().limit((int) size).position(IN_HEADER_BYTES);
    return new FuseRequest(in.getInt(4), in.getLong(8), in.getLong(16), in.getInt(32));
  }

  /** Returns the arguments of the last request. They are valid until the next one is read. */
  ByteBuffer arguments() {
    return input.bytes();
  }

  /** Copies the last request's arguments, and returns the action that makes them current again. */
  Runnable saveArguments() {
    byte[] copy = input.copy(0, input.bytes().limit());
    return () -> input.bytes().clear().put(copy).flip().position(IN_HEADER_BYTES);
  }

  /** Reads a name from the arguments. */
  String readName() {
    String name = input.nameAt(input.bytes().position());
    input.bytes().position(input.bytes().position() + name.length() + 1);
    return name;
  }

  /** Returns the requests that await a reply, oldest first, keyed by their unique number. */
  Map<Long, FuseRequest> blockedRequests() {
    return blockedRequests;
  }

  /** Starts a reply, which {@link #send} completes. */
  ByteBuffer begin() {
    return output.bytes().clear().position(OUT_HEADER_BYTES);
  }

  void send(FuseRequest request) {
    write(request, 0);
  }

  /** Sends an error, or an empty reply for 0. */
  void reply(FuseRequest request, int errno) {
    begin();
    write(request, errno == Op.FENCED ? Errno.ESTALE : errno);
  }

  private void write(FuseRequest request, int errno) {
    if (request.isAnswered) {
      return;
    }
    request.isAnswered = true;
    ByteBuffer out = output.bytes();
    out.putInt(0, out.position()).putInt(4, -errno).putLong(8, request.unique);
    Libc.WRITE.tryCall(descriptor, output.address(), out.position());
    if (request.blockedSinceMillis != 0) {
      blockedRequests.remove(request.unique);
      if (request.attempt != null && !request.isWaitingForLock) {
        request.attempt.waits += request.opcode == FuseRequest.LOOKUP && request.skipsFetch ? 0 : 1;
        request.attempt.waitedMillis += Mount.now() - request.blockedSinceMillis;
      }
    }
  }

  void replyInit(FuseRequest request) {
    ByteBuffer in = arguments();
    int readAhead = in.getInt(IN_HEADER_BYTES + 8);
    int kernelFlags = in.getInt(IN_HEADER_BYTES + 12);
    int kernelFlags2 = in.remaining() > 16 ? in.getInt(IN_HEADER_BYTES + 16) : 0;
    ByteBuffer out = begin().putInt(7).putInt(38).putInt(readAhead).putInt(FEATURES & kernelFlags);
    out.putShort((short) 128).putShort((short) 96); // background requests: maximum, congested
    out.putInt(TRANSFER_BYTES_MAX).putInt(1); // time granularity in nanoseconds
    out.putShort((short) (TRANSFER_BYTES_MAX / 4096)).putShort((short) 0);
    out.putInt(DIRECT_IO_ALLOW_MMAP & kernelFlags2).put(new byte[28]);
    send(request);
  }

  /**
   * Starts a reply with a directory entry, which the kernel will count as a lookup.
   *
   * @param inode null if the name does not exist
   * @param isWatched whether the kernel will be told when the name changes
   */
  ByteBuffer beginEntry(Inode inode, boolean isWatched) {
    ByteBuffer out = begin();
    out.putLong(inode == null ? 0 : inode.number).putLong(0);
    out.putLong(isWatched ? WATCHED_SECONDS : 0);
    if (inode == null) {
      return out.put(new byte[ENTRY_BYTES - 3 * Long.BYTES]);
    }
    inode.lookups++;
    return putAttributes(out.putLong(attributeSeconds(inode)).putLong(0), inode.attributes);
  }

  void replyEntry(FuseRequest request, Inode inode, boolean isWatched) {
    if (!request.isAnswered) {
      beginEntry(inode, isWatched);
      send(request);
    }
  }

  void replyAttributes(FuseRequest request, Inode inode, Attributes file) {
    ByteBuffer out = begin().putLong(attributeSeconds(inode)).putLong(0);
    if (request.opcode == FuseRequest.STATX) {
      putStatx(out.putLong(0).putLong(0), file);
    } else {
      putAttributes(out, file);
    }
    send(request);
  }

  private void putStatx(ByteBuffer out, Attributes file) {
    int end = out.position() + STATX_BYTES;
    out.putInt(Flags.STATX_BASIC_STATS | (file.id().hasBirthTime() ? Flags.STATX_BTIME : 0));
    out.putInt(4096).putLong(0); // block size, attributes
    out.putInt(file.links()).putInt(user).putInt(group).putInt(file.mode());
    out.putLong(file.id().inode()).putLong(file.size()).putLong(file.blocks()).putLong(0);
    long[] times = {
      file.accessedNanos(), file.id().birthNanos(), file.changedNanos(), file.modifiedNanos()
    };
    for (long time : times) {
      out.putLong(Math.floorDiv(time, NANOS_PER_SECOND))
          .putLong(Math.floorMod(time, NANOS_PER_SECOND));
    }
    out.put(new byte[end - out.position()]);
  }

  private static long attributeSeconds(Inode inode) {
    return inode.isWatched() ? WATCHED_SECONDS : 0;
  }

  private ByteBuffer putAttributes(ByteBuffer out, Attributes file) {
    long[] times = {file.accessedNanos(), file.modifiedNanos(), file.changedNanos()};
    out.putLong(file.id().inode()).putLong(file.size()).putLong(file.blocks());
    for (long time : times) {
      out.putLong(Math.floorDiv(time, NANOS_PER_SECOND));
    }
    for (long time : times) {
      out.putInt((int) Math.floorMod(time, NANOS_PER_SECOND));
    }
    out.putInt(file.mode()).putInt(file.links()).putInt(user).putInt(group);
    return out.putInt(0).putInt(4096).putInt(0); // device, block size, flags
  }
}
