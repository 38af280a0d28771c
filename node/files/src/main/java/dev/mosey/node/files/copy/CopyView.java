package dev.mosey.node.files.copy;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.files.ExportScope;
import dev.mosey.protocol.id.Sha256;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The paths that one submission has copied, and those that it has omitted.
 *
 * @param omitted the paths that exist on the origin, but not in the copy. One that ends with "/" is
 *     a directory whose listing is incomplete, and "/*" stands for all names that it lacks.
 * @param concealed the paths that only other submissions have copied. Tasks must not see those,
 *     because the origin may have changed or deleted them.
 */
public record CopyView(
    List<String> roots,
    List<String> excluded,
    List<String> hidden,
    List<String> omitted,
    List<String> concealed) {
  private static final int NAME_LENGTH = 32;

  /** Reads the file that a job's option names. */
  public static CopyView load(Path file) throws IOException {
    try (DataInputStream in = Wire.buffered(Files.newInputStream(file))) {
      return read(in);
    }
  }

  /** True if the path would have been copied, had it existed. */
  public boolean covers(String path) {
    String root = innermost(path, roots);
    return !root.isEmpty()
        && root.length() >= innermost(path, excluded).length()
        && !ExportRules.isWithinAny(path, hidden);
  }

  private static String innermost(String path, List<String> directories) {
    return directories.stream()
        .filter(directory -> ExportScope.isWithin(path, directory))
        .max(Comparator.comparingInt(String::length))
        .orElse("");
  }

  /** True if this view has all files of another. */
  boolean includes(CopyView other) {
    return other.roots.stream().allMatch(this::covers)
        && excluded.stream().noneMatch(path -> other.covers(path) && !covers(path));
  }

  /**
   * Returns this view for a copy that also has the files of others.
   *
   * @param foreign the outermost paths in the copy that this view does not cover
   */
  CopyView beside(List<CopyView> others, List<String> foreign) {
    Set<String> named = Set.copyOf(omitted);
    Stream<String> outdated =
        omitted.stream()
            .filter(
                path ->
                    !path.endsWith("/") && others.stream().anyMatch(other -> other.touches(path)));
    Stream<String> deleted =
        foreign.stream()
            .filter(path -> !named.contains(path) && !ExportRules.isWithinAny(path, hidden))
            .sorted();
    return new CopyView(
        roots, excluded, hidden, omitted, Stream.concat(outdated, deleted).toList());
  }

  private boolean touches(String path) {
    return (covers(path) && !omitted.contains(path))
        || roots.stream().anyMatch(root -> ExportScope.isWithin(root, path));
  }

  String name() {
    String text =
        Stream.of(roots, excluded, hidden, omitted, concealed)
            .map(paths -> String.join("\0", paths))
            .collect(Collectors.joining("\0\0"));
    return Sha256.hex(text.getBytes(ISO_8859_1)).substring(0, NAME_LENGTH);
  }

  void write(DataOutputStream out) throws IOException {
    for (List<String> paths : List.of(roots, excluded, hidden, omitted, concealed)) {
      Wire.writeTexts(out, paths);
    }
  }

  static CopyView read(DataInputStream in) throws IOException {
    return new CopyView(
        Wire.readTexts(in),
        Wire.readTexts(in),
        Wire.readTexts(in),
        Wire.readTexts(in),
        Wire.readTexts(in));
  }
}
