package dev.mosey.node.software;

import dev.mosey.node.software.store.PublicAccess;
import dev.mosey.protocol.id.Sha256;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Compares the installed programs of two machines by content. Thread-safe; blocks. */
public final class ProgramChecksums {
  private static final int CHECKSUM_DIGITS = 8;
  private static final int CACHED_MAX = 1_000;

  private final Map<Map<String, Object>, String> checksumsByVersion = new ConcurrentHashMap<>();

  /** Returns a line {@code CHECKSUM PATH} for each world-readable program, or null without any. */
  public @Nullable String describe(List<String> programs) {
    String lines =
        programs.stream()
            .filter(path -> !path.contains("\n"))
            .flatMap(path -> checksum(path).map(sum -> sum + " " + path).stream())
            .collect(Collectors.joining("\n"));
    return lines.isEmpty() ? null : lines;
  }

  /** Returns the programs of another machine's description that differ or are missing here. */
  public List<String> differences(String description) {
    return Stream.of(description.split("\n"))
        .map(line -> line.split(" ", 2))
        .filter(fields -> !checksum(fields[1]).equals(Optional.of(fields[0])))
        .map(fields -> fields[1])
        .toList();
  }

  private Optional<String> checksum(String path) {
    Path file = Path.of(path);
    try {
      Map<String, Object> version = Files.readAttributes(file, "unix:dev,ino,size,ctime");
      String checksum = checksumsByVersion.get(version);
      if (checksum == null && Files.isRegularFile(file) && PublicAccess.isWorldReadable(file)) {
        checksum = Sha256.ofFile(file).substring(0, CHECKSUM_DIGITS);
        if (checksumsByVersion.size() >= CACHED_MAX) {
          checksumsByVersion.clear();
        }
        checksumsByVersion.put(version, checksum);
      }
      return Optional.ofNullable(checksum);
    } catch (IOException missing) {
      return Optional.empty();
    }
  }
}
