package dev.mosey.tools.conf;

import dev.mosey.protocol.option.Failure;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * Translates MOSIX's {@code queue.conf} and {@code freeze.conf} into settings. Each entry without
 * an equivalent is reported with a reason. Not thread-safe.
 */
final class MosixFile {
  private static final String FREEZE = "mosd.schedule.freeze.";
  private static final String START_NOW = "mosd.books.start-now.";
  private static final int START_NOW_MOST = 10_000;
  private static final int PER_PROCESSOR_MOST = 8;
  private static final int CLASS_FIELDS_LEAST = 4;
  private static final int CLASS_FIELDS_MOST = 9;

  private final String name;
  private final int processors;
  private final Map<String, Object> values = new LinkedHashMap<>();
  private final List<String> taken = new ArrayList<>();
  private final List<String> leftOut = new ArrayList<>();
  private final List<Failure> faults = new ArrayList<>();
  private int line;

  /**
   * Creates a parser.
   *
   * @param name the file name, for messages
   * @param processors this machine's CPU count, because some MOSIX limits are per CPU
   */
  MosixFile(String name, int processors) {
    this.name = name;
    this.processors = processors;
  }

  /** Returns the resulting settings by key. */
  Map<String, Object> values() {
    return values;
  }

  /** Returns a message for each imported entry. */
  List<String> taken() {
    return taken;
  }

  /** Returns a message with the reason for each ignored entry. */
  List<String> leftOut() {
    return leftOut;
  }

  /** Returns the errors, each with file name and line number. */
  List<Failure> faults() {
    return faults;
  }

  /** Parses the lines of a {@code queue.conf}. */
  MosixFile queue(List<String> lines) {
    for (String[] words : words(lines)) {
      queueLine(words);
    }
    if (values.isEmpty() && leftOut.isEmpty() && faults.isEmpty()) {
      leftOut.add(name + ": the file has no entries, so nothing is set");
    }
    return this;
  }

  private void queueLine(String[] words) {
    switch (words[0].toUpperCase(Locale.ROOT)) {
      case "X" -> {
        Integer each = words.length == 2 ? number(words[1], 1, PER_PROCESSOR_MOST) : null;
        if (each == null) {
          fault("invalid X line: expected one number from 1 to " + PER_PROCESSOR_MOST);
        } else {
          values.put("mosd.slots", Integer.toString(each * processors));
          taken.add(
              at("imported X " + each + " as mosd.slots = " + each * processors)
                  + " (this machine has "
                  + processors
                  + (processors == 1 ? " CPU)" : " CPUs)"));
        }
      }
      case "Z" -> startNow(words, "urgent", 2);
      case "N" -> {
        startNow(words, "each-user", 3);
        if (words.length == 3) {
          leftOut(
              "N's memory limit of "
                  + words[2]
                  + " MB: a user's first jobs start regardless of their memory use");
        }
      }
      case "C" ->
          leftOut(
              "C (queue manager host): every home node keeps its own part of the queue; run 'qmd"
                  + " start' for a queue-only node");
      case "P" ->
          leftOut(
              "P (default priority): the default is always 50; use 'mosq submit -p' to set a job's"
                  + " priority");
      case "U", "V" ->
          leftOut(
              words[0]
                  + " (user limits and shares): fair share is automatic; set limits with"
                  + " mosd.books.each-user and mosd.books.users");
      default -> leftOut("unknown queue.conf keyword '" + words[0] + "'");
    }
  }

  /** Imports the number of jobs that start regardless of load. */
  private void startNow(String[] words, String key, int wordsMost) {
    boolean some = words.length > 1 && words.length <= wordsMost;
    Integer first = some ? number(words[1], 0, START_NOW_MOST) : null;
    if (first == null) {
      fault("invalid " + words[0] + " line: expected a number from 0 to " + START_NOW_MOST);
    } else {
      values.put(START_NOW + key, first.toString());
      taken.add(
          at(
              "imported "
                  + words[0]
                  + " "
                  + first
                  + " as "
                  + START_NOW
                  + key
                  + " = "
                  + first
                  + " (per home node)"));
    }
  }

  /** Parses the lines of a {@code freeze.conf}. */
  MosixFile freeze(List<String> lines) {
    boolean marks = false;
    for (String[] words : words(lines)) {
      if (words[0].startsWith("/")) {
        leftOut(
            words[0] + ": frozen tasks are stored in their home node's data directory (mosd.data)");
        continue;
      }
      List<Integer> fields = numbers(words);
      if (fields.isEmpty()) {
        fault(
            "invalid class line: expected 4 to 9 integers, CLASS UNITS RED BLUE ..., e.g. '0 1 10"
                + " 3'");
      } else if (marks) {
        leftOut(
            "class "
                + fields.getFirst()
                + ": a node has only one pair of red and blue marks, which an earlier line set; use"
                + " mosd.schedule.freeze.least-priority to exempt urgent jobs");
      } else {
        marks = marks(fields);
      }
    }
    if (values.isEmpty() && faults.isEmpty()) {
      leftOut.add(name + ": no class has red and blue marks, so nothing is set");
    }
    return this;
  }

  private boolean marks(List<Integer> fields) {
    int units = fields.get(1);
    int red = fields.get(2);
    int blue = fields.get(3);
    if (units != 0 && units != 1) {
      fault("invalid UNITS value " + units + ": expected 0 (processes) or 1 (load)");
      return false;
    }
    if (red < 0) {
      leftOut("class " + fields.getFirst() + " has freezing turned off (red mark " + red + ")");
      return false;
    }
    if (blue < 0 || blue >= red) {
      fault("invalid blue mark " + blue + ": must be at least 0 and below the red mark " + red);
      return false;
    }
    double of = units == 0 ? processors : 1;
    String above = decimal(red / of);
    String below = decimal(blue / of);
    values.put(FREEZE + "above-load", above);
    values.put(FREEZE + "below-load", below);
    taken.add(
        at("imported red mark " + red + " and blue mark " + blue)
            + " as "
            + FREEZE
            + "above-load = "
            + above
            + ", below-load = "
            + below
            + (units == 0
                ? " (processes divided by this machine's CPU count, " + processors + ")"
                : " (a load of 1 is one busy process per core)"));
    rest(fields);
    return true;
  }

  private void rest(List<Integer> fields) {
    if (fields.size() > 4 && fields.get(4) > 0 || fields.size() > 5 && fields.get(5) > 0) {
      leftOut(
          "marks for evacuated processes: tasks that leave a node wait in the queue like any other"
              + " task");
    }
    if (fields.size() > 6 && fields.get(6) >= 0) {
      values.put(FREEZE + "keep-running", Integer.toString(fields.get(6)));
      taken.add(at("imported minimum " + fields.get(6) + " as " + FREEZE + "keep-running"));
    }
    if (fields.size() > 7 && fields.get(7) >= 0) {
      leftOut(
          "maximum "
              + fields.get(7)
              + ": mosd.slots limits all running tasks, including resumed ones");
    }
    if (fields.size() > 8 && fields.get(8) > 0) {
      leftOut(
          "time slice of "
              + fields.get(8)
              + " min: a frozen task resumes when a node has capacity, after a delay that grows"
              + " with each freeze");
    }
  }

  private List<Integer> numbers(String[] words) {
    List<Integer> numbers = new ArrayList<>();
    for (String word : words) {
      Integer number = number(word, -1, Integer.MAX_VALUE);
      if (number == null) {
        return List.of();
      }
      numbers.add(number);
    }
    boolean some = words.length >= CLASS_FIELDS_LEAST && words.length <= CLASS_FIELDS_MOST;
    return some ? numbers : List.of();
  }

  private static Integer number(String word, int least, int most) {
    try {
      int number = Integer.parseInt(word);
      return number >= least && number <= most ? Integer.valueOf(number) : null;
    } catch (NumberFormatException notANumber) {
      return null;
    }
  }

  private static String decimal(double value) {
    String text = String.format(Locale.ROOT, "%.2f", value);
    return text.replaceFirst("\\.?0+$", "").isEmpty() ? "0" : text.replaceFirst("\\.?0+$", "");
  }

  /**
   * Splits lines into tokens, skipping comments and blank lines. Iteration advances {@link #line}.
   */
  private Iterable<String[]> words(List<String> lines) {
    return () ->
        lines.stream()
            .peek(each -> line++)
            .map(each -> each.replaceFirst("#.*", "").strip())
            .filter(each -> !each.isEmpty())
            .map(each -> each.split("\\s+"))
            .iterator();
  }

  private String at(String what) {
    return name + ":" + line + ": " + what;
  }

  private void leftOut(String what) {
    leftOut.add(at(what));
  }

  private void fault(String what) {
    faults.add(Failure.refused(at(what), "fix the line, or comment it out with #"));
  }
}
