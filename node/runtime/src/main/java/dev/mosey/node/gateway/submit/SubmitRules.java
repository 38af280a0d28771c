package dev.mosey.node.gateway.submit;

import dev.mosey.node.gateway.route.ApiException;
import dev.mosey.policy.tune.Tune;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.Attached;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.job.SlurmSpec;
import dev.mosey.protocol.text.CommandTemplate;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/**
 * Validates a submit request and applies defaults to produce a job specification. Has no side
 * effects: the time is an argument, and large parts are already stored as blobs.
 *
 * @param leaseShort the default lease for tasks that are cheap to resume
 * @param leaseLong the default lease for commands that would lose their progress
 * @param graceDefault the default time between SIGTERM and SIGKILL
 * @param defaultMoveMode the default migration mode for commands
 * @param tunes the cluster's tunes; a lease set there overrides these defaults
 */
public record SubmitRules(
    Duration leaseShort,
    Duration leaseLong,
    Duration graceDefault,
    MoveMode defaultMoveMode,
    Tunes tunes) {
  private static final int NAME_MAX = 200;
  private static final int TERMINAL_SIZE_MAX = 65_535;
  private static final int RETRY_MEMORY_MAX = 100;
  private static final int PRIORITY_MAX = 1_000_000;
  private static final double SECONDS_MAX = 10.0 * 365 * 24 * 3600;

  /**
   * Builds the job specification.
   *
   * @param request the client's request
   * @param env the stored environment, or null
   * @param entries the stored task list, or null
   * @param user the requesting user, used if the request names none
   * @param now the base for a begin time of the form {@code +SECONDS}
   * @throws ApiException 422 with a user-facing message if the request is invalid
   */
  JobSpec buildSpec(SubmitRequest request, Blob env, Blob entries, String user, Instant now) {
    rejectNulls(request);
    rejectNulCharacters(request);
    rejectCodeInjection(orEmpty(request.command()), orEmpty(request.entries()));
    rejectConflictingCommands(request);
    Kind kind = parseKind(request);
    List<String> command = request.shown();
    if (kind == Kind.COMMAND && (command.isEmpty() || command.getFirst().isEmpty())) {
      throw ApiException.refused(
          "no command given",
          "specify the program and its arguments, as in 'mosq submit -- sleep 10'");
    }
    if (request.cwd() == null || !request.cwd().startsWith("/")) {
      throw ApiException.refused(
          "invalid working directory '" + request.cwd() + "': expected an absolute path");
    }
    List<NodeName> allowedNodes = parseNodes(request.on());
    List<NodeName> excludedNodes = parseNodes(request.not());
    if (!allowedNodes.isEmpty() && excludedNodes.containsAll(allowedNodes)) {
      throw ApiException.refused(
          "no node can run the job: --not excludes every node in --on",
          "remove at least one of the --on nodes from --not");
    }
    MoveMode moveMode = parseMoveMode(request, kind);
    return new JobSpec(
        kind,
        validateName(request),
        request.user() == null || request.user().isBlank() ? user : request.user(),
        command,
        request.cwd(),
        kind == Kind.COMMAND && moveMode == MoveMode.LIVE
            ? parseResources(request).withLabels(List.of(Resources.MOVES_ANY), 1)
            : parseResources(request),
        priority(request),
        parseArray(request.array(), request.listed()),
        entries,
        env,
        request.stdin(),
        requireAbsolute(request.stdoutFile(), "stdout_file"),
        requireAbsolute(request.stderrFile(), "stderr_file"),
        toMillis(request.timeLimitSeconds(), Duration.ZERO, "time_limit_seconds", 0),
        toMillis(request.graceSeconds(), graceDefault, "grace_seconds", 0),
        toMillis(request.leaseSeconds(), defaultLease(moveMode), "lease_seconds", 1),
        requireInRange(request.retries(), 0, 1000, "retries"),
        moveMode,
        request.attached() != null && request.nodeLoss() == null
            ? NodeLoss.FAIL
            : parseNodeLoss(request.nodeLoss()),
        Boolean.TRUE.equals(request.lock()),
        allowedNodes,
        excludedNodes,
        parseDependencies(request),
        parseBeginTime(request.begin(), now),
        request.jar(),
        request.className(),
        checkpointIntervalMillis(request.checkpointSeconds(), moveMode),
        validateAttached(request, kind, moveMode),
        validateScript(request, kind),
        idleLimitMillis(request, kind),
        StagingRules.parseStaging(request, kind),
        StagingRules.validateNotifyTarget(request.notice()),
        validateSlurm(request.slurm()),
        validateRetryMemory(request));
  }

  private static Double validateRetryMemory(SubmitRequest request) {
    Double factor = request.retryMemory();
    if (factor == null) {
      return null;
    }
    if (!(factor > 1 && factor <= RETRY_MEMORY_MAX)) {
      throw ApiException.refused(
          "invalid retry_memory "
              + factor
              + ": expected a factor above 1 and at most "
              + RETRY_MEMORY_MAX,
          "use 2 to double the memory request on each retry");
    }
    if (parseResources(request).memoryMb() == 0) {
      throw ApiException.refused(
          "retry_memory requires a memory request to multiply",
          "set --memory (resources.memory_mb in the HTTP API)");
    }
    return factor;
  }

  SubmitRules withTunes(Tunes newTunes) {
    return new SubmitRules(leaseShort, leaseLong, graceDefault, defaultMoveMode, newTunes);
  }

  private Duration defaultLease(MoveMode moveMode) {
    Tune tune =
        switch (moveMode) {
          case LIVE -> Tune.LEASE_LIVE;
          case CHECKPOINT -> Tune.LEASE_CHECKPOINT;
          case RESTART -> Tune.LEASE_RESTART;
          case NEVER, UNKNOWN -> Tune.LEASE_NEVER;
        };
    if (tunes.isSet(tune)) {
      return Duration.ofMillis(tunes.millis(tune));
    }
    return moveMode.moves() ? leaseShort : leaseLong;
  }

  private static SlurmSpec validateSlurm(SlurmSpec slurmSpec) {
    String partition = slurmSpec == null ? null : slurmSpec.partition();
    if (partition != null && !partition.matches("[\\w.,-]{1,200}")) {
      throw ApiException.refused("invalid partition name '" + partition + "'");
    }
    return slurmSpec;
  }

  /** Validates the script's name, which becomes a file name on the host. */
  private static Blob validateScript(SubmitRequest request, Kind kind) {
    if (request.script() == null) {
      return null;
    }
    String name = kind == Kind.COMMAND ? request.shown().getFirst() : "";
    if (name.isEmpty() || name.contains("/") || name.equals(".") || name.equals("..")) {
      throw ApiException.refused(
          "a script's command must start with a file name without a directory",
          "send \"command\": [\"job.sh\", ...] and omit 'jar'");
    }
    return request.script();
  }

  /**
   * Idle limits do not apply to Java programs, because background activity of the JVM is
   * indistinguishable from work.
   */
  private static long idleLimitMillis(SubmitRequest request, Kind kind) {
    if (request.idleLimitSeconds() != null
        && (kind != Kind.COMMAND || request.attached() != null)) {
      throw ApiException.refused(
          "--idle-limit works only for batch commands, not for attached jobs or Java programs",
          "use --time-limit instead");
    }
    return toMillis(request.idleLimitSeconds(), Duration.ZERO, "idle_limit_seconds", 1);
  }

  private static Attached validateAttached(SubmitRequest request, Kind kind, MoveMode moveMode) {
    if (request.attached() == null) {
      return null;
    }
    boolean isSingleCommand =
        kind == Kind.COMMAND && request.array() == null && request.listed() < 0;
    if (!isSingleCommand || request.stdin() != null) {
      throw ApiException.refused(
          "an attached job must be a single command: not an array, a Java program or a job with a"
              + " stdin file",
          "omit 'attached' and follow the output with 'mosq logs -f'");
    }
    Attached.Terminal terminal = request.attached().terminal();
    if (moveMode.moves() && (moveMode != MoveMode.LIVE || terminal != null)) {
      throw ApiException.refused(
          "an attached job can migrate only with --move live and without a terminal",
          "change the migration mode, or submit a batch job and follow its output with 'mosq logs"
              + " -f'");
    }
    if (terminal != null) {
      requireInRange(terminal.rows(), 0, TERMINAL_SIZE_MAX, "attached.terminal.rows");
      requireInRange(terminal.columns(), 0, TERMINAL_SIZE_MAX, "attached.terminal.columns");
    }
    return request.attached();
  }

  private static long checkpointIntervalMillis(Double seconds, MoveMode moveMode) {
    if (seconds != null && moveMode != MoveMode.CHECKPOINT && moveMode != MoveMode.LIVE) {
      throw ApiException.refused(
          "periodic checkpoints require --move live or --move checkpoint",
          "use --move live, or --move checkpoint if the program saves its own state");
    }
    return toMillis(seconds, Duration.ZERO, "checkpoint_seconds", 1);
  }

  private static void rejectNulls(SubmitRequest request) {
    listFields(request)
        .forEach(
            (name, list) -> {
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
    lists.put("where", request.where());
    lists.put("out", request.out());
    lists.put("template", request.template());
    return lists;
  }

  /**
   * Rejects NUL characters. Arguments, variables and paths cannot contain them, so the job could
   * never start.
   */
  private static void rejectNulCharacters(SubmitRequest request) {
    Map<String, String> stringFields = new LinkedHashMap<>();
    stringFields.put("name", request.name());
    stringFields.put("user", request.user());
    stringFields.put("cwd", request.cwd());
    stringFields.put("uses_directory", request.usesDirectory());
    stringFields.put("stdout_file", request.stdoutFile());
    stringFields.put("stderr_file", request.stderrFile());
    stringFields.put("class_name", request.className());
    stringFields.put("notify", request.notice());
    stringFields.forEach(SubmitRules::rejectNulCharacter);
    listFields(request)
        .forEach((name, list) -> orEmpty(list).forEach(text -> rejectNulCharacter(name, text)));
    if (request.commands() != null) {
      request
          .commands()
          .forEach(
              command -> orEmpty(command).forEach(text -> rejectNulCharacter("commands", text)));
    }
    Map<String, String> env = request.env() == null ? Map.of() : request.env();
    env.forEach(
        (name, value) -> {
          rejectNulCharacter("env", name);
          rejectNulCharacter("env", value);
        });
  }

  /** Requires {@code commands}, if present, to be the only definition of what each task runs. */
  private static void rejectConflictingCommands(SubmitRequest request) {
    if (request.commands() == null) {
      return;
    }
    boolean isOnlyDefinition = request.command() == null && request.entries() == null;
    if (!isOnlyDefinition || request.jar() != null || request.attached() != null) {
      throw ApiException.refused(
          "'commands' cannot be combined with 'command', 'entries', 'jar' or 'attached'",
          "omit those fields: 'commands' gives the complete command of each task");
    }
    if (request.commands().stream().anyMatch(command -> command == null || command.isEmpty())) {
      throw ApiException.refused("'commands' contains an empty command");
    }
  }

  /** Prevents code injection through entries such as file names. */
  static void rejectCodeInjection(List<String> command, List<String> entries) {
    String entry = new CommandTemplate(command).misread(entries);
    if (entry != null) {
      throw ApiException.refused(
          "{} is inside inline code, where '" + entry + "' would be interpreted as code",
          "pass {} as a separate argument after the code, or read $MOSEY_ENTRY in the program");
    }
  }

  private static List<String> orEmpty(List<String> list) {
    return list == null ? List.of() : list;
  }

  static void rejectNulCharacter(String name, String text) {
    if (text != null && text.indexOf('\0') >= 0) {
      throw ApiException.refused(
          "'" + name + "' contains a NUL character",
          "remove it: NUL cannot be passed to a program");
    }
  }

  private static Kind parseKind(SubmitRequest request) {
    String value =
        request.kind() == null ? (request.jar() == null ? "command" : "java") : request.kind();
    Kind kind =
        switch (value) {
          case "command" -> Kind.COMMAND;
          case "java" -> Kind.JAVA;
          default ->
              throw ApiException.refused("unknown job kind '" + value + "'", "use command or java");
        };
    if (kind == Kind.JAVA
        && (request.jar() == null
            || request.className() == null
            || request.className().isBlank())) {
      throw ApiException.refused(
          "a Java program needs a JAR file and a class name", "specify --jar FILE --class NAME");
    }
    if (kind == Kind.COMMAND && (request.jar() != null || request.className() != null)) {
      throw ApiException.refused(
          "a job of kind 'command' cannot have a JAR file or class name",
          "omit 'kind', or set it to 'java'");
    }
    return kind;
  }

  private MoveMode parseMoveMode(SubmitRequest request, Kind kind) {
    String value = request.move() == null ? "auto" : request.move().toLowerCase(Locale.ROOT);
    boolean isJava = kind == Kind.JAVA;
    return switch (value) {
      case "auto" ->
          isJava ? MoveMode.LIVE : request.attached() == null ? defaultMoveMode : MoveMode.NEVER;
      case "never" -> MoveMode.NEVER;
      case "restart" -> MoveMode.RESTART;
      case "checkpoint" -> {
        if (isJava) {
          throw ApiException.refused(
              "--move checkpoint does not apply to Java programs, which migrate live",
              "omit --move");
        }
        yield MoveMode.CHECKPOINT;
      }
      case "live" -> MoveMode.LIVE;
      default ->
          throw ApiException.refused(
              "unknown migration mode '" + request.move() + "'",
              "use auto, never, restart, checkpoint or live");
    };
  }

  private static NodeLoss parseNodeLoss(String value) {
    return switch (value == null ? "restart" : value) {
      case "restart" -> NodeLoss.RESTART;
      case "fail" -> NodeLoss.FAIL;
      default ->
          throw ApiException.refused(
              "unknown node loss policy '" + value + "'", "use restart or fail");
    };
  }

  private static String validateName(SubmitRequest request) {
    String name = request.name() == null ? "" : request.name();
    if (name.length() > NAME_MAX || name.chars().anyMatch(Character::isISOControl)) {
      throw ApiException.refused(
          "invalid job name: expected at most "
              + NAME_MAX
              + " characters and no control characters");
    }
    return name;
  }

  private static Resources parseResources(SubmitRequest request) {
    Map<String, Double> requestedAmounts =
        request.resources() == null ? Map.of() : request.resources();
    requestedAmounts.forEach(
        (name, amount) -> {
          if (!Resources.isName(name)) {
            throw ApiException.refused(
                "invalid resource name '" + name + "'", "use only a-z, 0-9 and _, as in 'gpu'");
          }
          if (amount == null || !(amount >= 0 && amount <= 1e12)) {
            throw ApiException.refused(
                "invalid amount "
                    + amount
                    + " for resource '"
                    + name
                    + "': expected a number from 0 to 1e12");
          }
        });
    Map<String, Double> amounts = new TreeMap<>(requestedAmounts);
    amounts.putIfAbsent(Resources.CORES, 1.0);
    for (String label : orEmpty(request.where())) {
      if (!Resources.isLabel(label)) {
        throw ApiException.refused(
            "invalid label '" + label + "'",
            "use only letters, digits, '-', '_' and '.', as in 'ssd'");
      }
    }
    return Resources.of(amounts).withLabels(orEmpty(request.where()), 1);
  }

  /** A job that starts immediately gets the most urgent priority, 0. */
  private static int priority(SubmitRequest request) {
    if (request.attached() != null && request.attached().now()) {
      return 0;
    }
    Integer priority = request.priority();
    return priority == null ? 50 : requireInRange(priority, 0, PRIORITY_MAX, "priority");
  }

  private static int requireInRange(Integer value, int min, int max, String name) {
    if (value == null) {
      return 0;
    }
    if (value < min || value > max) {
      throw ApiException.refused(
          "invalid " + name + " " + value + ": expected a number from " + min + " to " + max);
    }
    return value;
  }

  /**
   * Returns the job's task indices, or null if the job is not an array.
   *
   * @param text the requested array specification, or null
   * @param listLength the length of the task list, or -1 if there is no list
   */
  static ArraySpec parseArray(String text, int listLength) {
    if (listLength == 0) {
      throw ApiException.refused("nothing to run: the list of tasks is empty");
    }
    if (text == null) {
      return listLength < 0 ? null : new ArraySpec(1, listLength, 1, 0);
    }
    try {
      ArraySpec array = ArraySpec.parse(text);
      if (listLength >= 0 && array.size() != listLength) {
        throw ApiException.refused(
            "the array has "
                + array.size()
                + " tasks, but the list has "
                + listLength
                + (listLength == 1 ? " line" : " lines"));
      }
      return array;
    } catch (IllegalArgumentException e) {
      throw ApiException.refused(e.getMessage());
    }
  }

  private static String requireAbsolute(String path, String name) {
    if (path != null && !path.startsWith("/")) {
      throw ApiException.refused("invalid " + name + " '" + path + "': expected an absolute path");
    }
    return path;
  }

  private static long toMillis(Double seconds, Duration defaultValue, String name, double min) {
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

  private static List<NodeName> parseNodes(List<String> names) {
    try {
      return names == null ? List.of() : names.stream().map(NodeName::of).toList();
    } catch (IllegalArgumentException e) {
      throw ApiException.refused(e.getMessage(), "run 'mosctl status' to list the nodes");
    }
  }

  private static List<After> parseDependencies(SubmitRequest request) {
    List<After> dependencies = new ArrayList<>();
    addDependencies(dependencies, After.Kind.OK, request.after());
    addDependencies(dependencies, After.Kind.ANY, request.afterAny());
    addDependencies(
        dependencies,
        After.Kind.EACH,
        request.afterEach() == null ? null : List.of(request.afterEach()));
    return dependencies;
  }

  private static void addDependencies(List<After> dependencies, After.Kind kind, List<String> ids) {
    try {
      for (String id : ids == null ? List.<String>of() : ids) {
        dependencies.add(new After(kind, JobId.parse(id)));
      }
    } catch (IllegalArgumentException e) {
      throw ApiException.refused(
          e.getMessage(), "specify a whole job as the dependency, such as alpha.17");
    }
  }

  private static long parseBeginTime(String text, Instant now) {
    if (text == null || text.isBlank()) {
      return 0;
    }
    try {
      return text.startsWith("+")
          ? now.toEpochMilli() + Math.round(Double.parseDouble(text.substring(1)) * 1000)
          : Instant.parse(text).toEpochMilli();
    } catch (DateTimeParseException | NumberFormatException e) {
      throw ApiException.refused(
          "invalid begin time '" + text + "'",
          "use ISO 8601 in UTC, such as 2030-01-31T08:00:00Z, or +SECONDS");
    }
  }
}
