package dev.mosey.node.software.store;

import dev.mosey.node.files.linux.Flags;
import dev.mosey.node.files.linux.Libc;
import dev.mosey.node.files.linux.NativeBuffer;
import dev.mosey.node.store.disk.JsonFile;
import dev.mosey.policy.software.SnapshotRules;
import dev.mosey.policy.software.StorePolicy;
import dev.mosey.protocol.image.Trees;
import java.io.File;
import java.io.IOException;
import java.lang.ref.Reference;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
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
 *   ID/root/       the tree that tasks see
 *   ID/manifest    its files
 *   ID/summary     its {@link Snapshot}
 *   content/       see {@link ContentStore}
 *   tmp/           unfinished and deleted copies
 * </pre>
 */
public final class SnapshotStore {
  /** The store's name, with the version of its format. */
  public static final String DIRECTORY = "snapshots-1";

  static final String ROOT = "root";
  static final String MANIFEST = "manifest";
  private static final String SUMMARY = "summary";
  private static final long TOUCH_INTERVAL_MILLIS = 60_000;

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
  private volatile boolean isOpen;

  /** Finds the existing copies, and creates nothing yet. */
  public SnapshotStore(
      Path directory, long quotaBytes, long reserveBytes, Predicate<String> isPinned) {
    this.directory = directory;
    this.quotaBytes = quotaBytes;
    this.reserveBytes = reserveBytes;
    this.isPinned = isPinned;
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
      if (!entry.endsWith("content") && !copies.containsKey(entry.getFileName().toString())) {
        Trees.delete(entry);
      }
    }
    for (String name : List.of("content", "tmp")) {
      Files.setAttribute(Files.createDirectories(directory.resolve(name)), "unix:mode", 0700);
    }
    content.sweep(/* deletesUnused= */ false);
    isOpen = true;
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
              return Files.isDirectory(rootOf(id)) ? new Stored(stored.snapshot(), now) : null;
            });
    return used == null ? null : used.snapshot();
  }

  private long usedBytes() {
    long bytes = content.bytes();
    for (Stored stored : copies.values()) {
      bytes += stored.snapshot().directoryBytes();
    }
    return bytes;
  }

  private long spareBytes() {
    return directory.toFile().getUsableSpace() - reserveBytes;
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

  void publish(Snapshot snapshot, Path unfinished) throws IOException {
    summaryIn(unfinished).write(snapshot);
    Files.setAttribute(unfinished, "unix:mode", 0711);
    // One call is far cheaper than an fsync for each file.
    NativeBuffer name = new NativeBuffer(8192);
    long descriptor = Libc.OPEN.call(name.putName(RawPaths.of(unfinished)), Flags.O_RDONLY);
    try {
      Libc.SYNCFS.call(descriptor);
    } finally {
      Libc.CLOSE.tryCall(descriptor);
      Reference.reachabilityFence(name);
    }
    Trees.delete(directory.resolve(snapshot.id()));
    Files.move(unfinished, directory.resolve(snapshot.id()), StandardCopyOption.ATOMIC_MOVE);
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
        .map(
            stored ->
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
      Stored stored = copies.get(copy.snapshot());
      // A task may have started since the copy was chosen.
      if (stored != null
          && stored.usedMillis() == copy.usedMillis()
          && copies.remove(copy.snapshot(), stored)
          && Files.exists(directory.resolve(copy.snapshot()))) {
        Trees.delete(trash);
        Files.move(directory.resolve(copy.snapshot()), trash, StandardCopyOption.ATOMIC_MOVE);
      }
    }
    Trees.delete(trash);
    content.sweep(/* deletesUnused= */ true);
  }
}
