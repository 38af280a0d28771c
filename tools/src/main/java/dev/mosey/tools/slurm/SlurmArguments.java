package dev.mosey.tools.slurm;

import dev.mosey.protocol.option.Failure;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Parses a command line as Slurm's commands do: the last value of a repeated option wins, and long
 * names may be abbreviated.
 */
final class SlurmArguments {
  /** Whether an option takes a value. The ordinal is the number of colons in its specification. */
  private enum Takes {
    NONE,
    ONE,
    /** An optional value, which must be part of the same argument. */
    MAYBE
  }

  private final String command;
  private final Map<String, Takes> options = new LinkedHashMap<>();
  private final Map<Character, String> letters = new LinkedHashMap<>();
  private final boolean stops;

  /**
   * Creates a parser from getopt-style specifications such as {@code n,name:}. The letter may be
   * omitted. One colon means a required value, and two mean an optional value.
   *
   * @param stops true if the first operand ends option parsing
   */
  SlurmArguments(String command, boolean stops, String... known) {
    this.command = command;
    this.stops = stops;
    for (String text : known) {
      for (String option : text.split(" ")) {
        String plain = option.replace(":", "");
        int colons = option.length() - plain.length();
        String name = plain.substring(plain.indexOf(',') + 1);
        options.put(name, Takes.values()[colons]);
        if (plain.indexOf(',') == 1) {
          letters.put(plain.charAt(0), name);
        }
      }
    }
  }

  /** The option values, keyed by long name, and the operands. */
  record Read(Map<String, String> options, List<String> operands) {
    boolean has(String name) {
      return options.containsKey(name);
    }

    String text(String name) {
      return options.get(name);
    }
  }

  /**
   * Parses the arguments.
   *
   * @throws Failure a usage error for an unknown option or a missing or unexpected value
   */
  Read read(List<String> words) {
    Map<String, String> found = new LinkedHashMap<>();
    List<String> operands = new ArrayList<>();
    int next = 0;
    while (next < words.size()) {
      String word = words.get(next++);
      if (word.equals("--")) {
        operands.addAll(words.subList(next, words.size()));
        break;
      }
      if (word.length() < 2 || word.charAt(0) != '-') {
        operands.add(word);
        if (stops) {
          operands.addAll(words.subList(next, words.size()));
          break;
        }
        continue;
      }
      next =
          word.startsWith("--")
              ? name(word, words, next, found)
              : letters(word, words, next, found);
    }
    return new Read(found, operands);
  }

  private int name(String word, List<String> words, int next, Map<String, String> found) {
    int equals = word.indexOf('=');
    String name = whole(word.substring(2, equals < 0 ? word.length() : equals));
    Takes takes = options.get(name);
    if (equals >= 0 && takes == Takes.NONE) {
      throw Failure.usage("option --" + name + " does not take a value", null);
    }
    if (equals < 0 && takes == Takes.ONE) {
      put(found, name, value("--" + name, words, next));
      return next + 1;
    }
    put(found, name, equals < 0 ? "" : word.substring(equals + 1));
    return next;
  }

  private int letters(String word, List<String> words, int next, Map<String, String> found) {
    for (int i = 1; i < word.length(); i++) {
      String name = letters.get(word.charAt(i));
      if (name == null) {
        throw unknown("-" + word.charAt(i));
      }
      String rest = word.substring(i + 1);
      if (options.get(name) == Takes.NONE) {
        found.put(name, "");
        continue;
      }
      boolean inNext = rest.isEmpty() && options.get(name) == Takes.ONE;
      put(found, name, inNext ? value("-" + word.charAt(i), words, next) : rest);
      return inNext ? next + 1 : next;
    }
    return next;
  }

  /** Stores a value. Repeated --jobs values accumulate; for other options the last one wins. */
  private static void put(Map<String, String> found, String name, String value) {
    found.merge(name, value, (old, last) -> name.equals("jobs") ? old + "," + last : last);
  }

  private static String value(String option, List<String> words, int next) {
    if (next == words.size()) {
      throw Failure.usage("option " + option + " requires a value", null);
    }
    return words.get(next);
  }

  private String whole(String typed) {
    if (options.containsKey(typed)) {
      return typed;
    }
    List<String> meant = options.keySet().stream().filter(name -> name.startsWith(typed)).toList();
    if (meant.size() != 1 || typed.isEmpty()) {
      throw unknown("--" + typed);
    }
    return meant.getFirst();
  }

  private Failure unknown(String option) {
    return Failure.usage(
        "unknown or unsupported option " + option,
        "run '" + command + " --help' to see the supported options");
  }
}
