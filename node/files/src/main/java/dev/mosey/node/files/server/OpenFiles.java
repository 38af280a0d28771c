package dev.mosey.node.files.server;

import dev.mosey.linux.Errno;
import dev.mosey.node.files.tree.Descriptor;
import dev.mosey.node.files.tree.ExportTree;
import dev.mosey.node.files.wire.FileId;
import dev.mosey.node.files.wire.Target;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongPredicate;

/** The files that one session holds open for its mount, by the mount's handle numbers. */
final class OpenFiles {
  /** Keeps one host from using all of the server's descriptors. */
  private static final int HANDLES_MAX = 16_384;

  /**
   * One open file.
   *
   * @param attempt the number of the attempt that may write through it, or 0
   */
  record Handle(long number, Descriptor descriptor, FileId id, String path, long attempt) {}

  private final ExportTree tree;
  private final Map<Long, Handle> handles = new HashMap<>();

  OpenFiles(ExportTree tree) {
    this.tree = tree;
  }

  /** Throws if the handle table is full. Call this before opening or creating a file. */
  void checkCapacity() {
    if (handles.size() >= HANDLES_MAX) {
      throw new Errno(Errno.EMFILE);
    }
  }

  void add(Handle handle) {
    release(handle.number());
    handles.put(handle.number(), handle);
  }

  Collection<Handle> all() {
    return handles.values();
  }

  Handle get(long number) {
    Handle handle = handles.get(number);
    if (handle == null) {
      throw new Errno(Errno.ESTALE);
    }
    return handle;
  }

  /** Opens a target through its handle if it has one, and otherwise by its path. */
  Descriptor open(Target target, int flags) {
    Handle handle = handles.get(target.handle());
    return handle == null ? tree.open(target, flags) : tree.reopen(handle.descriptor(), flags);
  }

  /** Returns the target's handle if it has one, or null. */
  Handle find(Target target) {
    return handles.get(target.handle());
  }

  void release(long number) {
    Handle handle = handles.remove(number);
    if (handle != null) {
      handle.descriptor().close();
    }
  }

  void releaseAll(LongPredicate attemptFilter) {
    for (Handle handle : List.copyOf(handles.values())) {
      if (attemptFilter.test(handle.attempt())) {
        release(handle.number());
      }
    }
  }
}
