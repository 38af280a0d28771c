package dev.mosey.node.files.daemon;

import com.sun.security.auth.module.UnixSystem;
import dev.mosey.node.config.FilesSettings;
import dev.mosey.node.user.Account;
import dev.mosey.node.user.UserPath;
import dev.mosey.node.user.Users;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.files.ExportScope;
import dev.mosey.protocol.job.Exports;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.stream.Stream;

/** Works out what a submitted job exports, from the directories on this machine. */
public final class ExportPlanner {
  private final Users users;
  private final FilesSettings settings;
  private final List<String> daemonDirectories;
  private final MountProbe probe;
  private final String machineId = machineId();

  ExportPlanner(
      Users users, FilesSettings settings, List<Path> daemonDirectories, MountProbe probe) {
    this.users = users;
    this.settings = settings;
    this.daemonDirectories =
        daemonDirectories.stream().map(path -> path.toAbsolutePath().toString()).toList();
    this.probe = probe;
  }

  /**
   * Returns the exports of a job, or null if it has none; blocks.
   *
   * @param home the submitter's home directory, or null
   * @param namedPaths the absolute paths of {@code --files}
   * @throws IllegalArgumentException with the reason if a named path cannot be exported
   */
  public Exports plan(String user, Path home, Path cwd, List<String> namedPaths)
      throws IOException {
    String obstacle = obstacle();
    if (obstacle != null) {
      if (namedPaths.isEmpty()) {
        return null;
      }
      throw new IllegalArgumentException(obstacle);
    }
    if (namedPaths.size() > ExportRules.NAMED_DIRECTORIES_MAX) {
      throw new IllegalArgumentException(
          "a job can export at most " + ExportRules.NAMED_DIRECTORIES_MAX + " paths");
    }
    Account account = users.account(user);
    Exports.Platform platform =
        settings.checkGlibc()
            ? probe.platform()
            : new Exports.Platform(probe.platform().architecture(), /* glibc= */ null);
    List<String> homes = homes(user, home == null ? null : home.toString());
    return users.callAs(user, () -> plan(account, platform, homes, home, cwd, namedPaths));
  }

  private Exports plan(
      Account account,
      Exports.Platform platform,
      List<String> homes,
      Path home,
      Path cwd,
      List<String> namedPaths) {
    String realHome = home == null ? null : realPath(home);
    if (realHome != null && ExportRules.isSystemDirectory(realHome)) {
      realHome = null;
    }
    List<String> hiddenPaths = ExportRules.hiddenPaths(hiddenSetting(), List.of(), homes);
    String realCwd = realPath(cwd);
    boolean isInHome =
        realHome != null && realCwd != null && ExportScope.isWithin(realCwd, realHome);
    if (namedPaths.isEmpty() && (!isInHome || ExportRules.isWithinAny(realCwd, hiddenPaths))) {
      return null;
    }
    List<String> directories = new ArrayList<>();
    List<String> revealedPaths = new ArrayList<>();
    for (String path : namedPaths) {
      String realPath = resolveExportPath(path);
      hiddenPaths.stream()
          .filter(hiddenPath ->
              ExportScope.isWithin(realPath, hiddenPath) || ExportScope.isWithin(path, hiddenPath))
          .forEach(revealedPaths::add);
      if (Files.isDirectory(UserPath.of(realPath))) {
        directories.add(realPath);
      } else if (realHome == null || !ExportScope.isWithin(realPath, realHome)) {
        throw new IllegalArgumentException(path + " is not a directory");
      }
    }
    boolean hasAlias = realHome != null && !home.normalize().toString().equals(realHome);
    boolean isRevealed =
        realCwd != null
            && (!ExportRules.isWithinAny(realCwd, hiddenPaths)
                || ExportRules.isWithinAny(realCwd, revealedPaths));
    UnixSystem daemon = new UnixSystem();
    return new Exports(
        realHome,
        hasAlias ? home.normalize().toString() : null,
        realCwd != null && (isInHome || ExportRules.isWithinAny(realCwd, directories)) && isRevealed
            ? realCwd
            : null,
        directories,
        PathAliases.of(namedPaths, directories, home, realHome),
        revealedPaths,
        account == null ? daemon.getUid() : Integer.toUnsignedLong(account.uid()),
        account == null ? daemon.getGid() : Integer.toUnsignedLong(account.gid()),
        ExportKeys.machineAndGroups(machineId, account == null ? List.of() : account.groups()),
        platform,
        settings.exportToPartners());
  }

  /** Returns another machine's exports as this node serves them from a copy; blocks. */
  public Exports forCopy(String user, Exports original, String copy) throws IOException {
    Account account = users.account(user);
    String machine =
        ExportKeys.machineAndGroups(machineId, account == null ? List.of() : account.groups());
    return new Exports(
        original.home(),
        original.homeAlias(),
        original.workingDirectory(),
        original.named(),
        original.aliases(),
        original.revealed(),
        original.uid(),
        original.gid(),
        ExportKeys.forCopy(machine, copy),
        original.platform(),
        original.toPartners() && settings.exportToPartners());
  }

  /** Returns why this node can export nothing, or null. */
  public String obstacle() {
    if (!HelperPrograms.areInstalled()) {
      return "this installation was built without mosd-view";
    }
    return probe.exportObstacle();
  }

  private static String resolveExportPath(String path) {
    if (!path.startsWith("/")) {
      throw new IllegalArgumentException(path + " is not an absolute path");
    }
    String realPath = realPath(Path.of(path));
    if (realPath == null) {
      throw new IllegalArgumentException(path + " does not exist");
    }
    if (ExportRules.isSystemDirectory(realPath)) {
      throw new IllegalArgumentException(
          path + " is a system directory, and each node uses its own");
    }
    if (Files.isDirectory(UserPath.of(realPath)) && !Files.isExecutable(UserPath.of(realPath))) {
      throw new IllegalArgumentException("cannot enter " + path + ": permission denied");
    }
    return realPath;
  }

  /** Returns the paths that the file server must not show. */
  public List<String> hiddenPaths(String user, Exports exports) throws IOException {
    return ExportRules.hiddenPaths(
        hiddenSetting(), exports.revealed(), homes(user, exports.home()));
  }

  private List<String> hiddenSetting() {
    return Stream.concat(settings.hidden().stream(), daemonDirectories.stream()).toList();
  }

  /** A job that runs with another {@code HOME} must not expose the real one's credentials. */
  private List<String> homes(String user, String home) throws IOException {
    Account account = users.account(user);
    Path accountHome = account == null ? Path.of(System.getProperty("user.home")) : account.home();
    return users.callAs(
        user,
        () ->
            Stream.concat(Stream.of(accountHome), Stream.ofNullable(home).map(Path::of))
                .map(ExportPlanner::realPath)
                .filter(Objects::nonNull)
                .distinct()
                .toList());
  }

  boolean isFromThisMachine(Exports exports) {
    return machineId.equals(ExportKeys.withoutGroups(exports.machine()));
  }

  /** Returns null if the path does not exist or cannot be reached. */
  private static String realPath(Path path) {
    try {
      return UserPath.of(path).toRealPath().toString();
    } catch (IOException missing) {
      return null;
    }
  }

  /** The machine id itself is confidential, so the job records get a digest. */
  private static String machineId() {
    try {
      String id = "mosey " + Files.readString(Path.of("/etc/machine-id")).strip();
      return UUID.nameUUIDFromBytes(id.getBytes(StandardCharsets.UTF_8)).toString();
    } catch (IOException e) {
      return "unknown";
    }
  }
}
