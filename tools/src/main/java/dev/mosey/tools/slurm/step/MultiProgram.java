package dev.mosey.tools.slurm.step;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.slurm.option.NodeSpread;
import dev.mosey.tools.slurm.option.OptionValues;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** The file of {@code srun --multi-prog}, whose lines consist of ranks, a program and arguments. */
final class MultiProgram {
  static final String KEY = "multi-prog";

  private static final Pattern RANGE = Pattern.compile("(\\d{1,9})(?:-(\\d{1,9}))?");

  /** Matches quoted text, an escaped character, %t, %o, or any other character. */
  private static final Pattern TOKEN = Pattern.compile("(?s)'([^']*)'|\\\\(.)|(%[to])|.");

  /** The ranks are empty for {@code *}. In the words, a literal percent sign is doubled. */
  private record Line(List<Integer> ranks, List<String> words) {}

  private final String file;
  private final List<Line> lines = new ArrayList<>();
  private final BitSet listed = new BitSet();

  /** Parses the file, which {@link StepFiles} supplies. Without the option, there are no lines. */
  MultiProgram(OptionValues values, Map<String, String> environment) {
    this.file = isUsedIn(values) ? values.operands().getFirst() : "";
    if (!isUsedIn(values)) {
      return;
    }
    for (String line :
        String.join("\n", StepFiles.lines(environment, KEY, file))
            .replace("\\\n", "")
            .split("\n", -1)) {
      if (!line.isBlank() && !line.strip().startsWith("#")) {
        addLine(split(line));
      }
    }
    if (lines.isEmpty()) {
      throw invalid("it names no program");
    }
  }

  static boolean isUsedIn(OptionValues values) {
    return values.has(KEY) && !values.operands().isEmpty();
  }

  private List<String> split(String line) {
    List<StringBuilder> words = new ArrayList<>();
    boolean isInWord = false;
    for (Matcher token = TOKEN.matcher(line); token.find(); isInWord = !token.group().isBlank()) {
      if (token.group().equals("'")) {
        throw invalid("a quote is not closed");
      }
      if (token.group().isBlank()) {
        continue;
      }
      if (!isInWord) {
        words.add(new StringBuilder());
      }
      String text =
          Objects.requireNonNullElse(
              token.group(1), Objects.requireNonNullElse(token.group(2), token.group()));
      words.getLast().append(token.group(3) != null ? text : text.replace("%", "%%"));
    }
    return words.stream().map(StringBuilder::toString).toList();
  }

  private void addLine(List<String> words) {
    if (!lines.isEmpty() && lines.getLast().ranks().isEmpty()) {
      throw invalid("the line for * must be the last");
    }
    List<Integer> ranks = words.getFirst().equals("*") ? List.of() : parseRanks(words.getFirst());
    if (words.size() < 2) {
      throw invalid("no program follows " + words.getFirst());
    }
    lines.add(new Line(ranks, words.subList(1, words.size())));
  }

  private List<Integer> parseRanks(String text) {
    List<Integer> ranks = new ArrayList<>();
    for (String item : text.split(",", -1)) {
      Matcher range = RANGE.matcher(item);
      int first = range.matches() ? Integer.parseInt(range.group(1)) : -1;
      int last = first < 0 || range.group(2) == null ? first : Integer.parseInt(range.group(2));
      if (first < 0 || last < first || last >= TaskSettings.TASKS_MAX) {
        throw invalid("'%.40s' is not a rank or a range of ranks".formatted(item));
      }
      for (int rank = first; rank <= last; rank++) {
        if (listed.get(rank)) {
          throw invalid("task " + rank + " is listed twice");
        }
        listed.set(rank);
        ranks.add(rank);
      }
    }
    return ranks;
  }

  /** Without any task count, the file's highest rank sets one. */
  OptionValues withTaskCount(OptionValues values) {
    return listed.isEmpty()
            || Stream.of("ntasks", "ntasks-per-node", "ntasks-per-gpu").anyMatch(values::has)
            || (lines.getLast().ranks().isEmpty()
                && new NodeSpread(values).tasks() > listed.length())
        ? values
        : values.with("ntasks", Integer.toString(listed.length()));
  }

  /** Fails unless each task has exactly one program. */
  void addTo(StepPlan plan, int tasks) {
    if (listed.length() > tasks) {
      throw invalid(
          "it lists task " + (listed.length() - 1) + ", but the step has --ntasks=" + tasks);
    }
    List<Integer> others =
        IntStream.range(0, tasks).filter(rank -> !listed.get(rank)).boxed().toList();
    if (!lines.isEmpty() && !others.isEmpty() && !lines.getLast().ranks().isEmpty()) {
      throw invalid("task " + others.getFirst() + " has no program");
    }
    for (Line line : lines) {
      List<Integer> ranks = line.ranks().isEmpty() ? others : line.ranks();
      if (!ranks.isEmpty()) {
        plan.put("program", ranks.stream().map(String::valueOf).collect(Collectors.joining(",")));
        line.words().forEach(word -> plan.put("word", word));
      }
    }
  }

  /** Uses Slurm's wording, for which scripts search. */
  private Failure invalid(String reason) {
    return Failure.refused(
        "error: Configuration file " + file + " invalid: " + reason,
        "write lines such as '0 ./leader' and '1-3 ./worker %t'");
  }
}
