package dev.mosey.policy.files;

import dev.mosey.policy.platform.Architectures;
import dev.mosey.protocol.job.Exports;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.OptionKey;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** Decides what a job exports, and which hosts mount it. */
public final class ExportRules {
  /** The maximum number of directories that one job can export explicitly. */
  public static final int NAMED_DIRECTORIES_MAX = 16;

  /** These trees are never exported, so a task always uses the host's copies. */
  private static final List<String> SYSTEM_TREES =
      List.of("/bin", "/boot", "/dev", "/etc", "/lib", "/lib64", "/proc", "/sbin", "/sys");

  /** Directories below these may be exported, but covering all of one would break the host. */
  private static final Set<String> SYSTEM_DIRECTORIES =
      Set.of("/", "/run", "/tmp", "/usr", "/usr/bin", "/usr/lib", "/var", "/var/lib", "/var/tmp");

  /**
   * A node's report on whether it can mount the files of other nodes.
   *
   * @param protocol the version of its file protocol
   * @param obstacle why it cannot mount anything, with the fix if one is known; or null
   * @param acceptsAnyGlibc whether the hosts that mount this node's files may have an older glibc
   */
  public record MountCapability(
      int protocol, Exports.Platform platform, String obstacle, boolean acceptsAnyGlibc) {
    /** Creates the report of a node that checks its hosts' glibc. */
    public MountCapability(int protocol, Exports.Platform platform, String obstacle) {
      this(protocol, platform, obstacle, /* acceptsAnyGlibc= */ false);
    }

    /** Returns the report for jobs that bring their home's glibc with them. */
    public MountCapability withAnyGlibc() {
      return new MountCapability(protocol, platform, obstacle, /* acceptsAnyGlibc= */ true);
    }

    /** Returns what a host needs in order to mount this node's files. */
    public Exports.Platform neededPlatform() {
      return acceptsAnyGlibc
          ? new Exports.Platform(platform.architecture(), /* glibc= */ null)
          : platform;
    }
  }

  private ExportRules() {}

  /** Returns whether a directory belongs to the operating system, and so is never exported. */
  public static boolean isSystemDirectory(String path) {
    return SYSTEM_DIRECTORIES.contains(path) || isWithinAny(path, SYSTEM_TREES);
  }

  /** Returns whether a path is one of the directories or lies below one. */
  public static boolean isWithinAny(String path, List<String> directories) {
    return ExportScope.isWithinAny(path, directories);
  }

  /**
   * Returns the absolute paths that are hidden from hosts.
   *
   * @param setting absolute paths, and paths relative to the home directory
   */
  public static List<String> hiddenPaths(
      List<String> setting, List<String> revealed, List<String> homes) {
    return setting.stream()
        .flatMap(path ->
            path.startsWith("/") ? Stream.of(path) : homes.stream().map(home -> home + "/" + path))
        .filter(path -> !revealed.contains(path))
        .distinct()
        .toList();
  }

  /** Drops the requirements on the host that do not apply to a job with these options. */
  public static Exports forJob(Exports exports, JobOptions options) {
    if (options.usesHomeSystem()) {
      return exports.forAnyLibrary();
    }
    List<String> own = List.of(Architectures.normalize(exports.platform().architecture()));
    return options.get(OptionKey.ARCHITECTURES).orElse(own).equals(own)
        ? exports
        : exports.forAnyPlatform();
  }

  /** Returns the directories that a host must mount. A shared directory needs no mount. */
  public static List<String> toMount(Exports exports, boolean sharesDirectory) {
    if (exports == null) {
      return List.of();
    }
    return sharesDirectory ? exports.namedDirectories() : exports.directories();
  }

  /**
   * Returns why a host cannot mount the exports, or null if it can.
   *
   * @param host null for a node of a version without this feature
   * @param protocol the home's version of the file protocol
   */
  public static String obstacle(
      Exports exports, MountCapability host, int protocol, boolean isPartner) {
    if (host == null || host.protocol() != protocol) {
      return "the node runs a different version of Mosey; upgrade both nodes";
    }
    if (isPartner && !exports.toPartners()) {
      return "the node is in a partner cluster; set mosd.files.export-to-partners = on to allow"
          + " this";
    }
    if (host.obstacle() != null) {
      return host.obstacle();
    }
    Exports.Platform needed = exports.platform();
    Exports.Platform offered = host.platform();
    if (!needed.equals(Exports.Platform.ANY)
        && !needed.architecture().equals(offered.architecture())) {
      return Architectures.describeForeign(offered.architecture());
    }
    if (needed.glibc() != null && isOlder(offered.glibc(), needed.glibc())) {
      return "the node's C library is older than glibc "
          + needed.glibc()
          + "; submit with --system home, or set mosd.files.check-glibc = off on the home";
    }
    return null;
  }

  private static boolean isOlder(String version, String other) {
    return version == null || Arrays.compare(parseVersion(version), parseVersion(other)) < 0;
  }

  private static int[] parseVersion(String version) {
    return Arrays.stream(version.split("\\.")).mapToInt(Integer::parseInt).toArray();
  }
}
