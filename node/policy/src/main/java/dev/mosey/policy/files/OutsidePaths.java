package dev.mosey.policy.files;

import java.util.ArrayList;
import java.util.List;
import java.util.SequencedMap;
import java.util.Set;

/** Decides which paths of a command need {@code --files}, and formats the advice. */
public final class OutsidePaths {
  /** Each node is expected to have its own software and state in these trees. */
  private static final List<String> SOFTWARE_TREES =
      List.of("/usr", "/run", "/snap", "/nix", "/var/lib", "/var/log", "/var/cache");

  private static final Set<String> TEMPORARY_DIRECTORIES = Set.of("/tmp", "/var/tmp");

  private OutsidePaths() {}

  /** True for a directory in which users keep files, but which cannot be exported as a whole. */
  public static boolean isTemporaryDirectory(String path) {
    return TEMPORARY_DIRECTORIES.contains(path);
  }

  /**
   * Returns the directory that other nodes need for a real path, or null if they have their own. A
   * program needs its whole installation.
   */
  public static String directoryFor(String path, boolean isDirectory, List<String> exports) {
    if (ExportRules.isSystemDirectory(path)
        || ExportRules.isWithinAny(path, SOFTWARE_TREES)
        || ExportRules.isWithinAny(path, exports)) {
      return null;
    }
    String directory = isDirectory ? path : parentOf(path);
    if (directory.endsWith("/bin") && !ExportRules.isSystemDirectory(parentOf(directory))) {
      return parentOf(directory);
    }
    return directory.equals("/") ? null : directory;
  }

  private static String parentOf(String path) {
    return path.substring(0, Math.max(1, path.lastIndexOf('/')));
  }

  /**
   * Returns one line that names the paths and the fix.
   *
   * @param pathsByDirectory for each result of {@link #directoryFor}, a path that needs it. A
   *     temporary directory is its own path if it is the working directory
   */
  public static String advice(SequencedMap<String, String> pathsByDirectory, boolean isSlurm) {
    List<String> exportable =
        pathsByDirectory.keySet().stream()
            .filter(directory -> !isTemporaryDirectory(directory))
            .toList();
    List<String> fixes = new ArrayList<>();
    if (!exportable.isEmpty()) {
      fixes.add(exportHint(exportable, isSlurm));
    }
    if (pathsByDirectory.values().stream().anyMatch(OutsidePaths::isTemporaryDirectory)) {
      fixes.add(
          "submit from your home directory, or accept each node's own files with "
              + (isSlurm ? "MOSEY_FILES=local" : "--files local"));
    } else if (exportable.size() < pathsByDirectory.size()) {
      fixes.add("move the temporary file to your home directory");
    }
    return ("other nodes do not see your "
            + String.join(", ", pathsByDirectory.values())
            + "; "
            + String.join(", and ", fixes))
        .replaceAll("\\p{Cntrl}", "?");
  }

  /** Tells how to export these directories. */
  public static String exportHint(List<String> directories, boolean isSlurm) {
    List<String> quoted = directories.stream().map(OutsidePaths::quote).toList();
    return isSlurm
        ? "submit with MOSEY_FILES=" + String.join(":", quoted)
        : "add --files " + String.join(" --files ", quoted);
  }

  /** Quotes a path for a shell, if it needs that. */
  public static String quote(String path) {
    return path.matches("[\\w/.+-]+") ? path : "'" + path.replace("'", "'\\''") + "'";
  }
}
