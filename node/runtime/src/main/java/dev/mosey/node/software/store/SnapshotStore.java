package dev.mosey.node.software.store;

import dev.mosey.node.files.wire.FileSystemSync;
import dev.mosey.node.files.wire.RawPaths;
import dev.mosey.node.store.disk.JsonFile;
import dev.mosey.policy.software.SnapshotRules;
import dev.mosey.policy.software.StorePolicy;
import dev.mosey.protocol.image.Trees;
import java.io.File;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Holds a node's copies of snapshots within its quota. A copy appears and disappears by a rename,
 * so a crash leaves only temporary files and unused content, from which the next transfer resumes.
 * Thread-safe.
 *
 * <pre>
 *   ID/root        the tree that tasks see
 *   ID/manifest    its files
 *   ID/summary     its {@link Snapshot}
 *   ID/hosts       see {@link HostParts#updateHosts}
 *   CACHEDIR.TAG   tells backup tools to skip the store
 *   content/       see {@link ContentStore}
 *   salt           see {@link #salt}
 *   tmp/           unfinished and deleted copies
 * </pre>
 */
public final class SnapshotStore {
  /** The store's name, with the version of its format. */
  public static final String DIRECTORY = "snapshots-1";

  static final String ROOT = "root";
  static final String MANIFEST = "manifest";
  private static final String SUMMARY = "summary";
  private static final String SALT = "salt";
  private static final String CACHE_TAG = "CACHEDIR.TAG";
  private static final String CACHE_SIGNATURE = "Signature: 8a477f597d28d172789f06886806bc55\n";
  private static final long TOUCH_INTERVAL_MILLIS = 60_000;

  /** Covers the time between the preparation of a task and the pin of its snapshot. */
  private static final long OPEN_AFTER_USE_MILLIS = 60_000;

  /** The quota or the disk's reserve would be exceeded. */
  public static final class FullException extends IOException {
    private static final long serialVersionUID = 1;

    FullException(Snapshot snapshot, String shortage) {
      super(
          "the software of %s does not fit: %s; its largest directories are %s"
              .formatted(snapshot.home(), shortage, snapshot.largest()));
    }
  }

  private record Stored(Snapshot snapshot, long usedMillis) {}

  private final Path directory;
  private final long quotaBytes;
  private final long reserveBytes;
  private final Predicate<String> isPinned;
  private final ContentStore content;
  private final Map<String, Stored> copies = new ConcurrentHashMap<>();
  private final DiskQuota diskQuota = new DiskQuota();
  private final boolean existed;
  private volatile boolean isOpen;

  /** Finds the existing copies, and creates nothing yet. */
  public SnapshotStore(
      Path directory, long quotaBytes, long reserveBytes, Predicate<String> isPinned) {
    this.directory = directory;
    this.quotaBytes = quotaBytes;
    this.reserveBytes = reserveBytes;
    this.isPinned = isPinned;
    existed = Files.exists(directory);
    content = new ContentStore(directory.resolve("content"));
    for (File copy :
        Objects.requireNonNullElse(
            directory.toFile().listFiles((_, name) -> SnapshotRules.isId(name)), new File[0])) {
      summaryIn(copy.toPath())
          .read()
          .ifPresent(
              snapshot -> copies.put(copy.getName(), new Stored(snapshot, copy.lastModified())));
    }
  }

  private static JsonFile<Snapshot> summaryIn(Path copy) {
    return new JsonFile<>(copy.resolve(SUMMARY), Snapshot.class);
  }

  static List<Path> list(Path parent) throws IOException {
    try (Stream<Path> entries = Files.list(parent)) {
      return entries.toList();
    }
  }

  /** Creates the store, or cleans it after a restart, and returns its path. */
  public Path open() throws IOException {
    if (!isOpen || Files.notExists(directory)) {
      initialize();
    }
    return directory;
  }

  private synchronized void initialize() throws IOException {
    if (isOpen && Files.exists(directory)) {
      return;
    }
    Files.setAttribute(Files.createDirectories(directory), "unix:mode", 0711);
    for (Path entry : list(directory)) {
      if (!entry.endsWith("content")
          && !entry.endsWith(SALT)
          && !entry.endsWith(CACHE_TAG)
          && !copies.containsKey(entry.getFileName().toString())) {
        Trees.delete(entry);
      }
    }
    for (String name : List.of("content", "tmp")) {
      Files.setAttribute(Files.createDirectories(directory.resolve(name)), "unix:mode", 0700);
    }
    try {
      if (directory.resolve(CACHE_TAG).toFile().length() == 0) {
        Files.writeString(directory.resolve(CACHE_TAG), CACHE_SIGNATURE);
      }
    } catch (IOException fullDisk) {
      // The store must open so that it can be cleared.
    }
    content.sweep(/* deletesUnused= */ false);
    isOpen = true;
  }

  /** True if this node has ever dealt with a snapshot. Does not block. */
  public boolean exists() {
    return existed || isOpen;
  }

  Path temporaryDirectory() throws IOException {
    return open().resolve("tmp");
  }

  ContentStore content() {
    return content;
  }

  Path manifestOf(String id) {
    return directory.resolve(id).resolve(MANIFEST);
  }

  public Path rootOf(String id) {
    return directory.resolve(id).resolve(ROOT);
  }

  /** Returns null unless the copy is complete. Does not block. */
  public @Nullable Snapshot find(String id) {
    Stored stored = copies.get(id);
    return stored == null ? null : stored.snapshot();
  }

  /** Returns the complete copies, most recently used last. Does not block. */
  public List<Snapshot> snapshots() {
    return copies.values().stream()
        .sorted(Comparator.comparingLong(Stored::usedMillis))
        .map(Stored::snapshot)
        .toList();
  }

  /** Like {@link #find}, but records the use, and notices if someone has removed the copy. */
  public @Nullable Snapshot use(String id) {
    long now = System.currentTimeMillis();
    Stored used =
        copies.computeIfPresent(
            id,
            (_, stored) -> {
              if (now / TOUCH_INTERVAL_MILLIS != stored.usedMillis() / TOUCH_INTERVAL_MILLIS) {
                directory.resolve(id).toFile().setLastModified(now);
              }
              return Files.isDirectory(rootOf(id)) && trySetMode(id, 0711)
                  ? new Stored(stored.snapshot(), now)
                  : null;
            });
    return used == null ? null : used.snapshot();
  }

  private boolean trySetMode(String id, int mode) {
    Path copy = directory.resolve(id);
    try {
      if (((int) Files.getAttribute(copy, "unix:mode") & 0777) != mode) {
        Files.setAttribute(copy, "unix:mode", mode);
      }
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  /**
   * Keeps users out of the copies that no job needs, until their next {@link #use}. The home of
   * such a copy may be gone, and unable to withdraw a file.
   */
  public void closeUnused(long nowMillis) throws IOException {
    for (Path copy : Files.exists(directory) ? list(directory) : List.<Path>of()) {
      String name = copy.getFileName().toString();
      if (SnapshotRules.isId(name)) {
        copies.compute(
            name,
            (id, stored) -> {
              if (stored == null
                  || (!isPinned.test(id)
                      && nowMillis - stored.usedMillis() > OPEN_AFTER_USE_MILLIS)) {
                trySetMode(id, 0700);
              }
              return stored;
            });
      }
    }
  }

  /** Deletes {@link RawPaths} from all copies of a home, even pinned ones. True if any had one. */
  public synchronized boolean withdraw(String home, Set<String> paths) throws IOException {
    boolean hasChanged = false;
    Path manifest = temporaryDirectory().resolve("remaining");
    for (Snapshot snapshot : snapshots()) {
      String id = snapshot.id();
      Snapshot pruned =
          snapshot.home().equals(home) && Files.isDirectory(rootOf(id))
              ? CopyPruner.prune(this, snapshot, paths, manifest)
              : null;
      if (pruned != null) {
        Files.writeString(directory.resolve(SALT), UUID.randomUUID().toString());
        summaryIn(directory.resolve(id)).write(pruned);
        FileSystemSync.run(directory);
        Files.move(manifest, manifestOf(id), StandardCopyOption.ATOMIC_MOVE);
        copies.computeIfPresent(id, (_, stored) -> new Stored(pruned, stored.usedMillis()));
        hasChanged = true;
      }
    }
    Files.deleteIfExists(manifest);
    if (hasChanged) {
      deleteUnusedContent();
    }
    return hasChanged;
  }

  /**
   * Returns a text that changes with each withdrawal. Without it, a system whose directory is
   * public again would get the id of the copy that has lost the directory.
   */
  String salt() throws IOException {
    Path file = directory.resolve(SALT);
    return Files.exists(file) ? Files.readString(file) : "";
  }

  private long usedBytes() {
    long bytes = content.bytes();
    for (Stored stored : copies.values()) {
      bytes += stored.snapshot().directoryBytes();
    }
    return bytes;
  }

  private long spareBytes() {
    return Math.min(directory.toFile().getUsableSpace(), diskQuota.remainingBytes(directory))
        - reserveBytes;
  }

  /** Fails if the snapshot would not fit even into an empty store. */
  public void checkSize(Snapshot snapshot) throws IOException {
    open();
    String shortage =
        StorePolicy.shortage(
            snapshot.bytes() + snapshot.directoryBytes(), quotaBytes, spareBytes() + usedBytes());
    if (shortage != null) {
      throw new FullException(snapshot, shortage);
    }
  }

  /** Evicts copies until these further bytes of a snapshot fit. */
  void makeRoom(Snapshot snapshot, long bytes) throws IOException {
    Supplier<@Nullable String> shortage =
        () ->
            StorePolicy.shortage(
                bytes, quotaBytes - usedBytes() - snapshot.directoryBytes(), spareBytes());
    if (shortage.get() == null) {
      return;
    }
    delete(List.of());
    for (StorePolicy.Copy copy : StorePolicy.evictable(describe())) {
      if (shortage.get() != null) {
        delete(List.of(copy));
      }
    }
    String reason = shortage.get();
    if (reason != null) {
      throw new FullException(snapshot, reason);
    }
  }

  /**
   * Moves an unused copy of the same machine out of the store, if there is one, so that it can be
   * updated.
   */
  synchronized boolean takeOlder(Snapshot snapshot, Path target) throws IOException {
    for (StorePolicy.Copy copy : StorePolicy.evictable(describe()).reversed()) {
      Snapshot older = find(copy.snapshot());
      if (older != null
          && older.home().equals(snapshot.home())
          && older.roots().equals(snapshot.roots())
          && older.excluded().equals(snapshot.excluded())
          && moveOut(copy, target)) {
        return true;
      }
    }
    return false;
  }

  private boolean moveOut(StorePolicy.Copy copy, Path target) throws IOException {
    Stored stored = copies.get(copy.snapshot());
    // A task may have started since the copy was chosen.
    if (stored == null
        || stored.usedMillis() != copy.usedMillis()
        || !copies.remove(copy.snapshot(), stored)
        || Files.notExists(rootOf(copy.snapshot()))) {
      return false;
    }
    Trees.delete(target);
    Files.move(directory.resolve(copy.snapshot()), target, StandardCopyOption.ATOMIC_MOVE);
    syncEntries();
    return true;
  }

  private void syncEntries() throws IOException {
    try (FileChannel parent = FileChannel.open(directory)) {
      parent.force(/* metaData= */ true);
    }
  }

  /** Forgets a copy if its home has since stored other files under the same id. Does not block. */
  public void forgetIfReplaced(Snapshot announced) {
    copies.computeIfPresent(
        announced.id(),
        (_, stored) ->
            stored.snapshot().capturedId().equals(announced.capturedId()) ? stored : null);
  }

  void publish(Snapshot snapshot, Path unfinished) throws IOException {
    summaryIn(unfinished).write(snapshot);
    Files.setAttribute(unfinished, "unix:mode", 0711);
    FileSystemSync.run(directory);
    Files.deleteIfExists(directory.resolve(snapshot.id()).resolve(SUMMARY));
    Trees.delete(directory.resolve(snapshot.id()));
    Files.move(unfinished, directory.resolve(snapshot.id()), StandardCopyOption.ATOMIC_MOVE);
    syncEntries(); // The machine that has handed a snapshot over may be off after a power cut.
    copies.put(snapshot.id(), new Stored(snapshot, System.currentTimeMillis()));
  }

  /** Deletes the copies that have been unused for too long. */
  public void expire() throws IOException {
    List<StorePolicy.Copy> expired = StorePolicy.expired(describe(), System.currentTimeMillis());
    if (!expired.isEmpty()) {
      delete(expired);
    }
  }

  /** Deletes everything that no unfinished job needs. */
  public void clear() throws IOException {
    if (Files.exists(directory)) {
      delete(StorePolicy.evictable(describe()));
    }
  }

  /** Deletes the remains of failed copies. */
  public void deleteUnusedContent() throws IOException {
    delete(List.of());
  }

  private List<StorePolicy.Copy> describe() {
    return copies.values().stream()
        .map(stored ->
            new StorePolicy.Copy(
                stored.snapshot().id(),
                stored.snapshot().home(),
                stored.usedMillis(),
                isPinned.test(stored.snapshot().id())))
        .toList();
  }

  private synchronized void delete(List<StorePolicy.Copy> unused) throws IOException {
    Path trash = temporaryDirectory().resolve("deleted");
    for (StorePolicy.Copy copy : unused) {
      moveOut(copy, trash);
    }
    Trees.delete(trash);
    content.sweep(/* deletesUnused= */ true);
  }
}
