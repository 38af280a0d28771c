package dev.mosey.policy.files;

import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Decides which directories one task reads without asking its home at each open. */
public final class StableTrees {

  private static final int DEPTH_MAX = 2048;
  private static final List<String> CONDA_DIRECTORIES =
      List.of("bin", "include", "lib", "libexec", "share");
  private static final List<String> PROJECT_MARKERS =
      List.of(".git", "Makefile", "environment.yml", "pyproject.toml", "setup.py", "src");

  /** A package's source lacks the directories that R generates when it installs the package. */
  private static final List<String> R_PACKAGE_MARKERS = List.of("DESCRIPTION", "Meta", "help");

  /** A directory as the host has cached it. */
  public interface Directory {
    /** Returns the absolute path. */
    String path();

    /** Returns the last component of the path. */
    String name();

    /** Returns null for the root of an export. */
    Directory parent();

    /** Returns whether the directory is known to have an entry. */
    boolean has(String entry);
  }

  private final Set<String> declared = new HashSet<>();

  /** Null unless packages are stable. */
  private String workingDirectory;

  /** Adds the declarations of another task. */
  public void copyFrom(StableTrees other) {
    declared.addAll(other.declared);
    includePackages(other.workingDirectory);
  }

  /** Makes a directory stable, with everything below it. */
  public void declare(String path) {
    declared.add(path);
  }

  /** Makes installed packages stable for a task that starts in the given directory. */
  public void includePackages(String startDirectory) {
    if (workingDirectory == null) {
      workingDirectory = startDirectory;
    }
  }

  /** Returns whether no directory can be stable. */
  public boolean isEmpty() {
    return declared.isEmpty() && workingDirectory == null;
  }

  /** Returns whether a directory's entries are stable. */
  public boolean contains(Directory directory) {
    Directory current = workingDirectory == null ? null : directory;
    for (int depth = 0; current != null && depth < DEPTH_MAX; depth++) {
      if (isPythonLibrary(current) || isCondaDirectory(current) || isRPackage(current)) {
        return true;
      }
      current = current.parent();
    }
    return !declared.isEmpty() && ExportScope.isWithinAny(directory.path(), declared);
  }

  /** Python itself finds its standard library by {@code os.py}. */
  private static boolean isPythonLibrary(Directory directory) {
    if (!directory.has("site-packages")) {
      return false;
    }
    Directory lib = directory.parent();
    Directory prefix = lib != null && lib.name().startsWith("lib") ? lib.parent() : null;
    return prefix != null
        && (directory.has("os.py") || prefix.has("pyvenv.cfg") || prefix.has("conda-meta"));
  }

  /** If the environment is also a project, these directories may hold the project's own files. */
  private boolean isCondaDirectory(Directory directory) {
    Directory prefix = directory.parent();
    return prefix != null
        && prefix.has("conda-meta")
        && (CONDA_DIRECTORIES.contains(directory.name())
            || directory.name().contains("-conda-linux-"))
        && PROJECT_MARKERS.stream().noneMatch(prefix::has)
        && !ExportScope.isWithin(/* path= */ workingDirectory, /* directory= */ prefix.path());
  }

  private static boolean isRPackage(Directory directory) {
    for (String marker : R_PACKAGE_MARKERS) {
      if (!directory.has(marker)) {
        return false;
      }
    }
    return true;
  }

  /**
   * Returns how many requests still ask the home after an acquire, before one request verifies all
   * cached files. A round trip costs the home about as much as checking 100 files. A task's first
   * verification is likely to be its only one, so it comes sooner.
   */
  public static long requestsBeforeVerification(long cachedFiles, boolean isFirst) {
    return 2 + cachedFiles / (isFirst ? 2_000 : 100);
  }
}
