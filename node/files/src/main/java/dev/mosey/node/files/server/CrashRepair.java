package dev.mosey.node.files.server;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.node.files.tree.Descriptor;
import dev.mosey.node.files.tree.ExportTree;
import dev.mosey.node.files.undo.UndoRecorder;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.Op;
import dev.mosey.node.files.wire.Target;
import dev.mosey.policy.files.AppendRecovery;
import dev.mosey.policy.files.FileVersions;
import java.nio.ByteBuffer;

/**
 * Executes the requests with which a mount checks its files and restores lost writes after a crash.
 * Each throws {@link Errno} if the attempt cannot safely continue.
 */
final class CrashRepair {
  private final ExportTree tree;
  private final FileOperations operations;
  private final InitialVersions initialVersions;
  private final DirtyFiles dirtyFiles;
  private final UndoRecorder undo;

  CrashRepair(
      ExportTree tree,
      FileOperations operations,
      InitialVersions initialVersions,
      DirtyFiles dirtyFiles,
      UndoRecorder undo) {
    this.tree = tree;
    this.operations = operations;
    this.initialVersions = initialVersions;
    this.dirtyFiles = dirtyFiles;
    this.undo = undo;
  }

  static FileVersions readVersions(Frame request) {
    Attributes oldest = Attributes.read(request);
    Attributes newest = Attributes.read(request);
    return new FileVersions(
        oldest.changedNanos(), newest.changedNanos(), oldest.size(), newest.size());
  }

  void requireVersion(Descriptor file, FileVersions versions) {
    Attributes found = tree.describe(file);
    require(versions.contains(found.changedNanos(), found.size()));
  }

  void checkVersion(Frame request) {
    try (Descriptor file = tree.open(Target.read(request), Flags.O_PATH)) {
      requireVersion(file, readVersions(request));
    }
  }

  void checkEntry(Frame request) {
    Target target = Target.read(request);
    try (Descriptor directory = tree.open(target, Flags.O_PATH | Flags.O_DIRECTORY)) {
      Attributes found = tree.entry(directory, target, request.readString());
      Attributes expected = Attributes.read(request);
      require(found == null ? expected == null : expected != null && expected.isSameFile(found));
    }
  }

  void checkNotAppended(Frame request) {
    try (Descriptor file = tree.open(Target.read(request), Flags.O_RDONLY)) {
      long knownBytes = request.readLong();
      long tailBytes = Math.max(0, initialVersions.of(tree.describe(file)).size() - knownBytes);
      ByteBuffer tail = operations.read(file, knownBytes, tailBytes);
      require(
          tail.limit() == tailBytes && !AppendRecovery.mayContain(tail, request.remainingBytes()));
    }
  }

  void restore(Op op, long attempt, Frame request) {
    Target target = Target.read(request);
    long offset = request.readLong();
    boolean isAppend = request.readBoolean();
    long crashedBeforeNanos = request.readLong();
    ByteBuffer data = request.remainingBytes();
    try (Descriptor file = tree.open(target, Flags.O_RDONLY)) {
      Attributes current = tree.describe(file);
      Attributes initial = initialVersions.of(current);
      dirtyFiles.add(attempt, current, target.path());
      if (op == Op.RESTORE_RANGE) {
        undo.onRecordsLost();
        writeIfDifferent(file, offset, data);
        return;
      }
      // Bytes that were written after the crash are not this write's, even if they are equal.
      require(initial.changedNanos() < crashedBeforeNanos && current.size() >= initial.size());
      int survivingBytes = Math.clamp(initial.size() - offset, 0, data.limit());
      require(AppendRecovery.isRemnant(operations.read(file, offset, survivingBytes), data));
      writeIfDifferent(file, offset, data.slice(0, survivingBytes));
      if (survivingBytes < data.limit()) {
        require(AppendRecovery.canAppendRest(isAppend, offset, survivingBytes, current.size()));
        long actualOffset = write(file, Op.APPEND, data.position(survivingBytes).slice());
        // Another session may have appended since the check.
        require(AppendRecovery.canAppendRest(isAppend, offset, survivingBytes, actualOffset));
      }
    }
  }

  private void writeIfDifferent(Descriptor file, long offset, ByteBuffer data) {
    if (!operations.read(file, offset, data.limit()).equals(data)) {
      write(file, offset, data);
    }
  }

  private long write(Descriptor file, long offset, ByteBuffer data) {
    try (Descriptor writable = tree.reopen(file, Flags.O_WRONLY)) {
      return operations.write(writable, offset, data);
    }
  }

  private static void require(boolean condition) {
    if (!condition) {
      throw new Errno(Errno.ESTALE);
    }
  }
}
