package dev.mosey.node.software.store;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.files.wire.RawPaths;
import dev.mosey.node.software.store.Manifest.Item;
import dev.mosey.node.user.Launcher;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.software.HostsFile;
import dev.mosey.policy.software.SnapshotRules;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adds this machine's GPU driver to a copy, and mount points for the other files that stay its own.
 */
public final class HostParts {
  private static final Logger LOG = LoggerFactory.getLogger(HostParts.class);
  static final String CACHE = "/etc/ld.so.cache";

  /** The first of these that has the C library is searched even without the loader's cache. */
  private static final List<String> LIBRARY_DIRECTORIES =
      List.of("/usr/lib/x86_64-linux-gnu", "/usr/lib/aarch64-linux-gnu", "/usr/lib64", "/usr/lib");

  private static final Duration LDCONFIG_TIMEOUT = Duration.ofHours(1);

  private static final Pattern CACHE_LINE =
      Pattern.compile("\t(\\S+) \\(libc6,(?:x86-64|AArch64).*\\) => (/.*)");

  private final SnapshotStore store;
  private final Path system;
  private final List<String> ownDirectories;
  private final Map<Path, Long> cacheTimeByRoot = new ConcurrentHashMap<>();
  private final Map<Path, List<Long>> hostsTimesByRoot = new HashMap<>();

  /** Creates the parts of a host whose tasks need these directories of Mosey. */
  public HostParts(SnapshotStore store, Path system, List<String> ownDirectories) {
    this.store = store;
    this.system = system;
    this.ownDirectories = ownDirectories;
  }

  /** Returns the paths that a snapshot would cover, but that all tasks take from the host. */
  public List<String> keptPaths(Snapshot snapshot) {
    return Stream.of(SnapshotRules.HOST_FILES, snapshot.excluded(), ownDirectories)
        .flatMap(List::stream)
        .filter(path -> ExportRules.isWithinAny(path, snapshot.roots()))
        .distinct()
        .toList();
  }

  void addTo(Snapshot snapshot, Path root) throws IOException {
    TreeWriter tree = new TreeWriter(store, snapshot, root, _ -> {});
    String installation = FileNames.of(Objects.requireNonNullElse(snapshot.installation(), ""));
    for (String path : keptPaths(snapshot).stream().map(FileNames::of).toList()) {
      try {
        if (path.equals(installation) || Files.isDirectory(RawPaths.below(system, path))) {
          tree.addDirectory(path);
        } else if (Files.exists(RawPaths.below(system, path))) {
          Files.createFile(tree.place(path));
        }
      } catch (FileAlreadyExistsException link) {
        // mosd-view follows the link inside the snapshot.
      }
    }
    copyDriver(snapshot, root);
  }

  /**
   * Writes {@code ID/hosts} for {@code mosd-view} if the home knows more names than this machine.
   */
  public void updateHosts(Snapshot snapshot) throws IOException {
    Path root = store.rootOf(snapshot.id());
    Path own = RawPaths.below(system, HostsFile.PATH);
    Path homes = RawPaths.below(root, HostsFile.PATH);
    Path merged = root.resolveSibling("hosts");
    synchronized (hostsTimesByRoot) {
      if (modifiedTimes(own, homes, merged).equals(hostsTimesByRoot.get(root))) {
        return;
      }
      String ownText = readIfPublic(own);
      boolean isInCopy = Files.exists(homes) && homes.toRealPath().startsWith(root.toRealPath());
      String text = HostsFile.merge(ownText, isInCopy ? readIfPublic(homes) : "");
      if (text.equals(ownText)) {
        Files.deleteIfExists(merged);
      } else {
        Path next =
            Files.writeString(root.resolveSibling("hosts.new"), text, StandardCharsets.ISO_8859_1);
        Files.move(
            Files.setAttribute(next, "unix:mode", 0444), merged, StandardCopyOption.ATOMIC_MOVE);
      }
      hostsTimesByRoot.put(root, modifiedTimes(own, homes, merged));
    }
  }

  private static List<Long> modifiedTimes(Path... files) {
    return Stream.of(files).map(file -> file.toFile().lastModified()).toList();
  }

  private static String readIfPublic(Path file) throws IOException {
    return Files.isRegularFile(file) && PublicAccess.isReadable(file)
        ? Files.readString(file, StandardCharsets.ISO_8859_1)
        : "";
  }

  /** Follows an upgrade of the driver, which always rewrites the loader's cache. */
  public void updateDriver(Snapshot snapshot) throws IOException {
    Path root = store.rootOf(snapshot.id());
    Long cacheTime = RawPaths.below(system, CACHE).toFile().lastModified();
    if (!cacheTime.equals(cacheTimeByRoot.get(root))) {
      copyDriver(snapshot, root);
      cacheTimeByRoot.put(root, cacheTime);
    }
  }

  private synchronized void copyDriver(Snapshot snapshot, Path root) throws IOException {
    TreeWriter tree = new TreeWriter(store, snapshot, root, _ -> {});
    boolean hasChanged = false;
    Path originalCache = root.resolveSibling("ld.so.cache");
    for (Map.Entry<String, Path> file : driverFiles(root).entrySet()) {
      Item item =
          Files.isRegularFile(file.getValue())
              ? SystemScan.describe(file.getValue().toRealPath(), "/driver")
              : null;
      if (item == null) {
        continue;
      }
      hasChanged |= Files.notExists(originalCache);
      Path target = tree.place(file.getKey());
      Item present = SystemScan.describe(target, item.path());
      if (present == null
          || present.size() != item.size()
          || present.modifiedNanos() != item.modifiedNanos()) {
        store.open();
        Files.deleteIfExists(tree.place(item.path()));
        try (InputStream in = Files.newInputStream(file.getValue())) {
          tree.addFile(item, in);
        }
        Files.move(tree.place(item.path()), target, StandardCopyOption.ATOMIC_MOVE);
        hasChanged = true;
      }
    }
    if (hasChanged && Files.isRegularFile(tree.place(CACHE), NOFOLLOW_LINKS)) {
      // Other nodes still fetch the original. Triton and ctypes find the driver only in the cache.
      ContentStore.tryLink(originalCache, tree.place(CACHE));
      rebuildCache(tree, root, originalCache);
    }
  }

  /**
   * Lists the directories of the original cache. The copy's own configuration would not do: without
   * root, ldconfig rejects Fedora's relative includes, and its built-in directories are this
   * machine's.
   */
  private static void rebuildCache(TreeWriter tree, Path root, Path originalCache)
      throws IOException {
    List<String> directories =
        Stream.concat(
                LoaderCache.directories(ldconfig("-p", "-C", originalCache.toString())).stream(),
                Stream.of(libraryDirectory(root)))
            .distinct()
            .toList();
    Path configuration =
        Files.write(tree.place("/ld.so.conf"), directories, StandardCharsets.ISO_8859_1);
    ldconfig("-X", "-i", "-r", root.toString(), "-f", "/ld.so.conf");
    Files.delete(configuration);
  }

  /** Maps paths in the copy to this machine's files, which need not exist. */
  private Map<String, Path> driverFiles(Path root) {
    Map<String, Path> files = new TreeMap<>();
    SnapshotRules.DRIVER_FILES.forEach(path -> files.put(path, RawPaths.below(system, path)));
    String libraries = libraryDirectory(root);
    CACHE_LINE
        .matcher(ldconfig("-p", "-C", RawPaths.below(system, CACHE).toString()))
        .results()
        .filter(line ->
            SnapshotRules.isDriverLibrary(line.group(1)) && !line.group(2).contains("/stubs/"))
        .forEach(line ->
            files.putIfAbsent(
                libraries + "/" + line.group(1), RawPaths.below(system, line.group(2))));
    return files;
  }

  private static String libraryDirectory(Path root) {
    return LIBRARY_DIRECTORIES.stream()
        .filter(path ->
            Files.isDirectory(RawPaths.below(root, path), NOFOLLOW_LINKS)
                && Files.exists(RawPaths.below(root, path + "/libc.so.6")))
        .findFirst()
        .orElse("/usr/lib");
  }

  private static String ldconfig(String... arguments) {
    List<String> command =
        Stream.concat(Stream.of("/sbin/ldconfig"), Stream.of(arguments)).toList();
    try {
      Launcher.Result result = Launcher.inheriting(command).mergingErrors().run(LDCONFIG_TIMEOUT);
      String output = new String(result.output(), StandardCharsets.ISO_8859_1);
      if (result.exitCode() != 0) {
        throw new IOException(output.lines().reduce((_, last) -> last).orElse("no output"));
      }
      return output;
    } catch (IOException e) {
      LOG.warn("event=ldconfig-failed reason=\"{}\"", e.getMessage());
      return "";
    }
  }
}
