package dev.mosey.node.files.copy;

import dev.mosey.policy.files.ExportScope;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The paths in which an origin accepts results. Paths have one character for each byte. */
public final class ResultScope {
  /** Version 0.4.0 takes an entry with this mark for a root that contains nothing. */
  private static final String MARK = "+";

  private static final String VISIBLE = "/";

  private final List<String> entries;
  private final List<String> roots;
  private final List<String> exported;
  private final Set<String> fetched;

  private ResultScope(List<String> entries) {
    this.entries = entries;
    roots = entries.stream().filter(entry -> !entry.startsWith(MARK)).toList();
    List<String> marked =
        entries.stream()
            .filter(entry -> entry.startsWith(MARK))
            .map(entry -> entry.substring(MARK.length()))
            .toList();
    exported = marked.stream().filter(path -> path.endsWith(VISIBLE)).map(Tree::parentOf).toList();
    fetched = Set.copyOf(marked);
  }

  /**
   * Returns a scope.
   *
   * @param roots were named by submissions. Their results wait while the origin lacks them.
   * @param exported accept all results except {@linkplain Need#isHidden hidden} ones
   * @param fetched accept all results
   */
  public static ResultScope of(List<String> roots, List<String> exported, List<String> fetched) {
    return new ResultScope(
        Stream.of(
                roots.stream(),
                Stream.of(MARK),
                exported.stream().map(directory -> MARK + directory + VISIBLE),
                fetched.stream().map(MARK::concat))
            .flatMap(paths -> paths)
            .toList());
  }

  /** Returns the scope of {@code mosq results --to}, which takes everything. */
  static ResultScope unlimited() {
    return new ResultScope(List.of());
  }

  boolean isUnlimited() {
    return entries.isEmpty();
  }

  /** False for an origin of version 0.4.0, which merges each file by itself. */
  boolean mergesUnits() {
    return entries.contains(MARK);
  }

  List<String> roots() {
    return roots;
  }

  /** Returns the outermost root that has the path, "" if it is accepted without one, or null. */
  @Nullable String rootOf(String path) {
    String root =
        roots.stream()
            .filter(candidate -> ExportScope.isWithin(path, candidate))
            .min(Comparator.comparingInt(String::length))
            .orElse(null);
    if (root != null) {
      return root;
    }
    boolean isVisible =
        exported.stream()
            .anyMatch(directory ->
                path.startsWith(directory + "/") && !path.startsWith(directory + "/."));
    return isVisible || Tree.isWithinAny(path, fetched) ? "" : null;
  }

  void write(DataOutputStream out) throws IOException {
    Wire.writeTexts(out, entries);
  }

  static ResultScope read(DataInputStream in) throws IOException {
    return new ResultScope(Wire.readTexts(in));
  }
}
