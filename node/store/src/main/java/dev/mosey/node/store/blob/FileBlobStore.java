package dev.mosey.node.store.blob;

import dev.mosey.node.store.disk.DataDirectory;
import dev.mosey.node.store.disk.Disk;
import dev.mosey.node.store.disk.DiskSpaceMonitor;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.protocol.id.Sha256;
import dev.mosey.protocol.job.Blob;
import java.io.ByteArrayInputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.AtomicMoveNotSupportedException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/**
 * Stores blobs as files named {@code ab/cdef...}. A put writes to {@code incoming/}, syncs the
 * file, renames it and syncs the directory before it returns.
 */
public final class FileBlobStore implements BlobStore {
  private static final long SYNC_INTERVAL_BYTES = 256 << 20;
  private static final int CHUNK_BYTES = 1 << 16;

  private record IndexEntry(long size, long generation) {}

  private final Disk disk;
  private final Path root;
  private final Path incoming;
  private final long bytesMax;
  private final DiskSpaceMonitor space;
  private final CheckpointSpace checkpointSpace;
  private final Map<String, IndexEntry> index = new ConcurrentHashMap<>();

  /** The known bases of incremental images, which each sweep follows. */
  private final Map<String, Blob> bases = new ConcurrentHashMap<>();

  /** The temporary files of blobs that are hashed but not yet durable. */
  private final Map<String, Path> unsyncedFiles = new ConcurrentHashMap<>();

  private final AtomicLong generation = new AtomicLong();
  private final AtomicLong totalBytes = new AtomicLong();
  private final AtomicLong tempFileCounter = new AtomicLong();

  /** Held during a delete and for the whole of a backup. Acquire before {@link #renameLock}. */
  private final Object deletionLock = new Object();

  /** Held while a file is deleted or renamed into place. */
  private final Object renameLock = new Object();

  private FileBlobStore(
      Disk disk, Path root, StoreSettings.Blobs settings, DiskSpaceMonitor space) {
    this.disk = disk;
    this.root = root;
    this.incoming = root.resolve("incoming");
    this.bytesMax = settings.bytesMax(root.toFile().getTotalSpace());
    this.space = space;
    this.checkpointSpace =
        new CheckpointSpace(
            totalBytes::get, bytesMax, space::spareBytes, settings.checkpointBytesPerDay());
  }

  /**
   * Opens or creates the blob store of a data directory, and deletes partial files left by a crash.
   *
   * @throws StoreException FULL or FAILED
   */
  public static FileBlobStore open(DataDirectory directory, StoreSettings.Blobs settings) {
    return open(Disk.real(), directory.blobs(), settings, directory.space());
  }

  public static FileBlobStore open(
      Disk disk, Path root, StoreSettings.Blobs settings, DiskSpaceMonitor space) {
    try {
      Files.createDirectories(root);
      FileBlobStore store = new FileBlobStore(disk, root, settings, space);
      Files.createDirectories(store.incoming);
      disk.syncDirectory(root);
      disk.syncDirectory(root.toAbsolutePath().getParent());
      try (DirectoryStream<Path> leftovers = Files.newDirectoryStream(store.incoming)) {
        for (Path leftover : leftovers) {
          disk.delete(leftover);
        }
      }
      store.load();
      return store;
    } catch (IOException e) {
      throw StoreException.io("open", root, e);
    }
  }

  private void load() throws IOException {
    try (DirectoryStream<Path> directories = Files.newDirectoryStream(root, "[0-9a-f][0-9a-f]")) {
      for (Path directory : directories) {
        try (DirectoryStream<Path> files = Files.newDirectoryStream(directory)) {
          for (Path file : files) {
            String name = directory.getFileName().toString() + file.getFileName();
            if (!name.matches("[0-9a-f]{64}")) {
              continue;
            }
            long size = Files.size(file);
            index.put(name, new IndexEntry(size, 0));
            totalBytes.addAndGet(size);
          }
        }
      }
    }
  }

  /**
   * Skips the write if this instance has already stored the content, such as the environment of
   * repeated submits from one shell.
   */
  @Override
  public Blob put(byte[] content) {
    String name = HexFormat.of().formatHex(Sha256.newDigest().digest(content));
    synchronized (renameLock) {
      IndexEntry entry = index.get(name);
      if (entry != null && entry.generation() > 0 && space.admitsNewWork()) {
        index.put(name, new IndexEntry(entry.size(), generation.incrementAndGet()));
        return new Blob(name, entry.size());
      }
    }
    try {
      return put(new ByteArrayInputStream(content));
    } catch (IOException e) {
      throw new IllegalStateException("unexpected I/O error reading a byte array", e);
    }
  }

  @Override
  public Blob put(Path file) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      return put(in);
    }
  }

  @Override
  public Blob put(InputStream in) throws IOException {
    return put(in, _ -> {});
  }

  @Override
  public Blob put(InputStream in, Consumer<Blob> onHashed) throws IOException {
    if (!space.admitsNewWork()) {
      throw StoreException.full(root.toString());
    }
    Path temporary = incoming.resolve("put-" + tempFileCounter.incrementAndGet());
    long reservedBytes = 0;
    Blob blob = null;
    try (Disk.DiskFile file = create(temporary)) {
      MessageDigest digest = Sha256.newDigest();
      long size = 0;
      byte[] chunk = new byte[CHUNK_BYTES];
      for (int count = in.read(chunk); count >= 0; count = in.read(chunk)) {
        reserve(count);
        reservedBytes += count;
        if (space.beforeWrite(count) != DiskSpaceMonitor.Level.NORMAL) {
          throw StoreException.full(root.toString());
        }
        digest.update(chunk, 0, count);
        write(file, chunk, count, size);
        size += count;
        // Sync incrementally, so that the sender does not wait for one long sync at the end.
        if (size / SYNC_INTERVAL_BYTES > (size - count) / SYNC_INTERVAL_BYTES) {
          file.sync();
        }
      }
      String name = HexFormat.of().formatHex(digest.digest());
      blob = new Blob(name, size);
      unsyncedFiles.put(name, temporary);
      onHashed.accept(blob);
      boolean wasAdded = moveIntoPlace(file, temporary, name, size);
      if (wasAdded) {
        reservedBytes = 0;
      }
      return blob;
    } finally {
      if (blob != null) {
        unsyncedFiles.remove(blob.sha256(), temporary);
      }
      totalBytes.addAndGet(-reservedBytes);
      disk.delete(temporary);
    }
  }

  @Override
  public Blob moveIn(Path source, Consumer<Blob> onHashed) throws IOException {
    Path temporary = incoming.resolve("put-" + tempFileCounter.incrementAndGet());
    try {
      if (!space.admitsNewWork()) {
        throw StoreException.full(root.toString());
      }
      disk.rename(source, temporary);
    } catch (AtomicMoveNotSupportedException e) {
      return BlobStore.super.moveIn(source, onHashed);
    } catch (IOException | RuntimeException e) {
      disk.delete(source);
      throw e;
    }
    long reservedBytes = 0;
    Blob blob = null;
    try (Disk.DiskFile file = disk.open(temporary)) {
      reserve(file.size());
      reservedBytes = file.size();
      blob = new Blob(hash(temporary), reservedBytes);
      unsyncedFiles.put(blob.sha256(), temporary);
      onHashed.accept(blob);
      if (moveIntoPlace(file, temporary, blob.sha256(), reservedBytes)) {
        reservedBytes = 0;
      }
      return blob;
    } finally {
      if (blob != null) {
        unsyncedFiles.remove(blob.sha256(), temporary);
      }
      totalBytes.addAndGet(-reservedBytes);
      disk.delete(temporary);
    }
  }

  private static String hash(Path file) throws IOException {
    MessageDigest digest = Sha256.newDigest();
    ByteBuffer chunk = ByteBuffer.allocateDirect(CHUNK_BYTES);
    try (FileChannel in = FileChannel.open(file, StandardOpenOption.READ)) {
      while (in.read(chunk) >= 0) {
        digest.update(chunk.flip());
        chunk.clear();
      }
    }
    return HexFormat.of().formatHex(digest.digest());
  }

  @Override
  public FileChannel read(String sha256) throws IOException {
    // The lock excludes renames, so the blob is at either its temporary or its final path.
    synchronized (renameLock) {
      Path temporary = unsyncedFiles.get(sha256);
      if (temporary != null && Files.exists(temporary)) {
        return FileChannel.open(temporary, StandardOpenOption.READ);
      }
      return BlobStore.super.read(sha256);
    }
  }

  private Disk.DiskFile create(Path file) {
    try {
      return disk.create(file);
    } catch (IOException e) {
      throw StoreException.io("write", file, e);
    }
  }

  private void write(Disk.DiskFile file, byte[] chunk, int count, long position) {
    try {
      file.write(ByteBuffer.wrap(chunk, 0, count), position);
    } catch (IOException e) {
      throw StoreException.io("write", file.path(), e);
    }
  }

  private void reserve(long count) {
    long newTotal = totalBytes.addAndGet(count);
    if (newTotal <= bytesMax) {
      return;
    }
    totalBytes.addAndGet(-count);
    throw StoreException.refused(
        "the blob store is full: " + (newTotal - count) + " of " + bytesMax + " bytes are used",
        "remove finished jobs, or raise mosd.store.blobs.bytes-max");
  }

  /**
   * Syncs the file and renames it into place, unless the blob already exists. Returns true if the
   * blob was added.
   */
  private boolean moveIntoPlace(Disk.DiskFile file, Path temporary, String name, long size) {
    Path target = path(name);
    try {
      boolean syncBeforeLock = !index.containsKey(name);
      if (syncBeforeLock) {
        file.sync();
      }
      synchronized (renameLock) {
        boolean exists = index.containsKey(name);
        if (!exists) {
          if (!Files.isDirectory(target.getParent())) {
            Files.createDirectories(target.getParent());
            disk.syncDirectory(root);
          }
          // The blob may have been deleted since the check above.
          if (!syncBeforeLock) {
            file.sync();
          }
          disk.rename(temporary, target);
        }
        // Needed for existing blobs too: a file found after a crash may not be durable yet.
        disk.syncDirectory(target.getParent());
        index.put(name, new IndexEntry(size, generation.incrementAndGet()));
        return !exists;
      }
    } catch (IOException e) {
      throw StoreException.io("write", target, e);
    }
  }

  @Override
  public boolean has(String sha256) {
    return index.containsKey(sha256);
  }

  @Override
  public OptionalLong size(String sha256) {
    IndexEntry entry = index.get(sha256);
    return entry == null ? OptionalLong.empty() : OptionalLong.of(entry.size());
  }

  @Override
  public Path path(String sha256) {
    if (!sha256.matches("[0-9a-f]{64}")) {
      throw new IllegalArgumentException("invalid blob name: " + sha256);
    }
    return root.resolve(sha256.substring(0, 2)).resolve(sha256.substring(2));
  }

  @Override
  public InputStream open(String sha256) {
    try {
      if (has(sha256)) {
        return new VerifyingInputStream(Files.newInputStream(path(sha256)), sha256);
      }
    } catch (NoSuchFileException e) {
      throw StoreException.corrupt(path(sha256).toString(), "the blob file is missing", e);
    } catch (IOException e) {
      throw StoreException.io("read", path(sha256), e);
    }
    throw StoreException.refused("no blob " + sha256 + " in " + root, /* hint= */ null);
  }

  @Override
  public void verify(String sha256) {
    try (InputStream in = open(sha256)) {
      in.transferTo(OutputStream.nullOutputStream());
    } catch (IOException e) {
      throw StoreException.io("read", path(sha256), e);
    }
  }

  @Override
  public Blob baseImage(String sha256) {
    Blob knownBase = has(sha256) ? bases.get(sha256) : null;
    Blob base = knownBase == null ? BlobStore.super.baseImage(sha256) : knownBase;
    if (base != null) {
      bases.put(sha256, base);
    }
    return base;
  }

  @Override
  public boolean delete(String sha256) {
    return delete(sha256, Long.MAX_VALUE) > 0;
  }

  /**
   * Deletes the blob unless it was stored after the given generation. Returns the bytes freed (at
   * least 1), or 0 if nothing was deleted.
   */
  private long delete(String sha256, long maxGeneration) {
    synchronized (deletionLock) {
      synchronized (renameLock) {
        IndexEntry entry = index.get(sha256);
        if (entry == null || entry.generation() > maxGeneration) {
          return 0;
        }
        try {
          disk.delete(path(sha256));
        } catch (IOException e) {
          throw StoreException.io("delete", path(sha256), e);
        }
        index.remove(sha256);
        bases.remove(sha256);
        totalBytes.addAndGet(-entry.size());
        return Math.max(1, entry.size());
      }
    }
  }

  @Override
  public boolean hasSpace() {
    return space.admitsNewWork();
  }

  @Override
  public long generation() {
    return generation.get();
  }

  @Override
  public long sweep(Set<String> referenced, long maxGeneration) {
    long freedBytes = 0;
    Set<String> retained = withBaseImages(referenced);
    for (String name : List.copyOf(index.keySet())) {
      if (!retained.contains(name)) {
        freedBytes += delete(name, maxGeneration);
      }
    }
    return freedBytes;
  }

  @Override
  public void deleteOlder(Set<String> hashes, long maxGeneration) {
    hashes.forEach(sha256 -> delete(sha256, maxGeneration));
  }

  @Override
  public CheckpointSpace checkpointSpace() {
    return checkpointSpace;
  }

  @Override
  public List<Blob> list() {
    List<Blob> blobs = new ArrayList<>();
    index.forEach((name, entry) -> blobs.add(new Blob(name, entry.size())));
    blobs.sort(Comparator.comparing(Blob::sha256));
    return blobs;
  }

  @Override
  public long bytes() {
    return totalBytes.get();
  }

  @Override
  public double usedFraction() {
    double usedBytes = (double) totalBytes.get();
    double capacityBytes = Math.min((double) bytesMax, usedBytes + space.spareBytes());
    return usedBytes == 0 ? 0 : usedBytes / capacityBytes;
  }

  /** An action to run while deletion is suspended. */
  public interface Action {
    void run() throws IOException;
  }

  public void withoutDeletion(Action action) throws IOException {
    synchronized (deletionLock) {
      action.run();
    }
  }

  /** Copies all blobs into a directory that does not exist yet. */
  public void copyTo(Path target) throws IOException {
    Files.createDirectories(target);
    for (Blob blob : list()) {
      Path copy = target.resolve(root.relativize(path(blob.sha256())).toString());
      Files.createDirectories(copy.getParent());
      Files.copy(path(blob.sha256()), copy);
    }
  }

  /** Does nothing, because the store keeps no files open. */
  @Override
  public void close() {}

  /** Hashes the bytes as they are read, and verifies the hash at the end of the stream. */
  private final class VerifyingInputStream extends FilterInputStream {
    private final String name;
    private final MessageDigest digest = Sha256.newDigest();
    private boolean isHashChecked;

    VerifyingInputStream(InputStream in, String name) {
      super(in);
      this.name = name;
    }

    @Override
    public int read() throws IOException {
      byte[] buffer = new byte[1];
      return read(buffer, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(buffer[0]);
    }

    @Override
    public int read(byte[] target, int offset, int length) throws IOException {
      int count = in.read(target, offset, length);
      if (count > 0) {
        digest.update(target, offset, count);
      }
      if (count < 0 && !isHashChecked) {
        isHashChecked = true;
        if (!HexFormat.of().formatHex(digest.digest()).equals(name)) {
          throw StoreException.corrupt(
              path(name).toString(), "the content does not match the SHA-256 in the file name");
        }
      }
      return count;
    }

    @Override
    public long skip(long count) throws IOException {
      // Read the skipped bytes so that they are hashed too.
      return readNBytes((int) Math.min(count, CHUNK_BYTES)).length;
    }

    @Override
    public boolean markSupported() {
      return false;
    }
  }
}
