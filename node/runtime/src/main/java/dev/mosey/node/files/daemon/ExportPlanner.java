package dev.mosey.node.files.daemon;

import com.sun.security.auth.module.UnixSystem;
import dev.mosey.node.user.Account;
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
  private final List<String> ownDirectories;
  private final MountProbe probe;
  private final String machine = machineId();

  ExportPlanner(Users users, FilesSettings settings, List<Path> ownDirectories, MountProbe probe) {
    this.users = users;
    this.settings = settings;
    this.ownDirectories =
        ownDirectories.stream().map(path -> path.toAbsolutePath().toString()).toList();
    this.probe = probe;
  }

  /**
   * Returns the exports of a job, or null if it has none; blocks.
   *
   * @param home the submitter's home directory, or null
   * @param named the absolute paths of {@code --files}
   * @throws IllegalArgumentException with the reason if a named path cannot be exported
   */
  public Exports plan(String user, Path home, Path cwd, List<String> named) throws IOException {
    if (!HelperPrograms.areInstalled()) {
      if (named.isEmpty()) {
        return null;
      }
      throw new IllegalArgumentException("this installation was built without mosd-view");
    }
    if (named.size() > ExportRules.NAMED_MAX) {
      throw new IllegalArgumentException(
          "a job can export at most " + ExportRules.NAMED_MAX + " paths");
    }
    Account account = users.account(user);
    Exports.Platform platform = probe.platform();
    List<String> homes = homes(user, home == null ? null : home.toString());
    return users.as(user, () -> plan(account, platform, homes, home, cwd, named));
  }

  private Exports plan(
      Account account,
      Exports.Platform platform,
      List<String> homes,
      Path home,
      Path cwd,
      List<String> named) {
    String realHome = home == null ? null : realPath(home);
    if (realHome != null && ExportRules.isSystemDirectory(realHome)) {
      realHome = null;
    }
    List<String> hidden = ExportRules.hidden(hiddenSetting(), List.of(), homes);
    String realCwd = realPath(cwd);
    boolean isInHome =
        realHome != null && realCwd != null && ExportScope.isWithin(realCwd, realHome);
    if (named.isEmpty() && (!isInHome || ExportRules.isWithinAny(realCwd, hidden))) {
      return null;
    }
    List<String> directories = new ArrayList<>();
    List<String> revealed = new ArrayList<>();
    for (String path : named) {
      String real = checked(path);
      hidden.stream()
          .filter(each -> ExportScope.isWithin(real, each) || ExportScope.isWithin(path, each))
          .forEach(revealed::add);
      if (Files.isDirectory(Path.of(real))) {
        directories.add(real);
      } else if (realHome == null || !ExportScope.isWithin(real, realHome)) {
        throw new IllegalArgumentException(path + " is not a directory");
      }
    }
    boolean hasAlias = realHome != null && !home.normalize().toString().equals(realHome);
    boolean isRevealed =
        realCwd != null
            && (!ExportRules.isWithinAny(realCwd, hidden)
                || ExportRules.isWithinAny(realCwd, revealed));
    UnixSystem daemon = new UnixSystem();
    return new Exports(
        realHome,
        hasAlias ? home.normalize().toString() : null,
        realCwd != null && (isInHome || ExportRules.isWithinAny(realCwd, directories)) && isRevealed
            ? realCwd
            : null,
        directories,
        PathAliases.of(named, directories, home, realHome),
        revealed,
        account == null ? daemon.getUid() : Integer.toUnsignedLong(account.user()),
        account == null ? daemon.getGid() : Integer.toUnsignedLong(account.group()),
        machine,
        platform,
        settings.exportToPartners());
  }

  private static String checked(String path) {
    if (!path.startsWith("/")) {
      throw new IllegalArgumentException(path + " is not an absolute path");
    }
    String real = realPath(Path.of(path));
    if (real == null) {
      throw new IllegalArgumentException(path + " does not exist");
    }
    if (ExportRules.isSystemDirectory(real)) {
      throw new IllegalArgumentException(
          path + " is a system directory, and each node uses its own");
    }
    if (Files.isDirectory(Path.of(real)) && !Files.isExecutable(Path.of(real))) {
      throw new IllegalArgumentException("cannot enter " + path + ": permission denied");
    }
    return real;
  }

  /** Returns the paths that the file server must not show. */
  List<String> hidden(String user, Exports exports) throws IOException {
    return ExportRules.hidden(hiddenSetting(), exports.revealed(), homes(user, exports.home()));
  }

  private List<String> hiddenSetting() {
    return Stream.concat(settings.hidden().stream(), ownDirectories.stream()).toList();
  }

  /** A job that runs with another {@code HOME} must not expose the real one's credentials. */
  private List<String> homes(String user, String home) throws IOException {
    Account account = users.account(user);
    Path own = account == null ? Path.of(System.getProperty("user.home")) : account.home();
    return users.as(
        user,
        () ->
            Stream.concat(Stream.of(own), Stream.ofNullable(home).map(Path::of))
                .map(ExportPlanner::realPath)
                .filter(Objects::nonNull)
                .distinct()
                .toList());
  }

  boolean isOfThisMachine(Exports exports) {
    return machine.equals(exports.machine());
  }

  /** Returns null if the path does not exist or cannot be reached. */
  private static String realPath(Path path) {
    try {
      return path.toRealPath().toString();
    } catch (IOException missing) {
      return null;
    }
  }

  /** The machine id itself is confidential, so the job records get a digest. */
  private static String machineId() {
    try {
      String id = "mosey " + Files.readString(Path.of("/etc/machine-id")).strip();
      return UUID.nameUUIDFromBytes(id.getBytes(StandardCharsets.UTF_8)).toString();
    } catch (IOException none) {
      return "unknown";
    }
  }
}
