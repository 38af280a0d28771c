package dev.mosey.tools.wording;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/**
 * A parsed command line of a transcript, such as {@code $ mosq list # answers=empty}.
 *
 * @param arguments the tool's name and its arguments
 * @param answers names of the answer files to load; later files override earlier ones
 * @param input the tool's standard input
 * @param isTerminal whether the standard streams are terminals
 * @param isUnreachable whether the node refuses connections
 */
record Invocation(
    List<String> arguments,
    List<String> answers,
    String input,
    boolean isTerminal,
    boolean isUnreachable) {
  static final String PROMPT = "$ ";

  private static final Pattern WORD = Pattern.compile("(?:'[^']*'|[^ '])+");

  static Invocation parse(String line) {
    List<String> tokens =
        WORD.matcher(line.substring(PROMPT.length())).results().map(MatchResult::group).toList();
    int end = tokens.contains("#") ? tokens.indexOf("#") : tokens.size();
    List<String> answers = new ArrayList<>(List.of("jobs", "cluster"));
    String input = "";
    boolean isTerminal = false;
    boolean isUnreachable = false;
    for (String token : tokens.stream().skip(end + 1L).toList()) {
      String[] setting = unquote(token).split("=", 2);
      switch (setting[0]) {
        case "answers" -> answers.add(setting[1]);
        case "input" -> input = setting[1] + "\n";
        case "terminal" -> isTerminal = true;
        case "unreachable" -> isUnreachable = true;
        default -> throw new IllegalArgumentException("unknown setting " + token + " in " + line);
      }
    }
    List<String> arguments = tokens.subList(0, end).stream().map(Invocation::unquote).toList();
    return new Invocation(arguments, answers, input, isTerminal, isUnreachable);
  }

  private static String unquote(String token) {
    return token.replace("'", "");
  }
}
