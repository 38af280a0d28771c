package dev.mosey.node.software.store;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import dev.mosey.linux.Flags;
import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.files.wire.RawPaths;
import dev.mosey.node.software.store.Manifest.Item;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.software.HostsFile;
import dev.mosey.policy.software.SnapshotRules;
import dev.mosey.policy.software.StorePolicy;
import dev.mosey.protocol.id.Sha256;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Lists a machine's world-readable software once, without reading the files. */
final class SystemScan {
  private static final int ID_BYTES = 8;

  private final Path root;
  private final Set<String> excluded = new HashSet<>(SnapshotRules.HOST_FILES);
  private final ChangeWatch watch;
  private final Manifest.Writer listing;
  private final MessageDigest digest = Sha256.newDigest();
  private final Map<String, Long> bytesByGroup = new HashMap<>();
  private final List<String> deniedPaths = new ArrayList<>();
  private long files;
  private long directories;

  SystemScan(Path root, ChangeWatch watch, Manifest.Writer listing) {
    this.root = root;
    this.watch = watch;
    this.listing = listing;
  }

  /** Returns the topmost paths that the scan has omitted because some user may not read them. */
  List<String> deniedPaths() {
    return deniedPaths;
  }

  /** Lists the software. The salt becomes a part of the id. */
  Snapshot run(
      String home,
      List<String> paths,
      List<String> exclusions,
      String salt,
      @Nullable String installation)
      throws IOException {
    // Tasks see the host's file, with the names that only this one has.
    excluded.remove(HostsFile.PATH);
    exclusions.forEach(path -> excluded.add(FileNames.of(path)));
    List<String> roots = new ArrayList<>();
    for (String path :
        Stream.concat(SnapshotRules.TOP_LEVEL.stream(), paths.stream())
            .distinct()
            .sorted(Manifest::compare)
            .toList()) {
      String raw = FileNames.of(path);
      Path file = RawPaths.below(root, raw);
      if (!Files.isDirectory(file)
          || ExportRules.isWithinAny(path, roots)
          || ExportRules.isWithinAny(path, exclusions)) {
        continue;
      }
      // Few hosts have this link, and an unequal top level slows each start.
      if (path.equals("/lib32") && list(file).isEmpty()) {
        continue;
      }
      Path start = SnapshotRules.TOP_LEVEL.contains(path) ? file : file.toRealPath();
      if (!PublicAccess.isReachable(root, start)) {
        deniedPaths.add(raw);
        continue;
      }
      Item item = visit(start, raw, /* isRoot= */ true);
      if (item != null && item.type() == Manifest.Type.DIRECTORY) {
        roots.add(path);
      }
    }
    List<String> holes =
        exclusions.stream()
            .filter(path -> ExportRules.isWithinAny(path, roots))
            .distinct()
            .toList();
    digest.update((home + holes + salt).getBytes(UTF_8));
    String id = HexFormat.of().formatHex(digest.digest(), 0, ID_BYTES);
    return new Snapshot(
        id,
        home,
        System.getProperty("os.arch"),
        roots,
        holes,
        files,
        directories,
        bytesByGroup.values().stream().mapToLong(Long::longValue).sum(),
        FileNames.displayName(StorePolicy.nameLargest(bytesByGroup)),
        id,
        holes.stream().filter(path -> path.equals(installation)).findFirst().orElse(null));
  }

  private @Nullable Item describeIfIncluded(Path file, String path) throws IOException {
    return excluded.contains(path)
            || SnapshotRules.belongsToDriver(path)
            || (path.equals(HostsFile.PATH) && !Files.isRegularFile(file, NOFOLLOW_LINKS))
        ? null
        : describe(file, path);
  }

  /** Returns what an item contributes to the id, which is nothing for null. */
  private static byte[] identityOf(@Nullable Item item) {
    if (item == null) {
      return new byte[0];
    }
    long version = SnapshotRules.changesWhenRead(item.path(), item.size()) ? 0 : item.version();
    return (item.path() + '\0' + version + '\0' + item.content() + '\0')
        .getBytes(StandardCharsets.ISO_8859_1);
  }

  /** True if a directory's own entries still have this hash. */
  private boolean isUnchanged(Path directory, String path, byte[] hash) {
    MessageDigest entries = Sha256.newDigest();
    try {
      for (Path child : list(directory)) {
        entries.update(
            identityOf(describeIfIncluded(child, path + "/" + RawPaths.of(child.getFileName()))));
      }
      return Arrays.equals(entries.digest(), hash);
    } catch (IOException e) {
      return false; // A full scan reports the error.
    }
  }

  private @Nullable Item visit(Path file, String path, boolean isRoot) throws IOException {
    Item item = describeIfIncluded(file, path);
    if (item == null) {
      if (PublicAccess.isDenied(file)) {
        deniedPaths.add(path);
      }
      return null;
    }
    listing.add(item);
    digest.update(identityOf(item));
    if (item.type() == Manifest.Type.FILE) {
      files++;
      bytesByGroup.merge(StorePolicy.groupOf(path), ContentStore.onDisk(item.size()), Long::sum);
    } else if (item.type() == Manifest.Type.DIRECTORY) {
      directories++;
      int watchId = watch.add(file, path, isRoot);
      MessageDigest entries = Sha256.newDigest();
      for (Path child : list(file)) {
        entries.update(
            identityOf(
                visit(child, path + "/" + RawPaths.of(child.getFileName()), /* isRoot= */ false)));
      }
      byte[] hash = entries.digest();
      watch.setCheck(watchId, () -> isUnchanged(file, path, hash));
    }
    return item;
  }

  private static List<Path> list(Path directory) throws IOException {
    try (Stream<Path> children = Files.list(directory)) {
      return children.sorted().toList();
    } catch (NoSuchFileException | NotDirectoryException | AccessDeniedException removedOrPrivate) {
      return List.of();
    }
  }

  /** Returns null for a file that is missing, private or special. */
  static @Nullable Item describe(Path file, String path) throws IOException {
    try {
      Map<String, Object> status =
          Files.readAttributes(file, "unix:mode,size,ctime,lastModifiedTime", NOFOLLOW_LINKS);
      int mode = (int) Objects.requireNonNull(status.get("mode"));
      long size = (long) Objects.requireNonNull(status.get("size"));
      long modified = nanos(status, "lastModifiedTime");
      int format = mode & Flags.S_IFMT;
      int access = PublicAccess.of(file, mode);
      if (!SnapshotRules.isPublic(access, format == Flags.S_IFDIR)) {
        return null;
      }
      return switch (format) {
        case Flags.S_IFDIR -> new Item(Manifest.Type.DIRECTORY, path, 0, modified, 0, 0, "");
        case Flags.S_IFLNK ->
            new Item(
                Manifest.Type.LINK, path, 0, 0, 0, 0, RawPaths.of(Files.readSymbolicLink(file)));
        case Flags.S_IFREG ->
            new Item(
                Manifest.Type.FILE,
                path,
                SnapshotRules.modeOfCopy((access & PublicAccess.EXECUTE) == 0 ? mode & ~011 : mode),
                modified,
                size,
                31 * (31 * nanos(status, "ctime") + modified) + size,
                "");
        default -> null;
      };
    } catch (NoSuchFileException | AccessDeniedException removedOrPrivate) {
      return null;
    }
  }

  private static long nanos(Map<String, Object> status, String name) {
    return ((FileTime) Objects.requireNonNull(status.get(name))).to(TimeUnit.NANOSECONDS);
  }
}
