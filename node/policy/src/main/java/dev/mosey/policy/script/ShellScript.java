package dev.mosey.policy.script;

import java.util.List;
import java.util.Set;

/**
 * The contents of POSIX shell or Bash code, without its comments.
 *
 * @param commands all simple commands, including those of functions and substitutions, in order
 * @param words all words, including the targets of redirections and the lists of loops
 * @param functions the names of the functions that the code defines
 * @param hereDocuments the lines of here-documents, which are data
 * @param certainCount the number of commands that precede the first line with invalid syntax
 */
public record ShellScript(
    List<ShellCommand> commands,
    List<String> words,
    Set<String> functions,
    List<String> hereDocuments,
    int certainCount) {
  /** Accepts any text, in linear time. */
  public static ShellScript parse(String code) {
    return new ShellParser(code).parse();
  }
}
