package dev.mosey.node.files.copy;

import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;

import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.files.wire.RawPaths;
import dev.mosey.policy.files.MergeAction;
import dev.mosey.protocol.id.Sha256;
import java.io.IOException;
import java.nio.file.AtomicMoveNotSupportedException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Applies staged changes to a tree, and follows no symbolic link below it. In a conflict, the
 * user's version keeps the name, and the job's gets a suffix. Repeating a merge changes nothing.
 */
final class Merge {
  private static final int OWNER_ACCESS = 0700;
  private static final int SET_GROUP = 02000;
  private static final int NAME_BYTES_MAX = 255;
  private static final int NAMED_CONFLICTS_MAX = 3;
  static final String KEPT_FOR_USER = "the job deleted %s, which was kept because you changed it";
  private static final String KEPT_FOR_JOB =
      "you deleted %s, which was kept because a job may have written it";

  /** Saves a file or link before the merge deletes or overwrites it. */
  interface Backup {
    Backup NONE = _ -> {};

    void keep(Entry entry) throws IOException;
  }

  /** The machine whose files are changed. */
  enum Receiver {
    ORIGIN,
    COPY
  }

  private final Tree tree;
  private final Staging staging;
  private final Receiver receiver;
  private final String home;
  private final Backup backup;
  private final UnaryOperator<String> destination;

  /** Maps each checked directory to the real directory that takes its entries. */
  private final NavigableMap<String, String> directories = new TreeMap<>(Map.of("", ""));

  /** The modes that directories get at the end, because they may forbid the changes inside. */
  private final NavigableMap<String, Integer> finalModes = new TreeMap<>();

  private final Map<String, Long> stamps = new HashMap<>();
  private final Map<String, String> failures = new TreeMap<>();
  private final List<Remark> conflicts = new ArrayList<>();
  private final Set<String> changedPaths = new HashSet<>();
  private final Set<String> writtenPaths = new LinkedHashSet<>();
  private int changedFiles;
  private @Nullable String lastUnlocked;

  /** The destination maps the path of a change to its path in the tree. */
  Merge(
      Tree tree,
      Staging staging,
      Receiver receiver,
      String home,
      UnaryOperator<String> destination,
      Backup backup) {
    this.tree = tree;
    this.backup = backup;
    this.staging = staging;
    this.receiver = receiver;
    this.home = home;
    this.destination = destination;
  }

  /** Returns the ending of the name that a job's version gets in a conflict. */
  static String suffixOf(String home) {
    return ".from-" + home;
  }

  /** Returns the receiver's stamp if it now has the incoming version of the path. */
  long stampOf(String path) {
    return stamps.getOrDefault(path, Entry.NO_STAMP);
  }

  /** Returns the reason for each path whose change could not be applied. */
  Map<String, String> failures() {
    return failures;
  }

  /** Returns a sentence for each path that both sides have changed. */
  List<Remark> conflicts() {
    return conflicts;
  }

  /** Shortens a long list of conflicts. */
  static List<String> summarize(List<String> conflicts, String home) {
    List<String> notes = new ArrayList<>(conflicts.stream().limit(NAMED_CONFLICTS_MAX).toList());
    if (conflicts.size() > NAMED_CONFLICTS_MAX) {
      notes.add(
          "there were %d conflicts in all; look for files named *.from-%s*"
              .formatted(conflicts.size(), home));
    }
    return notes;
  }

  int changedFiles() {
    return changedFiles;
  }

  /** Returns once the changes are durable. */
  void apply(List<Change> changes) throws IOException {
    List<Change> sorted =
        changes.stream().sorted(Comparator.comparing(Change::incoming, Entry.BY_PATH)).toList();
    sorted.forEach(change -> changedPaths.add(destination.apply(change.path())));
    sorted.reversed().stream().filter(Change::isDeletion).forEach(this::tryToApply);
    sorted.stream().filter(change -> !change.isDeletion()).forEach(this::tryToApply);
    for (Map.Entry<String, Integer> mode : finalModes.descendingMap().entrySet()) {
      Tree.setMode(tree.fileOf(mode.getKey()), mode.getValue());
    }
    tree.flush(writtenPaths);
  }

  private void tryToApply(Change change) {
    try {
      apply(change);
    } catch (IOException e) {
      failures.put(
          change.path(), FileNames.displayName(change.path()) + ": " + CopyException.causeOf(e));
    }
  }

  private void apply(Change change) throws IOException {
    String wanted = destination.apply(change.path());
    String parent = Tree.parentOf(wanted);
    boolean addsNothing =
        change.isDeletion() || change.incoming().version().equals(change.base().version());
    if (addsNothing && !isDirectory(parent)) {
      return;
    }
    String directory = addsNothing ? parent : provideDirectory(parent);
    String path = directory + wanted.substring(parent.length());
    if (change.isDeletion()) {
      unlock(directory);
    }
    writtenPaths.add(path);
    Entry current = identify(path, change);
    // A directory that took the place of a link or file has no agreed content.
    String base = directory.equals(parent) ? change.base().version() : "";
    MergeAction action = MergeAction.of(base, current.version(), change.incoming().version());
    if (action == MergeAction.REPLACE && isResultInCopy(current, change)) {
      action = change.isDeletion() ? MergeAction.KEEP_DESPITE_DELETION : MergeAction.KEEP_BOTH;
    }
    switch (action) {
      case ALREADY_EQUAL -> updateMetadata(current, change);
      case KEEP -> {}
      case KEEP_DESPITE_DELETION ->
          conflicts.add(
              new Remark(
                  path,
                  (receiver == Receiver.ORIGIN ? KEPT_FOR_USER : KEPT_FOR_JOB)
                      .formatted(display(path))));
      case REPLACE -> {
        if (!replace(current, change)) {
          keepBoth(path, change);
        } else if (receiver == Receiver.ORIGIN
            && current.is(Entry.Type.ABSENT)
            && change.mayBeMetadataOnly()) {
          conflicts.add(new Remark(path, KEPT_FOR_JOB.formatted(display(path))));
        }
      }
      case KEEP_BOTH -> keepBoth(path, change);
    }
  }

  /** Includes an open file, because a task would go on writing to it after it has lost its name. */
  private boolean isResultInCopy(Entry current, Change change) {
    return receiver == Receiver.COPY
        && !current.is(Entry.Type.DIRECTORY)
        && ((change.isRewritten() && current.is(change.base().type()))
            || (current.is(Entry.Type.FILE) && tree.isOpenForWriting(current.path())));
  }

  /** Describes a path, and reads a file if that is needed to compare it. */
  private Entry identify(String path, Change change) throws IOException {
    Entry current = tree.describe(path);
    if (!current.is(Entry.Type.FILE)) {
      return current;
    }
    if (current.hasStamp(change.base().stamp())) {
      return current.withContent(current.size(), change.base().content());
    }
    boolean mayBeEqual =
        (change.base().is(Entry.Type.FILE) && current.size() == change.base().size())
            || (change.incoming().is(Entry.Type.FILE)
                && current.size() == change.incoming().size());
    Path file = tree.fileOf(path);
    if (mayBeEqual && Files.isReadable(file)) {
      return current.withContent(current.size(), Sha256.ofFile(file));
    }
    return mayBeEqual && receiver == Receiver.COPY
        ? identifyUnreadable(current)
        : current.withContent(current.size(), "other");
  }

  /** Reads a file whose mode a job has set to deny that. This changes its stamp. */
  private Entry identifyUnreadable(Entry entry) throws IOException {
    Path file = tree.fileOf(entry.path());
    String sha256;
    Tree.setMode(file, entry.mode() | OWNER_ACCESS);
    try {
      sha256 = Sha256.ofFile(file);
    } finally {
      Tree.setMode(file, entry.mode());
    }
    return entry.withContent(entry.size(), sha256).withStamp(tree.describe(entry.path()).stamp());
  }

  private void updateMetadata(Entry current, Change change) throws IOException {
    Entry incoming = change.incoming();
    Path file = tree.fileOf(current.path());
    int mode = modeOf(current, change);
    if (receiver == Receiver.ORIGIN
        && change.base().is(Entry.Type.ABSENT)
        && current.is(Entry.Type.DIRECTORY)) {
      return; // The job has not seen the user's directory, which keeps its mode.
    }
    if (incoming.is(Entry.Type.DIRECTORY) && mode != current.mode()) {
      finalModes.put(current.path(), mode | specialBits(file));
    } else if (incoming.is(Entry.Type.FILE)) {
      if (incoming.modifiedNanos() != change.base().modifiedNanos()
          && incoming.modifiedNanos() != current.modifiedNanos()) {
        tree.setTime(file, incoming.modifiedNanos());
      }
      if (mode != current.mode()) {
        Tree.setMode(file, mode);
      }
    }
    recordStamp(current.path(), change, mode);
  }

  /** The receiver's own chmod survives, unless the sender has made one too. */
  private static int modeOf(Entry current, Change change) {
    Entry incoming = change.incoming();
    return current.is(incoming.type())
            && change.base().is(incoming.type())
            && incoming.mode() == change.base().mode()
        ? current.mode()
        : incoming.mode();
  }

  private void recordStamp(String path, Change change, int mode) throws IOException {
    if (mode == change.incoming().mode() && path.equals(change.path())) {
      stamps.put(
          path,
          change.incoming().is(Entry.Type.FILE) || change.incoming().is(Entry.Type.LINK)
              ? tree.describe(path).stamp()
              : change.incoming().stamp());
    }
  }

  /** Returns false if the path has just changed, or is a directory with further entries. */
  private boolean replace(Entry current, Change change) throws IOException {
    Entry incoming = change.incoming();
    Path staged = incoming.is(Entry.Type.FILE) ? staging.fileOf(incoming) : null;
    if (staged != null && Files.notExists(staged)) {
      return true; // An interrupted merge has moved it, and a job has changed it since.
    }
    String path = current.path();
    int mode = modeOf(current, change);
    Path source = staged == null ? null : prepare(staged, incoming, Tree.parentOf(path), mode);
    if (hasChanged(current)) {
      return change.isDeletion();
    }
    writtenPaths.add(path);
    if ((current.is(Entry.Type.FILE) || current.is(Entry.Type.LINK))
        && !change.has(Change.Flag.CONTINUES)) {
      backup.keep(current);
    }
    if (!current.is(Entry.Type.ABSENT) && (source == null || current.is(Entry.Type.DIRECTORY))) {
      try {
        Files.delete(tree.fileOf(path));
      } catch (DirectoryNotEmptyException inUse) {
        if (receiver == Receiver.COPY && change.has(Change.Flag.DISPLACES_RESULTS)) {
          moveResultsAside(path);
        }
        return change.isDeletion();
      }
      forget(path);
    }
    if (source != null) {
      moveIntoPlace(source, path);
    } else if (incoming.is(Entry.Type.LINK)) {
      tree.createLink(path, incoming.content());
    } else if (incoming.is(Entry.Type.DIRECTORY)) {
      createDirectory(path, mode);
    }
    changedFiles += incoming.is(Entry.Type.DIRECTORY) || current.is(Entry.Type.DIRECTORY) ? 0 : 1;
    recordStamp(path, change, mode);
    return true;
  }

  private boolean hasChanged(Entry earlier) throws IOException {
    Entry now = tree.describe(earlier.path());
    return now.type() != earlier.type()
        || now.size() != earlier.size()
        || now.modifiedNanos() != earlier.modifiedNanos()
        || earlier.differsFromStamp(now.stamp());
  }

  /** Copies the file if a rename would cross file systems, or miss the directory's group. */
  private Path prepare(Path file, Entry incoming, String directory, int mode) throws IOException {
    Path parent = tree.fileOf(directory);
    if (receiver == Receiver.ORIGIN
        && ((specialBits(parent) & SET_GROUP) != 0
            || !Files.getAttribute(parent, "unix:dev")
                .equals(Files.getAttribute(file, "unix:dev")))) {
      return copyInto(parent, file, incoming, mode);
    }
    tree.setTime(file, incoming.modifiedNanos());
    Tree.setMode(file, mode);
    return file;
  }

  private Path copyInto(Path parent, Path file, Entry incoming, int mode) throws IOException {
    Path copy = parent.resolve(Selection.PARTIAL_FILE);
    try {
      Tree.setMode(file, 0600);
      Files.copy(file, copy, StandardCopyOption.REPLACE_EXISTING);
      tree.setTime(copy, incoming.modifiedNanos());
      Tree.sync(copy);
      Tree.setMode(copy, mode);
      return copy;
    } catch (IOException e) {
      Files.deleteIfExists(copy);
      throw e;
    }
  }

  private void moveIntoPlace(Path source, String path) throws IOException {
    Path parent = tree.fileOf(Tree.parentOf(path));
    try {
      Files.move(source, tree.fileOf(path), ATOMIC_MOVE);
    } catch (AtomicMoveNotSupportedException otherMountOfSameDevice) {
      Entry staged = new Tree(source).describe("");
      moveIntoPlace(copyInto(parent, source, staged, staged.mode()), path);
    }
    if (source.endsWith(Selection.PARTIAL_FILE)) {
      Tree.sync(parent);
    }
  }

  private void keepBoth(String path, Change change) throws IOException {
    Entry incoming = change.incoming();
    if (incoming.is(Entry.Type.DIRECTORY)) {
      provideDirectory(destination.apply(change.path()));
    } else if (receiver == Receiver.COPY) {
      if (!incoming.is(Entry.Type.FILE) || Files.exists(staging.fileOf(incoming))) {
        reportConflict(path, moveAside(path));
        replace(Entry.absent(path), change);
      }
    } else {
      for (int number = 1; ; number++) {
        // An earlier version from the job is replaced, so that a growing log is not multiplied.
        Entry other = identify(otherName(path, number), change);
        MergeAction action =
            MergeAction.of(change.base().version(), other.version(), incoming.version());
        if (action == MergeAction.ALREADY_EQUAL
            || (action == MergeAction.REPLACE && replace(other, change))) {
          reportConflict(path, other.path());
          return;
        }
      }
    }
  }

  /** The next job would otherwise take them for its own, or skip the work that they stand for. */
  private void moveResultsAside(String directory) throws IOException {
    String name = nameOf(moveAside(directory));
    conflicts.removeIf(conflict -> conflict.path().startsWith(directory + "/"));
    conflicts.add(
        new Remark(
            directory,
            "you deleted %s before all of its results had returned; those were saved in %s"
                .formatted(display(directory), name)));
  }

  /** Returns the new path. */
  private String moveAside(String path) throws IOException {
    for (int number = 1; ; number++) {
      String other = otherName(path, number);
      if (!changedPaths.contains(other) && tree.describe(other).is(Entry.Type.ABSENT)) {
        Files.move(tree.fileOf(path), tree.fileOf(other), ATOMIC_MOVE);
        forget(path);
        return other;
      }
    }
  }

  private String otherName(String path, int number) {
    return otherName(path, home, number);
  }

  /** Returns a name for the job's version in a conflict. The numbers start at 1. */
  static String otherName(String path, String home, int number) {
    String ending = suffixOf(home) + (number == 1 ? "" : "-" + number);
    int lengthMax = path.lastIndexOf('/') + 1 + NAME_BYTES_MAX - ending.length();
    return path.substring(0, Math.min(path.length(), lengthMax)) + ending;
  }

  private static String nameOf(String path) {
    return FileNames.displayName(path.substring(path.lastIndexOf('/') + 1));
  }

  private void reportConflict(String path, String other) {
    conflicts.add(conflict(path, display(path), other));
  }

  static Remark conflict(String path, String displayName, String other) {
    return new Remark(
        path,
        "your %s differs from the job's, which was saved as %s"
            .formatted(displayName, nameOf(other)));
  }

  private String display(String path) {
    return FileNames.displayName(receiver == Receiver.COPY ? path : RawPaths.of(tree.fileOf(path)));
  }

  /** True if the path and all of its ancestors are real directories. */
  private boolean isDirectory(String path) throws IOException {
    return path.equals(directories.get(path))
        || (isDirectory(Tree.parentOf(path)) && tree.describe(path).is(Entry.Type.DIRECTORY));
  }

  /** Returns a writable real directory: this one, or a substitute if the name is taken. */
  private String provideDirectory(String wanted) throws IOException {
    String directory = locateDirectory(wanted);
    unlock(directory);
    return directory;
  }

  private String locateDirectory(String wanted) throws IOException {
    String known = directories.get(wanted);
    if (known != null) {
      return known;
    }
    String parent = locateDirectory(Tree.parentOf(wanted));
    String path = parent + wanted.substring(wanted.lastIndexOf('/'));
    Entry found = tree.describe(path);
    for (int number = 1;
        !found.is(Entry.Type.DIRECTORY) && !found.is(Entry.Type.ABSENT);
        number++) {
      if (receiver == Receiver.COPY) {
        unlock(parent);
        reportConflict(path, moveAside(path));
      }
      found = tree.describe(receiver == Receiver.COPY ? path : otherName(path, number));
    }
    if (found.is(Entry.Type.ABSENT)) {
      unlock(parent);
      Files.createDirectory(tree.fileOf(found.path()));
      writtenPaths.add(found.path());
    }
    if (!found.path().equals(path)) {
      reportConflict(path, found.path());
    }
    directories.put(wanted, found.path());
    return found.path();
  }

  private void createDirectory(String path, int mode) throws IOException {
    Path directory = Files.createDirectory(tree.fileOf(path));
    int fullMode = mode | specialBits(directory);
    Tree.setMode(directory, fullMode | OWNER_ACCESS);
    if ((mode & OWNER_ACCESS) != OWNER_ACCESS) {
      finalModes.put(path, fullMode);
    }
  }

  /** The user's own protection of a directory holds, unless the job has changed that directory. */
  private void unlock(String directory) throws IOException {
    if (directory.equals(lastUnlocked)) {
      return;
    }
    lastUnlocked = directory;
    Path file = tree.fileOf(directory);
    if (!Files.isWritable(file)
        && (receiver == Receiver.COPY || changedPaths.contains(directory))) {
      int mode = (int) Files.getAttribute(file, "unix:mode") & 07777;
      Tree.setMode(file, mode | OWNER_ACCESS);
      finalModes.putIfAbsent(directory, mode);
    }
  }

  private static int specialBits(Path file) throws IOException {
    return (int) Files.getAttribute(file, "unix:mode") & 07000;
  }

  private void forget(String path) {
    lastUnlocked = null;
    for (NavigableMap<String, ?> map : List.of(directories, finalModes)) {
      map.remove(path);
      map.subMap(path + "/", path + (char) ('/' + 1)).clear();
    }
  }
}
