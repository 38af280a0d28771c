package dev.mosey.node.admission;

import dev.mosey.node.route.ApiException;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.JobSpecBuilder;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.NodeRequest;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.job.SlurmSpec;
import java.math.BigDecimal;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.NullUnmarked;

/**
 * Validates the fields that submissions and updates have in common. Every method throws an {@link
 * ApiException} with a user-facing message for an invalid value.
 */
@NullUnmarked
public final class SpecFields {
  public static final int PRIORITY_MAX = 1_000_000;
  public static final int RETRIES_MAX = 1000;
  private static final int NAME_MAX = 200;
  private static final double SECONDS_MAX = 10.0 * 365 * 24 * 3600;

  private SpecFields() {}

  /**
   * Returns the job with a new name, priority, time limit, begin time, retry count, node loss
   * policy, resources, nodes or dependencies. An absent field keeps its value. The caller must
   * reject other fields.
   */
  public static JobSpec update(JobSpec spec, SubmitRequest changes, Instant now) {
    rejectNulls(changes);
    JobSpecBuilder builder = spec.toBuilder();
    if (changes.name() != null) {
      builder.name(validateName(changes));
    }
    if (changes.priority() != null) {
      builder.priority(requireInRange(changes.priority(), 0, PRIORITY_MAX, "priority"));
    }
    if (changes.retries() != null) {
      builder.retries(requireInRange(changes.retries(), 0, RETRIES_MAX, "retries"));
    }
    if (changes.nodeLoss() != null) {
      builder.nodeLoss(parseNodeLoss(changes.nodeLoss()));
    }
    if (changes.timeLimitSeconds() != null) {
      builder.timeLimitMillis(
          toMillis(changes.timeLimitSeconds(), Duration.ZERO, "time_limit_seconds", 0));
    }
    if (changes.begin() != null) {
      builder.beginMillis(parseBeginTime(changes.begin(), now));
    }
    builder.after(parseDependencies(changes, spec.after()));
    if (changes.singleton() != null) {
      builder.singleton(changes.singleton() ? true : null);
    }
    List<NodeName> allowedNodes = changes.on() == null ? spec.on() : parseNodes(changes.on());
    List<NodeName> excludedNodes = changes.not() == null ? spec.not() : parseNodes(changes.not());
    requireSomeNode(allowedNodes, excludedNodes);
    NodeRequest shape = NodeRequest.of(spec);
    Resources resources =
        shape.totalOf(ResourceFields.update(shape.submittedFor(spec.resources()), changes));
    return builder
        .on(allowedNodes)
        .not(excludedNodes)
        .resources(
            spec.movesAsItIs() && !spec.options().liveIfPossible()
                ? resources.withLabels(List.of(Resources.MOVES_ANY), 1)
                : resources)
        .build();
  }

  public static void requireSomeNode(List<NodeName> allowedNodes, List<NodeName> excludedNodes) {
    if (!allowedNodes.isEmpty() && excludedNodes.containsAll(allowedNodes)) {
      throw ApiException.refused(
          "no node can run the job: --not excludes every node in --on",
          "remove at least one of the --on nodes from --not");
    }
  }

  public static String validateName(SubmitRequest request) {
    String name = request.name() == null ? "" : request.name();
    if (name.length() > NAME_MAX || name.chars().anyMatch(Character::isISOControl)) {
      throw ApiException.refused(
          "invalid job name: expected at most "
              + NAME_MAX
              + " characters and no control characters");
    }
    return name;
  }

  public static int requireInRange(Integer value, int min, int max, String name) {
    if (value == null) {
      return 0;
    }
    if (value < min || value > max) {
      throw ApiException.refused(
          "invalid " + name + " " + value + ": expected a number from " + min + " to " + max);
    }
    return value;
  }

  public static long toMillis(Double seconds, Duration defaultValue, String name, double min) {
    if (seconds == null) {
      return defaultValue.toMillis();
    }
    if (!(seconds >= min && seconds <= SECONDS_MAX)) {
      throw ApiException.refused(
          "invalid "
              + name
              + " "
              + seconds
              + ": expected "
              + (long) min
              + " to "
              + (long) SECONDS_MAX
              + " seconds");
    }
    return Math.round(seconds * 1000);
  }

  public static List<NodeName> parseNodes(List<String> names) {
    try {
      return names == null ? List.of() : names.stream().map(NodeName::of).toList();
    } catch (IllegalArgumentException e) {
      throw ApiException.refused(e.getMessage(), "run 'mosctl status' to list the nodes");
    }
  }

  /** Each dependency field that is present replaces the current dependencies of its kind. */
  public static List<After> parseDependencies(SubmitRequest request, List<After> current) {
    List<After> dependencies = new ArrayList<>(current);
    replaceDependencies(dependencies, After.Kind.OK, request.after());
    replaceDependencies(dependencies, After.Kind.ANY, request.afterAny());
    replaceDependencies(dependencies, After.Kind.NOT_OK, request.afterNotOk());
    replaceDependencies(dependencies, After.Kind.START, request.afterStart());
    String array = request.afterEach();
    if (array != null) {
      replaceDependencies(
          dependencies, After.Kind.EACH, array.isEmpty() ? List.of() : List.of(array));
    }
    return dependencies;
  }

  private static void replaceDependencies(
      List<After> dependencies, After.Kind kind, List<String> ids) {
    if (ids == null) {
      return;
    }
    dependencies.removeIf(dependency -> dependency.kind() == kind);
    try {
      ids.forEach(id -> dependencies.add(After.parse(kind, id)));
    } catch (IllegalArgumentException e) {
      throw ApiException.refused(
          e.getMessage(),
          kind == After.Kind.EACH
              ? "specify a whole array as the dependency, such as alpha.17"
              : "specify a job or array task, such as alpha.17 or alpha.17.3");
    }
  }

  public static long parseBeginTime(String text, Instant now) {
    if (text == null || text.isBlank()) {
      return 0;
    }
    try {
      return text.startsWith("+")
          ? now.toEpochMilli()
              + toMillis(
                  new BigDecimal(text.substring(1)).doubleValue(), Duration.ZERO, "begin delay", 0)
          : Instant.parse(text).toEpochMilli();
    } catch (DateTimeParseException | NumberFormatException | ArithmeticException e) {
      throw ApiException.refused(
          "invalid begin time '" + text + "'",
          "use ISO 8601 in UTC, such as 2030-01-31T08:00:00Z, or +SECONDS");
    }
  }

  public static NodeLoss parseNodeLoss(String value) {
    return switch (value == null ? "restart" : value) {
      case "restart" -> NodeLoss.RESTART;
      case "fail" -> NodeLoss.FAIL;
      default ->
          throw ApiException.refused(
              "unknown node loss policy '" + value + "'", "use restart or fail");
    };
  }

  public static void rejectNulls(SubmitRequest request) {
    listFields(request)
        .forEach((name, list) -> {
          if (list != null && list.stream().anyMatch(Objects::isNull)) {
            throw ApiException.refused("'" + name + "' must not contain null");
          }
        });
  }

  private static Map<String, List<String>> listFields(SubmitRequest request) {
    Map<String, List<String>> lists = new LinkedHashMap<>();
    lists.put("command", request.command());
    lists.put("entries", request.entries());
    lists.put("on", request.on());
    lists.put("not", request.not());
    lists.put("after", request.after());
    lists.put("after_any", request.afterAny());
    lists.put("after_not_ok", request.afterNotOk());
    lists.put("after_start", request.afterStart());
    lists.put("where", request.where());
    lists.put("out", request.out());
    lists.put("template", request.template());
    return lists;
  }

  /**
   * Rejects NUL characters. Arguments, variables and paths cannot contain them, so the job could
   * never start.
   */
  public static void rejectNulCharacters(SubmitRequest request) {
    Map<String, String> stringFields = new LinkedHashMap<>();
    stringFields.put("name", request.name());
    stringFields.put("user", request.user());
    stringFields.put("cwd", request.cwd());
    stringFields.put("uses_directory", request.usesDirectory());
    stringFields.put("stdout_file", request.stdoutFile());
    stringFields.put("stderr_file", request.stderrFile());
    stringFields.put("class_name", request.className());
    stringFields.put("notify", request.notice());
    stringFields.forEach(SpecFields::rejectNulCharacter);
    listFields(request)
        .forEach((name, list) -> orEmpty(list).forEach(text -> rejectNulCharacter(name, text)));
    if (request.commands() != null) {
      request
          .commands()
          .forEach(
              command -> orEmpty(command).forEach(text -> rejectNulCharacter("commands", text)));
    }
    Map<String, String> env = request.env() == null ? Map.of() : request.env();
    env.forEach((name, value) -> {
      rejectNulCharacter("env", name);
      rejectNulCharacter("env", value);
    });
  }

  public static void rejectNulCharacter(String name, String text) {
    if (text != null && text.indexOf('\0') >= 0) {
      throw ApiException.refused(
          "'" + name + "' contains a NUL character",
          "remove it: NUL cannot be passed to a program");
    }
  }

  public static SlurmSpec validateSlurm(SlurmSpec slurmSpec) {
    String partition = slurmSpec == null ? null : slurmSpec.partition();
    if (partition != null && !partition.matches("[\\w.,-]{1,200}")) {
      throw ApiException.refused("invalid partition name '" + partition + "'");
    }
    return slurmSpec;
  }

  private static List<String> orEmpty(List<String> list) {
    return list == null ? List.of() : list;
  }
}
