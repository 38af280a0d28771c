package dev.mosey.node.software.store;

import dev.mosey.linux.Flags;
import dev.mosey.linux.Libc;
import dev.mosey.linux.NativeBuffer;
import dev.mosey.node.files.wire.RawPaths;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.stream.LongStream;

/** Reads the disk quota of the daemon's user, which a file system's free space does not reflect. */
final class DiskQuota {
  /** The same on all architectures; since Linux 5.14. */
  private static final int SYS_QUOTACTL_FD = 443;

  /** QCMD(Q_GETQUOTA, USRQUOTA). */
  private static final long GET_USER_QUOTA = 0x800007L << 8;

  // The layout of struct if_dqblk.
  private static final int HARD_LIMIT_OFFSET = 0;
  private static final int SOFT_LIMIT_OFFSET = 8;
  private static final int USED_BYTES_OFFSET = 16;
  private static final int LIMIT_UNIT_BYTES = 1024;

  private final NativeBuffer buffer = new NativeBuffer(8192);

  /** Returns the bytes left below both limits, or {@code Long.MAX_VALUE} if there are none. */
  synchronized long remainingBytes(Path directory) {
    long descriptor = Libc.OPEN.tryCall(buffer.putName(RawPaths.of(directory)), Flags.O_PATH);
    if (descriptor < 0) {
      return Long.MAX_VALUE;
    }
    long result =
        Libc.SYSCALL.tryCall(
            SYS_QUOTACTL_FD, descriptor, GET_USER_QUOTA, Libc.GETUID.tryCall(), buffer.address());
    Libc.CLOSE.tryCall(descriptor);
    if (result < 0) {
      return Long.MAX_VALUE;
    }
    ByteBuffer quota = buffer.bytes();
    return LongStream.of(quota.getLong(HARD_LIMIT_OFFSET), quota.getLong(SOFT_LIMIT_OFFSET))
        .filter(limit -> limit > 0)
        .map(limit -> limit * LIMIT_UNIT_BYTES - quota.getLong(USED_BYTES_OFFSET))
        .min()
        .orElse(Long.MAX_VALUE);
  }
}
