package dev.mosey.node.stream;

import dev.mosey.node.store.blob.BlobStore;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.protocol.job.Blob;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.DigestInputStream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.stream.Stream;

/** A minimal blob store for tests that keeps each blob in a plain file. */
public final class FakeBlobStore implements BlobStore {
  private final Path root;
  private final AtomicLong putCount = new AtomicLong();
  private final ReadWriteLock writes = new ReentrantReadWriteLock();

  /** Set to true to simulate a full disk. */
  public volatile boolean isFull;

  /** If set, {@link #open} throws it. */
  public volatile StoreException openFailure;

  public FakeBlobStore(Path root) {
    this.root = root;
    try {
      Files.createDirectories(root);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public boolean hasSpace() {
    return !isFull;
  }

  /** Waits for the writes in progress, and rejects later ones. */
  public void stopWriting() {
    writes.writeLock().lock();
    try {
      isFull = true;
    } finally {
      writes.writeLock().unlock();
    }
  }

  @Override
  public Blob put(InputStream bytes) throws IOException {
    writes.readLock().lock();
    try {
      return write(bytes);
    } finally {
      writes.readLock().unlock();
    }
  }

  private Blob write(InputStream bytes) throws IOException {
    if (isFull) {
      throw new StoreException(StoreException.Kind.FULL, "disk full", null, null);
    }
    Path tempFile = root.resolve("incoming-" + putCount.incrementAndGet());
    try {
      MessageDigest digest = MessageDigest.getInstance("SHA-256");
      long length = Files.copy(new DigestInputStream(bytes, digest), tempFile);
      Blob blob = new Blob(HexFormat.of().formatHex(digest.digest()), length);
      Files.move(tempFile, path(blob.sha256()), StandardCopyOption.REPLACE_EXISTING);
      return blob;
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e);
    } finally {
      Files.deleteIfExists(tempFile);
    }
  }

  @Override
  public Blob put(byte[] bytes) {
    try {
      return put(new ByteArrayInputStream(bytes));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public Blob put(Path file) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      return put(in);
    }
  }

  /** Returns the number of blob writes so far. */
  public long putCount() {
    return putCount.get();
  }

  @Override
  public void deleteOlder(Set<String> hashes, long maxGeneration) {
    hashes.forEach(this::delete);
  }

  @Override
  public boolean has(String sha256) {
    return Files.exists(path(sha256));
  }

  @Override
  public OptionalLong size(String sha256) {
    try {
      return has(sha256) ? OptionalLong.of(Files.size(path(sha256))) : OptionalLong.empty();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public InputStream open(String sha256) {
    if (openFailure != null) {
      throw openFailure;
    }
    try {
      return Files.newInputStream(path(sha256));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public Path path(String sha256) {
    return root.resolve(sha256);
  }

  @Override
  public void verify(String sha256) {
    try {
      byte[] digest = MessageDigest.getInstance("SHA-256").digest(Files.readAllBytes(path(sha256)));
      if (!HexFormat.of().formatHex(digest).equals(sha256)) {
        throw new StoreException(
            StoreException.Kind.CORRUPT, "its content does not match its name", null, null);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e);
    }
  }

  @Override
  public boolean delete(String sha256) {
    try {
      return Files.deleteIfExists(path(sha256));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public long generation() {
    return putCount.get();
  }

  @Override
  public long sweep(Set<String> liveHashes, long maxGeneration) {
    return 0;
  }

  @Override
  public List<Blob> list() {
    try (Stream<Path> files = Files.list(root)) {
      return files
          .map(file -> file.getFileName().toString())
          .filter(name -> !name.startsWith("incoming-"))
          .map(name -> new Blob(name, size(name).orElse(0)))
          .toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public long bytes() {
    return list().stream().mapToLong(Blob::bytes).sum();
  }

  @Override
  public void close() {}
}
