package dev.mosey.node.files.copy;

import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.files.ExportScope;
import dev.mosey.protocol.id.Sha256;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The paths that one submission has copied, and those that it has omitted. See {@link Coverage}.
 *
 * @param excluded the paths that are never fetched
 * @param omitted the paths that exist on the origin, but are missing or may be outdated in the
 *     copy. One that ends with "/" is a partial directory, and {@link Coverage#UNLISTED} stands for
 *     all names that it lacks.
 * @param concealed the paths that only other submissions have copied, and that no miss reports.
 *     Tasks must not see those, because the origin may have changed or deleted them.
 * @param cache is null if the origin or the home had version 0.4.0, which fetches nothing
 */
public record CopyView(
    List<String> roots,
    List<String> excluded,
    List<String> hidden,
    List<String> omitted,
    List<String> concealed,
    @Nullable Cache cache) {
  private static final int NAME_LENGTH = 32;

  /**
   * The part of a view that fetching needs.
   *
   * @param fetched the files and trees that were copied besides the roots
   * @param patterns the rules that exclude further paths
   * @param stale the results of {@link HomeOnlyFiles#retire}
   */
  public record Cache(List<String> fetched, List<String> patterns, List<String> stale) {}

  /** Reads the file that a job's option names. */
  public static CopyView load(Path file) throws IOException {
    DataInputStream in = new DataInputStream(new ByteArrayInputStream(Files.readAllBytes(file)));
    CopyView view = read(in, /* hasCache= */ false);
    return in.available() == 0 ? view : view.with(view.concealed, readCache(in));
  }

  CopyView with(List<String> newConcealed, @Nullable Cache newCache) {
    return new CopyView(roots, excluded, hidden, omitted, newConcealed, newCache);
  }

  List<String> fetched() {
    return cache == null ? List.of() : cache.fetched();
  }

  /** True if the submission has copied the path, or would have done so had it existed. */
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

  private List<List<String>> lists() {
    List<List<String>> lists =
        new ArrayList<>(List.of(roots, excluded, hidden, omitted, concealed));
    if (cache != null) {
      lists.addAll(List.of(cache.fetched(), cache.patterns(), cache.stale()));
    }
    return lists;
  }

  /** Returns a name for the view's file. The salt distinguishes equal views. */
  String name(int salt) {
    String text =
        lists().stream().map(paths -> String.join("\0", paths)).collect(Collectors.joining("\0\0"));
    return Sha256.hex((text + salt).getBytes(StandardCharsets.ISO_8859_1))
        .substring(0, NAME_LENGTH);
  }

  void write(DataOutputStream out) throws IOException {
    for (List<String> paths : lists()) {
      Wire.writeTexts(out, paths);
    }
  }

  static CopyView read(DataInputStream in, boolean hasCache) throws IOException {
    return new CopyView(
        Wire.readTexts(in),
        Wire.readTexts(in),
        Wire.readTexts(in),
        Wire.readTexts(in),
        Wire.readTexts(in),
        hasCache ? readCache(in) : null);
  }

  private static Cache readCache(DataInputStream in) throws IOException {
    return new Cache(Wire.readTexts(in), Wire.readTexts(in), Wire.readTexts(in));
  }
}
