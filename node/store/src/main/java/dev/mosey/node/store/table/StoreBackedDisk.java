package dev.mosey.node.store.table;

import dev.mosey.node.store.disk.Disk;
import dev.mosey.node.store.table.Commit.Family;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;

/**
 * Stores append-only files in a {@link BooksStore}, as chunks keyed by file name and position.
 * Unsynced data is buffered and read in memory. Output written this way is fenced by the same
 * writer lease as the job records.
 */
public final class StoreBackedDisk implements Disk {
  private static final int CHUNK_BYTES = 256 * 1024;
  private static final int COMMIT_BYTES = 4 << 20;

  private final BooksStore store;

  public StoreBackedDisk(BooksStore store) {
    this.store = store;
  }

  private static byte[] prefix(Path file) {
    return RowKeys.prefix(file.toString());
  }

  @Override
  public DiskFile create(Path file) throws IOException {
    if (sizeOf(file) > 0) {
      throw new FileAlreadyExistsException(file.toString());
    }
    return new StoredFile(file, 0);
  }

  @Override
  public DiskFile open(Path file) throws IOException {
    long size = sizeOf(file);
    if (size == 0) {
      throw new NoSuchFileException(file.toString());
    }
    return new StoredFile(file, size);
  }

  private long sizeOf(Path file) {
    byte[] prefix = prefix(file);
    long[] size = new long[1];
    store.scanReverse(
        Family.FILES,
        prefix,
        RowKeys.upperBound(prefix),
        (key, chunk) -> {
          size[0] = RowKeys.number(key) + chunk.length;
          return false;
        });
    return size[0];
  }

  @Override
  public void rename(Path from, Path to) {
    Commit commit = new Commit();
    addDeletion(commit, to);
    byte[] source = prefix(from);
    byte[] target = prefix(to);
    store.scan(
        Family.FILES,
        source,
        RowKeys.upperBound(source),
        (key, chunk) -> {
          commit.put(Family.FILES, RowKeys.numbered(target, RowKeys.number(key)), chunk);
          return true;
        });
    addDeletion(commit, from);
    store.commitAll(List.of(commit));
  }

  private static void addDeletion(Commit commit, Path file) {
    commit.deleteRange(Family.FILES, prefix(file), RowKeys.upperBound(prefix(file)));
  }

  @Override
  public void delete(Path file) {
    Commit commit = new Commit();
    addDeletion(commit, file);
    store.commitAll(List.of(commit));
  }

  /** Does nothing, because committed changes are already durable. */
  @Override
  public void syncDirectory(Path directory) {}

  @Override
  public void createDirectories(Path directory) {}

  @Override
  public List<String> list(Path directory) {
    TreeSet<String> names = new TreeSet<>();
    byte[] start = (directory + "/").getBytes(StandardCharsets.UTF_8);
    byte[] end = (directory + "0").getBytes(StandardCharsets.UTF_8);
    byte[] from = start;
    while (from != null) {
      String[] nextName = new String[1];
      store.scan(
          Family.FILES,
          from,
          end,
          (key, chunk) -> {
            int length = key.length - Long.BYTES - 1 - start.length;
            nextName[0] = new String(key, start.length, length, StandardCharsets.UTF_8);
            return false;
          });
      if (nextName[0] != null) {
        names.add(nextName[0]);
      }
      from =
          nextName[0] == null ? null : RowKeys.upperBound(prefix(directory.resolve(nextName[0])));
    }
    return List.copyOf(names);
  }

  @Override
  public Optional<byte[]> readAllBytes(Path file) {
    byte[] prefix = prefix(file);
    List<byte[]> chunks = new ArrayList<>();
    store.scan(
        Family.FILES,
        prefix,
        RowKeys.upperBound(prefix),
        (key, chunk) -> {
          chunks.add(chunk);
          return true;
        });
    if (chunks.isEmpty()) {
      return Optional.empty();
    }
    ByteBuffer content = ByteBuffer.allocate(chunks.stream().mapToInt(chunk -> chunk.length).sum());
    chunks.forEach(content::put);
    return Optional.of(content.array());
  }

  /**
   * An open file whose first {@link #storedBytes} bytes are in the store, with the rest in {@link
   * #tail}.
   */
  private final class StoredFile implements DiskFile {
    private final Path path;
    private final byte[] prefix;
    private long storedBytes;
    private byte[] tail = new byte[1024];
    private int tailLength;

    StoredFile(Path path, long size) {
      this.path = path;
      this.prefix = prefix(path);
      this.storedBytes = size;
    }

    @Override
    public Path path() {
      return path;
    }

    @Override
    public synchronized long size() {
      return storedBytes + tailLength;
    }

    @Override
    public synchronized void write(ByteBuffer bytes, long position) throws IOException {
      if (position != size()) {
        throw new IOException(
            path
                + " is append-only: cannot write at offset "
                + position
                + ", the size is "
                + size());
      }
      int count = bytes.remaining();
      if (tailLength + count > tail.length) {
        tail = Arrays.copyOf(tail, Math.max(tailLength + count, 2 * tail.length));
      }
      bytes.get(tail, tailLength, count);
      tailLength += count;
    }

    @Override
    public int read(ByteBuffer bytes, long position) {
      long storedSize;
      byte[] tailBytes;
      synchronized (this) {
        storedSize = storedBytes;
        int from = (int) Math.clamp(position - storedBytes, 0L, tailLength);
        long end = position + bytes.remaining() - storedBytes;
        tailBytes = Arrays.copyOfRange(tail, from, (int) Math.clamp(end, (long) from, tailLength));
      }
      int requestedBytes = bytes.remaining();
      if (position < storedSize) {
        readStored(bytes, position);
      }
      bytes.put(tailBytes, 0, Math.min(tailBytes.length, bytes.remaining()));
      return requestedBytes - bytes.remaining();
    }

    private void readStored(ByteBuffer bytes, long position) {
      long[] start = new long[] {position};
      store.scanReverse(
          Family.FILES,
          prefix,
          RowKeys.numbered(prefix, position + 1),
          (key, chunk) -> {
            start[0] = RowKeys.number(key);
            return false;
          });
      store.scan(
          Family.FILES,
          RowKeys.numbered(prefix, start[0]),
          RowKeys.numbered(prefix, position + bytes.remaining()),
          (key, chunk) -> {
            int skip = (int) Math.max(0, position - RowKeys.number(key));
            int count = Math.min(chunk.length - skip, bytes.remaining());
            if (count > 0) {
              bytes.put(chunk, skip, count);
            }
            return true;
          });
    }

    @Override
    public synchronized void truncate(long length) {
      if (length >= storedBytes) {
        tailLength = (int) Math.min(tailLength, length - storedBytes);
        return;
      }
      Commit commit = new Commit();
      store.scanReverse(
          Family.FILES,
          prefix,
          RowKeys.numbered(prefix, length),
          (key, chunk) -> {
            int retainedBytes = (int) (length - RowKeys.number(key));
            if (retainedBytes < chunk.length) {
              commit.put(Family.FILES, key, Arrays.copyOf(chunk, retainedBytes));
            }
            return false;
          });
      commit.deleteRange(
          Family.FILES, RowKeys.numbered(prefix, length), RowKeys.upperBound(prefix));
      store.commitAll(List.of(commit));
      storedBytes = length;
      tailLength = 0;
    }

    @Override
    public void sync() {
      byte[] unsyncedBytes;
      long position;
      synchronized (this) {
        unsyncedBytes = Arrays.copyOf(tail, tailLength);
        position = storedBytes;
      }
      if (unsyncedBytes.length == 0) {
        return;
      }
      List<Commit> commits = new ArrayList<>();
      for (int from = 0; from < unsyncedBytes.length; from += CHUNK_BYTES) {
        if (commits.isEmpty() || commits.getLast().bytes() >= COMMIT_BYTES) {
          commits.add(new Commit());
        }
        byte[] chunk =
            Arrays.copyOfRange(
                unsyncedBytes, from, Math.min(unsyncedBytes.length, from + CHUNK_BYTES));
        commits.getLast().put(Family.FILES, RowKeys.numbered(prefix, position + from), chunk);
      }
      store.commitAll(commits);
      synchronized (this) {
        storedBytes += unsyncedBytes.length;
        tailLength -= unsyncedBytes.length;
        tail =
            Arrays.copyOfRange(
                tail, unsyncedBytes.length, unsyncedBytes.length + Math.max(1024, tailLength));
      }
    }

    @Override
    public void close() {}
  }
}
