package dev.mosey.node.software.store;

import dev.mosey.linux.MountTable;
import dev.mosey.node.files.wire.RawPaths;
import dev.mosey.policy.files.ExportRules;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * This machine's installed software, which is scanned only on request and after a change.
 * Thread-safe.
 */
public final class LocalSystem implements AutoCloseable {
  private static final List<String> KERNEL_PATHS =
      List.of(
          "/lib/firmware", "/lib/modules", "/usr/lib/firmware", "/usr/lib/modules", "/usr/lib/wsl");
  private static final List<String> PACKAGED_PROGRAMS =
      List.of("/bin", "/sbin", "/usr/bin", "/usr/sbin");
  private static final List<String> PACKAGE_LOCKS =
      List.of("var/lib/dpkg/lock-frontend", "var/lib/dpkg/lock", "var/lib/rpm/.rpm.lock");

  private final Path root;
  private final String name;
  private final List<String> paths;
  private final List<String> exclusions;
  private final @Nullable String installation;
  private final SnapshotStore store;
  private @Nullable Scan last;

  /** The results of {@link #restrictedPrograms} since the last scan, by directory. */
  private final Map<Path, List<Path>> restrictedByDirectory = new ConcurrentHashMap<>();

  private record Scan(
      Snapshot snapshot, Path listing, ChangeWatch watch, List<String> deniedPaths) {}

  public LocalSystem(
      Path root,
      String name,
      List<String> paths,
      List<String> exclusions,
      @Nullable String installation,
      SnapshotStore store) {
    this.root = root;
    this.name = name;
    this.paths = paths;
    this.exclusions = Stream.concat(exclusions.stream(), Stream.ofNullable(installation)).toList();
    this.installation = installation;
    this.store = store;
  }

  Path root() {
    return root;
  }

  /** Returns the result of the last scan, or null if something may have changed since. */
  public synchronized @Nullable Snapshot ifUnchanged() {
    Scan scan = last;
    return scan != null && scan.watch().isCurrent() ? scan.snapshot() : null;
  }

  /** Describes the software as it is now. */
  public synchronized Snapshot current() throws IOException {
    Snapshot known = ifUnchanged();
    return known != null ? known : scan().snapshot();
  }

  /**
   * Links a listing to a new file: that of the given snapshot if it still exists, or else a new
   * one.
   */
  synchronized Snapshot list(@Nullable String preferredId, Path file) throws IOException {
    Scan scan = last;
    if (scan == null
        || !scan.snapshot().id().equals(preferredId)
        || Files.notExists(scan.listing())) {
      scan = scan();
    }
    Files.createLink(file, scan.listing());
    return scan.snapshot();
  }

  private Scan scan() throws IOException {
    close();
    Path listing = store.temporaryDirectory().resolve("listing");
    Files.deleteIfExists(listing);
    ChangeWatch watch = new ChangeWatch(restrictedByDirectory::clear);
    Scan scan;
    try (Manifest.Writer writer = new Manifest.Writer(listing)) {
      List<String> excluded =
          Stream.of(KERNEL_PATHS, exclusions, resolvedExclusions(), networkMounts())
              .flatMap(List::stream)
              .toList();
      SystemScan scanner = new SystemScan(root, watch, writer);
      Snapshot snapshot = scanner.run(name, paths, excluded, store.salt(), installation);
      scan = new Scan(snapshot, listing, watch, scanner.deniedPaths());
    } catch (IOException | RuntimeException e) {
      watch.close();
      throw e;
    }
    last = scan;
    restrictedByDirectory.clear();
    return scan;
  }

  /** The scan follows no links, so it meets {@code /bin/tool} as {@code /usr/bin/tool}. */
  private List<String> resolvedExclusions() {
    List<String> realPaths = new ArrayList<>();
    for (String path : exclusions) {
      try {
        realPaths.add("/" + root.relativize(root.resolve(path.substring(1)).toRealPath()));
      } catch (IOException missingOrPrivate) {
        // The scan cannot reach it either.
      }
    }
    return realPaths;
  }

  private static List<String> networkMounts() throws IOException {
    return MountTable.read().entries().stream()
        .filter(mount -> mount.kind().mayStall())
        .map(MountTable.Entry::path)
        .filter(path -> !ExportRules.isSystemDirectory(path))
        .toList();
  }

  /** Scans now, and returns the topmost {@link RawPaths} that some user may not read. */
  public synchronized List<String> deniedPaths() throws IOException {
    return scan().deniedPaths();
  }

  /** True if one of the {@link #deniedPaths} has since been opened to all users. */
  public boolean isPublicAgain(String path) {
    try {
      Path file = RawPaths.below(root, path).toRealPath();
      return PublicAccess.isReadable(file) && PublicAccess.isReachable(root, file);
    } catch (IOException missingOrPrivate) {
      return false;
    }
  }

  /**
   * Returns the files in a directory of {@code PATH} that a snapshot covers, but that jobs cannot
   * run in it. Distributions' own restricted programs would make every submission warn.
   */
  public List<Path> restrictedPrograms(Path directory, Snapshot snapshot, boolean ownsCopy)
      throws IOException {
    if (!isCovered(directory, snapshot) || !Files.isDirectory(directory)) {
      return List.of();
    }
    Path real = directory.toRealPath();
    List<Path> programs = restrictedByDirectory.get(real);
    if (programs == null) {
      programs = new ArrayList<>();
      if (isCovered(real, snapshot) && !PACKAGED_PROGRAMS.contains(real.toString())) {
        for (Path file : SnapshotStore.list(real)) {
          if (Files.isRegularFile(file)
              && isCovered(file.toRealPath(), snapshot)
              && !(PublicAccess.isWorldReadable(real)
                  && PublicAccess.isRunnableInCopy(file, ownsCopy))) {
            programs.add(file);
          }
        }
      }
      restrictedByDirectory.put(real, programs);
    }
    return programs;
  }

  private static boolean isCovered(Path path, Snapshot snapshot) {
    return ExportRules.isWithinAny(path.toString(), snapshot.roots())
        && !ExportRules.isWithinAny(path.toString(), snapshot.excluded());
  }

  /** True while dpkg, rpm or pacman may be halfway through a change. */
  public boolean isInstalling() throws IOException {
    String locks = Files.readString(Path.of("/proc/locks"));
    for (String lock : PACKAGE_LOCKS) {
      Path file = root.resolve(lock);
      // The device is not compared, because stat reports another one on Btrfs and overlays.
      if (Files.exists(file)
          && Pattern.compile("POSIX .* WRITE .*:" + Files.getAttribute(file, "unix:ino") + " 0 EOF")
              .matcher(locks)
              .find()) {
        return true;
      }
    }
    return Files.exists(root.resolve("var/lib/pacman/db.lck"));
  }

  @Override
  public synchronized void close() {
    Scan scan = last;
    if (scan != null) {
      scan.watch().close();
    }
    last = null;
  }
}
