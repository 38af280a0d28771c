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
  private static final String FREEZE_PREFIX = "mosd.schedule.freeze.";
  private static final String START_NOW_PREFIX = "mosd.books.start-now.";
  private static final int START_NOW_MAX = 10_000;
  private static final int JOBS_PER_CPU_MAX = 8;
  private static final int CLASS_FIELDS_MIN = 4;
  private static final int CLASS_FIELDS_MAX = 9;

  private final String fileName;
  private final int cpuCount;
  private final Map<String, Object> values = new LinkedHashMap<>();
  private final List<String> importedNotes = new ArrayList<>();
  private final List<String> ignoredNotes = new ArrayList<>();
  private final List<Failure> errors = new ArrayList<>();
  private int lineNumber;

  /**
   * Creates a parser.
   *
   * @param fileName the file name, for messages
   * @param cpuCount this machine's CPU count, because some MOSIX limits are per CPU
   */
  MosixFile(String fileName, int cpuCount) {
    this.fileName = fileName;
    this.cpuCount = cpuCount;
  }

  /** Returns the resulting settings by key. */
  Map<String, Object> values() {
    return values;
  }

  /** Returns a message for each imported entry. */
  List<String> importedNotes() {
    return importedNotes;
  }

  /** Returns a message with the reason for each ignored entry. */
  List<String> ignoredNotes() {
    return ignoredNotes;
  }

  /** Returns the errors, each with file name and line number. */
  List<Failure> errors() {
    return errors;
  }

  /** Parses the lines of a {@code queue.conf}. */
  MosixFile parseQueueConf(List<String> lines) {
    for (String[] tokens : tokenize(lines)) {
      parseQueueLine(tokens);
    }
    if (values.isEmpty() && ignoredNotes.isEmpty() && errors.isEmpty()) {
      ignoredNotes.add(fileName + ": the file has no entries, so nothing is set");
    }
    return this;
  }

  private void parseQueueLine(String[] tokens) {
    switch (tokens[0].toUpperCase(Locale.ROOT)) {
      case "X" -> {
        Integer jobsPerCpu =
            tokens.length == 2 ? parseIntInRange(tokens[1], 1, JOBS_PER_CPU_MAX) : null;
        if (jobsPerCpu == null) {
          addError("invalid X line: expected one number from 1 to " + JOBS_PER_CPU_MAX);
        } else {
          values.put("mosd.slots", Integer.toString(jobsPerCpu * cpuCount));
          importedNotes.add(
              withLocation("imported X " + jobsPerCpu + " as mosd.slots = " + jobsPerCpu * cpuCount)
                  + " (this machine has "
                  + cpuCount
                  + (cpuCount == 1 ? " CPU)" : " CPUs)"));
        }
      }
      case "Z" -> importStartNow(tokens, "urgent", 2);
      case "N" -> {
        importStartNow(tokens, "each-user", 3);
        if (tokens.length == 3) {
          addIgnored(
              "N's memory limit of "
                  + tokens[2]
                  + " MB: a user's first jobs start regardless of their memory use");
        }
      }
      case "C" ->
          addIgnored(
              "C (queue manager host): every home node keeps its own part of the queue; run 'qmd"
                  + " start' for a queue-only node");
      case "P" ->
          addIgnored(
              "P (default priority): the default is always 50; use 'mosq submit -p' to set a job's"
                  + " priority");
      case "U", "V" ->
          addIgnored(
              tokens[0]
                  + " (user limits and shares): fair share is automatic; set limits with"
                  + " mosd.books.each-user and mosd.books.users");
      default -> addIgnored("unknown queue.conf keyword '" + tokens[0] + "'");
    }
  }

  /** Imports the number of jobs that start regardless of load. */
  private void importStartNow(String[] tokens, String key, int tokensMax) {
    boolean hasValidLength = tokens.length > 1 && tokens.length <= tokensMax;
    Integer jobCount = hasValidLength ? parseIntInRange(tokens[1], 0, START_NOW_MAX) : null;
    if (jobCount == null) {
      addError("invalid " + tokens[0] + " line: expected a number from 0 to " + START_NOW_MAX);
    } else {
      values.put(START_NOW_PREFIX + key, jobCount.toString());
      importedNotes.add(
          withLocation(
              "imported "
                  + tokens[0]
                  + " "
                  + jobCount
                  + " as "
                  + START_NOW_PREFIX
                  + key
                  + " = "
                  + jobCount
                  + " (per home node)"));
    }
  }

  /** Parses the lines of a {@code freeze.conf}. */
  MosixFile parseFreezeConf(List<String> lines) {
    boolean hasThresholds = false;
    for (String[] tokens : tokenize(lines)) {
      if (tokens[0].startsWith("/")) {
        addIgnored(
            tokens[0]
                + ": frozen tasks are stored in their home node's data directory (mosd.data)");
        continue;
      }
      List<Integer> fields = parseClassFields(tokens);
      if (fields.isEmpty()) {
        addError(
            "invalid class line: expected 4 to 9 integers, CLASS UNITS RED BLUE ..., e.g. '0 1 10"
                + " 3'");
      } else if (hasThresholds) {
        addIgnored(
            "class "
                + fields.getFirst()
                + ": a node has only one pair of red and blue marks, which an earlier line set; use"
                + " mosd.schedule.freeze.least-priority to exempt urgent jobs");
      } else {
        hasThresholds = importThresholds(fields);
      }
    }
    if (values.isEmpty() && errors.isEmpty()) {
      ignoredNotes.add(fileName + ": no class has red and blue marks, so nothing is set");
    }
    return this;
  }

  private boolean importThresholds(List<Integer> fields) {
    int units = fields.get(1);
    int red = fields.get(2);
    int blue = fields.get(3);
    if (units != 0 && units != 1) {
      addError("invalid UNITS value " + units + ": expected 0 (processes) or 1 (load)");
      return false;
    }
    if (red < 0) {
      addIgnored("class " + fields.getFirst() + " has freezing turned off (red mark " + red + ")");
      return false;
    }
    if (blue < 0 || blue >= red) {
      addError("invalid blue mark " + blue + ": must be at least 0 and below the red mark " + red);
      return false;
    }
    double divisor = units == 0 ? cpuCount : 1;
    String aboveLoad = formatDecimal(red / divisor);
    String belowLoad = formatDecimal(blue / divisor);
    values.put(FREEZE_PREFIX + "above-load", aboveLoad);
    values.put(FREEZE_PREFIX + "below-load", belowLoad);
    importedNotes.add(
        withLocation("imported red mark " + red + " and blue mark " + blue)
            + " as "
            + FREEZE_PREFIX
            + "above-load = "
            + aboveLoad
            + ", below-load = "
            + belowLoad
            + (units == 0
                ? " (processes divided by this machine's CPU count, " + cpuCount + ")"
                : " (a load of 1 is one busy process per core)"));
    importOptionalFields(fields);
    return true;
  }

  private void importOptionalFields(List<Integer> fields) {
    if (fields.size() > 4 && fields.get(4) > 0 || fields.size() > 5 && fields.get(5) > 0) {
      addIgnored(
          "marks for evacuated processes: tasks that leave a node wait in the queue like any other"
              + " task");
    }
    if (fields.size() > 6 && fields.get(6) >= 0) {
      values.put(FREEZE_PREFIX + "keep-running", Integer.toString(fields.get(6)));
      importedNotes.add(
          withLocation(
              "imported minimum " + fields.get(6) + " as " + FREEZE_PREFIX + "keep-running"));
    }
    if (fields.size() > 7 && fields.get(7) >= 0) {
      addIgnored(
          "maximum "
              + fields.get(7)
              + ": mosd.slots limits all running tasks, including resumed ones");
    }
    if (fields.size() > 8 && fields.get(8) > 0) {
      addIgnored(
          "time slice of "
              + fields.get(8)
              + " min: a frozen task resumes when a node has capacity, after a delay that grows"
              + " with each freeze");
    }
  }

  private List<Integer> parseClassFields(String[] tokens) {
    List<Integer> numbers = new ArrayList<>();
    for (String token : tokens) {
      Integer number = parseIntInRange(token, -1, Integer.MAX_VALUE);
      if (number == null) {
        return List.of();
      }
      numbers.add(number);
    }
    boolean hasValidLength = tokens.length >= CLASS_FIELDS_MIN && tokens.length <= CLASS_FIELDS_MAX;
    return hasValidLength ? numbers : List.of();
  }

  private static Integer parseIntInRange(String token, int min, int max) {
    try {
      int number = Integer.parseInt(token);
      return number >= min && number <= max ? Integer.valueOf(number) : null;
    } catch (NumberFormatException notANumber) {
      return null;
    }
  }

  private static String formatDecimal(double value) {
    String text = String.format(Locale.ROOT, "%.2f", value);
    return text.replaceFirst("\\.?0+$", "").isEmpty() ? "0" : text.replaceFirst("\\.?0+$", "");
  }

  /**
   * Splits lines into tokens, skipping comments and blank lines. Iteration advances {@link
   * #lineNumber}.
   */
  private Iterable<String[]> tokenize(List<String> lines) {
    return () ->
        lines.stream()
            .peek(text -> lineNumber++)
            .map(text -> text.replaceFirst("#.*", "").strip())
            .filter(text -> !text.isEmpty())
            .map(text -> text.split("\\s+"))
            .iterator();
  }

  private String withLocation(String message) {
    return fileName + ":" + lineNumber + ": " + message;
  }

  private void addIgnored(String message) {
    ignoredNotes.add(withLocation(message));
  }

  private void addError(String message) {
    errors.add(Failure.refused(withLocation(message), "fix the line, or comment it out with #"));
  }
}
