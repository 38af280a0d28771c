package dev.mosey.protocol.option;

import dev.mosey.protocol.text.Nearest;
import java.util.List;

/**
 * Describes the possible values of an option or operand, mainly for shell completion.
 *
 * @param kind the source of the completion candidates
 * @param words fixed candidates; for {@link Kind#WORDS}, the only valid values
 */
public record Values(Kind kind, List<String> words) {
  /** The source of completion candidates. */
  public enum Kind {
    /** No completion. */
    ANY,
    /** File names. */
    FILE,
    /** Directory names. */
    DIRECTORY,
    /** A local command, followed by file names. */
    COMMAND,
    /** Job and task ids, queried from a node. */
    ID,
    /** Node names, queried from a node. */
    NODE,
    /** A fixed set of keywords. */
    WORDS
  }

  /** Any value, without completion. */
  public static final Values ANY = new Values(Kind.ANY, List.of());

  /** A file path. */
  public static final Values FILE = new Values(Kind.FILE, List.of());

  /** A directory path. */
  public static final Values DIRECTORY = new Values(Kind.DIRECTORY, List.of());

  /** A command line. */
  public static final Values COMMAND = new Values(Kind.COMMAND, List.of());

  /** A job or task id, or the keyword {@code last} or {@code all}. */
  public static final Values ID = new Values(Kind.ID, List.of("last", "all"));

  /** A node's name. */
  public static final Values NODE = new Values(Kind.NODE, List.of());

  /** Completes node names and these keywords. */
  public static Values nodeOr(List<String> words) {
    return new Values(Kind.NODE, words);
  }

  /** Allows only these keywords. */
  public static Values words(String... words) {
    return words(List.of(words));
  }

  /** Allows only these keywords. */
  public static Values words(List<String> words) {
    return new Values(Kind.WORDS, List.copyOf(words));
  }

  /**
   * Checks that a value is one of the keywords.
   *
   * @param name the option or variable to name in the error
   * @throws Failure if the value is not allowed
   */
  public void check(String name, String value) {
    if (!words.contains(value)) {
      throw Failure.usage(
          "invalid value '"
              + value
              + "' for "
              + name
              + ": expected one of "
              + String.join(", ", words),
          Nearest.hint(value, words));
    }
  }
}
