package dev.mosey.tools.job;

import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.JobNumber;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.caller.HomeMount;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JobKey;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Resolves job arguments: {@code alpha.17}, {@code alpha.17-20}, {@code alpha.18.3}, {@code
 * alpha.18.1-10}, {@code last}, {@code last.3}, {@code all} and Slurm-style ids such as {@code
 * 17384729102_3}. Any other argument is a job name set with {@code --name}.
 */
public final class JobIds {
  /** Accepted by every subcommand that takes job ids. */
  public static final Option BY_NAME =
      Option.flag("-j", "Treat an ID as a job name if you have jobs with that name.");

  private static final long RANGE_SIZE_MAX = 10_000;
  private static final int NUMBER_DIGITS_MAX = 18;
  private static final int NODE_NAME_LENGTH_MAX = 63;
  private static final int JOB_NAME_LENGTH_MAX = 200;
  private static final int NOT_FOUND = 404;
  private static final int LAST_KEYWORD_LENGTH = "last".length();

  private JobIds() {}

  /**
   * A parsed id or id range.
   *
   * @param job the id, or for a range the id of its first job, such as {@code alpha.18}
   * @param first the first number of the range, or -1 for a single id
   * @param last the last number of the range
   * @param isTaskRange true for a range of array tasks, false for a range of jobs
   */
  record Range(String job, long first, long last, boolean isTaskRange) {
    /** Expands the range into ids. A task range is left unexpanded on request. */
    List<String> ids(boolean keepTaskRanges) {
      if (first < 0) {
        return List.of(job);
      }
      if (isTaskRange && keepTaskRanges) {
        return List.of(job + "." + first + "-" + last);
      }
      String prefix = isTaskRange ? job : job.substring(0, job.indexOf('.'));
      List<String> ids = new ArrayList<>();
      for (long n = first; n <= last; n++) {
        ids.add(prefix + "." + n);
      }
      return ids;
    }
  }

  /**
   * Parses an id or range other than {@code last} and {@code all}.
   *
   * @throws Failure a usage error if the text is malformed
   */
  static Range parse(String text) {
    int dot = text.indexOf('.');
    if (dot <= 0 || !isNodeName(text.substring(0, dot))) {
      throw invalidId(text);
    }
    String node = text.substring(0, dot);
    String rest = text.substring(dot + 1);
    int secondDot = rest.indexOf('.');
    String number = secondDot < 0 ? rest : rest.substring(0, secondDot);
    String range = secondDot < 0 ? rest : rest.substring(secondDot + 1);
    String job = node + "." + (secondDot < 0 ? rangeStart(range) : number);
    parseNumber(text, job.substring(dot + 1), 1);
    int dash = range.indexOf('-');
    if (dash < 0) {
      parseNumber(text, range, secondDot < 0 ? 1 : 0);
      return new Range(text, -1, -1, /* isTaskRange= */ false);
    }
    long first = parseNumber(text, range.substring(0, dash), secondDot < 0 ? 1 : 0);
    long last = parseNumber(text, range.substring(dash + 1), 0);
    if (last < first) {
      throw Failure.usage(
          "invalid range '" + text + "': the end is before the start", /* hint= */ null);
    }
    if (last - first >= RANGE_SIZE_MAX) {
      throw Failure.usage(
          "range '" + text + "' is too long: the limit is " + RANGE_SIZE_MAX + " IDs",
          /* hint= */ null);
    }
    return new Range(job, first, last, secondDot >= 0);
  }

  private static String rangeStart(String range) {
    int dash = range.indexOf('-');
    return dash < 0 ? range : range.substring(0, dash);
  }

  /**
   * Validates a node name given on the command line.
   *
   * @throws Failure a usage error if the name is invalid
   */
  public static String parseNodeName(String operand) {
    try {
      return NodeName.of(operand).value();
    } catch (IllegalArgumentException e) {
      throw Failure.usage(e.getMessage(), "run 'mosctl status' to list the nodes");
    }
  }

  private static boolean isNodeName(String name) {
    return name.length() <= NODE_NAME_LENGTH_MAX
        && name.chars()
            .allMatch(
                c -> (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '_');
  }

  private static long parseNumber(String text, String digits, long min) {
    boolean isNumeric =
        !digits.isEmpty()
            && digits.length() <= NUMBER_DIGITS_MAX
            && digits.chars().allMatch(c -> c >= '0' && c <= '9');
    long value = isNumeric ? Long.parseLong(digits) : -1;
    if (value < min) {
      throw invalidId(text);
    }
    return value;
  }

  private static Failure invalidId(String text) {
    boolean looksLikeName = !text.isBlank() && text.indexOf('.') < 0;
    String nameClause = looksLikeName ? " or the name of a matching job of yours" : "";
    return Failure.usage(
        "'" + text + "' is not a job ID" + nameClause,
        "use an ID such as alpha.17, alpha.17-20, alpha.18.3, alpha.18.1-10, last or all");
  }

  /** Decides which jobs a name stands for in one subcommand. */
  public interface NameRule {
    /** Returns the jobs for a name, or for the operand {@code all} if the name is null. */
    List<JobText> select(JobNames names, String name);
  }

  /** Resolves operands to distinct ids, using the rule for names and {@code all}. */
  public static List<String> resolve(
      CommandContext context, List<String> operands, boolean keepTaskRanges, NameRule rule) {
    Set<String> ids = new LinkedHashSet<>();
    operands.forEach(text -> ids.addAll(resolveOperand(context, text, keepTaskRanges, rule)));
    return new ArrayList<>(ids);
  }

  /** Resolves operands to single ids. {@code all} stands for the caller's unfinished jobs. */
  public static List<String> resolve(CommandContext context, List<String> operands) {
    return resolve(
        context,
        operands,
        /* keepTaskRanges= */ false,
        (names, name) -> names.current(name, /* onlyNewest= */ false));
  }

  private static List<String> resolveOperand(
      CommandContext context, String text, boolean keepTaskRanges, NameRule rule) {
    JobNames names = new JobNames(context);
    // A short number such as 20300131 is also a plausible name.
    boolean prefersName = context.arguments().has(BY_NAME) || text.matches("\\d{1,9}([_,].*)?");
    List<String> ids = prefersName ? List.of() : resolveSlurmId(context, text, keepTaskRanges);
    if (ids.isEmpty() && mayBeName(context, text)) {
      ids = rule.select(names, text).stream().map(JobText::id).toList();
    }
    if (ids.isEmpty()) {
      ids = resolveNamedTasks(context, text, keepTaskRanges);
    }
    if (ids.isEmpty() && prefersName && !context.arguments().has(BY_NAME)) {
      ids = resolveSlurmId(context, text, keepTaskRanges);
    }
    if (!ids.isEmpty()) {
      return ids;
    }
    if (text.equals("all")) {
      return rule.select(names, /* name= */ null).stream().map(JobText::id).toList();
    }
    boolean isLast = text.equals("last") || text.startsWith("last.");
    String id = isLast ? lastSubmittedId(context) + text.substring(LAST_KEYWORD_LENGTH) : text;
    try {
      return parse(id).ids(keepTaskRanges);
    } catch (Failure invalidId) {
      names.requireAllHomes(text);
      throw text.matches("[1-9]\\d{0,5}") ? withNodeHint(context, text, invalidId) : invalidId;
    }
  }

  /**
   * Resolves {@code NAME.3} or {@code NAME.3-9} to tasks of the newest array with that name, unless
   * NAME is a node.
   */
  private static List<String> resolveNamedTasks(
      CommandContext context, String text, boolean keepTaskRanges) {
    if (!text.matches(".+\\.\\d+(-\\d+)?")) {
      return List.of();
    }
    String name = text.substring(0, text.lastIndexOf('.'));
    if (!mayBeName(context, name)
        || (isNodeName(name) && !context.arguments().has(BY_NAME) && mayBeNode(context, name))) {
      return List.of();
    }
    return new JobNames(context)
        .current(name, /* onlyNewest= */ true).stream()
            .filter(JobText::isArray)
            .flatMap(
                job -> parse(job.id() + text.substring(name.length())).ids(keepTaskRanges).stream())
            .toList();
  }

  /** The caller's own nodes need no request, so ordinary IDs stay fast. */
  private static boolean mayBeNode(CommandContext context, String name) {
    return context.client().endpoints().stream().anyMatch(endpoint -> name.equals(endpoint.node()))
        || context
                .client()
                .execute(Request.raw("HEAD", "/nodes/" + name, Map.of(), /* body= */ null))
                .status()
            != NOT_FOUND;
  }

  private static Failure withNodeHint(CommandContext context, String number, Failure failure) {
    Response status = context.client().execute(Request.get("/status"));
    return status.isOk()
        ? Failure.usage(
            failure.getMessage(),
            "a job ID includes its node: did you mean "
                + status.json().text("node")
                + "."
                + number
                + "?")
        : failure;
  }

  /** Suggests {@code -j} if an id such as {@code v1.2} was not found, but is the name of a job. */
  public static Failure withNameHint(CommandContext context, List<String> ids, Failure failure) {
    if (!failure.code().equals("not_found") || context.arguments().has(BY_NAME)) {
      return failure;
    }
    try {
      for (String id : ids) {
        boolean wasTypedAsId =
            id.indexOf('.') > 0
                && !mayBeName(context, id)
                && context.arguments().operands().contains(id);
        if (wasTypedAsId
            && !new JobNames(context).matching(id, JobNames.UNFINISHED_QUERY).isEmpty()) {
          return new Failure(
              failure.exit(),
              failure.code(),
              failure.getMessage(),
              "'"
                  + id
                  + "' was read as a job ID; write '-j "
                  + id
                  + "' for your job with that name");
        }
      }
    } catch (Failure lookupFailure) {
      // The original error is the one to report.
    }
    return failure;
  }

  /** Rejects {@code all} in a {@link NameRule}. */
  public static String requireName(String name) {
    if (name == null) {
      throw Failure.usage("'all' cannot be used here", "specify one job");
    }
    return name;
  }

  /** Resolves a numeric Slurm-style id. Returns an empty list if no home has that job. */
  private static List<String> resolveSlurmId(
      CommandContext context, String operand, boolean keepTaskRanges) {
    List<String> ids = new ArrayList<>();
    for (String slurmId : SlurmIds.toApiIds(List.of(operand))) {
      int dot = slurmId.indexOf('.');
      String number = dot < 0 ? slurmId : slurmId.substring(0, dot);
      Response response =
          JobNumber.isNumber(number)
              ? context.client().execute(Request.get("/jobs/" + number))
              : null;
      if (response != null && response.status() == NOT_FOUND) {
        return List.of();
      }
      if (response != null) {
        ids.addAll(
            parse(response.json().text("id") + slurmId.substring(number.length()))
                .ids(keepTaskRanges));
      }
    }
    return ids;
  }

  /** Resolves the jobs that another job depends on, and rejects {@code all}. */
  public static List<String> resolveExplicit(CommandContext context, List<String> operands) {
    return resolve(
        context,
        operands,
        /* keepTaskRanges= */ false,
        (names, name) -> dependencies(context, names, requireName(name)));
  }

  /**
   * Keeps one of the successful jobs, which stands for them all, because a job's number of
   * dependencies is limited.
   */
  private static List<JobText> dependencies(CommandContext context, JobNames names, String name) {
    List<JobText> series = names.series(name);
    if (!series.isEmpty()) {
      names.requireNoMissedJobs();
    }
    List<JobText> jobs = new ArrayList<>(series);
    jobs.removeIf(job -> job.state().equals("done"));
    List<JobText> unsuccessfulJobs = jobs.stream().filter(JobText::isFinished).toList();
    if (!unsuccessfulJobs.isEmpty() && series.size() > 1) {
      context.printNoteIfAny("'" + name + "' includes " + JobNames.describe(unsuccessfulJobs));
    }
    series.reversed().stream()
        .filter(job -> job.state().equals("done"))
        .findFirst()
        .ifPresent(jobs::add);
    return jobs;
  }

  /** Resolves one operand to all matching ids. */
  public static List<String> resolveAll(CommandContext context, String operand) {
    return resolve(
        context,
        List.of(operand),
        /* keepTaskRanges= */ false,
        (names, name) -> names.matching(requireName(name), JobNames.UNFINISHED_QUERY));
  }

  /** An operand that resembles an id is one, unless {@code -j} requests a lookup by name. */
  private static boolean mayBeName(CommandContext context, String operand) {
    boolean isPrintable = !operand.isBlank() && operand.chars().noneMatch(Character::isISOControl);
    return isPrintable
        && operand.length() <= JOB_NAME_LENGTH_MAX
        && (context.arguments().has(BY_NAME)
            || !operand.matches("last(\\..*)?|all|[^.]*\\.[-.\\d]*"));
  }

  /**
   * Resolves an operand to one id. If several jobs have that name, picks the newest, preferably an
   * unfinished one, and prints a note.
   */
  public static String resolveOne(CommandContext context, String operand) {
    List<String> ids =
        resolve(
            context,
            List.of(operand),
            /* keepTaskRanges= */ false,
            (names, name) -> names.current(requireName(name), /* onlyNewest= */ true));
    if (ids.size() != 1) {
      throw Failure.usage(
          "'" + operand + "' must match exactly one job", "specify a single job ID");
    }
    return ids.getFirst();
  }

  private static String lastSubmittedId(CommandContext context) {
    Caller caller = context.caller();
    if (HomeMount.contains(caller.directory())) {
      // Jobs that are submitted from here go to the enclosing job's home.
      String query =
          "?mine=true&order=newest&limit=100&home=" + Pages.encode(HomeMount.home(caller));
      return Stream.of("/jobs", "/history")
          .flatMap(path ->
              context
                  .client()
                  .execute(Request.get(path + query + "&scope=cluster"))
                  .json()
                  .get("items")
                  .items()
                  .stream())
          .map(job -> JobId.parse(job.text(JobKey.JOB)))
          .max(Comparator.comparingLong(JobId::number))
          .orElseThrow(() ->
              Failure.refused(
                  "cannot find your last job on " + HomeMount.home(caller), "give the job's ID"))
          .toString();
    }
    return context.client().execute(Request.get("/jobs/last")).json().text("id");
  }
}
