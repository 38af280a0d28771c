package dev.mosey.policy.script;

import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A simple command. Quotes are removed from its words, and expansions are left as written, except
 * that a command substitution becomes {@code $}.
 *
 * @param assignments the {@code NAME=VALUE} words before the command
 * @param words the name and the arguments; empty if there are only assignments
 */
public record ShellCommand(List<String> assignments, List<String> words) {
  /** Those of Bash, which include the POSIX shell's. */
  private static final Set<String> BUILTINS =
      Set.of(
          """
          . : [ alias bg bind break builtin caller cd command compgen complete compopt continue
          coproc declare dirs disown echo enable eval exec exit export false fc fg getopts hash
          help history jobs kill let local logout mapfile popd printf pushd pwd read readarray
          readonly return set shift shopt source suspend test time times trap true type typeset
          ulimit umask unalias unset wait
          """
              .split("\\s+"));

  private static final Set<String> LOADERS = Set.of(".", "source", "eval", "alias", "module", "ml");
  private static final Pattern LITERAL = Pattern.compile("[^$*?\\[{~]+");
  private static final Pattern REMOTE_PATH = Pattern.compile("[\\w$][\\w@.${}-]*+:(?!:|//)");

  /** True if neither the shell nor an array's placeholders can change the word. */
  public static boolean isLiteral(String word) {
    return LITERAL.matcher(word).matches();
  }

  /** Returns the command's name without its directory, or "". */
  public String name() {
    return words.isEmpty() ? "" : words.getFirst().substring(words.getFirst().lastIndexOf('/') + 1);
  }

  /** True if a shell runs the command itself. */
  public boolean isBuiltin() {
    return words.isEmpty() || BUILTINS.contains(words.getFirst());
  }

  /** True if later commands may exist that the submitter's {@code PATH} does not have. */
  public boolean mayProvideCommands() {
    return LOADERS.contains(name())
        || Stream.of("activate", "install", "load").anyMatch(words::contains)
        || Stream.concat(assignments.stream(), words.stream())
            .anyMatch(word -> word.startsWith("PATH=") || word.startsWith("PATH+="));
  }

  /** True if the command only tests whether its arguments are commands. */
  public boolean isLookup() {
    return List.of("which", "type", "hash").contains(name())
        || (name().equals("declare") && words.size() > 1 && words.get(1).matches("-[fF]"))
        || (name().equals("command") && words.size() > 1 && words.get(1).matches("-p?[vV]"));
  }

  /** True if the command logs in with ssh. */
  public boolean usesSsh() {
    return switch (name()) {
      case "ssh", "scp", "sftp" -> words.size() > 1;
      case "rsync" -> words.stream().anyMatch(word -> REMOTE_PATH.matcher(word).lookingAt());
      default -> false;
    };
  }
}
