package dev.mosey.tools.queue;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.CommandContext;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/** Parses the {@code :::} and {@code ::::} input sources after a command, as GNU parallel does. */
final class ArgumentSources {
  private static final String VALUES = ":::";
  private static final String FILES = "::::";
  private static final List<String> SIGNS = List.of(VALUES, VALUES + "+", FILES, FILES + "+");

  /** Bounds the Cartesian product, which grows quickly. No home accepts more tasks than this. */
  private static final int TASKS_MOST = 1_000_000;

  /**
   * One list of input values.
   *
   * @param linked true to pair the values with those of the previous source instead of combining
   *     them
   */
  record Source(boolean linked, List<String> values) {}

  private ArgumentSources() {}

  /** Returns the index of the first separator, or the number of arguments if there is none. */
  static int begin(List<String> words) {
    return IntStream.range(0, words.size())
        .filter(i -> SIGNS.contains(words.get(i)))
        .findFirst()
        .orElse(words.size());
  }

  /** True if any source is standard input. */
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

  /** Parses the sources and reads those that are files. */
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

  /**
   * Returns the values of each task: the Cartesian product, with the last source varying fastest.
   */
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
