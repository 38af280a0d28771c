package dev.mosey.node.admission;

import dev.mosey.node.files.copy.Selection;
import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.home.output.CopyRoot;
import dev.mosey.node.user.UserPath;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.files.ExportScope;
import dev.mosey.policy.files.Need;
import dev.mosey.policy.files.PathPatterns;
import dev.mosey.protocol.job.Exports;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Collects the paths that a submission copies. Runs as the job's user; blocks. */
final class CopyPlan {
  /** Many programs look in these for their own entry, which rarely exists. */
  private static final List<String> PROBED_IN_HOME =
      List.of(
          "bin", "lib", "lib64", ".cache", ".config", ".local/lib", ".local/share", ".local/state");

  /** Programs rebuild these caches without changing a result. */
  private static final List<String> UNREPORTED_IN_HOME =
      List.of(".cache/fontconfig", ".cache/matplotlib", ".cache/mesa_shader_cache", ".cache/pip");

  private final Exports exports;
  private final List<String> hidden;
  private final List<String> unreported = new ArrayList<>();
  private final Set<String> roots = new TreeSet<>();
  private final Set<Need> needs = new LinkedHashSet<>();
  private final Set<String> probed = new TreeSet<>();
  private final Set<String> excluded = new TreeSet<>();

  private final List<String> patterns = new ArrayList<>();

  /** Each host has its own installation of Mosey, whose directory may be null here. */
  CopyPlan(Exports exports, List<String> hidden, @Nullable String installation) {
    this.exports = exports;
    this.hidden = hidden;
    if (installation != null) {
      unreported.add(realPath(installation));
      probe(realPath(installation) + "/..");
    }
    if (exports.home() != null) {
      UNREPORTED_IN_HOME.forEach(name -> unreported.add(exports.home() + "/" + name));
      probed.add(exports.home());
      PROBED_IN_HOME.forEach(name -> probe(exports.home() + "/" + name));
    }
  }

  /** Resolves the links in the part of a path that exists. */
  static String realPath(String path) {
    Path existing = Path.of(path).normalize();
    while (existing.getParent() != null && !Files.exists(UserPath.of(existing))) {
      existing = existing.getParent();
    }
    try {
      return Path.of(UserPath.of(existing).toRealPath().toString())
          .resolve(existing.relativize(Path.of(path).normalize()))
          .toString();
    } catch (IOException removedMeanwhile) {
      return path;
    }
  }

  /** The path itself may be a link, whose target then stays as it is. */
  void exclude(String path) {
    Path named = Path.of(path).normalize();
    Path parent = named.getParent();
    excluded.add(
        parent == null
            ? "/"
            : Path.of(realPath(parent.toString())).resolve(named.getFileName()).toString());
  }

  /** Leaves out what a line of an ignore file in the directory matches. */
  void excludePattern(String directory, String line) {
    PathPatterns.anchor(directory, line).ifPresent(patterns::add);
  }

  /** Copies a path that the user has asked for, even from an excluded directory. */
  void add(String path) {
    String real = followLinks(path, /* copiesLinks= */ true);
    if (real != null && isExported(real)) {
      roots.add(real);
    }
  }

  /** Copies a path that the job may need, if it exists and has not been excluded. */
  void addIfPresent(String path) {
    String real = followLinks(path, /* copiesLinks= */ false);
    if (real == null) {
      probe(path);
    } else if (isExported(real)
        && !real.equals(exports.home())
        && !isExcluded(real)
        && !ExportRules.isWithinAny(real, hidden)) {
      add(path);
    }
  }

  /** Sends a path that the job's text names ahead of a miss, as far as that is cheap. */
  void prefetch(String path) {
    String real = followLinks(path, /* copiesLinks= */ false);
    if (real != null
        && isExported(real)
        && !isCopied(real)
        && !Need.isHidden(real, exports.directories())
        && roots.stream().noneMatch(root -> ExportScope.isWithin(root, real))) {
      followLinks(path, /* copiesLinks= */ true);
      needs.add(new Need(Need.Kind.NAME, FileNames.of(real)));
    }
  }

  List<Need> needs() {
    return List.copyOf(needs);
  }

  void addEnvironment(String prefix) {
    addIfPresent(prefix);
    String real = realPath(prefix);
    // Python searches for its library in the directories above its prefix too.
    for (Path above = Path.of(real).getParent(); above != null; above = above.getParent()) {
      probe(above.resolve("lib").toString());
    }
    if (Files.isDirectory(UserPath.of(real + "/conda-meta"))) {
      probe(real + "/envs");
    }
  }

  /**
   * Makes a directory exist, so that a search in it needs this machine only if it would succeed.
   */
  void probe(String path) {
    try {
      Path existing = Path.of(path).normalize();
      while (existing.getParent() != null && !Files.isDirectory(UserPath.of(existing))) {
        existing = existing.getParent();
      }
      String real = realPath(existing.toString());
      if (isExported(real)
          && !ExportRules.isWithinAny(real, hidden)
          && !ExportRules.isWithinAny(real, unreported)) {
        followLinks(existing.toString(), /* copiesLinks= */ true);
        probed.add(real);
      }
    } catch (InvalidPathException unusable) {
      // No program finds anything there.
    }
  }

  /** Returns the real path, or null if it does not exist. */
  private @Nullable String followLinks(String path, boolean copiesLinks) {
    try {
      Path real =
          CopyRoot.realPath("", path, copiesLinks ? link -> roots.add(link.toString()) : _ -> {});
      return Files.exists(UserPath.of(real)) ? real.toString() : null;
    } catch (IOException loop) {
      return null;
    }
  }

  /** Copies the links on the way to a file that the home writes. */
  void addLinksTo(String file) {
    followLinks(file, /* copiesLinks= */ true);
  }

  boolean isExported(String realPath) {
    return ExportRules.isWithinAny(realPath, exports.directories());
  }

  boolean isExcluded(String realPath) {
    PathPatterns rules = new PathPatterns(patterns);
    return excluded.stream().anyMatch(path -> ExportScope.isWithin(realPath, path))
        || Stream.iterate(Path.of(realPath), Objects::nonNull, Path::getParent)
            .takeWhile(path -> !roots.contains(path.toString()))
            .anyMatch(path -> rules.matches(path.toString(), Files.isDirectory(UserPath.of(path))));
  }

  boolean isCopied(String realPath) {
    return roots.stream().anyMatch(root -> ExportScope.isWithin(realPath, root));
  }

  /** True if tasks may lack this path without a warning. */
  boolean isExpectedToStay(String realPath) {
    return ExportRules.isWithinAny(realPath, unreported)
        || ExportRules.isWithinAny(realPath, hidden);
  }

  Selection selection() {
    return new Selection(
        List.copyOf(roots),
        List.copyOf(probed),
        exports.directories(),
        List.copyOf(excluded),
        patterns,
        hidden,
        unreported);
  }
}
