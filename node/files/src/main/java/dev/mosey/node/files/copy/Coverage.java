package dev.mosey.node.files.copy;

import dev.mosey.policy.files.Need;
import java.util.HashSet;
import java.util.List;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/** Answers what a {@link CopyView} knows about a path, in a time that depends only on its depth. */
public final class Coverage {
  private static final String PARTIAL = "/";

  /** Is no name, unlike the "/*" of version 0.4.0. */
  static final String UNLISTED = "/.";

  /** After this many fetches from one directory, the next one brings its neighbors. */
  private static final int SINGLE_FETCHES_MAX = 8;

  /** The relation between the copy and the origin at one path. */
  public enum State {
    /** The copy got the origin's version, or knows that it has none. */
    CURRENT,
    /** A directory that was copied without some of its entries. */
    PARTIAL,
    /** The origin lacked this entry of a partial directory, so only a job can have created it. */
    NEW,
    /** The origin has the path, or may have it. The copy's version, if any, may be outdated. */
    MISSING,
    /** Like {@link #MISSING}, but the path is never fetched. */
    EXCLUDED,
    /** Tasks of this view cannot reach the path. */
    OUTSIDE;

    /** True if the origin has nothing here that the copy should have, but lacks. */
    boolean isKnown() {
      return this == CURRENT || this == PARTIAL || this == NEW;
    }

    /** True if a task that uses the path must get it, or a warning. */
    public boolean isLacking() {
      return this == MISSING || this == EXCLUDED;
    }
  }

  private final CopyView view;
  private final NavigableSet<String> complete;
  private final NavigableSet<String> omitted;
  private final Set<String> omittedIndex;
  private final NavigableSet<String> excluded;
  private final Set<String> hidden;

  public Coverage(CopyView view) {
    this.view = view;
    complete = new TreeSet<>(view.roots());
    complete.addAll(view.fetched());
    omitted = new TreeSet<>(view.omitted());
    omittedIndex = new HashSet<>(omitted);
    excluded = new TreeSet<>(view.excluded());
    hidden = Set.copyOf(view.hidden());
  }

  public CopyView view() {
    return view;
  }

  public State stateOf(String path) {
    if (Tree.isWithinAny(path, hidden)) {
      return State.OUTSIDE;
    }
    for (String at = path; !at.isEmpty(); at = Tree.parentOf(at)) {
      if (omittedIndex.contains(at)) {
        return isExcluded(at) ? State.EXCLUDED : State.MISSING;
      }
      if (omittedIndex.contains(at + PARTIAL)) {
        if (at.equals(path)) {
          return State.PARTIAL;
        }
        if (!omittedIndex.contains(at + (view.cache() == null ? "/*" : UNLISTED))) {
          return State.NEW;
        }
        return isExcluded(path) ? State.EXCLUDED : State.MISSING;
      }
      if (complete.contains(at)) {
        return State.CURRENT;
      }
    }
    return State.OUTSIDE;
  }

  private boolean isExcluded(String path) {
    for (String at = path; !at.isEmpty(); at = Tree.parentOf(at)) {
      if (excluded.contains(at) || complete.contains(at)) {
        return excluded.contains(at);
      }
    }
    return false;
  }

  /** True if no task can miss the path or anything below it. */
  public boolean isComplete(String path) {
    return !stateOf(path).isLacking() && below(omitted, path).isEmpty();
  }

  private static NavigableSet<String> below(NavigableSet<String> paths, String directory) {
    return paths.subSet(directory + "/", true, directory + (char) ('/' + 1), false);
  }

  /** Returns the outermost lacking path that contains this one, which must be lacking. */
  public String outermostLacking(String path) {
    String parent = Tree.parentOf(path);
    return stateOf(parent).isLacking() ? outermostLacking(parent) : path;
  }

  /** Returns the excluded paths below a directory. */
  public Stream<String> excludedBelow(String directory) {
    return below(excluded, directory).stream().filter(omittedIndex::contains);
  }

  /** True if the origin must send something before a task's request can proceed. */
  public boolean lacks(Need need) {
    return missingFor(need).findAny().isPresent();
  }

  /** Returns the entries of {@link CopyView#omitted} that a fetch must resolve. */
  private Stream<String> missingFor(Need need) {
    String path = need.path();
    if (stateOf(path) == State.MISSING) {
      return Stream.of(outermostLacking(path));
    }
    Stream<String> inside =
        below(omitted, path).stream()
            .filter(entry -> !entry.endsWith(PARTIAL) && stateOf(entry) == State.MISSING);
    return switch (need.kind()) {
      case NAME, NEIGHBORS -> Stream.empty();
      case LISTING -> inside.filter(entry -> Tree.parentOf(entry).equals(path));
      case TREE -> inside;
    };
  }

  /** Asks for the neighbors of an entry too, if tasks keep missing in its directory. */
  Need widen(Need need) {
    String parent = Tree.parentOf(need.path());
    long fetches =
        below(complete, parent).stream()
            .filter(path -> Tree.parentOf(path).equals(parent))
            .limit(SINGLE_FETCHES_MAX)
            .count();
    return need.kind() == Need.Kind.NAME && fetches == SINGLE_FETCHES_MAX
        ? new Need(Need.Kind.NEIGHBORS, need.path())
        : need;
  }

  List<String> partialDirectories() {
    return omitted.stream().filter(entry -> entry.endsWith(PARTIAL)).map(Tree::parentOf).toList();
  }

  /**
   * Returns the view after a fetch. Only missing paths change, and none of the needs is left: a
   * path that the origin has not sent is excluded from now on.
   *
   * @param scan describes what the origin has listed
   * @param listed the paths that it has found
   */
  CopyView refine(Coverage scan, Set<String> listed, List<Need> needs) {
    Set<String> regions = new TreeSet<>();
    needs.stream().flatMap(this::missingFor).forEach(regions::add);
    Stream.concat(scan.complete.stream(), scan.partialDirectories().stream())
        .filter(path -> listed.contains(path) && stateOf(path) == State.MISSING)
        .map(this::outermostLacking)
        .forEach(regions::add);
    Set<String> newFetched = new TreeSet<>(view.fetched());
    Set<String> newOmitted = new TreeSet<>(omitted);
    Set<String> newExcluded = new TreeSet<>(excluded);
    for (String region : regions) {
      if (listed.contains(region) && scan.stateOf(region).isKnown()) {
        newOmitted.remove(region);
        newOmitted.addAll(below(scan.omitted, region));
        newExcluded.addAll(below(scan.excluded, region));
        newFetched.addAll(below(scan.complete, region));
        if (scan.stateOf(region) == State.CURRENT) {
          newFetched.add(region);
        }
      } else if (region.endsWith(UNLISTED) && omitted.contains(region)) {
        // The entries that the origin could not send are the only ones that are still unknown.
        newOmitted.remove(region);
        below(scan.excluded, Tree.parentOf(region)).stream()
            .filter(path -> Tree.parentOf(path).equals(Tree.parentOf(region)))
            .filter(path -> stateOf(path) == State.MISSING)
            .forEach(path -> Stream.of(newOmitted, newExcluded).forEach(set -> set.add(path)));
      } else if (omitted.contains(region) || !scan.stateOf(region).isKnown()) {
        newOmitted.add(region);
        newExcluded.add(region);
      } else {
        newFetched.add(region); // The name was never listed, and does not exist.
      }
    }
    CopyView.Cache cache = Objects.requireNonNull(view.cache());
    return new CopyView(
        view.roots(),
        List.copyOf(newExcluded),
        view.hidden(),
        List.copyOf(newOmitted),
        view.concealed(),
        new CopyView.Cache(List.copyOf(newFetched), cache.patterns(), cache.stale()));
  }
}
