package dev.mosey.node.store;

import dev.mosey.node.store.disk.Disk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Wraps the real disk and logs its operations. Can inject a failure at a given operation, and
 * simulate a power loss with {@link #losePower}.
 */
public final class RecordingDisk implements Disk {
  public final List<String> operations = new ArrayList<>();

  /**
   * The 1-based number of the first operation to fail, or 0 for none. All later operations fail
   * too.
   */
  public int failAt;

  public String failureMessage = "Input/output error";

  /** A file name to omit from directory listings, or null for none. */
  String hiddenFile;

  private final Map<Path, Long> syncedSizes = new HashMap<>();
  private final Map<Path, Long> sizes = new HashMap<>();

  private synchronized void recordOperation(String operation) throws IOException {
    if (failAt > 0 && operations.size() + 1 >= failAt) {
      throw new IOException(failureMessage);
    }
    operations.add(operation);
  }

  public synchronized long count(String prefix) {
    return operations.stream().filter(line -> line.startsWith(prefix)).count();
  }

  /**
   * Truncates the files opened through this disk, keeping only the fraction {@code
   * survivingFraction} of their unsynced bytes.
   */
  public synchronized void losePower(double survivingFraction) throws IOException {
    for (Map.Entry<Path, Long> entry : sizes.entrySet()) {
      if (!entry.getKey().toFile().exists()) {
        continue;
      }
      long syncedSize = syncedSizes.getOrDefault(entry.getKey(), 0L);
      long size = syncedSize + (long) ((entry.getValue() - syncedSize) * survivingFraction);
      try (DiskFile file = Disk.real().open(entry.getKey())) {
        if (size < file.size()) {
          file.truncate(size);
        }
      }
      entry.setValue(size);
      // Data that survives a power loss is durable.
      syncedSizes.put(entry.getKey(), size);
    }
  }

  @Override
  public DiskFile create(Path file) throws IOException {
    recordOperation("create " + file.getFileName());
    return new RecordingFile(Disk.real().create(file));
  }

  @Override
  public DiskFile open(Path file) throws IOException {
    RecordingFile recordingFile = new RecordingFile(Disk.real().open(file));
    sizes.putIfAbsent(file, recordingFile.size());
    return recordingFile;
  }

  @Override
  public List<String> list(Path directory) throws IOException {
    return Disk.super.list(directory).stream().filter(name -> !name.equals(hiddenFile)).toList();
  }

  @Override
  public void rename(Path from, Path to) throws IOException {
    recordOperation("rename " + from.getFileName() + " " + to.getFileName());
    Disk.real().rename(from, to);
    sizes.put(to, sizes.getOrDefault(from, 0L));
    syncedSizes.put(to, syncedSizes.getOrDefault(from, 0L));
    sizes.remove(from);
  }

  @Override
  public void delete(Path file) throws IOException {
    Disk.real().delete(file);
    sizes.remove(file);
    syncedSizes.remove(file);
  }

  @Override
  public void syncDirectory(Path directory) throws IOException {
    recordOperation("sync-directory " + directory.getFileName());
    Disk.real().syncDirectory(directory);
  }

  private final class RecordingFile implements DiskFile {
    private final DiskFile file;

    RecordingFile(DiskFile file) {
      this.file = file;
    }

    @Override
    public Path path() {
      return file.path();
    }

    @Override
    public long size() throws IOException {
      return file.size();
    }

    @Override
    public void write(ByteBuffer bytes, long position) throws IOException {
      recordOperation("write " + path().getFileName());
      file.write(bytes, position);
      synchronized (RecordingDisk.this) {
        sizes.put(path(), file.size());
      }
    }

    @Override
    public int read(ByteBuffer bytes, long position) throws IOException {
      return file.read(bytes, position);
    }

    @Override
    public void truncate(long length) throws IOException {
      recordOperation("truncate " + path().getFileName());
      file.truncate(length);
      synchronized (RecordingDisk.this) {
        sizes.put(path(), length);
        syncedSizes.computeIfPresent(path(), (key, syncedSize) -> Math.min(syncedSize, length));
      }
    }

    @Override
    public void sync() throws IOException {
      long size = file.size();
      recordOperation("sync " + path().getFileName());
      file.sync();
      synchronized (RecordingDisk.this) {
        syncedSizes.put(path(), size);
      }
    }

    @Override
    public void close() throws IOException {
      file.close();
    }
  }
}
