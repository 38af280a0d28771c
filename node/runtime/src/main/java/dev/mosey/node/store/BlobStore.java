package dev.mosey.node.store;

import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.job.Blob;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashSet;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Bytes by their SHA-256: images, jars, scripts, input files. A name that was returned is on the
 * disk. What nobody names any more is swept.
 */
public interface BlobStore extends AutoCloseable {
  /** No smaller image builds on an older one. */
  long BUILDS_BYTES_MIN = 64 << 10;

  /**
   * Stores all bytes of the stream; durable on return. The stream is not closed.
   *
   * @throws StoreException REFUSED beyond the bound of all blobs, FULL or FAILED; nothing is kept
   * @throws IOException what reading the stream threw
   */
  Blob put(InputStream bytes) throws IOException;

  /**
   * The same.
   *
   * @param named as for {@link #take}
   */
  default Blob put(InputStream bytes, Consumer<Blob> named) throws IOException {
    Blob blob = put(bytes);
    named.accept(blob);
    return blob;
  }

  /** Stores these bytes; durable on return. Errors as {@link #put(InputStream)}. */
  Blob put(byte[] bytes);

  /** Stores a copy of the file; durable on return. Errors as {@link #put(InputStream)}. */
  Blob put(Path file) throws IOException;

  /**
   * Takes the file itself: it is gone from where it was, also when this fails. Durable on return.
   * Errors as {@link #put(InputStream)}.
   *
   * @param named told its name, if possible long before that: from then on {@link #read} has it,
   *     but it may not outlive a crash yet, so nobody may name it in anything durable
   */
  default Blob take(Path file, Consumer<Blob> named) throws IOException {
    try {
      Blob blob = put(file);
      named.accept(blob);
      return blob;
    } finally {
      Files.deleteIfExists(file);
    }
  }

  /** Its bytes as they lie there, unchecked, for whoever checks them himself; null if not here. */
  default FileChannel read(String sha256) throws IOException {
    try {
      return has(sha256) ? FileChannel.open(path(sha256), StandardOpenOption.READ) : null;
    } catch (NoSuchFileException gone) {
      return null;
    }
  }

  /** Whether it is here, and durable. */
  boolean has(String sha256);

  /**
   * The same, but what lies near without being kept here is taken in. May take as long as a put.
   */
  default boolean obtain(String sha256) {
    return has(sha256);
  }

  /** Its length in bytes, or empty if it is not here. */
  OptionalLong size(String sha256);

  /** The older image that an image here builds on, and is kept with; null for all else. */
  default Blob older(String sha256) {
    if (size(sha256).orElse(0) < BUILDS_BYTES_MIN) {
      return null;
    }
    try (FileChannel image = read(sha256)) {
      return image == null ? null : DirectoryImage.older(Channels.newInputStream(image));
    } catch (IOException e) {
      throw StoreException.io("read", path(sha256), e);
    }
  }

  /** These names, and those that images among them build on. */
  default Set<String> withOlder(Set<String> names) {
    Set<String> all = new HashSet<>(names);
    for (String name : names) {
      Blob older = older(name);
      if (older != null) {
        all.add(older.sha256());
      }
    }
    return all;
  }

  /**
   * Its bytes, checked while they are read: the end of the stream, or earlier, throws
   * StoreException CORRUPT if they are not what was stored.
   *
   * @throws StoreException REFUSED if it is not here
   */
  InputStream open(String sha256);

  /** The file that holds it, for programs that need a path; not to be changed. */
  Path path(String sha256);

  /**
   * Reads it all and compares.
   *
   * @throws StoreException CORRUPT with the file, REFUSED if it is not here
   */
  void verify(String sha256);

  /** Deletes it; whether it was here. */
  boolean delete(String sha256);

  /** The number of puts so far. To be taken before the set for {@link #sweep} is computed. */
  long generation();

  /**
   * Deletes all that nobody names.
   *
   * @param keep what is named
   * @param upTo only what was last put up to this {@link #generation}: what came since may already
   *     be named by somebody who is not in {@code keep}
   * @return bytes freed
   */
  long sweep(Set<String> keep, long upTo);

  /** All that is here, by name. */
  List<Blob> list();

  /** Bytes of all blobs. */
  long bytes();

  /** The size of all blobs as a fraction of the configured limit. */
  default double usedFraction() {
    return 0;
  }

  /** Whether the disk has room for more. Looks at it, and so may take as long as a disk does. */
  default boolean hasRoom() {
    return true;
  }

  @Override
  void close();
}
