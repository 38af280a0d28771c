package dev.mosey.sim.trace;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Parses the output of {@code sacct -P}. Each array task, component of a heterogeneous job and run
 * of a requeued job becomes one job.
 */
final class SacctParser {
  static final String COMMAND =
      "sacct -aXP -S now-30days -o "
          + "JobID,User,Submit,Eligible,Start,End,Elapsed,NCPUS,NNodes,ReqMem,Timelimit,State";

  private static final Pattern HEADER =
      Pattern.compile("(?i)\\b(JobID|JobIDRaw|Submit|Elapsed)\\b");
  private static final Pattern DATA = Pattern.compile("\\d");
  private static final Set<String> PENDING_STATES = Set.of("PENDING", "PD");
  private static final Set<String> UNFINISHED_STATES = Set.of("RUNNING", "SUSPENDED", "R", "S");

  /** The states of a finished run, by name or code. A plus sign marks text that sacct shortened. */
  private static final Pattern FINAL_STATE =
      Pattern.compile(
          "BOOT_FAIL|CANCELLED( BY \\S+|\\+)?|COMPLETED|COMPLETING|DEADLINE|FAILED|NODE_FAIL"
              + "|OUT_OF_ME(MORY|\\+)|PREEMPTED|REQUEUE(D|_FED|_HOLD)|RESIZING|REVOKED|SPECIAL_EXIT"
              + "|TIMEOUT|BF|CA|CD|CG|DL|F|NF|OOM|PR|RF|RH|RQ|RS|RV|SE|TO");

  /** Times are local, so they can go back by an hour when daylight saving time ends. */
  private static final double CLOCK_CHANGE_SECONDS = 3_600;

  private SacctHeader header;

  SacctParser(String headerLine) {
    header = readHeader(headerLine);
  }

  static boolean isHeader(String line) {
    return !DATA.matcher(line).find() && HEADER.matcher(line).find();
  }

  private static SacctHeader readHeader(String line) {
    SacctHeader header = new SacctHeader(line);
    List<String> missing = new ArrayList<>();
    // Without IDs, steps would be mistaken for jobs.
    if (!header.hasAny("JobID", "JobIDRaw")) {
      missing.add("JobID");
    }
    if (!header.hasAny("Submit", "Eligible")) {
      missing.add("Submit");
    }
    if (!header.hasAny("Elapsed", "ElapsedRaw")
        && !(header.hasAny("Start") && header.hasAny("End"))) {
      missing.add("Elapsed");
    }
    if (!header.hasAny("NCPUS", "AllocCPUS", "AllocTRES", "ReqCPUS", "ReqTRES")) {
      missing.add("NCPUS");
    }
    if (!missing.isEmpty()) {
      throw new IllegalArgumentException("missing sacct columns: " + String.join(", ", missing));
    }
    return header;
  }

  /** Adds a line to the log, or throws IllegalArgumentException. */
  void parse(String line, JobLogBuilder log) {
    if (isHeader(line)) {
      header = readHeader(line); // Several exports may be concatenated.
      return;
    }
    SacctHeader.Row row = header.row(line);
    String id = text(row, "JobID", "JobIDRaw");
    if (!DATA.matcher(id).lookingAt()) {
      throw new Field("JobID", id).invalid("a job ID");
    }
    if (id.contains(".")) {
      log.skip(SkipReason.STEP);
    } else if (id.contains("[") || !hasStarted(row)) {
      log.skip(SkipReason.NEVER_STARTED);
    } else if (UNFINISHED_STATES.contains(state(row)) || isUnset(row, "End")) {
      log.skip(SkipReason.UNFINISHED);
    } else {
      validateFinishedJob(row);
      addFinishedJob(id, row, log);
    }
  }

  /** Some versions of Slurm set the start time of a pending job when the job is cancelled. */
  private boolean hasStarted(SacctHeader.Row row) {
    return !isUnset(row, "Start")
        && !PENDING_STATES.contains(state(row))
        && !text(row, "NodeList").equals("None assigned")
        && !(state(row).startsWith("CANCELLED") && runSeconds(row).orElse(0.0) == 0);
  }

  private static void validateFinishedJob(SacctHeader.Row row) {
    Optional<Field> state = row.first("State");
    if (state.isPresent() && !FINAL_STATE.matcher(state(row)).matches()) {
      throw state.get().invalid("the state of a finished job");
    }
    Optional<Field> submit = row.first("Submit");
    Optional<Field> end = row.first("End");
    if (submit.isPresent()
        && end.isPresent()
        && end.get().epochSeconds() + CLOCK_CHANGE_SECONDS < submit.get().epochSeconds()) {
      throw end.get().invalid("after the job's submission");
    }
  }

  private void addFinishedJob(String id, SacctHeader.Row row, JobLogBuilder log) {
    // The eligible time accounts for dependencies, holds and begin times.
    Optional<Double> submit = row.first("Eligible", "Submit").map(Field::epochSeconds);
    Optional<Double> run = runSeconds(row);
    int cores =
        row.first("NCPUS", "AllocCPUS")
            .or(() -> resource(row, "cpu"))
            .or(() -> row.first("ReqCPUS"))
            .map(Field::count)
            .orElse(0);
    if (submit.isEmpty() || run.isEmpty() || cores == 0) {
      log.skip(SkipReason.INCOMPLETE);
      return;
    }
    double start = row.first("Start").map(Field::epochSeconds).orElse(submit.get());
    int nodes = row.first("NNodes", "AllocNodes").map(Field::count).orElse(1);
    double memoryMb =
        resource(row, "mem")
            .or(() -> row.first("ReqMem"))
            .map(field -> field.memoryMb(cores, nodes))
            .orElse(0.0);
    double limit =
        row.first("Timelimit")
            .map(Field::durationSeconds)
            .or(() -> row.first("TimelimitRaw").map(minutes -> 60 * minutes.number()))
            .orElse(0.0);
    log.add(
        text(row, "Cluster") + " " + id + " " + start,
        new LoggedJob(
            submit.get(),
            Math.max(0, start - submit.get()),
            run.get(),
            cores,
            memoryMb,
            limit,
            text(row, "User", "UID", "Account")));
  }

  private static Optional<Double> runSeconds(SacctHeader.Row row) {
    return row.first("ElapsedRaw")
        .map(Field::number)
        .or(() -> row.first("Elapsed").map(Field::durationSeconds))
        .or(() ->
            row.first("Start")
                .flatMap(start -> row.first("End").map(end -> secondsBetween(start, end))));
  }

  private static double secondsBetween(Field start, Field end) {
    double seconds = end.epochSeconds() - start.epochSeconds();
    if (seconds < 0) {
      throw end.invalid("after the job's start");
    }
    return seconds;
  }

  /** Finds an entry in a list of trackable resources, such as {@code cpu=4,mem=8G}. */
  private static Optional<Field> resource(SacctHeader.Row row, String name) {
    return Stream.of(text(row, "AllocTRES", "ReqTRES").split(","))
        .filter(entry -> entry.startsWith(name + "="))
        .map(entry -> new Field("TRES " + name, entry.substring(name.length() + 1)))
        .findFirst();
  }

  private boolean isUnset(SacctHeader.Row row, String column) {
    return header.hasAny(column) && row.first(column).isEmpty();
  }

  private static String state(SacctHeader.Row row) {
    return text(row, "State").toUpperCase(Locale.ROOT);
  }

  private static String text(SacctHeader.Row row, String... columns) {
    return row.first(columns).map(Field::text).orElse("");
  }
}
