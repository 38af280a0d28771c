package dev.mosey.protocol.text;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/**
 * A command in which {@code {}} is a placeholder for each task's entry. An entry is data, such as a
 * file name, so it is quoted wherever a shell would interpret it.
 */
public final class CommandTemplate {
  private static final String PLACEHOLDER = "{}";

  /** Matches text without characters that are special to shells or interpreters. */
  private static final Pattern SAFE_TEXT = Pattern.compile("[\\p{L}\\p{M}\\p{N}_./:,+@%=-]*");

  private static final Set<String> POSIX_SHELLS =
      Set.of("sh", "bash", "rbash", "dash", "ash", "zsh", "ksh", "ksh93", "mksh", "yash");
  private static final Set<String> OTHER_SHELLS = Set.of("csh", "tcsh", "fish", "pwsh");

  /** Programs that pass the argument of {@code -c} to a shell. */
  private static final Set<String> SHELL_WRAPPERS =
      Set.of("su", "runuser", "sg", "flock", "script");

  /** Programs that join their arguments into one command for a local or remote shell. */
  private static final Set<String> ARGUMENT_JOINERS = Set.of("ssh", "rsh", "parallel", "watch");

  private static final Pattern SHELL_COMMAND_OPTION = Pattern.compile("-[A-Za-z]*c[A-Za-z]*");
  private static final Pattern SSH_VALUE_OPTIONS = Pattern.compile("-[bcDEeFIiJLlmOopQRSWwB]");
  private static final Pattern AWK_VALUE_OPTIONS = Pattern.compile("-[vFf]");
  private static final Set<String> AWKS = Set.of("awk", "gawk", "mawk", "nawk", "original-awk");

  /** Maps interpreter names to the options with which they take inline code. */
  private static final Map<Pattern, Pattern> INLINE_CODE_OPTIONS =
      Map.of(
          Pattern.compile("(python|pypy)[\\d.]*"),
          Pattern.compile("-[A-Za-z]*c"),
          Pattern.compile("(perl|ruby)[\\d.]*"),
          Pattern.compile("-[A-Za-z\\d]*[eE]"),
          Pattern.compile("node|nodejs|bun|deno"),
          Pattern.compile("-e|-p|-pe|--eval|--print"),
          Pattern.compile("php[\\d.]*"),
          Pattern.compile("-r|-R|-B|-E"),
          Pattern.compile("R|Rscript|julia|lua[\\d.]*|groovy|octave"),
          Pattern.compile("-e|-E|--eval"),
          Pattern.compile("env"),
          Pattern.compile("-[a-z\\d]*S|--split-string"));

  /** Options of shells and interpreters that consume the next argument. */
  private static final Pattern VALUE_OPTIONS =
      Pattern.compile("[-+][a-z]*[oO]|-[WXI]|--rcfile|--init-file");

  private static final Pattern PROGRAMS_USING_BRACES =
      Pattern.compile("(?<![\\w.-])(?:\\S*/)?(?:find|xargs|parallel|fd|fdfind|jq)(?![\\w./-])");

  private static final Pattern DATA_OPTIONS = Pattern.compile("-d|--(data.*|json|body|config)");

  private enum ArgumentKind {
    WORD,
    SHELL,
    PROGRAM
  }

  private final List<String> arguments;
  private final ArgumentKind[] kinds;

  /** Creates a template, and uses the program names in it to detect which arguments are code. */
  public CommandTemplate(List<String> arguments) {
    this.arguments = arguments;
    this.kinds = new ArgumentKind[arguments.size()];
    Arrays.fill(kinds, ArgumentKind.WORD);
    for (int i = 0; i < kinds.length; i++) {
      classify(arguments.get(i).substring(arguments.get(i).lastIndexOf('/') + 1), i + 1);
    }
  }

  /**
   * Classifies the arguments that this program interprets as code, given the index of its first
   * argument.
   */
  private void classify(String program, int start) {
    if (POSIX_SHELLS.contains(program)) {
      classify(start, SHELL_COMMAND_OPTION, ArgumentKind.SHELL);
    } else if (OTHER_SHELLS.contains(program)) {
      classify(start, SHELL_COMMAND_OPTION, ArgumentKind.PROGRAM);
    } else if (AWKS.contains(program)) {
      int scriptIndex = firstOperandIndex(start, AWK_VALUE_OPTIONS);
      boolean hasScriptFile =
          arguments.subList(start, scriptIndex).stream()
              .anyMatch(argument -> argument.startsWith("-f"));
      classify(scriptIndex, hasScriptFile ? scriptIndex : scriptIndex + 1);
    } else if (ARGUMENT_JOINERS.contains(program)) {
      classify(
          program.endsWith("sh") ? firstOperandIndex(start, SSH_VALUE_OPTIONS) + 1 : start,
          kinds.length);
    } else if (SHELL_WRAPPERS.contains(program)) {
      int commandIndex =
          Math.max(arguments.lastIndexOf("-c"), arguments.lastIndexOf("--command")) + 1;
      if (commandIndex > start && commandIndex < kinds.length) {
        kinds[commandIndex] = ArgumentKind.SHELL;
      }
    } else {
      INLINE_CODE_OPTIONS.forEach((name, option) -> {
        if (name.matcher(program).matches()) {
          classify(start, option, ArgumentKind.PROGRAM);
        }
      });
    }
  }

  /** Classifies the first operand if the preceding options include one such as {@code -c}. */
  private void classify(int start, Pattern option, ArgumentKind kind) {
    boolean optionFound = false;
    int index = start;
    while (index < kinds.length
        && (arguments.get(index).startsWith("-") || arguments.get(index).startsWith("+"))) {
      optionFound |= option.matcher(arguments.get(index)).matches();
      index += VALUE_OPTIONS.matcher(arguments.get(index)).matches() ? 2 : 1;
    }
    if (optionFound && index < kinds.length) {
      kinds[index] = kind;
    }
  }

  private void classify(int from, int to) {
    for (int i = from; i < Math.min(to, kinds.length); i++) {
      kinds[i] = ArgumentKind.PROGRAM;
    }
  }

  /** Returns the index of the first operand. */
  private int firstOperandIndex(int start, Pattern valueOptions) {
    int index = start;
    while (index < kinds.length && arguments.get(index).startsWith("-")) {
      index += valueOptions.matcher(arguments.get(index)).matches() ? 2 : 1;
    }
    return Math.min(index, kinds.length);
  }

  /** True if the command contains {@code {}}. */
  public boolean isUsed() {
    return arguments.stream().anyMatch(argument -> argument.contains(PLACEHOLDER));
  }

  /**
   * True if {@code {}} probably has its own meaning in this command, as it does for {@code find} or
   * as an empty JSON object.
   */
  public boolean hasOwnUse() {
    for (int i = 0; i < kinds.length; i++) {
      String argument = arguments.get(i);
      boolean isJsonData =
          i > 0
              && argument.equals(PLACEHOLDER)
              && DATA_OPTIONS.matcher(arguments.get(i - 1)).matches();
      boolean isInlineCode = kinds[i] == ArgumentKind.PROGRAM && argument.contains(PLACEHOLDER);
      boolean usesBraces = PROGRAMS_USING_BRACES.matcher(argument).matches();
      if (isJsonData
          || isInlineCode
          || usesBraces
          || kinds[i] == ArgumentKind.SHELL && PROGRAMS_USING_BRACES.matcher(argument).find()) {
        return true;
      }
    }
    return false;
  }

  /** True if each entry is a complete shell script, as in {@code sh -c {}}. */
  public boolean runsEntries() {
    return anyArgumentMatches(ArgumentKind.SHELL, PLACEHOLDER::equals);
  }

  /** Returns the command for the task with this entry. */
  public List<String> with(String entry) {
    return expand(new Substitution.Entry(entry), isTame(entry));
  }

  /**
   * Returns a task's command with GNU parallel's placeholders replaced. Returns null if a value
   * would be interpreted as code despite quoting.
   */
  public List<String> with(Marks placeholders) {
    boolean safe = placeholders.values().stream().allMatch(CommandTemplate::isTame);
    return safe || !isInterpretedAsCode(placeholders.pattern()) ? expand(placeholders, safe) : null;
  }

  private List<String> expand(Substitution substitution, boolean safe) {
    List<String> command = new ArrayList<>(kinds.length);
    for (int i = 0; i < kinds.length; i++) {
      String argument = arguments.get(i);
      if (kinds[i] != ArgumentKind.SHELL) {
        command.addAll(substitution.words(argument));
      } else if (argument.equals(PLACEHOLDER)) {
        command.add(String.join("\n", substitution.words(argument)));
      } else if (safe && !losesEmptyValue(argument, substitution)) {
        command.add(
            substitution
                .pattern()
                .matcher(argument)
                .replaceAll(match -> String.join(" ", substitution.of(match))));
      } else {
        command.add(ShellText.substitute(argument, substitution));
      }
    }
    return List.copyOf(command);
  }

  /**
   * Returns the first entry that would be interpreted as code despite quoting, or null if all are
   * safe.
   */
  public String misread(List<String> entries) {
    boolean interpretedAsCode = isInterpretedAsCode(Substitution.Entry.PLACEHOLDER);
    return interpretedAsCode
        ? entries.stream().filter(entry -> !isTame(entry)).findFirst().orElse(null)
        : null;
  }

  private boolean isInterpretedAsCode(Pattern placeholders) {
    return anyArgumentMatches(
            ArgumentKind.PROGRAM, argument -> placeholders.matcher(argument).find())
        || anyArgumentMatches(
            ArgumentKind.SHELL,
            argument ->
                !argument.equals(PLACEHOLDER)
                    && ShellText.isEvaluatedTwice(argument, placeholders));
  }

  /** True if the entry has no special characters, so that it needs no quoting. */
  public static boolean isTame(String entry) {
    return SAFE_TEXT.matcher(entry).matches();
  }

  private boolean anyArgumentMatches(ArgumentKind kind, Predicate<String> predicate) {
    return IntStream.range(0, kinds.length)
        .anyMatch(i -> kinds[i] == kind && predicate.test(arguments.get(i)));
  }

  /** Without quotes, an empty value would vanish and shift the following arguments. */
  private static boolean losesEmptyValue(String script, Substitution substitution) {
    return substitution
        .pattern()
        .matcher(script)
        .results()
        .anyMatch(match -> substitution.of(match).contains(""));
  }
}
