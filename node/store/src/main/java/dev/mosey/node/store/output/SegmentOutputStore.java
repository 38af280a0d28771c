package dev.mosey.node.store.output;

import dev.mosey.node.store.blob.FileBlobStore;
import dev.mosey.node.store.disk.DataDirectory;
import dev.mosey.node.store.disk.Disk;
import dev.mosey.node.store.disk.DiskSpaceMonitor;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.protocol.id.ProcessId;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.ReentrantReadWriteLock;

/**
 * Stores output in segment files that all tasks share, so an append is one write and no per-task
 * files are needed. The in-memory index is rebuilt on open from the sidecars of full segments and
 * by scanning the others.
 */
public final class SegmentOutputStore implements OutputStore {
  /** The live fraction below which a segment is compacted once the store is half full. */
  private static final double HALF_FULL_COMPACT_BELOW = 0.9;

  private static final byte[] NO_DATA = {};
  private static final int STREAM_COUNT = 2;

  private final Disk disk;
  private final Path directory;
  private final StoreSettings.Output settings;
  private final DiskSpaceMonitor space;
  private final TreeMap<Integer, Segment> segments = new TreeMap<>();
  private final Map<ProcessId, StreamLog[]> logs = new HashMap<>();
  private final OutputLimits limits;
  private Segment active;
  private long totalBytes;
  private long appendCount;
  private final AtomicBoolean directoryChanged = new AtomicBoolean(true);
  private StoreException fatalError;

  /** Guards the fields above. Segment reads hold the read lock. */
  private final ReentrantReadWriteLock lock = new ReentrantReadWriteLock();

  /** Held during a sync. Acquire before {@link #lock}. */
  private final Object syncLock = new Object();

  private long syncedAppendCount;

  /** Held during a compaction and for the whole of a backup. Acquire before {@link #syncLock}. */
  private final Object deletionLock = new Object();

  private SegmentOutputStore(
      Disk disk, Path directory, StoreSettings.Output settings, DiskSpaceMonitor space) {
    this.disk = disk;
    this.directory = directory;
    this.settings = settings;
    this.limits = new OutputLimits(settings.streamBytesMax());
    this.space = space;
  }

  /**
   * Opens or creates the output store of a data directory.
   *
   * @throws StoreException CORRUPT with file and offset, FULL or FAILED
   */
  public static SegmentOutputStore open(DataDirectory directory, StoreSettings.Output settings) {
    return open(Disk.real(), directory.output(), settings, directory.space());
  }

  public static SegmentOutputStore open(
      Disk disk, Path directory, StoreSettings.Output settings, DiskSpaceMonitor space) {
    SegmentOutputStore store = new SegmentOutputStore(disk, directory, settings, space);
    try {
      disk.createDirectories(directory);
      disk.syncDirectory(directory.toAbsolutePath().getParent());
      store.load();
    } catch (IOException e) {
      store.closeFiles();
      throw StoreException.io("open", directory, e);
    } catch (RuntimeException e) {
      store.closeFiles();
      throw e;
    }
    return store;
  }

  private void load() throws IOException {
    Set<ProcessId> deletedTasks = new HashSet<>();
    for (int number : Segment.listNumbers(disk, directory)) {
      List<OutputRecord> records = new ArrayList<>();
      Segment segment = Segment.open(disk, directory, number, records::add);
      segments.put(number, segment);
      totalBytes += segment.size();
      for (OutputRecord record : records) {
        if (record.kind() == OutputRecord.Kind.DELETED) {
          deletedTasks.add(record.processId());
        } else {
          logOrCreate(record.processId(), record.stream()).load(entryOf(record, segment));
        }
      }
    }
    logs.keySet().removeAll(deletedTasks);
    logs.forEach(this::finishLoading);
    for (Segment segment : segments.values()) {
      if (segment != segments.lastEntry().getValue()) {
        segment.markFull();
      }
    }
    if (!segments.isEmpty() && !segments.lastEntry().getValue().isFull()) {
      active = segments.lastEntry().getValue();
    }
  }

  private void finishLoading(ProcessId processId, StreamLog[] streams) {
    for (StreamLog log : streams) {
      if (log == null) {
        continue;
      }
      log.finishLoading();
      log.trimCutData(settings.cutBytesMax());
      for (StreamLog.Entry entry : log.entries()) {
        entry.segment().addLiveBytes(recordBytes(processId, entry));
      }
    }
  }

  private static StreamLog.Entry entryOf(OutputRecord record, Segment segment) {
    return new StreamLog.Entry(
        record.kind(),
        record.ordinal(),
        record.incarnation(),
        record.offset(),
        record.length(),
        segment,
        record.position());
  }

  private static long recordBytes(ProcessId processId, StreamLog.Entry entry) {
    return (long) OutputRecord.HEADER_BYTES + OutputRecord.idBytes(processId) + entry.length();
  }

  private StreamLog logOrCreate(ProcessId processId, int stream) {
    OutputLimits.checkStream(stream);
    StreamLog[] streams = logs.computeIfAbsent(processId, key -> new StreamLog[STREAM_COUNT]);
    if (streams[stream - 1] == null) {
      streams[stream - 1] = new StreamLog();
    }
    return streams[stream - 1];
  }

  /** Returns the stream's log, or a temporary empty one if the stream is unknown. */
  private StreamLog logOrEmpty(ProcessId processId, int stream) {
    OutputLimits.checkStream(stream);
    StreamLog[] streams = logs.get(processId);
    return streams == null || streams[stream - 1] == null ? new StreamLog() : streams[stream - 1];
  }

  @Override
  public WriteResult append(
      ProcessId processId, int incarnation, int stream, long offset, byte[] data) {
    if (data.length > APPEND_BYTES_MAX || offset < 0) {
      throw StoreException.refused(
          "cannot append " + data.length + " bytes at offset " + offset + " to " + processId,
          "append at most " + APPEND_BYTES_MAX + " bytes, at an offset of 0 or more");
    }
    lock.writeLock().lock();
    try {
      StreamLog log = logOrEmpty(processId, stream);
      if (incarnation < log.incarnation()) {
        return WriteResult.STALE;
      }
      if (offset + data.length <= log.size()) {
        return WriteResult.DUPLICATE;
      }
      if (log.truncated()) {
        return WriteResult.TRUNCATED;
      }
      if (offset > log.size()) {
        return WriteResult.GAP;
      }
      int skip = (int) (log.size() - offset);
      long availableBytes =
          totalBytes >= settings.bytesMax() ? 0 : limits.limitOf(processId) - log.size();
      int length = (int) Math.clamp(availableBytes, 0L, (long) data.length - skip);
      OutputRecord.Kind kind = OutputRecord.Kind.DATA;
      if (length > 0) {
        write(kind, processId, stream, incarnation, log.size(), data, skip, length);
      }
      if (length == data.length - skip) {
        return WriteResult.STORED;
      }
      kind = OutputRecord.Kind.TRUNCATED;
      write(
          kind,
          processId,
          stream,
          incarnation,
          logOrEmpty(processId, stream).size(),
          NO_DATA,
          0,
          0);
      return WriteResult.TRUNCATED;
    } finally {
      lock.writeLock().unlock();
    }
  }

  @Override
  public void keepFullOutput(ProcessId processId) {
    limits.removeLimit(processId);
  }

  @Override
  public WriteResult cut(ProcessId processId, int stream, long offset, int incarnation) {
    lock.writeLock().lock();
    try {
      StreamLog log = logOrEmpty(processId, stream);
      List<Cut> cuts = log.cuts();
      if (incarnation == log.incarnation()
          && !cuts.isEmpty()
          && cuts.getLast().incarnation() == incarnation
          && cuts.getLast().offset() == offset) {
        return WriteResult.DUPLICATE;
      }
      if (incarnation <= log.incarnation()) {
        return WriteResult.STALE;
      }
      if (offset < 0 || offset > log.size()) {
        return WriteResult.GAP;
      }
      write(OutputRecord.Kind.CUT, processId, stream, incarnation, offset, NO_DATA, 0, 0);
      for (StreamLog.Entry entry :
          logOrCreate(processId, stream).trimCutData(settings.cutBytesMax())) {
        entry.segment().addLiveBytes(-recordBytes(processId, entry));
      }
      return WriteResult.STORED;
    } finally {
      lock.writeLock().unlock();
    }
  }

  /** Appends a record and adds it to the index. Requires the write lock. */
  private void write(
      OutputRecord.Kind kind,
      ProcessId processId,
      int stream,
      int incarnation,
      long offset,
      byte[] data,
      int from,
      int length) {
    int ordinal = logOrEmpty(processId, stream).nextOrdinal();
    OutputRecord record =
        new OutputRecord(
            kind, processId, stream, incarnation, ordinal, offset, length, /* position= */ 0);
    if (!space.admitsOutput(record.recordBytes())) {
      throw StoreException.full(directory.toString());
    }
    long position = appendRaw(record.encode(data, from));
    StreamLog.Entry entry =
        new StreamLog.Entry(kind, ordinal, incarnation, offset, length, active, position);
    logOrCreate(processId, stream).add(entry);
    active.addLiveBytes(record.recordBytes());
  }

  /** Requires the write lock. */
  private long appendRaw(ByteBuffer record) {
    if (fatalError != null) {
      throw fatalError;
    }
    try {
      if (active == null || active.size() >= settings.segmentBytes()) {
        roll();
      }
      int length = record.remaining();
      long position = active.append(record);
      totalBytes += length;
      appendCount++;
      return position;
    } catch (IOException e) {
      throw StoreException.io("write output to", directory, e);
    }
  }

  private void roll() throws IOException {
    int number = segments.isEmpty() ? 1 : segments.lastKey() + 1;
    Segment segment = Segment.create(disk, directory, number);
    if (active != null) {
      active.markFull();
    }
    active = segment;
    segments.put(number, segment);
    totalBytes += segment.size();
    directoryChanged.set(true);
  }

  @Override
  public void sync() {
    long targetCount = withReadLock(() -> appendCount);
    synchronized (syncLock) {
      // Sync at least once after opening, because a crash may have left unsynced bytes.
      if (syncedAppendCount >= targetCount && !anyNeedsSync()) {
        return;
      }
      syncNow();
    }
  }

  private boolean anyNeedsSync() {
    return withReadLock(
        () -> directoryChanged.get() || segments.values().stream().anyMatch(Segment::needsSync));
  }

  private record SegmentSnapshot(Segment segment, long size, boolean full) {}

  private void syncNow() {
    List<SegmentSnapshot> snapshots = new ArrayList<>();
    long targetCount = withWriteLock(() -> collectUnsynced(snapshots));
    boolean syncDirectory = directoryChanged.getAndSet(false);
    try {
      for (SegmentSnapshot snapshot : snapshots) {
        snapshot.segment.sync();
      }
      if (syncDirectory) {
        disk.syncDirectory(directory);
      }
      for (SegmentSnapshot snapshot : snapshots) {
        if (snapshot.full && !snapshot.segment.isIndexed()) {
          snapshot.segment.writeSidecar();
        }
      }
    } catch (IOException | RuntimeException e) {
      throw markBroken(e);
    }
    withWriteLock(() -> {
      for (SegmentSnapshot snapshot : snapshots) {
        snapshot.segment.markSynced(snapshot.size);
      }
      return syncedAppendCount = targetCount;
    });
  }

  private long collectUnsynced(List<SegmentSnapshot> snapshots) {
    if (fatalError != null) {
      throw fatalError;
    }
    for (Segment segment : segments.values()) {
      if (segment.needsSync()) {
        snapshots.add(new SegmentSnapshot(segment, segment.size(), segment.isFull()));
      }
    }
    return appendCount;
  }

  /** Stops the store after a failed sync, because a retry cannot reveal what was lost. */
  private StoreException markBroken(Exception cause) {
    return withWriteLock(() ->
        fatalError =
            new StoreException(
                StoreException.Kind.BROKEN,
                "the output store in "
                    + directory
                    + " stopped accepting writes after an error: "
                    + cause.getMessage(),
                "restart the node; no acknowledged data was lost",
                cause));
  }

  @Override
  public Chunk follow(
      ProcessId processId,
      int attempt,
      int stream,
      long from,
      int lastSeenIncarnation,
      int maxBytes) {
    return withReadLock(() -> {
      StreamLog log = logOrEmpty(processId, stream);
      try {
        return OutputReader.read(
            log,
            attempt,
            Math.min(from, log.lowestCutOffset(lastSeenIncarnation, attempt)),
            maxBytes);
      } catch (IOException e) {
        throw StoreException.io("read output of " + processId + " in", directory, e);
      }
    });
  }

  @Override
  public StreamState state(ProcessId processId, int stream) {
    return withReadLock(() -> {
      StreamLog log = logOrEmpty(processId, stream);
      return new StreamState(log.size(), log.incarnation(), log.truncated(), log.cuts());
    });
  }

  private interface LockedAction<T> {
    T run();
  }

  private <T> T withWriteLock(LockedAction<T> action) {
    lock.writeLock().lock();
    try {
      return action.run();
    } finally {
      lock.writeLock().unlock();
    }
  }

  private <T> T withReadLock(LockedAction<T> action) {
    lock.readLock().lock();
    try {
      return action.run();
    } finally {
      lock.readLock().unlock();
    }
  }

  @Override
  public void delete(Collection<ProcessId> processIds) {
    limits.forget(processIds);
    lock.writeLock().lock();
    try {
      for (ProcessId processId : processIds) {
        StreamLog[] streams = logs.get(processId);
        if (streams == null) {
          continue;
        }
        appendRaw(OutputRecord.tombstone(processId).encode(NO_DATA, 0));
        logs.remove(processId);
        for (StreamLog log : streams) {
          if (log != null) {
            for (StreamLog.Entry entry : log.entries()) {
              entry.segment().addLiveBytes(-recordBytes(processId, entry));
            }
          }
        }
      }
    } finally {
      lock.writeLock().unlock();
    }
  }

  @Override
  public Set<ProcessId> processes() {
    return withReadLock(() -> Set.copyOf(logs.keySet()));
  }

  @Override
  public long compact() {
    long freedBytes = 0;
    synchronized (deletionLock) {
      for (Segment segment : compactionCandidates()) {
        freedBytes += compact(segment);
      }
    }
    return freedBytes;
  }

  private List<Segment> compactionCandidates() {
    double liveFraction =
        bytes() < settings.bytesMax() / 2 ? settings.compactBelow() : HALF_FULL_COMPACT_BELOW;
    return withReadLock(() ->
        segments.values().stream()
            .filter(segment -> segment.isIndexed())
            .filter(segment -> segment.liveBytes() < segment.size() * liveFraction)
            .toList());
  }

  /**
   * Copies and syncs the live records, then deletes the segment. A crash in between leaves harmless
   * duplicates.
   */
  private long compact(Segment segment) {
    long bytesBefore;
    lock.writeLock().lock();
    try {
      bytesBefore = totalBytes;
      // Tombstones are needed only while an older segment may hold the deleted records.
      boolean isOldest = segments.firstKey() == segment.number();
      segment.scan(record -> copyIfLive(record, segment, !isOldest));
    } catch (IOException e) {
      throw StoreException.io("compact", segment.path(), e);
    } finally {
      lock.writeLock().unlock();
    }
    sync();
    lock.writeLock().lock();
    try {
      segments.remove(segment.number());
      totalBytes -= segment.size();
      segment.close();
      disk.delete(Segment.sidecarOf(directory, segment.number()));
      disk.delete(segment.path());
      disk.syncDirectory(directory);
      return bytesBefore - totalBytes;
    } catch (IOException e) {
      throw StoreException.io("delete", segment.path(), e);
    } finally {
      lock.writeLock().unlock();
    }
  }

  private void copyIfLive(OutputRecord record, Segment source, boolean keepTombstones) {
    ProcessId processId = record.processId();
    if (record.kind() == OutputRecord.Kind.DELETED) {
      if (keepTombstones) {
        appendRaw(OutputRecord.tombstone(processId).encode(NO_DATA, 0));
      }
      return;
    }
    StreamLog log = logOrEmpty(processId, record.stream());
    StreamLog.Entry entry = log.find(record.ordinal());
    if (entry == null || entry.segment() != source) {
      return;
    }
    try {
      long position = appendRaw(record.encode(source.readData(record.position()), 0));
      log.relocate(record.ordinal(), active, position);
      active.addLiveBytes(record.recordBytes());
    } catch (IOException e) {
      throw StoreException.io("compact", source.path(), e);
    }
  }

  @Override
  public long bytes() {
    return withReadLock(() -> totalBytes);
  }

  @Override
  public long bytesMax() {
    return settings.bytesMax();
  }

  public void withoutDeletion(FileBlobStore.Action action) throws IOException {
    synchronized (deletionLock) {
      action.run();
    }
  }

  /** Copies the current segments into a directory that does not exist yet. */
  public void copyTo(Path target) throws IOException {
    Files.createDirectories(target);
    sync();
    List<SegmentSnapshot> snapshots =
        withReadLock(() ->
            segments.values().stream()
                .map(segment -> new SegmentSnapshot(segment, segment.size(), segment.isIndexed()))
                .toList());
    for (SegmentSnapshot snapshot : snapshots) {
      Path copy = Segment.fileOf(target, snapshot.segment.number());
      Files.copy(snapshot.segment.path(), copy);
      try (Disk.DiskFile file = disk.open(copy)) {
        // The copy may end with a partially written record.
        file.truncate(snapshot.size);
      }
      Path sidecar = Segment.sidecarOf(directory, snapshot.segment.number());
      if (snapshot.full) {
        Files.copy(sidecar, Segment.sidecarOf(target, snapshot.segment.number()));
      }
    }
  }

  @Override
  public void close() {
    try {
      if (fatalError == null) {
        sync();
      }
    } finally {
      closeFiles();
    }
  }

  private void closeFiles() {
    lock.writeLock().lock();
    try {
      for (Segment segment : segments.values()) {
        segment.close();
      }
      segments.clear();
      logs.clear();
      fatalError = StoreException.closed("the output store in " + directory + " is closed");
    } catch (IOException e) {
      throw StoreException.io("close", directory, e);
    } finally {
      lock.writeLock().unlock();
    }
  }
}
