package dev.mosey.node.config;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/** The section {@code mosd.files}. */
public record FilesSettings(
    boolean mount,
    List<String> hidden,
    boolean exportToPartners,
    Duration keepMounted,
    int watchesMax,
    long rollbackBytes,
    long copyQuotaBytes,
    long trashBytes,
    boolean checkGlibc) {

  static FilesSettings read(ConfigSection section) {
    return new FilesSettings(
        section.flag("mount"),
        section.list("hidden").stream().map(FilesSettings::normalized).toList(),
        section.flag("export-to-partners"),
        section.duration("keep-mounted"),
        section.integer("watches-max"),
        section.bytes("rollback-bytes"),
        section.bytes("copy-quota"),
        section.bytes("trash-size"),
        section.flag("check-glibc"));
  }

  private static String normalized(String path) {
    return Path.of(path.startsWith("~/") ? path.substring(2) : path).normalize().toString();
  }
}
