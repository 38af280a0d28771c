package dev.mosey.node.store.blob;

import dev.mosey.node.store.disk.StoreException;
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
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Consumer;

/**
 * A content-addressed store for images, jars, scripts and input files, keyed by SHA-256. A blob is
 * durable when the call that stores it returns. Unreferenced blobs are removed by {@link #sweep}.
 */
public interface BlobStore extends AutoCloseable {
  /** Images smaller than this are never incremental. */
  long INCREMENTAL_BYTES_MIN = 4 << 10;

  /**
   * Stores the content of the stream durably. Does not close the stream.
   *
   * @throws StoreException REFUSED if the store's size limit is exceeded, FULL or FAILED; nothing
   *     is stored
   * @throws IOException if reading the stream fails
   */
  Blob put(InputStream bytes) throws IOException;

  /**
   * Stores the content of the stream durably, and reports its hash as early as possible.
   *
   * @param onHashed as for {@link #moveIn}
   */
  default Blob put(InputStream bytes, Consumer<Blob> onHashed) throws IOException {
    Blob blob = put(bytes);
    onHashed.accept(blob);
    return blob;
  }

  /** Stores the bytes durably. Fails like {@link #put(InputStream)}. */
  Blob put(byte[] bytes);

  /** Stores a copy of the file durably. Fails like {@link #put(InputStream)}. */
  Blob put(Path file) throws IOException;

  /**
   * Moves the file into the store durably. The source is removed even on failure. Fails like {@link
   * #put(InputStream)}.
   *
   * @param onHashed called as soon as the hash is known. The blob is then available through {@link
   *     #read}, but may not survive a crash yet, so no durable record may refer to it
   */
  default Blob moveIn(Path file, Consumer<Blob> onHashed) throws IOException {
    try {
      Blob blob = put(file);
      onHashed.accept(blob);
      return blob;
    } finally {
      Files.deleteIfExists(file);
    }
  }

  /**
   * Opens a blob without verification, for callers that verify it themselves. Returns null if the
   * blob is missing.
   */
  default FileChannel read(String sha256) throws IOException {
    try {
      return has(sha256) ? FileChannel.open(path(sha256), StandardOpenOption.READ) : null;
    } catch (NoSuchFileException e) {
      return null;
    }
  }

  /** True if the blob is stored durably. */
  boolean has(String sha256);

  /**
   * Like {@link #has}, but first imports the blob if an underlying store has it. May take as long
   * as a put.
   */
  default boolean obtain(String sha256) {
    return has(sha256);
  }

  /** Returns the size in bytes, or empty if the blob is missing. */
  OptionalLong size(String sha256);

  /**
   * Returns the base image of an incremental image, or null for any other blob. The two are
   * retained together.
   */
  default Blob baseImage(String sha256) {
    if (size(sha256).orElse(0) < INCREMENTAL_BYTES_MIN) {
      return null;
    }
    try (FileChannel image = read(sha256)) {
      return image == null ? null : DirectoryImage.older(Channels.newInputStream(image));
    } catch (IOException e) {
      throw StoreException.io("read", path(sha256), e);
    }
  }

  /** Returns the given hashes plus those of their base images. */
  default Set<String> withBaseImages(Set<String> hashes) {
    Set<String> result = new HashSet<>(hashes);
    for (String sha256 : hashes) {
      Blob base = baseImage(sha256);
      while (base != null && result.add(base.sha256())) {
        base = baseImage(base.sha256());
      }
    }
    return result;
  }

  /**
   * Returns the blob and its base images, newest first. The last is a full image unless it is
   * missing.
   */
  default List<Blob> chainOf(Blob image) {
    List<Blob> chain = new ArrayList<>();
    // A corrupt image could name itself.
    for (Blob link = image;
        link != null && !chain.contains(link);
        link = baseImage(link.sha256())) {
      chain.add(link);
    }
    return List.copyOf(chain);
  }

  /**
   * Opens a stream that verifies the blob. If the content is corrupt, a read throws StoreException
   * CORRUPT, at the latest at the end of the stream.
   *
   * @throws StoreException REFUSED if the blob is missing
   */
  InputStream open(String sha256);

  /** Returns the blob's file, for programs that need a path. The file must not be modified. */
  Path path(String sha256);

  /**
   * Reads the whole blob, but not its base images, and checks its hash.
   *
   * @throws StoreException CORRUPT on a mismatch, REFUSED if the blob is missing
   */
  void verify(String sha256);

  /** Deletes the blob and returns true if it existed. */
  boolean delete(String sha256);

  /**
   * Returns the number of puts so far. Read this before computing the set to pass to {@link
   * #sweep}.
   */
  long generation();

  /**
   * Deletes unreferenced blobs.
   *
   * @param referenced the hashes of the referenced blobs
   * @param maxGeneration the newest {@link #generation} to delete; blobs stored later may have
   *     references that {@code referenced} does not include
   * @return the number of bytes freed
   */
  long sweep(Set<String> referenced, long maxGeneration);

  /** Deletes these blobs, except those that were stored after the {@link #generation}. */
  void deleteOlder(Set<String> hashes, long maxGeneration);

  /** Returns all blobs, sorted by hash. */
  List<Blob> list();

  /** Returns the total size of all blobs. */
  long bytes();

  /** Returns the size of the blobs on this node's disk, including cached ones. */
  default long localBytes() {
    return bytes();
  }

  /**
   * The size of all blobs as a fraction of the configured limit, or of the disk space available to
   * them if that is less.
   */
  default double usedFraction() {
    return 0;
  }

  /** Returns the accounts of the space for checkpoints. */
  default CheckpointSpace checkpointSpace() {
    return CheckpointSpace.unlimited();
  }

  /** True if the disk has space for new blobs. May block on disk I/O. */
  default boolean hasSpace() {
    return true;
  }

  @Override
  void close();
}
