package dev.mosey.node.files.copy;

import dev.mosey.node.files.wire.FileSystemSync;
import dev.mosey.policy.files.ExportScope;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Keeps the files that returns have deleted or overwritten on the origin. Each return that needs it
 * has a directory, named by its time and its home, with the files under their full paths.
 */
public final class Trash {
  /** Holds a trash for each user. The number is the format's version. */
  public static final String DIRECTORY = "trash-1";

  public static final Duration LIFETIME = Duration.ofDays(30);

  private static final Pattern BATCH_NAME = Pattern.compile("(\\d{1,18})-(.+)");

  /**
   * One kept version.
   *
   * @param batch the name of its return's directory
   */
  record Item(String batch, Entry entry) {}

  private final Path directory;
  private final Path batch;
  private final Tree machine = new Tree(Path.of("/"));

  /** The cause is the name of a home, or of another action that replaces files. */
  Trash(Path directory, String cause) {
    this.directory = directory;
    long millis = System.currentTimeMillis();
    while (Files.exists(directory.resolve(millis + "-" + cause))) {
      millis++;
    }
    batch = directory.resolve(millis + "-" + cause);
  }

  /** Returns the time of the return whose directory has this name, unless it is another file. */
  public static Optional<Instant> timeOf(String batch) {
    Matcher name = BATCH_NAME.matcher(batch);
    return name.matches()
        ? Optional.of(Instant.ofEpochMilli(Long.parseLong(name.group(1))))
        : Optional.empty();
  }

  /** Saves a file or link that is about to lose its name. */
  void keep(Entry entry) throws IOException {
    Tree kept = new Tree(batch);
    Path copy = kept.fileOf(entry.path());
    Files.createDirectories(Objects.requireNonNull(copy.getParent()));
    if (entry.is(Entry.Type.LINK)) {
      kept.createLink(entry.path(), entry.content());
      return;
    }
    if (tryToLink(machine.fileOf(entry.path()), copy)) {
      return;
    }
    try {
      Files.copy(machine.fileOf(entry.path()), copy, StandardCopyOption.COPY_ATTRIBUTES);
      // The file's own file system may store the deletion first.
      Tree.sync(copy);
      for (Path at = copy; !at.equals(directory); ) {
        at = Objects.requireNonNull(at.getParent());
        FileSystemSync.syncDirectory(at);
      }
    } catch (IOException e) {
      Files.deleteIfExists(copy);
      throw new IOException("cannot keep it in " + directory + ": " + CopyException.causeOf(e), e);
    }
  }

  /** A file that has a further name could be changed through that. */
  private static boolean tryToLink(Path file, Path link) throws IOException {
    if (!Files.getAttribute(file, "unix:nlink").equals(1)) {
      return false;
    }
    try {
      Files.createLink(link, file);
      return true;
    } catch (FileSystemException | UnsupportedOperationException otherFileSystem) {
      return false;
    }
  }

  /** Returns the kept versions, oldest first. */
  List<Item> list() throws IOException {
    List<Item> items = new ArrayList<>();
    for (String path : new Tree(directory).list("")) {
      String name = path.substring(1);
      Tree kept = new Tree(directory.resolve(name));
      Deque<String> remaining = new ArrayDeque<>(timeOf(name).isEmpty() ? List.of() : List.of(""));
      while (!remaining.isEmpty()) {
        Entry entry = kept.describe(remaining.removeFirst());
        if (entry.is(Entry.Type.DIRECTORY)) {
          kept.list(entry.path()).reversed().forEach(remaining::addFirst);
        } else if (!entry.is(Entry.Type.ABSENT)) {
          items.add(new Item(name, entry));
        }
      }
    }
    return items;
  }

  long usedBytes() throws IOException {
    return list().stream().mapToLong(item -> item.entry().diskBytes()).sum();
  }

  /**
   * Puts back the newest version of each file within the path, and keeps what that replaces.
   *
   * @param from the only batch to use, or "" for any
   */
  List<Item> restore(String path, String from) throws IOException {
    NavigableMap<String, Item> newest = new TreeMap<>();
    for (Item item : list()) {
      if (ExportScope.isWithin(item.entry().path(), path)
          && (from.isEmpty() || from.equals(item.batch()))) {
        // A path may have been a file in one batch, and a directory in another.
        String kept = item.entry().path();
        newest.subMap(kept + "/", kept + (char) ('/' + 1)).clear();
        for (String at = kept; !at.isEmpty(); at = Tree.parentOf(at)) {
          newest.remove(at);
        }
        newest.put(kept, item);
      }
    }
    for (Item item : newest.values()) {
      restore(item);
    }
    machine.flush(newest.keySet());
    return List.copyOf(newest.values());
  }

  /** A job may have replaced one of the path's directories with a file. */
  private void removeFileAbove(String path) throws IOException {
    for (String at = Tree.parentOf(path); !at.isEmpty(); at = Tree.parentOf(at)) {
      if (Files.isRegularFile(machine.fileOf(at))) {
        remove(at);
      }
    }
  }

  /** Deletes a file or tree, and keeps its files. */
  private void remove(String path) throws IOException {
    Entry entry = machine.describe(path);
    if (entry.is(Entry.Type.DIRECTORY)) {
      for (String child : machine.list(path)) {
        remove(child);
      }
    } else if (!entry.is(Entry.Type.SPECIAL)) {
      keep(entry);
    }
    Files.delete(machine.fileOf(path));
  }

  private void restore(Item item) throws IOException {
    String path = item.entry().path();
    Path target = machine.fileOf(path);
    Path parent = Objects.requireNonNull(target.getParent());
    removeFileAbove(path);
    if (machine.describe(path).is(Entry.Type.DIRECTORY)) {
      remove(path);
    }
    Entry current = machine.describe(path);
    if (!Files.isDirectory(parent)) {
      Files.createDirectories(parent);
    }
    Path copy = parent.resolve(Selection.PARTIAL_FILE);
    Files.copy(
        new Tree(directory.resolve(item.batch())).fileOf(path),
        copy,
        StandardCopyOption.REPLACE_EXISTING,
        StandardCopyOption.COPY_ATTRIBUTES,
        LinkOption.NOFOLLOW_LINKS);
    if (current.is(Entry.Type.FILE) || current.is(Entry.Type.LINK)) {
      keep(current);
    }
    Files.move(copy, target, StandardCopyOption.ATOMIC_MOVE);
  }
}
