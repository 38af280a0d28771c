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

/** Finds what jobs have changed in a copy. Closing it restores the modes that it has changed. */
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
    if (!entry.hasStamp(agreed.stamp())) {
      changes.add(
          new Change(base.atOrigin(entry.path()), entry)
              .with(Change.Flag.REWRITTEN, entry.isRewriteOf(agreed))
              .with(Change.Flag.CONTINUES, agreed.stamp() == Base.STILL_OPEN));
    }
    if (entry.is(Entry.Type.DIRECTORY)) {
      grant(entry, 0500);
      visitChildren(entry.path());
    }
  }

  /** Lets the owner read a file. If that changes its mode, it also changes its stamp. */
  void makeReadable(Entry entry) throws IOException {
    if (entry.is(Entry.Type.FILE)) {
      grant(entry, 0400);
    }
  }

  private void grant(Entry entry, int access) throws IOException {
    if ((entry.mode() & access) != access) {
      try {
        Tree.setMode(tree.fileOf(entry.path()), entry.mode() | access);
        madeReadable.add(entry);
      } catch (NoSuchFileException deletedMeanwhile) {
        // The next scan sees what a running task has done.
      }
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
