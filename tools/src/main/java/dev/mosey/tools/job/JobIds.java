package dev.mosey.tools.job;

import dev.mosey.protocol.id.JobNumber;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * Resolves job arguments: {@code alpha.17}, {@code alpha.17-20}, {@code alpha.18.3}, {@code
 * alpha.18.1-10}, {@code last}, {@code last.3}, {@code all} and Slurm-style ids such as {@code
 * 17384729102_3}. Any other argument without a dot is a job name set with {@code --name}.
 */
public final class JobIds {
  /** Accepted by every subcommand that takes job ids. */
  public static final Option BY_NAME =
      Option.flag("-j", "Treat an ID as a job name if you have jobs with that name.");

  private static final long RANGE_SIZE_MAX = 10_000;
  private static final int NUMBER_DIGITS_MAX = 18;
  private static final int NODE_NAME_LENGTH_MAX = 63;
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

  /**
   * Resolves operands to ids. {@code all} only ever covers the caller's own jobs.
   *
   * @param operands the operands
   * @param keepTaskRanges true to leave task ranges unexpanded, for requests that accept them
   * @param allQuery the {@code /jobs} query that {@code all} stands for, or null to reject it
   */
  public static List<String> resolve(
      CommandContext context, List<String> operands, boolean keepTaskRanges, String allQuery) {
    List<String> ids = new ArrayList<>();
    JobNames names = new JobNames(context, allQuery);
    for (String text : operands) {
      List<String> idsByNumber =
          context.arguments().has(JobIds.BY_NAME)
              ? List.of()
              : resolveSlurmId(context, text, keepTaskRanges);
      if (!idsByNumber.isEmpty()) {
        ids.addAll(idsByNumber);
        continue;
      }
      List<String> idsByName = mayBeName(context, text) ? names.ids(text) : List.of();
      if (!idsByName.isEmpty()) {
        ids.addAll(idsByName);
        continue;
      }
      switch (text) {
        case "last" -> ids.add(lastSubmittedId(context));
        case "all" -> {
          if (allQuery == null) {
            throw Failure.usage("'all' cannot be used here", "specify one job");
          }
          JsonValue page =
              Pages.fetchAll(context.client(), "/jobs?mine=true&" + allQuery, Long.MAX_VALUE);
          context.printNotes(page);
          page.get("items").items().forEach(item -> ids.add(item.text("id")));
        }
        default -> {
          String id =
              text.startsWith("last.")
                  ? lastSubmittedId(context) + text.substring(LAST_KEYWORD_LENGTH)
                  : text;
          ids.addAll(parse(id).ids(keepTaskRanges));
        }
      }
    }
    return ids;
  }

  /** Resolves operands to single ids. {@code all} stands for the caller's unfinished jobs. */
  public static List<String> resolve(CommandContext context, List<String> operands) {
    return resolve(context, operands, /* keepTaskRanges= */ false, "scope=cluster");
  }

  /** Resolves a numeric Slurm-style id. Returns an empty list if no home has that job. */
  private static List<String> resolveSlurmId(
      CommandContext context, String operand, boolean keepTaskRanges) {
    List<String> ids = new ArrayList<>();
    for (String slurmId : SlurmIds.toApiIds(List.of(operand))) {
      int dot = slurmId.indexOf('.');
      String number = dot < 0 ? slurmId : slurmId.substring(0, dot);
      Response response =
          JobNumber.isLike(number)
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

  /** Resolves operands to single ids, and rejects {@code all}. */
  public static List<String> resolveExplicit(CommandContext context, List<String> operands) {
    return resolve(context, operands, /* keepTaskRanges= */ false, /* allQuery= */ null);
  }

  /** Resolves one operand to all matching ids. */
  public static List<String> resolveAll(CommandContext context, String operand) {
    return resolveExplicit(context, List.of(operand));
  }

  /** An operand with a dot is an id, unless {@code -j} requests a lookup by name. */
  private static boolean mayBeName(CommandContext context, String operand) {
    boolean isPrintable = !operand.isBlank() && operand.chars().noneMatch(Character::isISOControl);
    return isPrintable
        && (context.arguments().has(JobIds.BY_NAME)
            || operand.indexOf('.') < 0 && !operand.equals("last") && !operand.equals("all"));
  }

  /**
   * Resolves an operand to one id. If several jobs have that name, picks the newest and prints a
   * note.
   */
  public static String resolveOne(CommandContext context, String operand) {
    List<String> ids = resolveExplicit(context, List.of(operand));
    if (ids.size() > 1 && mayBeName(context, operand)) {
      String newestId = newest(context, ids);
      context.printNote(
          ids.size() + " jobs are named " + operand + "; using the newest, " + newestId);
      return newestId;
    }
    if (ids.size() != 1) {
      throw Failure.usage(
          "'" + operand + "' must match exactly one job", "specify a single job ID");
    }
    return ids.getFirst();
  }

  private static String newest(CommandContext context, List<String> ids) {
    return ArrayTasks.fetchByIds(context, ids).get("items").items().stream()
        .max(Comparator.comparing(job -> job.text("submitted", "")))
        .map(job -> job.text("id"))
        .orElse(ids.getLast());
  }

  private static String lastSubmittedId(CommandContext context) {
    return context.client().execute(Request.get("/jobs/last")).json().text("id");
  }
}
