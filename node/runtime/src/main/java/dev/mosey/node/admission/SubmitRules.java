package dev.mosey.node.admission;

import static dev.mosey.node.admission.SpecFields.PRIORITY_MAX;
import static dev.mosey.node.admission.SpecFields.RETRIES_MAX;
import static dev.mosey.node.admission.SpecFields.parseBeginTime;
import static dev.mosey.node.admission.SpecFields.parseDependencies;
import static dev.mosey.node.admission.SpecFields.parseNodeLoss;
import static dev.mosey.node.admission.SpecFields.parseNodes;
import static dev.mosey.node.admission.SpecFields.rejectNulCharacters;
import static dev.mosey.node.admission.SpecFields.rejectNulls;
import static dev.mosey.node.admission.SpecFields.requireInRange;
import static dev.mosey.node.admission.SpecFields.requireSomeNode;
import static dev.mosey.node.admission.SpecFields.toMillis;
import static dev.mosey.node.admission.SpecFields.validateName;
import static dev.mosey.node.admission.SpecFields.validateSlurm;

import dev.mosey.node.route.ApiException;
import dev.mosey.policy.eligibility.LiveDefault;
import dev.mosey.policy.lease.ExpiryPolicy;
import dev.mosey.policy.tune.Tune;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.Attached;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.ExpiryAction;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.text.CommandTemplate;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.NullUnmarked;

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
@NullUnmarked
public record SubmitRules(
    Duration leaseShort,
    Duration leaseLong,
    Duration graceDefault,
    MoveMode defaultMoveMode,
    Tunes tunes) {

  private static final int TERMINAL_SIZE_MAX = 65_535;

  /** The mode of the tune {@code move=live}. A job's view shows it as "live". */
  private static final String TRANSPARENT = "transparent";

  private static final int RETRY_MEMORY_MAX = 100;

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
    requireCommandAndDirectory(request, kind);
    List<NodeName> allowedNodes = parseNodes(request.on());
    List<NodeName> excludedNodes = parseNodes(request.not());
    requireSomeNode(allowedNodes, excludedNodes);
    MoveMode moveMode = parseMoveMode(request, kind);
    // Until it has a checkpoint, a live command has as much to lose as any other.
    MoveMode leaseMode =
        kind == Kind.COMMAND && moveMode == MoveMode.LIVE ? MoveMode.NEVER : moveMode;
    JobSpec spec =
        new JobSpec(
            kind,
            validateName(request),
            request.user() == null || request.user().isBlank() ? user : request.user(),
            command,
            request.cwd(),
            kind == Kind.COMMAND && moveMode == MoveMode.LIVE
                ? ResourceFields.parse(request).withLabels(List.of(Resources.MOVES_ANY), 1)
                : ResourceFields.parse(request),
            priority(request),
            parseArray(request.array(), request.listed()),
            entries,
            env,
            request.stdin(),
            requireAbsolute(request.stdoutFile(), "stdout_file"),
            requireAbsolute(request.stderrFile(), "stderr_file"),
            toMillis(request.timeLimitSeconds(), Duration.ZERO, "time_limit_seconds", 0),
            toMillis(request.graceSeconds(), graceDefault, "grace_seconds", 0),
            toMillis(request.leaseSeconds(), defaultLease(leaseMode), "lease_seconds", 1),
            requireInRange(request.retries(), 0, RETRIES_MAX, "retries"),
            moveMode,
            request.attached() != null && request.nodeLoss() == null
                ? NodeLoss.FAIL
                : parseNodeLoss(request.nodeLoss()),
            Boolean.TRUE.equals(request.lock()),
            allowedNodes,
            excludedNodes,
            parseDependencies(request, List.of()),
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
            validateRetryMemory(request),
            /* origin= */ null,
            /* number= */ null,
            Boolean.TRUE.equals(request.singleton()) ? true : null,
            /* placeholders= */ null,
            expiryAction(request, leaseMode),
            /* submittedAtMillis= */ null,
            validateOptions(request.options(), request.array() != null || entries != null));
    return withCheckpointLease(request, withLiveDefault(request, withPlainStart(request, spec)));
  }

  /** An exclusive job gets its node's GPUs without requesting any. */
  static JobSpec withGpuNames(JobSpec spec, Tunes tunes) {
    boolean mayHaveGpus = spec.resources().get(Resources.GPU) > 0 || spec.resources().exclusive();
    return mayHaveGpus && tunes.text(Tune.GPU_NAMES).equals("index")
        ? spec.toBuilder().options(spec.options().withGpuIndices()).build()
        : spec;
  }

  /** Only {@code --move live} and {@code commands-move} select the sandbox. */
  private JobSpec withPlainStart(SubmitRequest request, JobSpec spec) {
    boolean isLiveByTune =
        isUnspecified(request) && isLiveByDefault() && defaultMoveMode != MoveMode.LIVE;
    return spec.movesAsItIs() && (isLiveByTune || TRANSPARENT.equalsIgnoreCase(request.move()))
        ? spec.toBuilder().options(spec.options().withPlainStart()).build()
        : spec;
  }

  private static boolean isUnspecified(SubmitRequest request) {
    return request.move() == null || request.move().equalsIgnoreCase("auto");
  }

  /** A node's own {@code commands-move} takes precedence over the tune for batch jobs. */
  private JobSpec withLiveDefault(SubmitRequest request, JobSpec spec) {
    return isUnspecified(request)
            && spec.move() == MoveMode.NEVER
            && (isLiveByDefault() || defaultMoveMode == MoveMode.LIVE)
        ? LiveDefault.atSubmission(spec, "local".equals(request.files()))
        : spec;
  }

  private boolean isLiveByDefault() {
    return tunes.text(Tune.MOVE).equals("live");
  }

  /** A job that requests checkpoints needs a node that can take them. */
  private MoveMode defaultMoveMode(SubmitRequest request) {
    if (request.attached() != null) {
      return MoveMode.NEVER;
    }
    return isLiveByDefault() && request.checkpointSeconds() != null
        ? MoveMode.LIVE
        : defaultMoveMode;
  }

  private JobSpec withCheckpointLease(SubmitRequest request, JobSpec spec) {
    long millis = defaultLease(MoveMode.LIVE).toMillis();
    return request.leaseSeconds() == null
            && spec.movesAsItIs()
            && spec.attached() == null
            && spec.restartsWhenLost()
            && millis < spec.leaseMillis()
        ? spec.toBuilder().options(spec.options().withCheckpointLease(millis)).build()
        : spec;
  }

  private static void requireCommandAndDirectory(SubmitRequest request, Kind kind) {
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
  }

  static JobOptions validateOptions(JobOptions options, boolean isArray) {
    try {
      options.validate();
      if (!isArray && options.failuresMax() > 0) {
        throw ApiException.refused(
            "--max-failures applies only to job arrays", "use --retries N for a single task");
      }
      return options;
    } catch (IllegalArgumentException e) {
      throw ApiException.refused(e.getMessage(), "correct the option, or upgrade this node");
    }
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
    if (ResourceFields.parse(request).memoryMb() == 0) {
      throw ApiException.refused(
          "retry_memory requires a memory request to multiply",
          "set --memory (resources.memory_mb in the HTTP API)");
    }
    return factor;
  }

  SubmitRules withTunes(Tunes newTunes) {
    return new SubmitRules(leaseShort, leaseLong, graceDefault, defaultMoveMode, newTunes);
  }

  /** Returns null, which kills the task, for a job that requests its own lease. */
  private ExpiryAction expiryAction(SubmitRequest request, MoveMode moveMode) {
    return request.leaseSeconds() != null
        ? null
        : ExpiryPolicy.defaultAction(moveMode, defaultLease(moveMode).toMillis(), tunes);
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
          "an attached job can migrate only with --move transparent and without a terminal",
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
          "periodic checkpoints require --move transparent or --move checkpoint",
          "use --move transparent, or --move checkpoint if the program saves its own state");
    }
    return toMillis(seconds, Duration.ZERO, "checkpoint_seconds", 1);
  }

  /**
   * Requires {@code commands} or {@code values}, if present, to be the only definition of what each
   * task runs.
   */
  private static void rejectConflictingCommands(SubmitRequest request) {
    if (request.values() != null) {
      if (request.commands() != null || request.entries() != null) {
        throw ApiException.refused("'values' cannot be combined with 'commands' or 'entries'");
      }
      request.values().forEach(PlaceholderRules::toEntry);
      PlaceholderRules.rejectCodeInjection(
          request.shown(), request.values().stream().flatMap(List::stream));
    }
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
  public static void rejectCodeInjection(List<String> command, List<String> entries) {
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
      case "auto" -> isJava ? MoveMode.LIVE : defaultMoveMode(request);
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
      case "live", TRANSPARENT -> MoveMode.LIVE;
      default ->
          throw ApiException.refused(
              "unknown migration mode '" + request.move() + "'",
              "use auto, transparent, never, restart, checkpoint or live");
    };
  }

  /** A job that starts immediately gets the most urgent priority, 0. */
  private static int priority(SubmitRequest request) {
    if (request.attached() != null && request.attached().now()) {
      return 0;
    }
    Integer priority = request.priority();
    return priority == null ? 50 : requireInRange(priority, 0, PRIORITY_MAX, "priority");
  }

  /**
   * Returns the job's task indices, or null if the job is not an array.
   *
   * @param text the requested array specification, or null
   * @param listLength the length of the task list, or -1 if there is no list
   */
  public static ArraySpec parseArray(String text, int listLength) {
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
}
