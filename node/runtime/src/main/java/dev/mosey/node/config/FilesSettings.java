package dev.mosey.node.config;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * The section {@code mosd.files}.
 *
 * @param mount whether this node mounts the files of other nodes
 * @param hidden paths that are not exported unless a job names them
 * @param exportToPartners whether nodes of partner clusters may mount this node's files
 * @param keepMounted how long a mount and its cache are kept after the last task
 * @param watchesMax the maximum number of directories per user that are watched for changes
 * @param rollbackBytes the maximum size of one task's undo log
 */
public record FilesSettings(
    boolean mount,
    List<String> hidden,
    boolean exportToPartners,
    Duration keepMounted,
    int watchesMax,
    long rollbackBytes) {

  /** Reads the section and reports invalid values to it. */
  public static FilesSettings read(ConfigSection section) {
    return new FilesSettings(
        section.flag("mount"),
        section.list("hidden").stream().map(FilesSettings::normalized).toList(),
        section.flag("export-to-partners"),
        section.duration("keep-mounted", Duration.ZERO, Duration.ofHours(24)),
        section.integer("watches-max", 0, 1_000_000),
        section.bytes("rollback-bytes", 0, 1L << 40));
  }

  private static String normalized(String path) {
    return Path.of(path.startsWith("~/") ? path.substring(2) : path).normalize().toString();
  }
}
