package dev.mosey.sim.trace;

import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses the Standard Workload Format (SWF): 18 numbers per job, where -1 means unknown. */
final class SwfParser {
  private static final int FIELD_COUNT = 18;
  private static final int CANCELLED = 5;

  /** The statuses of lines that describe part of a preempted job, which also has a summary line. */
  private static final Set<Integer> PARTIAL_STATUSES = Set.of(2, 3, 4);

  private static final Pattern FIRST_LINE = Pattern.compile(";.*|\\d+(\\s+-?[\\d.]+){3}.*");
  private static final Pattern MAX_PROCS = Pattern.compile("(?i);\\s*MaxProcs:\\s*(\\d{1,8})\\b");
  private static final Pattern UNKNOWN = Pattern.compile("-1(\\.0*)?");
  private static final Pattern SPACES = Pattern.compile("\\h+");

  private SwfParser() {}

  static boolean recognizes(String firstLine) {
    return FIRST_LINE.matcher(firstLine).matches();
  }

  /** Adds a line to the log, or throws IllegalArgumentException. */
  static void parse(String line, JobLogBuilder log) {
    String data = line.split(";", 2)[0].strip();
    if (data.isEmpty()) {
      Matcher maxProcs = MAX_PROCS.matcher(line);
      if (maxProcs.find()) {
        log.setCores(Long.parseLong(maxProcs.group(1)));
      }
      return;
    }
    String[] fields = SPACES.split(data, -1);
    if (fields.length != FIELD_COUNT) {
      throw new IllegalArgumentException(
          "expected the 18 fields of an SWF job, but found " + fields.length);
    }
    double jobNumber = number("job number", fields[0]);
    double submit = number("submit time", fields[1]);
    double wait = number("wait time", fields[2]);
    double run = number("run time", fields[3]);
    int allocatedCores = count("allocated processors", fields[4]);
    double usedKb = number("used memory", fields[6]);
    int requestedCores = count("requested processors", fields[7]);
    double limit = number("requested time", fields[8]);
    double requestedKb = number("requested memory", fields[9]);
    int status = count("status", fields[10]);
    int cores = allocatedCores > 0 ? allocatedCores : requestedCores;
    if (PARTIAL_STATUSES.contains(status)) {
      log.skip(SkipReason.STEP);
    } else if (status == CANCELLED && run <= 0) {
      log.skip(SkipReason.NEVER_STARTED);
    } else if (submit < 0 || run < 0 || cores <= 0) {
      log.skip(SkipReason.INCOMPLETE);
    } else {
      double kbPerCore = requestedKb > 0 ? requestedKb : Math.max(0, usedKb);
      log.add(
          jobNumber + " " + submit + " " + wait,
          new LoggedJob(
              submit,
              Math.max(0, wait),
              run,
              cores,
              cores * kbPerCore / 1_024,
              Math.max(0, limit),
              fields[11]));
    }
  }

  private static double number(String name, String text) {
    return UNKNOWN.matcher(text).matches() ? -1 : new Field(name, text).number();
  }

  private static int count(String name, String text) {
    return UNKNOWN.matcher(text).matches() ? -1 : new Field(name, text).count();
  }
}
