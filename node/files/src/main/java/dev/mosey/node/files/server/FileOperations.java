package dev.mosey.node.files.server;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.linux.Libc;
import dev.mosey.linux.NativeBuffer;
import dev.mosey.node.files.tree.Descriptor;
import dev.mosey.node.files.tree.ExportTree;
import dev.mosey.node.files.tree.Xattrs;
import dev.mosey.node.files.undo.UndoRecorder;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.Op;
import dev.mosey.node.files.wire.Target;
import dev.mosey.policy.files.PageMerge;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** Executes the requests of one session that concern a file's data or attributes. */
final class FileOperations {
  private static final int BUFFER_BYTES = 1 << 20;
  private static final int FALLOC_FL_KEEP_SIZE = 1;
  private static final int RWF_APPEND = 0x10;
  private static final int SEEK_CUR = 1;

  private final ExportTree tree;
  private final OpenFiles files;
  private final SilentChanges silentChanges;
  private final OpenFileChanges openFileChanges;
  private final UndoRecorder undo;
  private final Xattrs xattrs;
  private final InitialVersions initialVersions;
  private final DirtyFiles dirtyFiles;
  private final NativeBuffer data = new NativeBuffer(BUFFER_BYTES);
  private final NativeBuffer arguments = new NativeBuffer(32);
  private final RunWriter runWriter = new RunWriter(data);

  FileOperations(
      ExportTree tree,
      OpenFiles files,
      SilentChanges silentChanges,
      OpenFileChanges openFileChanges,
      UndoRecorder undo,
      InitialVersions initialVersions,
      DirtyFiles dirtyFiles) {
    this.initialVersions = initialVersions;
    this.dirtyFiles = dirtyFiles;
    this.undo = undo;
    this.tree = tree;
    this.xattrs = new Xattrs(tree);
    this.files = files;
    this.silentChanges = silentChanges;
    this.openFileChanges = openFileChanges;
  }

  void stat(Frame request, Frame reply) {
    try (Descriptor file = files.open(Target.read(request), Flags.O_PATH)) {
      Attributes.write(reply, tree.describe(file));
    }
  }

  void statfs(Frame request, Frame reply) {
    try (Descriptor file = files.open(Target.read(request), Flags.O_PATH)) {
      ByteBuffer stats = tree.fileSystem(file);
      // Blocks (total, free, available), inodes (total, free), block size, name length, fragment.
      for (int offset : new int[] {16, 24, 32, 40, 48, 8, 64, 72}) {
        reply.put(stats.getLong(offset));
      }
    }
  }

  void open(long attempt, Frame request, Frame reply) {
    Target target = Target.read(request);
    long number = request.readLong();
    int access = request.readInt() & Flags.O_ACCMODE;
    if (access != Flags.O_RDONLY && attempt == 0) {
      throw new Errno(Op.FENCED);
    }
    files.checkCapacity();
    Descriptor file = files.open(target, access);
    files.add(new OpenFiles.Handle(number, file, target.id(), target.path(), attempt));
    try {
      // The attributes are older than the data, so a concurrent write always looks like a change.
      Attributes version = tree.describe(file);
      if (openFileChanges.onOpen(files.get(number), version)
          || attempt != 0
          || target.path().isEmpty()) {
        silentChanges.untrack(version.id()); // Its time may not show the next change.
      }
      read(file, 0, request.readInt(), Attributes.write(reply, version));
      if (access != Flags.O_WRONLY && !target.path().isEmpty()) {
        silentChanges.remember(target.path(), version);
      }
    } catch (Errno unreadable) {
      files.release(number);
      throw unreadable;
    }
  }

  void read(Frame request, Frame reply) {
    Descriptor file = files.get(request.readLong()).descriptor();
    read(file, request.readLong(), request.readInt(), reply);
  }

  private void read(Descriptor file, long offset, int length, Frame reply) {
    ByteBuffer bytes = read(file, offset, length);
    reply.putRest(bytes, 0, bytes.limit());
  }

  /** Reads at most 1 MiB. The result is valid until the next read or write. */
  ByteBuffer read(Descriptor file, long offset, long length) {
    int requestedBytes = Math.clamp(length, 0, BUFFER_BYTES);
    int bytesRead = 0;
    while (bytesRead < requestedBytes) {
      long count =
          Libc.PREAD.call(
              file.number(),
              data.address() + bytesRead,
              requestedBytes - bytesRead,
              offset + bytesRead);
      bytesRead += (int) count;
      if (count == 0) {
        break;
      }
    }
    return data.bytes().slice(0, bytesRead);
  }

  void write(long attempt, Frame request, Frame reply) {
    Descriptor file = beginWrite(attempt, request, reply);
    long offset = write(file, request.readLong(), request.remainingBytes());
    Attributes.write(reply, tree.describe(file)).put(offset);
  }

  void merge(long attempt, Frame request, Frame reply) {
    Descriptor file = beginWrite(attempt, request, reply);
    long offset = request.readLong();
    Frame sentOriginal = request.readFrame();
    ByteBuffer changed = request.remainingBytes();
    ByteBuffer original =
        sentOriginal.hasMore()
            ? sentOriginal.remainingBytes()
            : ByteBuffer.allocate(changed.limit());
    int[] runs = PageMerge.changedRuns(original, changed);
    ByteBuffer current = read(file, offset, changed.limit());
    boolean isOnlyWriter = current.equals(original);
    if (!isOnlyWriter && PageMerge.hasConflict(runs, original, changed, current)) {
      throw new Errno(Op.CONFLICT);
    }
    tree.root().charge(changed.limit());
    undo.beforeChange(file, offset, offset + changed.limit());
    runWriter.write(file, offset, changed, runs);
    Attributes.write(reply, tree.describe(file)).put(offset).put(isOnlyWriter);
  }

  /** Reads the handle of a request, and appends the file's attributes to the reply. */
  private Descriptor beginWrite(long attempt, Frame request, Frame reply) {
    OpenFiles.Handle handle = files.get(request.readLong());
    if (handle.attempt() != attempt) {
      throw new Errno(Errno.EBADF);
    }
    Descriptor file = handle.descriptor();
    Attributes before = tree.describe(file);
    initialVersions.of(before);
    dirtyFiles.add(attempt, before, handle.path());
    Attributes.write(reply, before);
    return file;
  }

  /** Writes at an offset or at {@link Op#APPEND}, and returns the actual offset. */
  long write(Descriptor file, long offset, ByteBuffer bytes) {
    int length = bytes.remaining();
    tree.root().charge(length);
    data.bytes().put(0, bytes, 0, length);
    undo.beforeChange(file, Math.max(0, offset), offset < 0 ? 0 : offset + length);
    for (long bytesWritten = 0; bytesWritten < length; ) {
      arguments.bytes().putLong(0, data.address() + bytesWritten).putLong(8, length - bytesWritten);
      // With -1, the kernel moves the file position to the end of the appended data.
      long position = offset < 0 ? -1 : offset + bytesWritten;
      int flags = offset < 0 ? RWF_APPEND : 0;
      bytesWritten += Libc.PWRITEV2.call(file.number(), arguments.address(), 1, position, flags);
    }
    return offset < 0 ? Libc.LSEEK.call(file.number(), 0, SEEK_CUR) - length : offset;
  }

  void setAttributes(long attempt, Frame request, Frame reply) {
    Target target = Target.read(request);
    long size = request.readLong();
    int mode = request.readInt();
    ByteBuffer times = arguments.bytes();
    for (int offset = 0; offset < times.capacity(); offset += Long.BYTES) {
      times.putLong(offset, request.readLong());
    }
    try (Descriptor file = files.open(target, Flags.O_PATH)) {
      Attributes before = tree.describe(file);
      Attributes.write(reply, before);
      dirtyFiles.add(attempt, before, target.path());
      undo.beforeChange(file, Math.max(0, size), size < 0 ? 0 : Long.MAX_VALUE);
      String path = ExportTree.procPath(file.number());
      // An open file can be truncated even if its mode no longer permits writing.
      OpenFiles.Handle handle = files.find(target);
      if (size >= 0
          && (handle == null || Libc.FTRUNCATE.tryCall(handle.descriptor().number(), size) < 0)) {
        Libc.TRUNCATE.call(tree.name(path), size);
      }
      if (mode >= 0) {
        Libc.CHMOD.call(tree.name(path), mode);
      }
      if (times.getLong(8) != Flags.UTIME_OMIT || times.getLong(24) != Flags.UTIME_OMIT) {
        Libc.UTIMENSAT.call(Flags.AT_FDCWD, tree.name(path), arguments.address(), 0);
      }
      Attributes.write(reply, tree.describe(file));
    }
  }

  void getXattr(Frame request, Frame reply) {
    try (Descriptor file = files.open(Target.read(request), Flags.O_PATH)) {
      String name = request.readString();
      for (ByteBuffer bytes :
          name.isEmpty()
              ? xattrs.list(file).stream()
                  .map(each -> StandardCharsets.ISO_8859_1.encode(each + '\0'))
                  .toList()
              : List.of(xattrs.get(file, name))) {
        reply.putRest(bytes, 0, bytes.limit());
      }
    }
  }

  void setXattr(long attempt, Frame request, Frame reply) {
    Target target = Target.read(request);
    String name = request.readString();
    int flags = request.readInt();
    try (Descriptor file = files.open(target, Flags.O_PATH)) {
      dirtyFiles.add(attempt, tree.describe(file), target.path());
      undo.beforeXattrChange(file, name);
      if (flags == Op.REMOVE_XATTR) {
        xattrs.remove(file, name);
      } else {
        xattrs.set(file, name, request.remainingBytes(), flags);
      }
      Attributes.write(reply, tree.describe(file));
    }
  }

  void fallocate(long attempt, Frame request, Frame reply) {
    Target target = Target.read(request);
    Descriptor file = files.get(target.handle()).descriptor();
    Attributes before = tree.describe(file);
    Attributes.write(reply, before);
    dirtyFiles.add(attempt, before, target.path());
    long mode = request.readLong();
    long offset = request.readLong();
    long length = request.readLong();
    tree.root().charge((mode & ~FALLOC_FL_KEEP_SIZE) == 0 ? length : 0);
    undo.beforeChange(file, offset, (mode & ~FALLOC_FL_KEEP_SIZE) == 0 ? offset : offset + length);
    Libc.FALLOCATE.call(file.number(), mode, offset, length);
    Attributes.write(reply, tree.describe(file));
  }

  /** Returns a descriptor for a background {@code fsync}. The caller closes it. */
  Descriptor openForSync(Frame request) {
    Target target = Target.read(request);
    OpenFiles.Handle handle = files.find(target);
    int duplicate = 0;
    return handle == null
        ? tree.open(target, Flags.O_RDONLY)
        : new Descriptor((int) Libc.FCNTL.call(handle.descriptor().number(), duplicate, 0));
  }
}
