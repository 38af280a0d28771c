package dev.mosey.node.store;

import dev.mosey.node.store.Commit.Family;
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
final class StoreBackedDisk implements Disk {
  private static final int PIECE_BYTES = 256 * 1024;
  private static final int COMMIT_BYTES = 4 << 20;

  private final BooksStore store;

  StoreBackedDisk(BooksStore store) {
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
    return new Stored(file, 0);
  }

  @Override
  public DiskFile open(Path file) throws IOException {
    long size = sizeOf(file);
    if (size == 0) {
      throw new NoSuchFileException(file.toString());
    }
    return new Stored(file, size);
  }

  private long sizeOf(Path file) {
    byte[] prefix = prefix(file);
    long[] size = new long[1];
    store.scanDown(
        Family.FILES,
        prefix,
        RowKeys.after(prefix),
        (key, piece) -> {
          size[0] = RowKeys.number(key) + piece.length;
          return false;
        });
    return size[0];
  }

  @Override
  public void rename(Path from, Path to) {
    Commit commit = new Commit();
    deleteInto(commit, to);
    byte[] source = prefix(from);
    byte[] target = prefix(to);
    store.scan(
        Family.FILES,
        source,
        RowKeys.after(source),
        (key, piece) -> {
          commit.put(Family.FILES, RowKeys.numbered(target, RowKeys.number(key)), piece);
          return true;
        });
    deleteInto(commit, from);
    store.commitAll(List.of(commit));
  }

  private static void deleteInto(Commit commit, Path file) {
    commit.deleteRange(Family.FILES, prefix(file), RowKeys.after(prefix(file)));
  }

  @Override
  public void delete(Path file) {
    Commit commit = new Commit();
    deleteInto(commit, file);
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
      String[] found = new String[1];
      store.scan(
          Family.FILES,
          from,
          end,
          (key, piece) -> {
            int length = key.length - Long.BYTES - 1 - start.length;
            found[0] = new String(key, start.length, length, StandardCharsets.UTF_8);
            return false;
          });
      if (found[0] != null) {
        names.add(found[0]);
      }
      from = found[0] == null ? null : RowKeys.after(prefix(directory.resolve(found[0])));
    }
    return List.copyOf(names);
  }

  @Override
  public Optional<byte[]> readWhole(Path file) {
    byte[] prefix = prefix(file);
    List<byte[]> pieces = new ArrayList<>();
    store.scan(
        Family.FILES,
        prefix,
        RowKeys.after(prefix),
        (key, piece) -> {
          pieces.add(piece);
          return true;
        });
    if (pieces.isEmpty()) {
      return Optional.empty();
    }
    ByteBuffer whole = ByteBuffer.allocate(pieces.stream().mapToInt(piece -> piece.length).sum());
    pieces.forEach(whole::put);
    return Optional.of(whole.array());
  }

  /**
   * An open file whose first {@link #stored} bytes are in the store, with the rest in {@link
   * #tail}.
   */
  private final class Stored implements DiskFile {
    private final Path path;
    private final byte[] prefix;
    private long stored;
    private byte[] tail = new byte[1024];
    private int tailLength;

    Stored(Path path, long size) {
      this.path = path;
      this.prefix = prefix(path);
      this.stored = size;
    }

    @Override
    public Path path() {
      return path;
    }

    @Override
    public synchronized long size() {
      return stored + tailLength;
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
      long inStore;
      byte[] rest;
      synchronized (this) {
        inStore = stored;
        int from = (int) Math.clamp(position - stored, 0L, tailLength);
        long end = position + bytes.remaining() - stored;
        rest = Arrays.copyOfRange(tail, from, (int) Math.clamp(end, (long) from, tailLength));
      }
      int before = bytes.remaining();
      if (position < inStore) {
        readStored(bytes, position);
      }
      bytes.put(rest, 0, Math.min(rest.length, bytes.remaining()));
      return before - bytes.remaining();
    }

    private void readStored(ByteBuffer bytes, long position) {
      long[] start = new long[] {position};
      store.scanDown(
          Family.FILES,
          prefix,
          RowKeys.numbered(prefix, position + 1),
          (key, piece) -> {
            start[0] = RowKeys.number(key);
            return false;
          });
      store.scan(
          Family.FILES,
          RowKeys.numbered(prefix, start[0]),
          RowKeys.numbered(prefix, position + bytes.remaining()),
          (key, piece) -> {
            int skip = (int) Math.max(0, position - RowKeys.number(key));
            int count = Math.min(piece.length - skip, bytes.remaining());
            if (count > 0) {
              bytes.put(piece, skip, count);
            }
            return true;
          });
    }

    @Override
    public synchronized void truncate(long length) {
      if (length >= stored) {
        tailLength = (int) Math.min(tailLength, length - stored);
        return;
      }
      Commit commit = new Commit();
      store.scanDown(
          Family.FILES,
          prefix,
          RowKeys.numbered(prefix, length),
          (key, piece) -> {
            int keep = (int) (length - RowKeys.number(key));
            if (keep < piece.length) {
              commit.put(Family.FILES, key, Arrays.copyOf(piece, keep));
            }
            return false;
          });
      commit.deleteRange(Family.FILES, RowKeys.numbered(prefix, length), RowKeys.after(prefix));
      store.commitAll(List.of(commit));
      stored = length;
      tailLength = 0;
    }

    @Override
    public void sync() {
      byte[] due;
      long at;
      synchronized (this) {
        due = Arrays.copyOf(tail, tailLength);
        at = stored;
      }
      if (due.length == 0) {
        return;
      }
      List<Commit> commits = new ArrayList<>();
      for (int from = 0; from < due.length; from += PIECE_BYTES) {
        if (commits.isEmpty() || commits.getLast().bytes() >= COMMIT_BYTES) {
          commits.add(new Commit());
        }
        byte[] piece = Arrays.copyOfRange(due, from, Math.min(due.length, from + PIECE_BYTES));
        commits.getLast().put(Family.FILES, RowKeys.numbered(prefix, at + from), piece);
      }
      store.commitAll(commits);
      synchronized (this) {
        stored += due.length;
        tailLength -= due.length;
        tail = Arrays.copyOfRange(tail, due.length, due.length + Math.max(1024, tailLength));
      }
    }

    @Override
    public void close() {}
  }
}
