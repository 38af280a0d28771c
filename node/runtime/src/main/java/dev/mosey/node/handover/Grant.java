package dev.mosey.node.handover;

import dev.mosey.node.files.copy.ResultScope;
import dev.mosey.node.files.copy.Selection;
import dev.mosey.node.files.wire.FileNames;
import dev.mosey.policy.files.Need;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * The paths that one home may read and change on this machine. Only this node decides that. The
 * lists after {@code hidden} are null in a grant of version 0.4.0.
 *
 * @param roots were named by the submissions since the home was last idle
 * @param exported the home may fetch from these, and return visible results to them
 * @param accepted further paths that accept results, with one character for each byte
 * @param needs what tasks have fetched, oldest first. Later submissions send it again.
 */
record Grant(
    String user,
    List<String> roots,
    List<String> hidden,
    List<String> exported,
    List<String> unreported,
    List<String> accepted,
    List<Fetched> needs) {
  private static final Duration NEED_LIFETIME = Duration.ofDays(7);
  private static final int NEEDS_MAX = 1_000;

  /** An {@linkplain Need#encode encoded} need, with the time at which it was met. */
  record Fetched(String need, long atMillis) {}

  Grant {
    exported = Objects.requireNonNullElse(exported, List.of());
    unreported = Objects.requireNonNullElse(unreported, List.of());
    accepted = Objects.requireNonNullElse(accepted, List.of());
    needs = Objects.requireNonNullElse(needs, List.of());
  }

  static Grant of(String user, Selection selection) {
    return new Grant(
        user,
        selection.roots(),
        selection.hidden(),
        selection.exported(),
        selection.unreported(),
        List.of(),
        List.of());
  }

  Grant plus(Selection selection) {
    return new Grant(
        user,
        union(roots, selection.roots()),
        selection.hidden().stream().filter(hidden::contains).toList(),
        union(exported, selection.exported()),
        selection.unreported(),
        accepted,
        needs);
  }

  /** Returns the grant after an upload to an idle home. Earlier jobs can still be retried. */
  Grant restartedWith(Selection selection) {
    List<String> earlier =
        roots.stream()
            .filter(root -> Need.isHidden(root, exported) || !isBelowExport(root))
            .filter(root -> !selection.roots().contains(root))
            .map(FileNames::of)
            .toList();
    return new Grant(
        user,
        selection.roots(),
        selection.hidden(),
        exported,
        unreported,
        union(accepted, earlier),
        needs);
  }

  private boolean isBelowExport(String path) {
    return exported.stream().anyMatch(directory -> path.startsWith(directory + "/"));
  }

  Grant accepting(List<String> paths) {
    return new Grant(user, roots, hidden, exported, unreported, union(accepted, paths), needs);
  }

  Grant withNeeds(List<String> encoded, long nowMillis) {
    List<Fetched> all =
        Stream.concat(
                needs.stream().filter(old -> !encoded.contains(old.need())),
                encoded.stream().map(need -> new Fetched(need, nowMillis)))
            .toList();
    return withNeeds(all.subList(Math.max(0, all.size() - NEEDS_MAX), all.size()));
  }

  Grant withNeeds(List<Fetched> all) {
    return new Grant(user, roots, hidden, exported, unreported, accepted, List.copyOf(all));
  }

  List<Need> recentNeeds(long nowMillis) {
    return needs.stream()
        .filter(fetched -> nowMillis - fetched.atMillis() < NEED_LIFETIME.toMillis())
        .map(fetched -> Need.parse(fetched.need()))
        .toList();
  }

  ResultScope scope() {
    return ResultScope.of(
        roots.stream().map(FileNames::of).toList(),
        exported.stream().map(FileNames::of).toList(),
        accepted);
  }

  Selection limits() {
    return Selection.ofLimits(exported, hidden, unreported);
  }

  private static List<String> union(List<String> first, List<String> second) {
    return Stream.concat(first.stream(), second.stream()).distinct().toList();
  }
}
