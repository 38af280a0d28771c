package dev.mosey.tools.queue;

import dev.mosey.protocol.id.JobNumber;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.slurm.SlurmJobs;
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

  private static final long RANGE_MOST = 10_000;
  private static final int NUMBER_DIGITS_MOST = 18;
  private static final int NODE_MOST = 63;
  private static final int NOT_FOUND = 404;
  private static final int LAST_WORD = "last".length();

  private JobIds() {}

  /**
   * A parsed id or id range.
   *
   * @param job the id, or for a range the id of its first job, such as {@code alpha.18}
   * @param first the first number of the range, or -1 for a single id
   * @param last the last number of the range
   * @param elements true for a range of array tasks, false for a range of jobs
   */
  record Range(String job, long first, long last, boolean elements) {
    /** Expands the range into ids. A task range is left unexpanded on request. */
    List<String> ids(boolean keepElements) {
      if (first < 0) {
        return List.of(job);
      }
      if (elements && keepElements) {
        return List.of(job + "." + first + "-" + last);
      }
      String prefix = elements ? job : job.substring(0, job.indexOf('.'));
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
    if (dot <= 0 || !isNode(text.substring(0, dot))) {
      throw malformed(text);
    }
    String node = text.substring(0, dot);
    String rest = text.substring(dot + 1);
    int second = rest.indexOf('.');
    String number = second < 0 ? rest : rest.substring(0, second);
    String range = second < 0 ? rest : rest.substring(second + 1);
    String job = node + "." + (second < 0 ? firstOf(range) : number);
    number(text, job.substring(dot + 1), 1);
    int dash = range.indexOf('-');
    if (dash < 0) {
      number(text, range, second < 0 ? 1 : 0);
      return new Range(text, -1, -1, false);
    }
    long first = number(text, range.substring(0, dash), second < 0 ? 1 : 0);
    long last = number(text, range.substring(dash + 1), 0);
    if (last < first) {
      throw Failure.usage("invalid range '" + text + "': the end is before the start", null);
    }
    if (last - first >= RANGE_MOST) {
      throw Failure.usage(
          "range '" + text + "' is too long: the limit is " + RANGE_MOST + " IDs", null);
    }
    return new Range(job, first, last, second >= 0);
  }

  private static String firstOf(String range) {
    int dash = range.indexOf('-');
    return dash < 0 ? range : range.substring(0, dash);
  }

  /**
   * Validates a node name given on the command line.
   *
   * @throws Failure a usage error if the name is invalid
   */
  public static String node(String typed) {
    try {
      return NodeName.of(typed).value();
    } catch (IllegalArgumentException malformed) {
      throw Failure.usage(malformed.getMessage(), "run 'mosctl status' to list the nodes");
    }
  }

  private static boolean isNode(String name) {
    return name.length() <= NODE_MOST
        && name.chars()
            .allMatch(
                c -> (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '_');
  }

  private static long number(String text, String digits, long least) {
    boolean shaped =
        !digits.isEmpty()
            && digits.length() <= NUMBER_DIGITS_MOST
            && digits.chars().allMatch(c -> c >= '0' && c <= '9');
    long value = shaped ? Long.parseLong(digits) : -1;
    if (value < least) {
      throw malformed(text);
    }
    return value;
  }

  private static Failure malformed(String text) {
    boolean name = !text.isBlank() && text.indexOf('.') < 0;
    String unknown = name ? " or the name of a matching job of yours" : "";
    return Failure.usage(
        "'" + text + "' is not a job ID" + unknown,
        "use an ID such as alpha.17, alpha.17-20, alpha.18.3, alpha.18.1-10, last or all");
  }

  /**
   * Resolves operands to ids. {@code all} only ever covers the caller's own jobs.
   *
   * @param typed the operands
   * @param keepElements true to leave task ranges unexpanded, for requests that accept them
   * @param allQuery the {@code /jobs} query that {@code all} stands for, or null to reject it
   */
  static List<String> resolve(
      CommandContext run, List<String> typed, boolean keepElements, String allQuery) {
    List<String> ids = new ArrayList<>();
    JobNames names = new JobNames(run, allQuery);
    for (String text : typed) {
      List<String> numbered =
          run.in().has(JobIds.BY_NAME) ? List.of() : numbered(run, text, keepElements);
      if (!numbered.isEmpty()) {
        ids.addAll(numbered);
        continue;
      }
      List<String> named = mayBeName(run, text) ? names.ids(text) : List.of();
      if (!named.isEmpty()) {
        ids.addAll(named);
        continue;
      }
      switch (text) {
        case "last" -> ids.add(last(run));
        case "all" -> {
          if (allQuery == null) {
            throw Failure.usage("'all' cannot be used here", "specify one job");
          }
          JsonValue page = Pages.all(run.client(), "/jobs?mine=true&" + allQuery, Long.MAX_VALUE);
          run.notes(page);
          page.get("items").items().forEach(item -> ids.add(item.text("id")));
        }
        default -> {
          if (mayBeName(run, text) && text.indexOf('.') < 0) {
            names.rejectIfInOtherState(text);
          }
          String id = text.startsWith("last.") ? last(run) + text.substring(LAST_WORD) : text;
          ids.addAll(parse(id).ids(keepElements));
        }
      }
    }
    return ids;
  }

  /** Resolves a numeric Slurm-style id. Returns an empty list if no home has that job. */
  private static List<String> numbered(CommandContext run, String typed, boolean keepElements) {
    List<String> ids = new ArrayList<>();
    for (String each : SlurmJobs.ids(List.of(typed))) {
      int dot = each.indexOf('.');
      String number = dot < 0 ? each : each.substring(0, dot);
      Response found =
          JobNumber.isLike(number) ? run.client().ask(Request.get("/jobs/" + number)) : null;
      if (found != null && found.status() == NOT_FOUND) {
        return List.of();
      }
      if (found != null) {
        ids.addAll(
            parse(found.json().text("id") + each.substring(number.length())).ids(keepElements));
      }
    }
    return ids;
  }

  /** Resolves one operand to all matching ids. */
  public static List<String> all(CommandContext run, String typed) {
    return resolve(run, List.of(typed), false, null);
  }

  /** An operand with a dot is an id, unless {@code -j} requests a lookup by name. */
  private static boolean mayBeName(CommandContext run, String typed) {
    boolean word = !typed.isBlank() && typed.chars().noneMatch(Character::isISOControl);
    return word
        && (run.in().has(JobIds.BY_NAME)
            || typed.indexOf('.') < 0 && !typed.equals("last") && !typed.equals("all"));
  }

  /**
   * Resolves an operand to one id. If several jobs have that name, picks the newest and prints a
   * note.
   */
  public static String one(CommandContext run, String typed) {
    List<String> ids = resolve(run, List.of(typed), false, null);
    if (ids.size() > 1 && mayBeName(run, typed)) {
      String newest = newest(run, ids);
      run.note(ids.size() + " jobs are named " + typed + "; using the newest, " + newest);
      return newest;
    }
    if (ids.size() != 1) {
      throw Failure.usage("'" + typed + "' must match exactly one job", "specify a single job ID");
    }
    return ids.getFirst();
  }

  private static String newest(CommandContext run, List<String> ids) {
    return ArrayTasks.named(run, ids).get("items").items().stream()
        .max(Comparator.comparing(job -> job.text("submitted", "")))
        .map(job -> job.text("id"))
        .orElse(ids.getLast());
  }

  private static String last(CommandContext run) {
    return run.client().ask(Request.get("/jobs/last")).json().text("id");
  }
}
