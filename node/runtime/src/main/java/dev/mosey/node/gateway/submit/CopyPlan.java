package dev.mosey.node.gateway.submit;

import dev.mosey.node.files.copy.Selection;
import dev.mosey.node.home.output.CopyRoot;
import dev.mosey.node.user.UserPath;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.files.ExportScope;
import dev.mosey.protocol.job.Exports;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** Collects the paths that a submission copies. Runs as the job's user; blocks. */
@NullMarked
final class CopyPlan {
  /** Many programs look in these for their own entry, which rarely exists. */
  private static final List<String> PROBED_IN_HOME =
      List.of(
          "bin", "lib", "lib64", ".cache", ".config", ".local/lib", ".local/share", ".local/state");

  /** Programs rebuild these caches without changing a result. */
  private static final List<String> UNREPORTED_IN_HOME =
      List.of(".cache/fontconfig", ".cache/matplotlib", ".cache/mesa_shader_cache", ".cache/pip");

  /** In the base environment of conda, these hold downloads and the other environments. */
  private static final List<String> CONDA_EXTRAS = List.of("envs", "pkgs");

  private final Exports exports;
  private final List<String> hidden;
  private final List<String> unreported = new ArrayList<>();
  private final Set<String> roots = new TreeSet<>();
  private final Set<String> probed = new TreeSet<>();
  private final Set<String> excluded = new TreeSet<>();

  /** Stay behind like excluded paths, but do not keep other software inside them from the copy. */
  private final Set<String> extras = new TreeSet<>();

  /** Each host has its own installation of Mosey, whose directory may be null here. */
  CopyPlan(Exports exports, List<String> hidden, @Nullable String installation) {
    this.exports = exports;
    this.hidden = hidden;
    Stream.ofNullable(installation).map(CopyPlan::realPath).forEach(unreported::add);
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

  void addEnvironment(String prefix) {
    addIfPresent(prefix);
    String real = realPath(prefix);
    // Python searches for its library in the directories above its prefix too.
    for (Path above = Path.of(real).getParent(); above != null; above = above.getParent()) {
      probe(above.resolve("lib").toString());
    }
    if (Files.isDirectory(UserPath.of(real + "/conda-meta"))) {
      CONDA_EXTRAS.stream()
          .map(name -> real + "/" + name)
          .filter(path -> Files.isDirectory(UserPath.of(path)))
          .forEach(extras::add);
      // A note then names the one environment that a task has looked for.
      probe(real + "/envs");
    }
  }

  /**
   * Makes a directory exist, so that a search in it is reported only if it would have succeeded.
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

  /** Lets a task use a directory for temporary files, which it finds empty. */
  void addScratchDirectory(String path) {
    probe(path);
    String real = realPath(path);
    if (probed.contains(real) && !real.equals(exports.home()) && !isAboveCopiedPath(real)) {
      unreported.add(real);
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

  boolean isAboveCopiedPath(String realPath) {
    return roots.stream().anyMatch(root -> ExportScope.isWithin(root, realPath));
  }

  boolean isExported(String realPath) {
    return ExportRules.isWithinAny(realPath, exports.directories());
  }

  boolean isExcluded(String realPath) {
    return excluded.stream().anyMatch(path -> ExportScope.isWithin(realPath, path));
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
        Stream.concat(excluded.stream(), extras.stream()).distinct().toList(),
        hidden,
        unreported);
  }
}
