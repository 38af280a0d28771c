package dev.mosey.node.files.server;

import dev.mosey.linux.Errno;
import dev.mosey.linux.FileSystemKind;
import dev.mosey.linux.Flags;
import dev.mosey.node.files.tree.Descriptor;
import dev.mosey.node.files.tree.ExportTree;
import dev.mosey.node.files.tree.NestedMounts;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.EntryChange;
import dev.mosey.node.files.wire.FileId;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.Notice;
import dev.mosey.node.files.wire.Op;
import dev.mosey.node.files.wire.Target;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/**
 * Tells one mount what has changed in the directories that it has listed. Events only mark names.
 * The session's thread looks at the files when it sends the notices, so that notices and replies
 * describe the files in the order in which they arrive.
 */
final class ChangeFeed implements Watches.Listener {
  private static final int PENDING_NAMES_MAX = 20_000;
  private static final int NAMES_PER_NOTICE = 256;

  private final ExportTree tree;
  private final Watches watches;
  private final NestedMounts mounts;
  private final Consumer<Frame> mount;
  private final Runnable wakeSession;
  private final Map<Integer, Target> directories = new HashMap<>();
  private final Map<FileId, Integer> watchById = new HashMap<>();
  private final Map<String, FileId> firstExportIds = new HashMap<>();
  private final DirectoryMoves moves = new DirectoryMoves();

  /**
   * Guarded by this object's lock. Maps a watch to its changed names and whether each was written.
   */
  private Map<Integer, Map<String, EntryChange>> pendingNames = new LinkedHashMap<>();

  private Set<Integer> pendingDirectories = new LinkedHashSet<>();
  private int pendingCount;
  private boolean wereExportsInPlace = true;

  /** Counts the events that may have removed a name. Each session starts at another number. */
  private final AtomicLong removals =
      new AtomicLong(ThreadLocalRandom.current().nextLong(Long.MAX_VALUE / 2));

  /** Returns a feed that watches nothing, for a file system that other machines can change. */
  static ChangeFeed withoutWatches(ExportTree tree, Consumer<Frame> mount) {
    return new ChangeFeed(tree, /* watches= */ null, /* mounts= */ null, mount, () -> {});
  }

  ChangeFeed(
      ExportTree tree,
      Watches watches,
      NestedMounts mounts,
      Consumer<Frame> mount,
      Runnable wakeSession) {
    this.mounts = mounts;
    this.tree = tree;
    this.watches = watches;
    this.mount = mount;
    this.wakeSession = wakeSession;
  }

  static boolean isRemote(ExportTree tree, Descriptor file) {
    return FileSystemKind.ofMagic((int) tree.fileSystem(file).getLong(0)).mayBeShared();
  }

  /** Returns false if changes cannot be reported. Must be called before the directory is read. */
  boolean watch(Descriptor directory, String path, FileId id) {
    int watch =
        watches == null || isRemote(tree, directory)
            ? Watches.NONE
            : watches.add(directory.number(), this);
    if (watch == Watches.NONE) {
      moves.onEventsLost();
      return false;
    }
    if (tree.scope().directories().contains(path)) {
      firstExportIds.putIfAbsent(path, id);
    }
    Integer previousWatch = watchById.put(id, watch);
    if (previousWatch != null) {
      directories.remove(previousWatch);
    }
    directories.put(watch, new Target(0, path, id));
    return true;
  }

  @Override
  public DirectoryMoves moves() {
    return moves;
  }

  /** Returns whether a directory that the mount has found in this session has been removed. */
  boolean wasRemoved(Target directory) {
    if (watches == null || !tree.scope().allows(directory.path())) {
      return false;
    }
    try (Descriptor _ = tree.open(directory, Flags.O_PATH)) {
      return false;
    } catch (Errno e) {
      watches.drain();
      return e.number() == Errno.ESTALE
          && !moves.mayHaveMoved(directory.path())
          && areExportsInPlace();
    }
  }

  /** Returns the path of a directory that has moved, or "" if it was removed or is not found. */
  String locate(Target former) {
    String name = former.path().substring(former.path().lastIndexOf('/') + 1);
    return tree.scope().allows(former.path()) && moves.hasDeparted(name)
        ? new DirectorySearch(tree, mounts.remotePathsById().values()).find(former)
        : "";
  }

  /** No watch reports that an ancestor of an export has moved. */
  private boolean areExportsInPlace() {
    return firstExportIds.entrySet().stream()
        .allMatch(export -> {
          Attributes root = tree.find(Flags.AT_FDCWD, export.getKey());
          return root != null && root.id().equals(export.getValue());
        });
  }

  /**
   * Reports all directories as changed when an export becomes unreachable, because no watch covers
   * the permissions of its ancestors. A mount would otherwise go on serving stable trees.
   */
  void checkExports() {
    boolean areInPlace = areExportsInPlace();
    if (wereExportsInPlace && !areInPlace) {
      directories.keySet().forEach(this::onDirectoryChanged);
    }
    wereExportsInPlace = areInPlace;
  }

  void unwatch(FileId id) {
    Integer watch = watchById.remove(id);
    if (watch != null) {
      directories.remove(watch);
      watches.remove(watch, this);
    }
  }

  void close() {
    List.copyOf(watchById.keySet()).forEach(this::unwatch);
  }

  @Override
  public synchronized void onEntryChanged(int watch, String name, EntryChange change) {
    if (pendingCount >= PENDING_NAMES_MAX) {
      onDirectoryChanged(watch);
      return;
    }
    wakeIfFirst();
    Map<String, EntryChange> names = pendingNames.computeIfAbsent(watch, _ -> new HashMap<>());
    pendingCount += names.containsKey(name) ? 0 : 1;
    names.merge(name, change, (earlier, later) -> earlier.compareTo(later) > 0 ? earlier : later);
  }

  @Override
  public synchronized void onDirectoryChanged(int watch) {
    wakeIfFirst();
    pendingDirectories.add(watch);
    onNameRemoved();
  }

  @Override
  public void onNameRemoved() {
    removals.incrementAndGet();
  }

  private void wakeIfFirst() {
    if (!hasPending()) {
      wakeSession.run();
    }
  }

  synchronized boolean hasPending() {
    return !pendingNames.isEmpty() || !pendingDirectories.isEmpty();
  }

  /** Returns whether a completed change of anything but the given paths is still unreported. */
  boolean hasChangesBesides(List<String> paths) {
    if (watches == null) {
      return false;
    }
    watches.drain();
    synchronized (this) {
      if (pendingCount > paths.size() || !pendingDirectories.isEmpty()) {
        return true;
      }
      for (Map.Entry<Integer, Map<String, EntryChange>> names : pendingNames.entrySet()) {
        Target directory = directories.get(names.getKey());
        for (String name : names.getValue().keySet()) {
          if (directory != null && !paths.contains(directory.path() + "/" + name)) {
            return true;
          }
        }
      }
      return false;
    }
  }

  /** Reports every change that was complete before this call, and returns the count of removals. */
  long flush() {
    if (watches == null) {
      return Op.UNKNOWN_REMOVALS;
    }
    watches.drain();
    for (String path : mounts.update()) {
      int slash = path.lastIndexOf('/');
      moves.onMoved(path.substring(slash + 1));
      onNameRemoved();
      directories.forEach((watch, directory) -> {
        if (directory.path().equals(path.substring(0, slash))) {
          onEntryChanged(watch, path.substring(slash + 1), EntryChange.METADATA);
        }
      });
    }
    long reportedRemovals = removals.get();
    if (hasPending()) {
      report();
    }
    return reportedRemovals;
  }

  /** Reports the events that have been read so far. */
  void report() {
    Map<Integer, Map<String, EntryChange>> names;
    Set<Integer> staleDirectories;
    synchronized (this) {
      names = pendingNames;
      staleDirectories = pendingDirectories;
      pendingNames = new LinkedHashMap<>();
      pendingDirectories = new LinkedHashSet<>();
      pendingCount = 0;
    }
    for (Map.Entry<Integer, Map<String, EntryChange>> entry : names.entrySet()) {
      Target directory = directories.get(entry.getKey());
      if (directory != null && !report(directory, entry.getValue())) {
        staleDirectories.add(entry.getKey());
      }
    }
    for (Integer watch : staleDirectories) {
      Target directory = directories.get(watch);
      if (directory != null) {
        mount.accept(directory.id().write(Frame.of(Notice.DIRECTORY_CHANGED)));
      }
    }
  }

  /** Reports entries of a directory. Returns false if they cannot be reached by its path. */
  boolean report(Target target, Map<String, EntryChange> names) {
    try (Descriptor directory = tree.open(target, Flags.O_PATH | Flags.O_DIRECTORY)) {
      Iterator<Map.Entry<String, EntryChange>> iterator = names.entrySet().iterator();
      while (iterator.hasNext()) {
        Frame notice = Attributes.write(Frame.of(Notice.ENTRIES_CHANGED), tree.describe(directory));
        for (int count = 0; count < NAMES_PER_NOTICE && iterator.hasNext(); count++) {
          Map.Entry<String, EntryChange> name = iterator.next();
          if (tree.allows(target, name.getKey())) {
            notice.put(name.getKey()).put(name.getValue());
            Attributes.write(notice, tree.entry(directory, target, name.getKey()));
          }
        }
        mount.accept(notice);
      }
      return true;
    } catch (Errno movedOrDenied) {
      return false;
    }
  }
}
