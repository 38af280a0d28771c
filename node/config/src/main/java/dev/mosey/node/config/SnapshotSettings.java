package dev.mosey.node.config;

import dev.mosey.policy.software.SnapshotRules;
import java.nio.file.Path;
import java.util.List;

/**
 * The section {@code mosd.system}.
 *
 * @param directory the parent of the store, or empty for the default
 */
public record SnapshotSettings(
    List<String> paths,
    List<String> exclude,
    long quotaBytes,
    String directory,
    boolean copyToPartners) {
  static SnapshotSettings read(ConfigSection section) {
    return new SnapshotSettings(
        readPaths(section, "paths"),
        readPaths(section, "exclude"),
        section.bytes("quota"),
        section.text("directory"),
        section.flag("copy-to-partners"));
  }

  private static List<String> readPaths(ConfigSection section, String key) {
    List<String> paths =
        section.list(key).stream().map(path -> Path.of(path).normalize().toString()).toList();
    for (String path : paths) {
      if (!SnapshotRules.isValidRoot(path) || path.matches(".*[*?].*")) {
        section.addError(
            key,
            "mosd.system." + key + " has the invalid path '" + path + "'",
            "give absolute paths of installed software, without wildcards");
      }
    }
    return paths;
  }
}
