package dev.mosey.node.files.server;

import dev.mosey.linux.Flags;
import dev.mosey.linux.Libc;
import dev.mosey.linux.NativeBuffer;
import dev.mosey.node.files.tree.ExportTree;
import dev.mosey.node.files.wire.EntryChange;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** One inotify instance for all sessions, with one watch per directory. Thread-safe. */
final class Watches {
  static final int NONE = -1;

  private static final int IN_MODIFY = 0x2;
  private static final int IN_ATTRIB = 0x4;
  private static final int IN_CLOSE_WRITE = 0x8;
  private static final int IN_MOVED_FROM = 0x40;
  private static final int IN_MOVE = 0xc0;
  private static final int IN_CREATE = 0x100;
  private static final int IN_DELETE = 0x200;
  private static final int IN_MOVE_SELF = 0x800;
  private static final int IN_Q_OVERFLOW = 0x4000;
  private static final int IN_IGNORED = 0x8000;
  private static final int IN_ISDIR = 0x40000000;
  private static final int CONTENT_EVENTS = IN_MODIFY | IN_CLOSE_WRITE | IN_CREATE;
  private static final int EVENTS = CONTENT_EVENTS | IN_ATTRIB | IN_MOVE | IN_DELETE | IN_MOVE_SELF;
  private static final int EVENT_HEADER_BYTES = 16;

  /** Called while the lock of {@link Watches} is held. */
  interface Listener {
    /** An empty name stands for the directory itself. */
    void onEntryChanged(int watch, String name, EntryChange change);

    /** Events were lost, the directory has moved, or the watch has ended. */
    void onDirectoryChanged(int watch);

    /** Follows the {@link #onEntryChanged} of a name that may have been removed or replaced. */
    void onNameRemoved();

    DirectoryMoves moves();
  }

  private final int descriptor = (int) Libc.INOTIFY_INIT1.tryCall(Flags.O_NONBLOCK);
  private final NativeBuffer events = new NativeBuffer(64 << 10);
  private final NativeBuffer path = new NativeBuffer(64);
  private final Map<Integer, List<Listener>> listeners = new HashMap<>();
  private final int watchesMax;

  /** Leaves three quarters of the user's watches to editors and the desktop. */
  Watches(int watchesMax) {
    this.watchesMax = Math.min(watchesMax, systemLimit() / 4);
  }

  private static int systemLimit() {
    try {
      return Integer.parseInt(
          Files.readAllLines(Path.of("/proc/sys/fs/inotify/max_user_watches")).getFirst());
    } catch (IOException withoutInotify) {
      return 0;
    }
  }

  /** Negative if the user has no inotify instance left. */
  int descriptor() {
    return descriptor;
  }

  /** Watches an open directory. Returns {@link #NONE} if no watch is available. */
  synchronized int add(int directory, Listener listener) {
    long name = path.putName(ExportTree.procPath(directory));
    int watch = (int) Libc.INOTIFY_ADD_WATCH.tryCall(descriptor, name, EVENTS);
    if (watch < 0) {
      return NONE;
    }
    if (!listeners.containsKey(watch) && listeners.size() >= watchesMax) {
      Libc.INOTIFY_RM_WATCH.tryCall(descriptor, watch);
      return NONE;
    }
    List<Listener> watchListeners = listeners.computeIfAbsent(watch, _ -> new ArrayList<>(1));
    if (!watchListeners.contains(listener)) {
      watchListeners.add(listener);
    }
    return watch;
  }

  synchronized void remove(int watch, Listener listener) {
    List<Listener> watchListeners = listeners.get(watch);
    if (watchListeners != null && watchListeners.remove(listener) && watchListeners.isEmpty()) {
      listeners.remove(watch);
      Libc.INOTIFY_RM_WATCH.tryCall(descriptor, watch);
    }
  }

  /** Passes on all queued events. The kernel queues one before the causing call returns. */
  synchronized void drain() {
    ByteBuffer bytes = events.bytes();
    long size;
    do {
      size = Libc.READ.tryCall(descriptor, events.address(), bytes.capacity());
      for (int offset = 0;
          offset < size;
          offset += EVENT_HEADER_BYTES + bytes.getInt(offset + 12)) {
        String name =
            bytes.getInt(offset + 12) == 0 ? "" : events.nameAt(offset + EVENT_HEADER_BYTES);
        dispatch(bytes.getInt(offset), bytes.getInt(offset + 4), name);
      }
    } while (size > bytes.capacity() / 2);
  }

  private void dispatch(int watch, int mask, String name) {
    if ((mask & IN_Q_OVERFLOW) != 0) {
      listeners.forEach((watchId, watchListeners) ->
          watchListeners.forEach(listener -> {
            listener.moves().onEventsLost();
            listener.onDirectoryChanged(watchId);
          }));
      return;
    }
    for (Listener listener : listeners.getOrDefault(watch, List.of())) {
      if (mask == (IN_MOVED_FROM | IN_ISDIR)) {
        listener.moves().onMoved(name);
      } else if (mask == (IN_DELETE | IN_ISDIR)) {
        listener.moves().onRemoved(name);
      }
      if ((mask & (IN_IGNORED | IN_MOVE_SELF)) != 0) {
        listener.onDirectoryChanged(watch);
      } else {
        listener.onEntryChanged(watch, name, changeOf(mask));
      }
      if ((mask & (IN_MOVE | IN_DELETE)) != 0) {
        listener.onNameRemoved();
      }
    }
    if ((mask & IN_IGNORED) != 0) {
      listeners.remove(watch);
    }
  }

  private static EntryChange changeOf(int mask) {
    if ((mask & IN_MODIFY) != 0) {
      return EntryChange.WRITTEN;
    }
    return (mask & CONTENT_EVENTS) != 0 ? EntryChange.MAYBE_WRITTEN : EntryChange.METADATA;
  }
}
