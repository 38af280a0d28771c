package dev.mosey.node.files.tree;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Libc;
import dev.mosey.linux.NativeBuffer;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.stream.Stream;

/**
 * Reads and changes a file's extended attributes. Only the user namespace is served: the others
 * name the home's users or security labels. Not thread-safe.
 */
public final class Xattrs {
  private static final int BYTES_MAX = 64 << 10;

  private final ExportTree tree;
  private final NativeBuffer buffer = new NativeBuffer(BYTES_MAX);

  /** The tree provides the buffers for names. */
  public Xattrs(ExportTree tree) {
    this.tree = tree;
  }

  /** Returns whether tasks can use an attribute of this name. */
  public static boolean isServed(String name) {
    return name.startsWith("user.") && name.indexOf(0) < 0;
  }

  /** Returns the names, or none if the file system has no extended attributes. */
  public List<String> list(Descriptor file) {
    long size = Libc.LISTXATTR.tryCall(pathOf(file), buffer.address(), BYTES_MAX);
    if (size < 0 && size != -Errno.EOPNOTSUPP) {
      throw new Errno((int) -size);
    }
    String names = new String(buffer.copy(0, (int) Math.max(0, size)), StandardCharsets.ISO_8859_1);
    return Stream.of(names.split("\0", -1)).filter(Xattrs::isServed).toList();
  }

  /** Returns a copy of the value. */
  public ByteBuffer get(Descriptor file, String name) {
    long size = Libc.GETXATTR.call(pathOf(file), nameOf(name), buffer.address(), BYTES_MAX);
    return ByteBuffer.wrap(buffer.copy(0, (int) size));
  }

  /** The flags are those of {@code setxattr}. */
  public void set(Descriptor file, String name, ByteBuffer value, int flags) {
    if (value.limit() > BYTES_MAX) {
      throw new Errno(Errno.ERANGE);
    }
    buffer.bytes().put(0, value, 0, value.limit());
    Libc.SETXATTR.call(pathOf(file), nameOf(name), buffer.address(), value.limit(), flags);
  }

  /** Throws {@code ENODATA} if the attribute does not exist. */
  public void remove(Descriptor file, String name) {
    Libc.REMOVEXATTR.call(pathOf(file), nameOf(name));
  }

  private long pathOf(Descriptor file) {
    return tree.name(ExportTree.procPath(file.number()));
  }

  private long nameOf(String name) {
    if (!isServed(name)) {
      throw new Errno(Errno.EOPNOTSUPP);
    }
    return tree.literal(name);
  }
}
