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
  private static final String ENTRY = "{}";

  /** Matches text without characters that are special to shells or interpreters. */
  private static final Pattern TAME = Pattern.compile("[\\p{L}\\p{M}\\p{N}_./:,+@%=-]*");

  private static final Set<String> SHELLS =
      Set.of("sh", "bash", "rbash", "dash", "ash", "zsh", "ksh", "ksh93", "mksh", "yash");
  private static final Set<String> OTHER_SHELLS = Set.of("csh", "tcsh", "fish", "pwsh");

  /** Programs that pass the argument of {@code -c} to a shell. */
  private static final Set<String> CALLERS_OF_SHELLS =
      Set.of("su", "runuser", "sg", "flock", "script");

  /** Programs that join their arguments into one command for a local or remote shell. */
  private static final Set<String> JOINERS = Set.of("ssh", "rsh", "parallel", "watch");

  private static final Pattern SHELL_TEXT = Pattern.compile("-[A-Za-z]*c[A-Za-z]*");
  private static final Pattern SSH_WITH_VALUE = Pattern.compile("-[bcDEeFIiJLlmOopQRSWwB]");
  private static final Pattern AWK_WITH_VALUE = Pattern.compile("-[vFf]");
  private static final Set<String> AWKS = Set.of("awk", "gawk", "mawk", "nawk", "original-awk");

  /** Maps interpreter names to the options with which they take inline code. */
  private static final Map<Pattern, Pattern> LANGUAGES =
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
  private static final Pattern VALUE_FOLLOWS =
      Pattern.compile("[-+][a-z]*[oO]|-[WXI]|--rcfile|--init-file");

  private static final Pattern OWN_USE =
      Pattern.compile("(?<![\\w.-])(?:\\S*/)?(?:find|xargs|parallel|fd|fdfind|jq)(?![\\w./-])");

  private static final Pattern DATA = Pattern.compile("-d|--(data.*|json|body|config)");

  private enum Kind {
    WORD,
    SHELL,
    PROGRAM
  }

  private final List<String> words;
  private final Kind[] kinds;

  /** Creates a template, and uses the program names in it to detect which arguments are code. */
  public CommandTemplate(List<String> words) {
    this.words = words;
    this.kinds = new Kind[words.size()];
    Arrays.fill(kinds, Kind.WORD);
    for (int i = 0; i < kinds.length; i++) {
      mark(words.get(i).substring(words.get(i).lastIndexOf('/') + 1), i + 1);
    }
  }

  /**
   * Classifies the arguments that this program interprets as code, given the index of its first
   * argument.
   */
  private void mark(String program, int next) {
    if (SHELLS.contains(program)) {
      mark(next, SHELL_TEXT, Kind.SHELL);
    } else if (OTHER_SHELLS.contains(program)) {
      mark(next, SHELL_TEXT, Kind.PROGRAM);
    } else if (AWKS.contains(program)) {
      int first = operand(next, AWK_WITH_VALUE);
      boolean inFile = words.subList(next, first).stream().anyMatch(w -> w.startsWith("-f"));
      mark(first, inFile ? first : first + 1);
    } else if (JOINERS.contains(program)) {
      mark(program.endsWith("sh") ? operand(next, SSH_WITH_VALUE) + 1 : next, kinds.length);
    } else if (CALLERS_OF_SHELLS.contains(program)) {
      int text = Math.max(words.lastIndexOf("-c"), words.lastIndexOf("--command")) + 1;
      if (text > next && text < kinds.length) {
        kinds[text] = Kind.SHELL;
      }
    } else {
      LANGUAGES.forEach(
          (name, option) -> {
            if (name.matcher(program).matches()) {
              mark(next, option, Kind.PROGRAM);
            }
          });
    }
  }

  /** Classifies the first operand if the preceding options include one such as {@code -c}. */
  private void mark(int next, Pattern option, Kind kind) {
    boolean given = false;
    int at = next;
    while (at < kinds.length && (words.get(at).startsWith("-") || words.get(at).startsWith("+"))) {
      given |= option.matcher(words.get(at)).matches();
      at += VALUE_FOLLOWS.matcher(words.get(at)).matches() ? 2 : 1;
    }
    if (given && at < kinds.length) {
      kinds[at] = kind;
    }
  }

  private void mark(int from, int to) {
    for (int i = from; i < Math.min(to, kinds.length); i++) {
      kinds[i] = Kind.PROGRAM;
    }
  }

  /** Returns the index of the first operand. */
  private int operand(int next, Pattern withValue) {
    int at = next;
    while (at < kinds.length && words.get(at).startsWith("-")) {
      at += withValue.matcher(words.get(at)).matches() ? 2 : 1;
    }
    return Math.min(at, kinds.length);
  }

  /** True if the command contains {@code {}}. */
  public boolean isUsed() {
    return words.stream().anyMatch(word -> word.contains(ENTRY));
  }

  /**
   * True if {@code {}} probably has its own meaning in this command, as it does for {@code find} or
   * as an empty JSON object.
   */
  public boolean hasOwnUse() {
    for (int i = 0; i < kinds.length; i++) {
      String word = words.get(i);
      boolean data = i > 0 && word.equals(ENTRY) && DATA.matcher(words.get(i - 1)).matches();
      boolean program = kinds[i] == Kind.PROGRAM && word.contains(ENTRY);
      boolean named = OWN_USE.matcher(word).matches();
      if (data || program || named || kinds[i] == Kind.SHELL && OWN_USE.matcher(word).find()) {
        return true;
      }
    }
    return false;
  }

  /** True if each entry is a complete shell script, as in {@code sh -c {}}. */
  public boolean runsEntries() {
    return has(Kind.SHELL, ENTRY::equals);
  }

  /** Returns the command for the task with this entry. */
  public List<String> with(String entry) {
    return with(new Filling.Entry(entry), isTame(entry));
  }

  /**
   * Returns a task's command with GNU parallel's placeholders replaced. Returns null if a value
   * would be interpreted as code despite quoting.
   */
  public List<String> with(Marks marks) {
    boolean tame = marks.values().stream().allMatch(CommandTemplate::isTame);
    return tame || !isRead(marks.pattern()) ? with(marks, tame) : null;
  }

  private List<String> with(Filling filling, boolean tame) {
    List<String> filled = new ArrayList<>(kinds.length);
    for (int i = 0; i < kinds.length; i++) {
      String word = words.get(i);
      if (kinds[i] != Kind.SHELL) {
        filled.addAll(filling.words(word));
      } else if (word.equals(ENTRY)) {
        filled.add(String.join("\n", filling.words(word)));
      } else if (tame) {
        filled.add(
            filling.pattern().matcher(word).replaceAll(mark -> String.join(" ", filling.of(mark))));
      } else {
        filled.add(ShellText.with(word, filling));
      }
    }
    return List.copyOf(filled);
  }

  /**
   * Returns the first entry that would be interpreted as code despite quoting, or null if all are
   * safe.
   */
  public String misread(List<String> entries) {
    boolean read = isRead(Filling.Entry.MARK);
    return read ? entries.stream().filter(each -> !isTame(each)).findFirst().orElse(null) : null;
  }

  private boolean isRead(Pattern marks) {
    return has(Kind.PROGRAM, word -> marks.matcher(word).find())
        || has(Kind.SHELL, word -> !word.equals(ENTRY) && ShellText.isReadTwice(word, marks));
  }

  /** True if the entry has no special characters, so that it needs no quoting. */
  public static boolean isTame(String entry) {
    return TAME.matcher(entry).matches();
  }

  private boolean has(Kind kind, Predicate<String> like) {
    return IntStream.range(0, kinds.length)
        .anyMatch(i -> kinds[i] == kind && like.test(words.get(i)));
  }
}
