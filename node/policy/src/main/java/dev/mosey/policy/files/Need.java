package dev.mosey.policy.files;

import java.util.List;
import org.jspecify.annotations.NullMarked;

/**
 * The part of the submitter's files that a task's request depends on.
 *
 * @param path absolute, with one character for each byte
 */
@NullMarked
public record Need(Kind kind, String path) {

  /** The names are stored. */
  public enum Kind {
    /** The entry itself. A directory need not have its entries yet. */
    NAME,
    /** Like {@link #NAME}, in a directory whose entries a task reads one after another. */
    NEIGHBORS,
    /** All entries of a directory, for a listing or its removal. */
    LISTING,
    /** Everything below a directory, for a rename. */
    TREE
  }

  /** Returns the text that {@link #parse} reads. */
  public String encode() {
    return kind + path;
  }

  /** Throws {@link IllegalArgumentException} unless the text comes from {@link #encode}. */
  public static Need parse(String text) {
    int slash = text.indexOf('/');
    if (slash < 0) {
      throw new IllegalArgumentException("the path is not absolute: " + text);
    }
    return new Need(Kind.valueOf(text.substring(0, slash)), text.substring(slash));
  }

  /** True if the path is in a dot file or dot directory at the top of an exported directory. */
  public static boolean isHidden(String path, List<String> exported) {
    return exported.stream().anyMatch(directory -> path.startsWith(directory + "/."));
  }
}
