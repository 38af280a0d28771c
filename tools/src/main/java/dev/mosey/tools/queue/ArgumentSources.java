package dev.mosey.tools.queue;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.CommandContext;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/** What stands behind {@code :::} at the end of a command, as GNU parallel reads it. */
final class ArgumentSources {
  private static final String VALUES = ":::";
  private static final String FILES = "::::";
  private static final List<String> SIGNS = List.of(VALUES, VALUES + "+", FILES, FILES + "+");

  /** More than any home takes; what is combined grows fast. */
  private static final int TASKS_MOST = 1_000_000;

  /**
   * Values, one after the other.
   *
   * @param linked whether the first belongs to the first of the source before, and so on
   */
  record Source(boolean linked, List<String> values) {}

  private ArgumentSources() {}

  /** Where the first of them begins; the number of words when there is none. */
  static int begin(List<String> words) {
    return IntStream.range(0, words.size())
        .filter(i -> SIGNS.contains(words.get(i)))
        .findFirst()
        .orElse(words.size());
  }

  /** Whether one of these is standard input. */
  static boolean readInput(List<String> words) {
    boolean files = false;
    for (String word : words) {
      files = SIGNS.contains(word) ? word.startsWith(FILES) : files;
      if (files && word.equals("-")) {
        return true;
      }
    }
    return false;
  }

  /** The sources that these words name; files are read. */
  static List<Source> read(CommandContext run, List<String> words) {
    List<Source> sources = new ArrayList<>();
    int at = 0;
    while (at < words.size()) {
      String sign = words.get(at);
      List<String> rest = words.subList(at + 1, words.size());
      List<String> values = rest.subList(0, begin(rest));
      if (values.isEmpty()) {
        throw Failure.usage(
            "no values after " + sign, "check whether a shell pattern matched no files");
      }
      boolean linked = sign.endsWith("+");
      if (sign.startsWith(FILES)) {
        values.forEach(file -> sources.add(new Source(linked, new EntryList(run, file).read())));
      } else {
        sources.add(new Source(linked, values));
      }
      at += 1 + values.size();
    }
    return sources;
  }

  /** The values of each task: every combination, of which the last source changes fastest. */
  static List<List<String>> combined(List<Source> sources) {
    List<List<List<String>>> groups = new ArrayList<>();
    for (Source source : sources) {
      List<List<String>> own = source.values().stream().map(List::of).toList();
      boolean linked = source.linked() && !groups.isEmpty();
      groups.add(linked ? linked(groups.removeLast(), own) : own);
    }
    long count = 1;
    for (List<List<String>> group : groups) {
      count *= group.size();
      if (count > TASKS_MOST) {
        throw Failure.refused(
            "the input lists have more than " + TASKS_MOST + " combinations",
            "use :::+ to pair the values instead of combining them");
      }
    }
    List<List<String>> all = List.of(List.of());
    for (List<List<String>> group : groups) {
      all = all.stream().flatMap(row -> group.stream().map(more -> joined(row, more))).toList();
    }
    return all;
  }

  private static List<List<String>> linked(List<List<String>> first, List<List<String>> second) {
    return IntStream.range(0, Math.min(first.size(), second.size()))
        .mapToObj(i -> joined(first.get(i), second.get(i)))
        .toList();
  }

  private static List<String> joined(List<String> first, List<String> second) {
    List<String> all = new ArrayList<>(first);
    all.addAll(second);
    return all;
  }
}
