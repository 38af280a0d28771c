package dev.mosey.node.files.copy;

import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Finds what jobs have changed in a copy. It keeps those files readable until it is closed. */
final class ResultScan implements Closeable {
  private final Tree tree;
  private final Base base;
  private final Set<String> found = new HashSet<>();
  private final List<Change> changes = new ArrayList<>();
  private final List<Entry> madeReadable = new ArrayList<>();

  ResultScan(Tree tree, Base base) {
    this.tree = tree;
    this.base = base;
  }

  List<Change> changes() throws IOException {
    visitChildren("");
    for (String path : base.paths()) {
      if (!found.contains(path)) {
        changes.add(new Change(base.atOrigin(path), Entry.absent(path)));
      }
    }
    return changes;
  }

  private void visitChildren(String directory) throws IOException {
    try {
      for (String path : tree.list(directory)) {
        visit(tree.describe(path));
      }
    } catch (NoSuchFileException | NotDirectoryException replacedMeanwhile) {
      // The next scan sees what a running task has done.
    }
  }

  private void visit(Entry entry) throws IOException {
    if (entry.is(Entry.Type.ABSENT) || entry.is(Entry.Type.SPECIAL)) {
      return;
    }
    found.add(entry.path());
    Entry agreed = base.inCopy(entry.path());
    boolean hasChanged = !entry.hasStamp(agreed.stamp());
    if (hasChanged) {
      changes.add(new Change(base.atOrigin(entry.path()), entry, entry.isRewriteOf(agreed)));
    }
    int needed =
        entry.is(Entry.Type.DIRECTORY) ? 0500 : hasChanged && entry.is(Entry.Type.FILE) ? 0400 : 0;
    if ((entry.mode() & needed) != needed) {
      Tree.setMode(tree.fileOf(entry.path()), entry.mode() | needed);
      madeReadable.add(entry);
    }
    if (entry.is(Entry.Type.DIRECTORY)) {
      visitChildren(entry.path());
    }
  }

  long changedMillis(String path) throws IOException {
    try {
      return ((FileTime)
              Files.getAttribute(tree.fileOf(path), "unix:ctime", LinkOption.NOFOLLOW_LINKS))
          .toMillis();
    } catch (NoSuchFileException deletedMeanwhile) {
      return Long.MIN_VALUE;
    }
  }

  @Override
  public void close() throws IOException {
    for (Entry entry : madeReadable.reversed()) {
      if (tree.describe(entry.path()).is(entry.type())) {
        Tree.setMode(tree.fileOf(entry.path()), entry.mode());
      }
    }
  }
}
