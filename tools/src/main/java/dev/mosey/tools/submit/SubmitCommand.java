package dev.mosey.tools.submit;

import static dev.mosey.tools.submit.SubmitOptions.*;
import static dev.mosey.tools.submit.SubmitOptions.AFTER_NOT_OK;
import static dev.mosey.tools.submit.SubmitOptions.AFTER_START;
import static dev.mosey.tools.submit.SubmitOptions.EXCLUSIVE;
import static dev.mosey.tools.submit.SubmitOptions.GPU_TYPE;
import static dev.mosey.tools.submit.SubmitOptions.SINGLETON;

import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.NodeRequest;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.follow.Transfers;
import dev.mosey.tools.follow.WaitCommand;
import dev.mosey.tools.job.JobIds;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Units;
import dev.mosey.tools.slurm.option.SbatchOptions;
import dev.mosey.tools.slurm.option.SlurmFallback;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Implements {@code mosq submit}: validates the arguments, sends the request and prints the result.
 */
public final class SubmitCommand {
  private static final int KEY_BYTES = 16;
  private static final int KEY_LENGTH_MAX = 200;
  private static final int NAME_LENGTH_MAX = 200;
  private static final int RETRY_MEMORY_FACTOR_MAX = 100;
  private static final int PRIORITY_MAX = 1_000_000;

  /** Extra time for a node to process a long input list. */
  private static final Duration LIST_EXTRA_TIMEOUT = Duration.ofMinutes(5);

  private final CommandContext context;
  private final Parsed<CommandContext> arguments;
  private final SubmitFiles files;
  private Consumer<JsonValue> idPrinter;

  private SubmitCommand(CommandContext context) {
    this.context = context;
    this.arguments = context.arguments();
    this.files = new SubmitFiles(context);
  }

  public static int run(CommandContext context) {
    if (!context.arguments().has(SCRIPT)) {
      Submission submission = prepare(context);
      if (!context.arguments().has(JAR) && !context.arguments().has(IN)) {
        Path directory = new SubmitFiles(context).directory(context.arguments().text(CWD));
        ShellSyntaxCheck.check(context, context.arguments().operands(), directory);
      }
      return new SubmitCommand(context).submit(submission);
    }
    return submitScript(context, /* sbatchOptions= */ null, /* idPrinter= */ null);
  }

  /**
   * Submits a batch script.
   *
   * @param sbatchOptions the command-line options of sbatch, or null
   * @param idPrinter prints the node's reply in sbatch's format, or null for the normal output
   */
  public static int submitScript(
      CommandContext context, SbatchOptions sbatchOptions, Consumer<JsonValue> idPrinter) {
    SubmitFiles files = new SubmitFiles(context);
    Script script =
        Script.read(context.arguments().text(SCRIPT), context).withSbatchOptions(sbatchOptions);
    try (CommandContext mergedContext = context.nested(script.options(), context.caller())) {
      Submission submission = script.withErrorLocation(mergedContext, SubmitCommand::prepare);
      script.addSlurmFields(submission.body());
      submission.body().put("script", files.upload(script.content()));
      SubmitCommand command = new SubmitCommand(mergedContext);
      command.idPrinter = idPrinter;
      return command.submit(submission);
    }
  }

  private record Submission(JsonValue.Members body, SubmittedTasks tasks) {}

  private static Submission prepare(CommandContext context) {
    SubmitCommand command = new SubmitCommand(context);
    command.checkOptionConflicts();
    SubmittedTasks tasks = SubmittedTasks.of(context);
    return new Submission(command.buildBody(tasks), tasks);
  }

  private Response send(Submission submission, String key) {
    Response response =
        Transfers.await(
            context,
            transfer -> post(submission, key, arguments.has(DRY_RUN) ? "dry_run=true" : transfer),
            () -> {});
    boolean shouldRetry =
        (response.status() == WorkingDirectory.BAD_REQUEST
                && new PlaceholderFields(arguments).downgrade(submission.body()))
            || (response.status() / 100 == 4 && submission.tasks().downgrade(submission.body()));
    return shouldRetry ? send(submission, key) : response;
  }

  private Response post(Submission submission, String key, String query) {
    Request request =
        Request.json("POST", query.isEmpty() ? "/jobs" : "/jobs?" + query, submission.body())
            .with("Idempotency-Key", key);
    if (submission.tasks().list() != null) {
      request =
          request
              .with("entries", submission.tasks().list().file())
              .withExtraTimeout(LIST_EXTRA_TIMEOUT);
    }
    return context.client().submit(request);
  }

  private int submit(Submission submission) {
    String key = idempotencyKey();
    if (idPrinter == null) {
      new PlaceholderFields(arguments).addTo(submission.body());
      warnOfLiteralSeparator();
      warnOfSlurmPatterns(submission.body());
    }
    JsonValue result =
        WorkingDirectory.submit(
                submission.body(),
                () -> SlurmFallback.send(submission.body(), () -> send(submission, key)))
            .json();
    context.printWarning(result);
    if (arguments.has(DRY_RUN)) {
      return printDryRun(result);
    }
    String id = result.text("id");
    boolean waits = arguments.has(WAIT) || arguments.has(FOLLOW);
    if (!waits) {
      print(result, id);
      if (result.has("copied_to")) {
        LeaveAdvice.give(context, id);
      }
      return 0;
    }
    if (arguments.has(FOLLOW)) {
      context.printNote(id);
      printNote(result);
      context.caller().err().flush();
    } else {
      print(result, id);
      context.out().flush();
    }
    return WaitCommand.awaitSubmitted(context, id, arguments.has(FOLLOW));
  }

  private void warnOfSlurmPatterns(JsonValue body) {
    for (Option option : List.of(STDOUT, STDERR)) {
      if (!body.has("slurm")
          && arguments.has(option)
          && arguments.text(option).matches(".*%(\\d*[AaJNux]|\\d+[jt]).*")) {
        context.printNote(
            "warning: "
                + option.name()
                + " keeps sbatch's patterns such as %A and %a as text;"
                + " use %j for the job and %t for the task");
      }
    }
  }

  private void warnOfLiteralSeparator() {
    List<String> command = arguments.operands();
    int index = ArgumentSources.firstSeparatorIndex(command);
    if (!arguments.has(EACH)
        && index < command.size()
        && command.subList(0, index).stream().noneMatch(word -> word.endsWith("parallel"))) {
      context.printNote(
          "warning: "
              + command.get(index)
              + " is passed to the command unchanged; add --each to run one task per value");
    }
  }

  private void print(JsonValue result, String id) {
    if (idPrinter != null) {
      printNote(result); // before the id: some scripts take the last word of 2>&1
      idPrinter.accept(result);
      return;
    }
    switch (context.format()) {
      case JSON -> context.printJson(result);
      case QUIET, TABLE, WIDE -> context.out().println(id);
    }
    printNote(result);
  }

  private void printNote(JsonValue result) {
    // Without --key, the client itself has repeated a request whose response was lost.
    if (result.isTrue("repeated") && arguments.has(KEY) && context.format().isHumanReadable()) {
      context.printNote(
          result.text("id")
              + " was already submitted with this --key; it keeps its earlier environment, --env"
              + " and --begin");
    }
    if (result.has("note") && context.format() != OutputFormat.JSON) {
      context.printNote(result.text("note"));
    }
  }

  private int printDryRun(JsonValue result) {
    printNote(result);
    switch (context.format()) {
      case JSON -> context.printJson(result);
      case QUIET -> context.out().println(result.text("node", "-"));
      case TABLE, WIDE -> {
        context.out().println(result.text("message", result.text("node", "-")));
        HomeOption.printCopy(context, result.get("copy").items());
      }
    }
    return 0;
  }

  private void checkOptionConflicts() {
    if (arguments.has(JAR) != arguments.has(CLASS)) {
      throw Failure.usage(
          "--jar and --class must be used together",
          "for example: mosq submit --jar a.jar --class x.Y");
    }
    if (arguments.has(JAR) && arguments.has(SCRIPT)) {
      throw Failure.usage("--jar cannot be combined with --script", /* hint= */ null);
    }
    if (!arguments.has(JAR)
        && (arguments.operands().isEmpty() || arguments.operands().getFirst().isEmpty())) {
      throw Failure.usage(
          "no command given", "put the command last: mosq submit -- gzip -9 file.tar");
    }
    if (arguments.has(WaitCommand.TIMEOUT) && !arguments.has(WAIT) && !arguments.has(FOLLOW)) {
      throw Failure.usage(
          "--timeout requires --wait or --follow", "use --time-limit to limit the job's run time");
    }
    if (arguments.has(DRY_RUN) && (arguments.has(WAIT) || arguments.has(FOLLOW))) {
      throw Failure.usage(
          "--dry-run cannot be combined with " + (arguments.has(WAIT) ? "--wait" : "--follow"),
          "a dry run does not submit a job to wait for");
    }
    for (Option arrayOption : List.of(ARRAY, EACH_LINE, EACH)) {
      if (arguments.has(FOLLOW) && arguments.has(arrayOption)) {
        throw Failure.usage(
            "--follow cannot be combined with " + arrayOption.name(),
            "use --wait, then 'mosq logs ID.N'");
      }
    }
    if (arguments.has(NULL) && !arguments.has(EACH_LINE) && !arguments.has(EACH)) {
      throw Failure.usage(
          "--null requires --each-line or --each",
          "for example: find . -print0 | mosq submit -0 --each-line - -- gzip {}");
    }
    List<String> stdinOptions =
        Stream.concat(
                Stream.of(STDIN, EACH_LINE, SCRIPT)
                    .filter(option -> "-".equals(arguments.text(option)))
                    .map(option -> option.name() + " -"),
                SubmittedTasks.readsStdin(arguments) ? Stream.of(EACH.name()) : Stream.of())
            .toList();
    if (stdinOptions.size() > 1) {
      throw Failure.usage(
          String.join(" and ", stdinOptions) + " cannot both read stdin", /* hint= */ null);
    }
    if (arguments.has(REQUIRE_OUT) && !arguments.has(OUT)) {
      throw Failure.usage(
          "--require-out requires --out", "name the expected files, e.g. --out 'result*.csv'");
    }
    if (arguments.has(JAR) && (arguments.has(IN) || arguments.has(OUT))) {
      throw Failure.usage(
          (arguments.has(IN) ? "--in" : "--out")
              + " cannot be combined with --jar: a Java job has no working directory",
          "package the input files in the jar");
    }
    checkNameAndMoveMode();
  }

  private void checkNameAndMoveMode() {
    if (arguments.has(NAME)
        && (arguments.text(NAME).length() > NAME_LENGTH_MAX
            || arguments.text(NAME).chars().anyMatch(Character::isISOControl))) {
      throw Failure.usage(
          "--name must be one line of at most " + NAME_LENGTH_MAX + " printable characters",
          /* hint= */ null);
    }
    if (arguments.has(JAR) && "checkpoint".equals(arguments.text(MOVE))) {
      throw Failure.usage(
          "--move checkpoint cannot be combined with --jar: Java jobs migrate live",
          /* hint= */ null);
    }
  }

  private String idempotencyKey() {
    String explicitKey = arguments.text(KEY);
    if (explicitKey == null) {
      byte[] random = new byte[KEY_BYTES];
      new SecureRandom().nextBytes(random);
      return HexFormat.of().formatHex(random);
    }
    boolean isPrintableAscii = explicitKey.chars().allMatch(c -> c > ' ' && c <= '~');
    if (explicitKey.isEmpty() || explicitKey.length() > KEY_LENGTH_MAX || !isPrintableAscii) {
      throw Failure.usage(
          "--key must be 1 to " + KEY_LENGTH_MAX + " printable ASCII characters without spaces",
          /* hint= */ null);
    }
    return explicitKey;
  }

  /** Returns the given options among those that {@code mosq update} shares, as request fields. */
  public static JsonValue.Members updatableFields(CommandContext context) {
    return new SubmitCommand(context).updatableFields(/* allowsZero= */ true);
  }

  private JsonValue.Members updatableFields(boolean allowsZero) {
    JsonValue.Members body = new JsonValue.Members();
    body.put("name", arguments.text(NAME));
    body.put("priority", priority());
    body.put("resources", resources(allowsZero));
    body.put("exclusive", arguments.has(EXCLUSIVE) ? true : null);
    body.put("gpu_type", arguments.text(GPU_TYPE));
    body.put("time_limit_seconds", timeLimit());
    body.put("retries", arguments.number(RETRIES, 0, 1000));
    body.put("on", nodes(ON));
    body.put("not", nodes(NOT));
    body.put("where", arguments.has(WHERE) ? commaSeparated(WHERE) : null);
    body.put("after", jobIds(AFTER));
    body.put("after_any", jobIds(AFTER_ANY));
    body.put("after_not_ok", jobIds(AFTER_NOT_OK));
    body.put("after_start", jobIds(AFTER_START));
    body.put("singleton", arguments.has(SINGLETON) ? true : null);
    body.put(
        "after_each",
        arguments.has(AFTER_EACH) ? JobIds.resolveOne(context, arguments.text(AFTER_EACH)) : null);
    body.put("begin", context.beginTime(BEGIN));
    Long failuresMax = arguments.number(SubmitOptions.MAX_FAILURES, 0, 1_000_000);
    if (failuresMax != null) {
      body.put(
          "options", new JsonValue.Members().put(JobOptions.MAX_FAILURES, failuresMax.toString()));
    }
    return body;
  }

  private JsonValue.Members buildBody(SubmittedTasks tasks) {
    JsonValue.Members body = updatableFields(/* allowsZero= */ false);
    tasks.addTo(body);
    Long nodes = arguments.number(SubmitOptions.NODES, 1, NodeRequest.NODES_MAX);
    if (nodes != null && nodes > 1) {
      JsonValue.Members options = new JsonValue.Members().put(NodeRequest.NODES, nodes.toString());
      options.entries().putAll(body.get("options").members());
      body.put("options", options);
    }
    body.put("kind", arguments.has(JAR) ? "java" : "command");

    body.put("env", new ExportedEnvironment(context).variables());
    body.put("stdout_file", absolutePath(STDOUT));
    body.put("stderr_file", absolutePath(STDERR));
    describeDirectory(body);
    body.put("grace_seconds", context.seconds(GRACE));
    body.put("lease_seconds", secondsAtLeastOne(LEASE));
    body.put("checkpoint_seconds", context.seconds(CHECKPOINT));
    body.put("retry_memory", retryMemory());
    body.put(
        "move",
        arguments.has(MOVE) || arguments.has(JAR)
            ? arguments.text(MOVE)
            : context.caller().variable(MOVE_VARIABLE));
    body.put("node_loss", arguments.text(NODE_LOSS));
    body.put("lock", arguments.has(LOCK) ? true : null);
    body.put("hold", arguments.has(HOLD) ? true : null);
    body.put("stdin", arguments.has(STDIN) ? files.upload(arguments.text(STDIN)) : null);
    body.put("jar", arguments.has(JAR) ? files.uploadJar(arguments.text(JAR)) : null);
    body.put("class_name", arguments.text(CLASS));
    body.put("idle_limit_seconds", secondsAtLeastOne(IDLE_LIMIT));
    body.put("in", arguments.has(IN) ? new InputFiles(context).upload(arguments.all(IN)) : null);
    body.put("out", arguments.has(OUT) ? arguments.all(OUT) : null);
    body.put("require_out", arguments.has(REQUIRE_OUT) ? true : null);
    body.put("notify", arguments.text(NOTIFY));
    HomeOption.describe(body, context);
    StableOption.describe(body, context);
    SystemOption.describe(body, context, !arguments.has(JAR));
    return body;
  }

  private void describeDirectory(JsonValue.Members body) {
    Path directory = files.directory(arguments.text(CWD));
    List<String> filesValues = arguments.all(WorkingDirectory.FILES);
    if (arguments.has(IN) || arguments.has(OUT)) {
      WorkingDirectory.describeFiles(
          body.put("cwd", directory.toString()), context.caller(), filesValues);
      WorkingDirectory.describeMount(body, context.caller());
    } else {
      WorkingDirectory.describe(body, context.caller(), directory, arguments.has(CWD), filesValues);
    }
  }

  private Long priority() {
    try {
      return arguments.number(PRIORITY, 0, PRIORITY_MAX);
    } catch (Failure failure) {
      if (!arguments.text(PRIORITY).matches("[A-Za-z].+")) {
        throw failure;
      }
      throw Failure.usage(
          failure.getMessage(),
          "-p sets the priority; in place of a partition, choose nodes with --where LABEL");
    }
  }

  private Double retryMemory() {
    if (!arguments.has(RETRY_MEMORY)) {
      return null;
    }
    String argument = arguments.text(RETRY_MEMORY);
    double factor = parseNumber(argument.startsWith("x") ? argument.substring(1) : argument);
    if (!(factor > 1 && factor <= RETRY_MEMORY_FACTOR_MAX)) {
      throw Failure.usage(
          "invalid value '"
              + argument
              + "' for --retry-memory: expected a factor above x1, up to x100",
          "use x2 to double the memory on each retry");
    }
    if (!arguments.has(MEMORY) || !arguments.has(RETRIES)) {
      throw Failure.usage(
          "--retry-memory requires --memory and --retries",
          "for example: --memory 4G --retries 3 --retry-memory x2");
    }
    return factor;
  }

  /** In an update, an amount of 0 withdraws the request for a named resource. */
  private JsonValue.Members resources(boolean allowsZero) {
    JsonValue.Members resources = new JsonValue.Members();
    if (arguments.has(CORES)) {
      double cores = parseNumber(arguments.text(CORES));
      if (!(cores > 0 && cores <= 1e6)) {
        throw Failure.usage(
            "invalid value '"
                + arguments.text(CORES)
                + "' for --cores: expected a number above 0, up to 1000000",
            /* hint= */ null);
      }
      resources.put("cores", cores);
    }
    if (arguments.has(MEMORY)) {
      double memory = Units.parseMegabytes("--memory", arguments.text(MEMORY));
      if (memory == 0) {
        throw Failure.usage("--memory must be greater than 0", "omit --memory to run on any node");
      }
      resources.put("memory_mb", memory);
      context.printNoteIfAny(Units.smallSizeWarning("--memory", arguments.text(MEMORY)));
    }
    addNeeds(resources, allowsZero);
    return resources.entries().isEmpty() ? null : resources;
  }

  /** Returns the amounts of {@code --need}, which {@code mosrun} shares. */
  public static JsonValue.Members needs(CommandContext context) {
    JsonValue.Members resources = new JsonValue.Members();
    new SubmitCommand(context).addNeeds(resources, /* allowsZero= */ false);
    return resources;
  }

  private void addNeeds(JsonValue.Members resources, boolean allowsZero) {
    for (String need : commaSeparated(NEED)) {
      int equalsIndex = need.indexOf('=');
      String name = equalsIndex < 0 ? need : need.substring(0, equalsIndex);
      double amount = equalsIndex < 0 ? 1 : parseNumber(need.substring(equalsIndex + 1));
      if (name.startsWith("gpu:")) {
        throw Failure.usage(
            "invalid value '" + need + "' for --need: expected NAME or NAME=N",
            "for example: --need gpu=2 --gpu-type a100");
      }
      if (name.equals("cores") || name.equals("memory_mb")) {
        throw Failure.usage("--need cannot request " + name, "use --cores or --memory");
      }
      if (name.isEmpty() || !(amount > 0 && amount <= 1e12 || allowsZero && amount == 0)) {
        throw Failure.usage(
            "invalid value '" + need + "' for --need: expected NAME or NAME=N",
            "run 'features' to list each node's resources");
      }
      resources.put(name, amount);
    }
  }

  /** Parses a number, returning NaN if the text is invalid. */
  static double parseNumber(String text) {
    try {
      return Double.parseDouble(text);
    } catch (NumberFormatException e) {
      return Double.NaN;
    }
  }

  private String absolutePath(Option option) {
    return arguments.has(option)
        ? context.caller().resolveFile(arguments.text(option)).toString()
        : null;
  }

  private Double timeLimit() {
    Double limit = context.seconds(TIME_LIMIT);
    if (limit != null && limit == 0) {
      throw Failure.usage(
          "--time-limit must be greater than 0", "omit --time-limit to run without a limit");
    }
    return limit;
  }

  private Double secondsAtLeastOne(Option option) {
    Double time = context.seconds(option);
    if (time != null && time < 1) {
      throw Failure.usage(
          "invalid value '"
              + arguments.text(option)
              + "' for "
              + option.name()
              + ": expected at least 1s",
          /* hint= */ null);
    }
    return time;
  }

  private List<String> nodes(Option option) {
    List<String> nodes = commaSeparated(option).stream().map(JobIds::parseNodeName).toList();
    return nodes.isEmpty() ? null : nodes;
  }

  private List<String> jobIds(Option option) {
    List<String> operands = commaSeparated(option);
    return operands.isEmpty() ? null : JobIds.resolveExplicit(context, operands);
  }

  private List<String> commaSeparated(Option option) {
    List<String> items = new ArrayList<>();
    for (String value : arguments.all(option)) {
      for (String item : value.split(",")) {
        if (!item.isBlank()) {
          items.add(item.strip());
        }
      }
    }
    if (arguments.has(option) && items.isEmpty()) {
      throw Failure.usage(option.name() + " requires a value: " + option.label(), /* hint= */ null);
    }
    return items;
  }
}
