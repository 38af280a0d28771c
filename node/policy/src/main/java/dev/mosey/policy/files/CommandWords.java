package dev.mosey.policy.files;

import java.util.List;
import java.util.Optional;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Searches a job's command line and shell code for the submission's warnings about identity. */
public final class CommandWords {
  private static final int WORDS_MAX = 200;
  private static final Pattern COMMENT = Pattern.compile("(?<!\\S)#.*");
  private static final Pattern WORD = Pattern.compile("[^\\s=;|&<>()'\"`]+");
  private static final Pattern SSH =
      Pattern.compile(
          "(?m)(?:^|[;&|(`]|\\b(?:if|then|else|do|exec|srun|time|timeout \\w+)"
              + " )\\h*+(?:/usr/bin/)?(ssh(?= )|scp(?= )|sftp(?= )|rsync(?=[^\\n"
              + ";&|]{0,500} [\"']?[\\w$][\\w@.${}-]*+:(?!:|//)))");

  private CommandWords() {}

  /** Returns the first command that logs in with ssh. */
  public static Optional<String> sshCommand(List<String> texts) {
    return matches(SSH, texts).map(match -> match.group(1)).findFirst();
  }

  /** Returns the words that may name files. */
  public static List<String> operands(List<String> texts) {
    return matches(WORD, texts)
        .map(MatchResult::group)
        .filter(word -> !word.startsWith("-"))
        .distinct()
        .limit(WORDS_MAX)
        .toList();
  }

  private static Stream<MatchResult> matches(Pattern pattern, List<String> texts) {
    return texts.stream()
        .flatMap(
            text ->
                pattern
                    .matcher(COMMENT.matcher(text.replace("\\\n", " ")).replaceAll(""))
                    .results());
  }
}
