package dev.mosey.node.store.disk;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The file operations that durability depends on. Tests implement this interface to check the order
 * of operations, inject failures and drop unsynced data.
 */
public interface Disk {
  /** Returns the implementation that uses the local file systems. */
  static Disk real() {
    return RealDisk.INSTANCE;
  }

  /** Creates a file that must not exist yet, for reading and writing. */
  DiskFile create(Path file) throws IOException;

  /** Opens an existing file for reading and writing. */
  DiskFile open(Path file) throws IOException;

  /** Renames within one file system, replacing the target atomically. */
  void rename(Path from, Path to) throws IOException;

  /** Deletes the file if it exists. */
  void delete(Path file) throws IOException;

  /** Makes creations, renames and deletions in this directory durable. */
  void syncDirectory(Path directory) throws IOException;

  /** Creates a directory and any missing parents. */
  default void createDirectories(Path directory) throws IOException {
    Files.createDirectories(directory);
  }

  /** Returns the names of the directory's entries, in no particular order. */
  default List<String> list(Path directory) throws IOException {
    try (Stream<Path> files = Files.list(directory)) {
      return files.map(file -> file.getFileName().toString()).toList();
    }
  }

  /** Returns the content of a file, or empty if the file does not exist. */
  default Optional<byte[]> readAllBytes(Path file) throws IOException {
    try {
      return Optional.of(Files.readAllBytes(file));
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
  }

  /** An open file. Thread-safe. */
  interface DiskFile extends Closeable {
    Path path();

    /** Returns the file size in bytes. */
    long size() throws IOException;

    /** Writes the remaining bytes of an array-backed buffer at the given position. */
    void write(ByteBuffer bytes, long position) throws IOException;

    /**
     * Reads into an array-backed buffer until it is full or the file ends. Returns the number of
     * bytes read.
     */
    int read(ByteBuffer bytes, long position) throws IOException;

    void truncate(long length) throws IOException;

    /** Blocks until all written data is durable. */
    void sync() throws IOException;
  }
}
