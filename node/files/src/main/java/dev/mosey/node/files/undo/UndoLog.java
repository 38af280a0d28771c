package dev.mosey.node.files.undo;

import dev.mosey.linux.Errno;
import dev.mosey.node.files.tree.ExportTree;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.FileId;
import java.io.File;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The undo records of one task, in one {@link Segment} for each checkpoint. A session holds this
 * object's lock from the check of an attempt until its change is complete.
 */
public final class UndoLog {
  /** The home may not have received the newest checkpoints. */
  private static final int SEGMENTS_MAX = 32;

  /** Exists from the moment a rollback has passed its check until it is complete. */
  private static final String ROLLBACK_MARKER = "rollback";

  private final Path directory;
  private final long bytesMax;
  private final List<Segment> segments = new ArrayList<>();

  /** Each file's attributes after the task's latest change since the last checkpoint. */
  private final Map<FileId, Attributes> versions = new HashMap<>();

  /** The names that the task has linked since the last checkpoint. Some may be gone again. */
  private final Map<FileId, Set<String>> linkedNames = new HashMap<>();

  private long bytes;
  private boolean isBlocked;

  UndoLog(Path directory, long bytesMax) {
    this.directory = directory;
    this.bytesMax = bytesMax;
    String[] names = Objects.requireNonNullElse(directory.toFile().list(), new String[0]);
    try {
      for (String name :
          Stream.of(names).filter(fileName -> fileName.contains("-")).sorted().toList()) {
        segments.add(new Segment(directory.resolve(name)));
        bytes += segments.getLast().size();
      }
    } catch (IOException e) {
      discard();
    }
  }

  /** Returns whether changes must be recorded. */
  public boolean isRecording() {
    return !segments.isEmpty() && !isBlocked;
  }

  /** Starts the segment of a checkpoint. The task is stopped, and its writes have arrived. */
  public synchronized void mark(String mark) throws IOException {
    long number = segments.isEmpty() ? 0 : segments.getLast().number() + 1;
    segments.add(
        new Segment(directory.resolve(String.format(Locale.ROOT, "%010d-%s", number, mark))));
    try (FileChannel parent = FileChannel.open(directory)) {
      parent.force(true);
    }
    forgetFiles();
    isBlocked = false;
    if (segments.size() > SEGMENTS_MAX) {
      dropOldest();
    }
  }

  /**
   * Restores the files to their state at a checkpoint. Returns null on success, and otherwise the
   * reason.
   *
   * @param wasRecorded whether the checkpoint was taken on a mount, so that it must be in the log
   */
  public synchronized String resume(String mark, boolean wasRecorded, ExportTree tree) {
    int index = segments.stream().map(Segment::mark).toList().lastIndexOf(mark);
    try {
      if (index >= 0) {
        return rollBack(index, new Rollback(tree));
      }
      if (wasRecorded) {
        return "the undo log is missing or has exceeded mosd.files.rollback-bytes";
      }
      mark(mark);
      return null;
    } catch (IOException | Errno e) {
      discard();
      return "cannot apply the undo log: " + e.getMessage();
    }
  }

  private String rollBack(int index, Rollback rollback) throws IOException {
    List<Segment> segmentsToUndo = List.copyOf(segments.subList(index, segments.size()));
    Path rollbackMarker = directory.resolve(ROLLBACK_MARKER);
    if (!Files.exists(rollbackMarker)) {
      for (Segment segment : segmentsToUndo) {
        if (!segment.scan(rollback::addRecord)) {
          return "the undo log is incomplete";
        }
      }
      String conflict = rollback.findConflict();
      if (conflict != null) {
        return conflict;
      }
      Files.createFile(rollbackMarker);
    }
    for (Segment segment : segmentsToUndo.reversed()) {
      bytes -= segment.size();
      segment.consumeBackwards(rollback::undo);
    }
    while (segments.size() > index + 1) {
      segments.removeLast().delete();
    }
    Files.delete(rollbackMarker);
    forgetFiles();
    isBlocked = false;
    return null;
  }

  /**
   * Returns whether a file is unchanged since the task's last change. True if the task has not
   * changed the file yet.
   */
  boolean isUnchangedByOthers(Attributes file) {
    Attributes lastVersion = versions.get(file.id());
    return lastVersion == null || file.isDirectory() || lastVersion.isSameVersion(file);
  }

  /** Returns whether the task has changed a file since the last checkpoint. */
  boolean hasTouched(Attributes file) {
    return file != null && versions.containsKey(file.id());
  }

  Set<String> linkedNames(FileId file) {
    return linkedNames.computeIfAbsent(file, _ -> new LinkedHashSet<>());
  }

  private void forgetFiles() {
    versions.clear();
    linkedNames.clear();
  }

  void recordState(String path, Attributes file) {
    append(UndoRecord.state(path, file));
    if (file != null) {
      versions.put(file.id(), file);
    }
  }

  /** Makes a rollback to any checkpoint so far impossible, and stops recording until the next. */
  void block(String reason) {
    if (!isRecording()) {
      return;
    }
    try {
      for (Segment segment : segments) {
        segment.truncate(0);
      }
      segments.getLast().append(UndoRecord.of(UndoRecord.Kind.OBSTACLE, "", 0, reason));
      segments.getLast().sync();
      bytes = segments.getLast().size();
      forgetFiles();
      isBlocked = true;
    } catch (IOException e) {
      discard();
    }
  }

  /** Frees space by dropping older checkpoints. If that is not enough, recording stops. */
  boolean reserve(long additionalBytes) {
    try {
      while (bytes + additionalBytes > bytesMax && segments.size() > 1) {
        dropOldest();
      }
    } catch (IOException e) {
      discard();
    }
    if (bytes + additionalBytes > bytesMax) {
      block("the job overwrote or deleted more data than mosd.files.rollback-bytes allows");
    }
    return isRecording();
  }

  /** A log that cannot be written is discarded. That never fails the task's own change. */
  void append(UndoRecord record) {
    try {
      if (reserve(record.data().remaining())) {
        Segment last = segments.getLast();
        long oldSize = last.size();
        last.append(record);
        bytes += last.size() - oldSize;
      }
    } catch (IOException e) {
      discard();
    }
  }

  /** Makes the records so far durable. */
  public synchronized void sync() {
    try {
      if (isRecording()) {
        segments.getLast().sync();
      }
    } catch (IOException e) {
      discard();
    }
  }

  /** Returns the current end of the log, for a later {@link #retract}. */
  long position() {
    try {
      return isRecording() ? segments.getLast().size() : 0;
    } catch (IOException e) {
      discard();
      return 0;
    }
  }

  /** Removes the records of a change that has failed. */
  void retract(long position) {
    try {
      if (isRecording()) {
        bytes -= segments.getLast().size() - position;
        segments.getLast().truncate(position);
      }
    } catch (IOException e) {
      discard();
    }
  }

  private void dropOldest() throws IOException {
    Segment oldest = segments.removeFirst();
    bytes -= oldest.size();
    oldest.delete();
  }

  private void discard() {
    close();
    bytes = 0;
    for (File file : Objects.requireNonNullElse(directory.toFile().listFiles(), new File[0])) {
      file.delete();
    }
  }

  synchronized void close() {
    for (Segment segment : segments) {
      try {
        segment.close();
      } catch (IOException alreadyBroken) {
        // The descriptor is released either way.
      }
    }
    segments.clear();
  }
}
