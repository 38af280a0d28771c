package dev.mosey.node.files.mount;

import dev.mosey.linux.Errno;
import dev.mosey.node.files.tree.Xattrs;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.Op;
import java.nio.ByteBuffer;

/** Forwards the requests for extended attributes, and remembers which files have none. */
final class ExtendedAttributes {
  private final FuseDevice device;
  private final InodeTable inodes;
  private final HomeLink home;
  private final Attempts attempts;
  private final PathRetries retries;

  ExtendedAttributes(
      FuseDevice device, InodeTable inodes, HomeLink home, Attempts attempts, PathRetries retries) {
    this.retries = retries;
    this.device = device;
    this.inodes = inodes;
    this.home = home;
    this.attempts = attempts;
  }

  /** Handles GETXATTR and LISTXATTR, whose arguments begin with a {@code fuse_getxattr_in}. */
  void read(FuseRequest request, Inode inode, ByteBuffer in) {
    int bytesMax = in.getInt();
    in.getInt();
    boolean isList = request.opcode == FuseRequest.LISTXATTR;
    String name = isList ? "" : readServedName();
    requireSupport(request);
    if (hasNone(inode)) {
      retries.onFileUsed(request);
      reply(request, isList ? 0 : Errno.ENODATA, ByteBuffer.allocate(0), bytesMax);
      return;
    }
    home.send(
        Op.GET_XATTR,
        inode,
        frame -> frame.put(name),
        (errno, reply) -> {
          if (retries.retryIfReplaced(request, inode, errno)) {
            return;
          }
          if (errno == 0 && isList && !reply.hasMore()) {
            inode.versionWithoutXattrs = inode.attributes;
          }
          reply(request, errno, reply.remainingBytes(), bytesMax);
        });
  }

  private static boolean hasNone(Inode inode) {
    return !inode.attributes.canHaveXattrs()
        || (inode.versionWithoutXattrs != null
            && inode.versionWithoutXattrs.isSameVersion(inode.attributes)
            && inode.isWatched());
  }

  /** A caller that passes no buffer asks for the size. */
  private void reply(FuseRequest request, int errno, ByteBuffer value, int bytesMax) {
    if (errno != 0 || (bytesMax > 0 && value.limit() > bytesMax)) {
      device.reply(request, errno != 0 ? errno : Errno.ERANGE);
      return;
    }
    if (bytesMax == 0) {
      device.begin().putInt(value.limit()).putInt(0);
    } else {
      device.begin().put(value);
    }
    device.send(request);
  }

  /** Handles SETXATTR and REMOVEXATTR. */
  void change(FuseRequest request, Inode inode, ByteBuffer in) {
    boolean isRemoval = request.opcode == FuseRequest.REMOVEXATTR;
    byte[] value = new byte[isRemoval ? 0 : in.getInt()];
    int flags = isRemoval ? Op.REMOVE_XATTR : in.getInt();
    String name = readServedName();
    in.get(value);
    requireSupport(request);
    home.send(
        Op.SET_XATTR,
        request.attempt,
        inode,
        call -> call.frame.put(name).put(flags).putRest(ByteBuffer.wrap(value), 0, value.length),
        (errno, reply) -> {
          if (retries.retryIfReplaced(request, inode, errno)) {
            return;
          }
          inode.versionWithoutXattrs = null;
          if (errno == 0) {
            inodes.updateLocal(inode, Attributes.read(reply));
          }
          device.reply(request, errno);
        });
  }

  private String readServedName() {
    String name = device.readName();
    if (!Xattrs.isServed(name)) {
      throw new Errno(Errno.EOPNOTSUPP);
    }
    return name;
  }

  private void requireSupport(FuseRequest request) {
    request.attempt = attempts.of(request.pid);
    if (request.attempt == null || !request.attempt.hasCurrentServer) {
      throw new Errno(Errno.EOPNOTSUPP);
    }
  }
}
