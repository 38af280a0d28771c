package dev.mosey.tools.submit;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.command.CommandContext;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/** Parses the {@code :::} and {@code ::::} input sources after a command, as GNU parallel does. */
final class ArgumentSources {
  private static final String VALUES_SEPARATOR = ":::";
  private static final String FILES_SEPARATOR = "::::";
  private static final List<String> SEPARATORS =
      List.of(VALUES_SEPARATOR, VALUES_SEPARATOR + "+", FILES_SEPARATOR, FILES_SEPARATOR + "+");

  /** Bounds the Cartesian product, which grows quickly. No home accepts more tasks than this. */
  private static final int TASKS_MAX = 1_000_000;

  /**
   * One list of input values.
   *
   * @param linked true to pair the values with those of the previous source instead of combining
   *     them
   */
  record Source(boolean linked, List<String> values) {}

  private ArgumentSources() {}

  /** Returns the index of the first separator, or the number of arguments if there is none. */
  static int firstSeparatorIndex(List<String> arguments) {
    return IntStream.range(0, arguments.size())
        .filter(i -> SEPARATORS.contains(arguments.get(i)))
        .findFirst()
        .orElse(arguments.size());
  }

  /** True if any source is standard input. */
  static boolean readsStdin(List<String> arguments) {
    boolean inFileSource = false;
    for (String argument : arguments) {
      inFileSource =
          SEPARATORS.contains(argument) ? argument.startsWith(FILES_SEPARATOR) : inFileSource;
      if (inFileSource && argument.equals("-")) {
        return true;
      }
    }
    return false;
  }

  /** Parses the sources and reads those that are files. */
  static List<Source> read(CommandContext context, List<String> arguments) {
    List<Source> sources = new ArrayList<>();
    int index = 0;
    while (index < arguments.size()) {
      String separator = arguments.get(index);
      List<String> rest = arguments.subList(index + 1, arguments.size());
      List<String> values = rest.subList(0, firstSeparatorIndex(rest));
      if (values.isEmpty()) {
        throw Failure.usage(
            "no values after " + separator, "check whether a shell pattern matched no files");
      }
      boolean linked = separator.endsWith("+");
      if (separator.startsWith(FILES_SEPARATOR)) {
        values.forEach(
            file -> sources.add(new Source(linked, new EntryList(context, file).read())));
      } else {
        sources.add(new Source(linked, values));
      }
      index += 1 + values.size();
    }
    return sources;
  }

  /**
   * Returns the values of each task: the Cartesian product, with the last source varying fastest.
   */
  static List<List<String>> combine(List<Source> sources) {
    List<List<List<String>>> groups = new ArrayList<>();
    for (Source source : sources) {
      List<List<String>> sourceRows = source.values().stream().map(List::of).toList();
      boolean linked = source.linked() && !groups.isEmpty();
      groups.add(linked ? zip(groups.removeLast(), sourceRows) : sourceRows);
    }
    long count = 1;
    for (List<List<String>> group : groups) {
      count *= group.size();
      if (count > TASKS_MAX) {
        throw Failure.refused(
            "the input lists have more than " + TASKS_MAX + " combinations",
            "use :::+ to pair the values instead of combining them");
      }
    }
    List<List<String>> product = List.of(List.of());
    for (List<List<String>> group : groups) {
      product =
          product.stream()
              .flatMap(row -> group.stream().map(suffix -> concat(row, suffix)))
              .toList();
    }
    return product;
  }

  private static List<List<String>> zip(List<List<String>> first, List<List<String>> second) {
    return IntStream.range(0, Math.min(first.size(), second.size()))
        .mapToObj(i -> concat(first.get(i), second.get(i)))
        .toList();
  }

  private static List<String> concat(List<String> first, List<String> second) {
    List<String> result = new ArrayList<>(first);
    result.addAll(second);
    return result;
  }
}
