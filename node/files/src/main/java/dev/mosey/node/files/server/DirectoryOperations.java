package dev.mosey.node.files.server;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.linux.Libc;
import dev.mosey.linux.NativeBuffer;
import dev.mosey.node.files.tree.Descriptor;
import dev.mosey.node.files.tree.ExportTree;
import dev.mosey.node.files.undo.UndoRecorder;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.EntryChange;
import dev.mosey.node.files.wire.FileId;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.Op;
import dev.mosey.node.files.wire.Target;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Executes the requests of one session that read or change directories. */
final class DirectoryOperations {
  private static final int PAGE_ENTRIES = 4096;
  private static final int PAGE_BYTES = 1 << 20;
  private static final int RENAME_NOREPLACE = 1;
  private static final int DIRECTORY = Flags.O_PATH | Flags.O_DIRECTORY;

  private static final int CLONE_FS = 0x200;

  /**
   * Only the kernel knows when a default ACL replaces the umask. Each thread gets its own umask, so
   * that a stalled disk blocks no other. Where containers forbid that, all share one lock.
   */
  private static final ThreadLocal<Object> UMASK_LOCK =
      ThreadLocal.withInitial(
          () -> Libc.UNSHARE.tryCall(CLONE_FS) == 0 ? new Object() : DirectoryOperations.class);

  private final ExportTree tree;
  private final OpenFiles files;
  private final ChangeFeed feed;
  private final OpenFileChanges openFileChanges;
  private final UndoRecorder undo;
  private final DirtyFiles dirtyFiles;
  private final DirectoryScans scans;
  private final NativeBuffer entries = new NativeBuffer(32 << 10);

  DirectoryOperations(
      ExportTree tree,
      OpenFiles files,
      ChangeFeed feed,
      OpenFileChanges openFileChanges,
      UndoRecorder undo,
      DirtyFiles dirtyFiles,
      DirectoryScans scans) {
    this.scans = scans;
    this.dirtyFiles = dirtyFiles;
    this.undo = undo;
    this.tree = tree;
    this.files = files;
    this.feed = feed;
    this.openFileChanges = openFileChanges;
  }

  /** Cookies are the file system's own, so a position in a directory is valid on every node. */
  void list(Frame request, Frame reply) {
    Target target = Target.read(request);
    long cookie = request.readLong();
    Descriptor kept = cookie == 0 ? null : scans.take(target);
    try (Descriptor directory =
        kept != null ? kept : tree.open(target, Flags.O_RDONLY | Flags.O_DIRECTORY)) {
      boolean isWatched = feed.watch(directory, target.path(), tree.describe(directory).id());
      Attributes.write(reply, tree.describe(directory)).put(isWatched);
      if (cookie != 0 && kept == null) {
        readEntries(directory); // sshfs crashes if a scan does not begin at the start.
      }
      Libc.LSEEK.call(directory.number(), cookie, 0);
      List<Integer> deniedTypes = new ArrayList<>();
      boolean isLast = appendEntries(directory, target, reply, deniedTypes);
      reply.put("").put(isLast);
      deniedTypes.forEach(type -> reply.put((long) type));
      if (!isLast && ChangeFeed.isRemote(tree, directory)) {
        scans.keep(target, directory);
      }
    }
  }

  private long readEntries(Descriptor directory) {
    return Libc.SYSCALL.call(
        Flags.SYS_GETDENTS64, directory.number(), entries.address(), entries.bytes().capacity());
  }

  private boolean appendEntries(
      Descriptor directory, Target target, Frame reply, List<Integer> deniedTypes) {
    ByteBuffer bytes = entries.bytes();
    int count = 0;
    while (true) {
      long size = readEntries(directory);
      if (size == 0) {
        return true;
      }
      for (int offset = 0; offset < size; offset += bytes.getShort(offset + 16)) {
        if (count >= PAGE_ENTRIES || reply.size() >= PAGE_BYTES) {
          return false;
        }
        String name = entries.nameAt(offset + 19);
        Attributes entry = null;
        boolean isListed;
        try {
          entry = tree.entry(directory, target, name);
          isListed = entry != null || name.equals(".") || name.equals("..");
        } catch (Errno notSearchable) {
          isListed = true; // Reading the names and types needs only read permission.
          if (!name.equals(".") && !name.equals("..")) {
            deniedTypes.add(bytes.get(offset + 18) << 12); // d_type, as the bits of a mode
          }
        }
        if (isListed) {
          Attributes.write(reply.put(name).put(bytes.getLong(offset + 8)), entry);
          count++;
        }
      }
    }
  }

  void lookup(Frame request, Frame reply) {
    Target target = Target.read(request);
    String name = request.readString();
    try (Descriptor directory = tree.open(target, DIRECTORY)) {
      reply.put(feed.watch(directory, target.path(), tree.describe(directory).id()));
      Attributes entry = tree.entry(directory, target, name);
      long error = entry == null ? tree.statx(directory.number(), name) : 0;
      if (error < 0 && error != -Errno.ENOENT) {
        throw new Errno((int) -error);
      }
      Attributes.write(Attributes.write(reply, tree.describe(directory)), entry);
    }
  }

  /** Executes a request that adds or removes one entry. */
  void change(Op op, long attempt, Frame request, Frame reply) {
    Target target = Target.read(request);
    String name = request.readString();
    Creation creation = op == Op.CREATE ? Creation.read(name, request) : null;
    // Any removed name may have been on the path that led the host's kernel to the directory.
    if (creation != null && creation.isUnchecked() && creation.assumedRemovals() != feed.flush()) {
      throw new Errno(Op.OUTDATED);
    }
    if (!tree.allows(target, name)) {
      throw new Errno(Errno.EACCES);
    }
    try (Descriptor directory = tree.open(target, DIRECTORY)) {
      Attributes file =
          switch (op) {
            case CREATE -> create(attempt, directory, target.path(), creation);
            case REMOVE -> remove(directory, target.path(), name, request.readBoolean());
            default -> add(op, directory, target.path(), name, request);
          };
      reportChanged(attempt, tree.describe(directory), target.path(), reply);
      reportChanged(attempt, file, target.path() + "/" + name, reply);
      if (op != Op.REMOVE && op != Op.CREATE) {
        openFileChanges.reportAll();
      }
      reply.put(feed.hasChangesBesides(List.of(target.path() + "/" + name)));
    } catch (Errno e) {
      // The request may have been based on a stale cache.
      feed.report(target, Map.of(name, EntryChange.METADATA));
      throw e;
    }
  }

  private void reportChanged(long attempt, Attributes file, String path, Frame reply) {
    dirtyFiles.add(attempt, file, path);
    Attributes.write(reply, file);
  }

  private Attributes create(long attempt, Descriptor directory, String path, Creation creation) {
    String name = creation.name();
    int flags = creation.flags();
    files.checkCapacity();
    try (Descriptor old = openIfPresent(directory, name)) {
      if (old == null) {
        undo.beforeCreation(path + "/" + name, /* isDirectory= */ false);
      } else if (creation.isUnchecked()) {
        throw new Errno(Op.OUTDATED);
      } else if (!hasType(tree.find(old.number(), ""), Flags.S_IFREG)) {
        throw new Errno(Errno.EEXIST);
      } else if ((flags & Flags.O_TRUNC) != 0) {
        undo.beforeChange(old, 0, Long.MAX_VALUE);
      }
    }
    Descriptor file =
        openWithUmask(directory, name, flags | Flags.O_CREAT, creation.mode(), creation.umask());
    Attributes created = tree.describe(file);
    if ((flags & Flags.O_EXCL) != 0) {
      openFileChanges.reportAll();
    }
    files.add(
        new OpenFiles.Handle(creation.handle(), file, created.id(), path + "/" + name, attempt));
    return created;
  }

  void createUnnamed(long attempt, Frame request, Frame reply) {
    Target target = Target.read(request);
    long number = request.readLong();
    int mode = request.readInt() & 07777;
    int umask = request.readInt();
    int flags = request.readInt() & (Flags.O_ACCMODE | Flags.O_EXCL);
    files.checkCapacity();
    try (Descriptor directory = tree.open(target, DIRECTORY)) {
      Descriptor file = openWithUmask(directory, ".", flags | Flags.O_TMPFILE, mode, umask);
      Attributes created = tree.describe(file);
      files.add(new OpenFiles.Handle(number, file, created.id(), "", attempt));
      Attributes.write(reply, created);
    }
  }

  private Descriptor openWithUmask(
      Descriptor directory, String name, int flags, int mode, int umask) {
    synchronized (UMASK_LOCK.get()) {
      Libc.UMASK.call(umask);
      return tree.open(directory.number(), name, flags, mode);
    }
  }

  private Attributes add(Op op, Descriptor directory, String path, String name, Frame request) {
    int directoryFd = directory.number();
    switch (op) {
      case SYMLINK -> {
        if (tree.scope().containsHidden(path + "/" + name)) {
          throw new Errno(Errno.EACCES);
        }
        undo.beforeCreation(path + "/" + name, /* isDirectory= */ false);
        String linkTarget = request.readString();
        Libc.SYMLINKAT.call(tree.literal(linkTarget), directoryFd, tree.name(name));
        return describeAdded(directory, name, Flags.S_IFLNK | 0777, linkTarget);
      }
      case LINK -> {
        try (Descriptor file = files.open(Target.read(request), Flags.O_PATH)) {
          undo.beforeLink(file, path + "/" + name);
          long existing = tree.otherName(ExportTree.procPath(file.number()));
          Libc.LINKAT.call(
              Flags.AT_FDCWD, existing, directoryFd, tree.name(name), Flags.AT_SYMLINK_FOLLOW);
          Attributes linked = tree.describe(file);
          Attributes added = tree.find(directoryFd, name); // On sshfs, each name has its own id.
          return hasType(added, linked.type()) ? added : linked;
        }
      }
      default -> {
        int mode = request.readInt();
        undo.beforeCreation(path + "/" + name, (mode & Flags.S_IFMT) == Flags.S_IFDIR);
        makeNode(directoryFd, name, mode, request.readInt());
        return describeAdded(directory, name, mode, "");
      }
    }
  }

  /** The request has succeeded even if another program has already removed the new entry. */
  private Attributes describeAdded(Descriptor directory, String name, int mode, String linkTarget) {
    Attributes added = tree.find(directory.number(), name);
    return hasType(added, mode & Flags.S_IFMT)
        ? added
        : Attributes.synthetic(new FileId(-1, System.nanoTime()), mode, linkTarget).unlinked();
  }

  private static boolean hasType(Attributes file, int type) {
    return file != null && file.type() == type;
  }

  private void makeNode(int directory, String name, int mode, int umask) {
    synchronized (UMASK_LOCK.get()) {
      Libc.UMASK.call(umask);
      if ((mode & Flags.S_IFMT) == Flags.S_IFDIR) {
        Libc.MKDIRAT.call(directory, tree.name(name), mode & 07777);
      } else {
        Libc.SYSCALL.call(Flags.SYS_MKNODAT, directory, tree.name(name), mode, 0);
      }
    }
  }

  private Attributes remove(Descriptor directory, String path, String name, boolean isDirectory) {
    try (Descriptor file = tree.open(directory.number(), name, Flags.O_PATH, 0)) {
      tree.describe(file); // This fails for another name of a hidden file.
      undo.beforeRemoval(file, path + "/" + name);
      Libc.UNLINKAT.call(directory.number(), tree.name(name), isDirectory ? Flags.AT_REMOVEDIR : 0);
      return tree.find(file.number(), "");
    }
  }

  void rename(long attempt, Frame request, Frame reply) {
    Target from = Target.read(request);
    String name = request.readString();
    Target to = Target.read(request);
    String newName = request.readString();
    if (!isMovable(from, name) || !isMovable(to, newName)) {
      throw new Errno(Errno.EACCES);
    }
    try (Descriptor source = tree.open(from, DIRECTORY);
        Descriptor destination = tree.open(to, DIRECTORY);
        Descriptor replaced = openIfPresent(destination, newName)) {
      long flags = request.readLong();
      if (replaced != null && flags == 0) {
        undo.beforeRemoval(replaced, to.path() + "/" + newName);
      }
      if (replaced != null && flags == 0 && request.hasMore() && request.readBoolean()) {
        try (Descriptor file = tree.open(source.number(), name, Flags.O_PATH, 0)) {
          tree.copyGroupAndAcl(replaced, file);
        }
      }
      undo.beforeRename(
          from.path() + "/" + name, to.path() + "/" + newName, flags > RENAME_NOREPLACE);
      Libc.RENAMEAT2.call(
          source.number(), tree.name(name), destination.number(), tree.otherName(newName), flags);
      String newPath = to.path() + "/" + newName;
      if (hasType(tree.find(destination.number(), newName), Flags.S_IFDIR)) {
        dirtyFiles.onDirectoryMoved(from.path() + "/" + name, newPath);
      }
      reportChanged(attempt, tree.describe(source), from.path(), reply);
      reportChanged(attempt, tree.describe(destination), to.path(), reply);
      reportChanged(attempt, tree.find(source.number(), name), from.path() + "/" + name, reply);
      reportChanged(attempt, tree.find(destination.number(), newName), newPath, reply);
      reportChanged(
          attempt, replaced == null ? null : tree.find(replaced.number(), ""), newPath, reply);
      openFileChanges.reportAll();
      reply.put(feed.hasChangesBesides(List.of(from.path() + "/" + name, newPath)));
    } catch (Errno e) {
      feed.report(from, Map.of(name, EntryChange.METADATA));
      feed.report(to, Map.of(newName, EntryChange.METADATA));
      throw e;
    }
  }

  private boolean isMovable(Target directory, String name) {
    return tree.allows(directory, name)
        && !tree.scope().containsHidden(directory.path() + "/" + name);
  }

  private Descriptor openIfPresent(Descriptor directory, String name) {
    try {
      return tree.open(directory.number(), name, Flags.O_PATH, 0);
    } catch (Errno missing) {
      return null;
    }
  }
}
