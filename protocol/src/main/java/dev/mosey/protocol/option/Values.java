package dev.mosey.protocol.option;

import dev.mosey.protocol.text.Nearest;
import java.util.List;

/**
 * What a value or operand can be, as far as completions go.
 *
 * @param kind where candidates come from
 * @param words candidates that are always there; of {@link Kind#WORDS} nothing else is allowed
 */
public record Values(Kind kind, List<String> words) {
  /** Where candidates come from. */
  public enum Kind {
    /** Nothing can be proposed. */
    ANY,
    /** A file. */
    FILE,
    /** A directory. */
    DIRECTORY,
    /** A command on this machine, then files. */
    COMMAND,
    /** A job or process: asked from a node. */
    ID,
    /** A node: asked from a node. */
    NODE,
    /** Fixed words. */
    WORDS
  }

  /** Nothing can be proposed. */
  public static final Values ANY = new Values(Kind.ANY, List.of());

  /** A file. */
  public static final Values FILE = new Values(Kind.FILE, List.of());

  /** A directory. */
  public static final Values DIRECTORY = new Values(Kind.DIRECTORY, List.of());

  /** A command. */
  public static final Values COMMAND = new Values(Kind.COMMAND, List.of());

  /** A job or process. */
  public static final Values ID = new Values(Kind.ID, List.of("last", "all"));

  /** A node's name. */
  public static final Values NODE = new Values(Kind.NODE, List.of());

  /** A node's name, or one of these words. */
  public static Values nodeOr(List<String> words) {
    return new Values(Kind.NODE, words);
  }

  /** One of these words. */
  public static Values words(String... words) {
    return words(List.of(words));
  }

  /** One of these words. */
  public static Values words(List<String> words) {
    return new Values(Kind.WORDS, List.copyOf(words));
  }

  /**
   * Refuses a word that is none of these.
   *
   * @param what is to be one of them
   * @throws Failure wrong usage
   */
  public void check(String what, String word) {
    if (!words.contains(word)) {
      throw Failure.usage(
          "invalid value '"
              + word
              + "' for "
              + what
              + ": expected one of "
              + String.join(", ", words),
          Nearest.hint(word, words));
    }
  }
}
