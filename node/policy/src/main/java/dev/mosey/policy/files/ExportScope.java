package dev.mosey.policy.files;

import java.util.Collection;
import java.util.List;

/**
 * Decides which paths the file server lets a host reach. It compares absolute paths as text, which
 * is sufficient because the server follows no symbolic links.
 */
public final class ExportScope {
  private final List<String> directories;
  private final List<String> hidden;

  /** Creates the scope of the exported directories without the hidden paths. */
  public ExportScope(List<String> directories, List<String> hidden) {
    this.directories = List.copyOf(directories);
    this.hidden = List.copyOf(hidden);
  }

  /** Returns whether a path is the directory or lies below it. */
  public static boolean isWithin(String path, String directory) {
    return path.startsWith(directory)
        && (path.length() == directory.length() || path.charAt(directory.length()) == '/');
  }

  /** Returns whether the text is the name of one directory entry. */
  public static boolean isName(String name) {
    return !name.isEmpty()
        && !name.equals(".")
        && !name.equals("..")
        && name.indexOf('/') < 0
        && name.indexOf(0) < 0;
  }

  /** Returns whether the path is normalized, exported and not hidden. */
  public boolean allows(String path) {
    if (path.contains("//") || path.contains("/./") || path.contains("/../")) {
      return false;
    }
    return isName(path.substring(path.lastIndexOf('/') + 1))
        && path.indexOf(0) < 0
        && isWithinAny(path, directories)
        && !isWithinAny(path, hidden);
  }

  /** Returns whether renaming the path would move a hidden path into view, or replace one. */
  public boolean containsHidden(String path) {
    for (String hiddenPath : hidden) {
      if (isWithin(hiddenPath, path)) {
        return true;
      }
    }
    return false;
  }

  /** Returns the exported directories. */
  public List<String> directories() {
    return directories;
  }

  /** Returns the hidden paths. */
  public List<String> hidden() {
    return hidden;
  }

  static boolean isWithinAny(String path, Collection<String> roots) {
    for (String root : roots) {
      if (isWithin(path, root)) {
        return true;
      }
    }
    return false;
  }
}
