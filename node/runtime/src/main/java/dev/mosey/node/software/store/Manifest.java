package dev.mosey.node.software.store;

import dev.mosey.node.files.wire.RawPaths;
import dev.mosey.policy.software.SnapshotRules;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.Closeable;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** The file that lists a snapshot's entries, sorted by {@link #compare}. It is always streamed. */
final class Manifest {
  private static final int BUFFER_BYTES = 64 << 10;
  private static final int END = 0xff;

  /** The index is stored. */
  private static final List<Type> TYPES = List.of(Type.DIRECTORY, Type.FILE, Type.LINK);

  enum Type {
    DIRECTORY,
    FILE,
    LINK
  }

  /**
   * One name in a snapshot. Paths are {@link RawPaths}.
   *
   * @param version changes whenever the file changes on the home
   * @param content the target of a link, or the SHA-256 of a file once that has been read
   */
  record Item(
      Type type,
      String path,
      int mode,
      long modifiedNanos,
      long size,
      long version,
      String content) {
    Item withContent(long newSize, String sha256) {
      return new Item(type, path, mode, modifiedNanos, newSize, version, sha256);
    }

    boolean isUnchangedFrom(Item older) {
      return type == older.type
          && version == older.version
          && (content.isEmpty() || content.equals(older.content));
    }

    FileTime modified() {
      return FileTime.from(modifiedNanos, TimeUnit.NANOSECONDS);
    }
  }

  interface Visitor {
    void visit(Item item, int index) throws IOException;
  }

  private Manifest() {}

  /** Orders a directory's content directly after the directory. */
  static int compare(String path, String other) {
    return path.replace('/', '\0').compareTo(other.replace('/', '\0'));
  }

  static void forEach(Path file, Visitor visitor) throws IOException {
    try (Reader reader = new Reader(file)) {
      int index = 0;
      for (Item item = reader.next(); item != null; item = reader.next()) {
        visitor.visit(item, index++);
      }
    }
  }

  static final class Writer implements Closeable {
    private final DataOutputStream out;

    Writer(Path file) throws IOException {
      out =
          new DataOutputStream(new BufferedOutputStream(Files.newOutputStream(file), BUFFER_BYTES));
    }

    void add(Item item) throws IOException {
      out.writeByte(TYPES.indexOf(item.type()));
      out.writeUTF(item.path());
      out.writeShort(item.mode());
      out.writeLong(item.modifiedNanos());
      out.writeLong(item.size());
      out.writeLong(item.version());
      out.writeUTF(item.content());
    }

    @Override
    public void close() throws IOException {
      try (out) {
        out.writeByte(END);
      }
    }
  }

  static final class Reader implements Closeable {
    private final DataInputStream in;
    private @Nullable Item upcoming;
    private int count;

    Reader(Path file) throws IOException {
      in = new DataInputStream(new BufferedInputStream(Files.newInputStream(file), BUFFER_BYTES));
      try {
        upcoming = read();
      } catch (IOException e) {
        in.close();
        throw e;
      }
    }

    @Nullable Item next() throws IOException {
      Item item = upcoming;
      count++;
      upcoming = item == null ? null : read();
      return item;
    }

    /** Returns the number of items that have been returned or skipped. */
    int count() {
      return count;
    }

    /** Skips forward to a path, and returns its item if there is one. */
    @Nullable Item find(String path) throws IOException {
      while (upcoming != null && compare(upcoming.path(), path) < 0) {
        next();
      }
      return upcoming != null && upcoming.path().equals(path) ? next() : null;
    }

    private @Nullable Item read() throws IOException {
      int type = in.readUnsignedByte();
      if (type == END) {
        return null;
      }
      if (type >= TYPES.size()) {
        throw new IOException("the list of files is damaged");
      }
      return new Item(
          TYPES.get(type),
          in.readUTF(),
          SnapshotRules.modeOfCopy(in.readUnsignedShort()),
          in.readLong(),
          in.readLong(),
          in.readLong(),
          in.readUTF());
    }

    @Override
    public void close() throws IOException {
      in.close();
    }
  }
}
