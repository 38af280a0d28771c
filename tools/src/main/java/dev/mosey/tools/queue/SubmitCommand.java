package dev.mosey.tools.queue;

import static dev.mosey.tools.queue.SubmitOptions.*;

import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.ShellSyntaxCheck;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Units;
import dev.mosey.tools.slurm.SbatchOptions;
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
  private static final int KEY_MOST = 200;
  private static final int NAME_MOST = 200;
  private static final int RETRY_MEMORY_MOST = 100;
  private static final int PRIORITY_MOST = 1_000_000;

  /** Extra time for a node to process a long input list. */
  private static final Duration LIST_PATIENCE = Duration.ofMinutes(5);

  private final CommandContext run;
  private final Parsed<CommandContext> in;
  private final SubmitFiles files;
  private Consumer<String> say;

  private SubmitCommand(CommandContext run) {
    this.run = run;
    this.in = run.in();
    this.files = new SubmitFiles(run);
  }

  static int run(CommandContext run) {
    if (!run.in().has(SCRIPT)) {
      Wish wish = wish(run);
      if (!run.in().has(JAR) && !run.in().has(IN)) {
        Path directory = new SubmitFiles(run).directory(run.in().text(CWD));
        ShellSyntaxCheck.check(run, run.in().operands(), directory);
      }
      return new SubmitCommand(run).submit(wish);
    }
    return script(run, null, null);
  }

  /**
   * Submits a batch script.
   *
   * @param typed the command-line options of sbatch, or null
   * @param say prints the job id in sbatch's format, or null for the normal output
   */
  public static int script(CommandContext run, SbatchOptions typed, Consumer<String> say) {
    SubmitFiles files = new SubmitFiles(run);
    Script script = Script.read(run.in().text(SCRIPT), run).typedAtSbatch(typed);
    try (CommandContext all = new CommandContext(script.options(), run.caller())) {
      Wish wish = script.blaming(all, SubmitCommand::wish);
      wish.body().put("slurm", script.slurm()).put("script", files.upload(script.content()));
      SubmitCommand submit = new SubmitCommand(all);
      submit.say = say;
      return submit.submit(wish);
    }
  }

  /** A request body and its input list, which is null if the job has none. */
  private record Wish(JsonValue.Members body, ListFile list) {}

  private static Wish wish(CommandContext run) {
    SubmitCommand submit = new SubmitCommand(run);
    submit.checkCombination();
    SubmittedTasks tasks = SubmittedTasks.of(run);
    return new Wish(submit.body(tasks), tasks.list());
  }

  private Response send(Wish wish, String key) {
    Request request =
        Request.send("POST", in.has(DRY_RUN) ? "/jobs?dry_run=true" : "/jobs", wish.body())
            .with("Idempotency-Key", key);
    if (wish.list() != null) {
      request = request.with("entries", wish.list().file()).patient(LIST_PATIENCE);
    }
    return run.client().submit(request);
  }

  private int submit(Wish wish) {
    String key = key();
    JsonValue result = WorkingDirectory.submit(wish.body(), () -> send(wish, key)).json();
    if (result.has("warning") && run.mode() != OutputFormat.JSON) {
      run.note("warning: " + result.text("warning"));
    }
    if (in.has(DRY_RUN)) {
      return printDry(result);
    }
    String id = result.text("id");
    boolean waits = in.has(WAIT) || in.has(FOLLOW);
    if (!waits) {
      print(result, id);
      return 0;
    }
    if (in.has(FOLLOW)) {
      run.note(id);
      sayNote(result);
      run.caller().err().flush();
    } else {
      print(result, id);
      run.out().flush();
    }
    return WaitCommand.forOne(run, id, in.has(FOLLOW));
  }

  private void print(JsonValue result, String id) {
    if (say != null) {
      sayNote(result); // before the id: some scripts take the last word of 2>&1
      say.accept(id);
      return;
    }
    switch (run.mode()) {
      case JSON -> run.json(result);
      case QUIET, TABLE, WIDE -> run.out().println(id);
    }
    if (result.isTrue("repeated") && run.mode().forPeople()) {
      run.note(id + " was already submitted with this --key");
    }
    sayNote(result);
  }

  private void sayNote(JsonValue result) {
    if (result.has("note") && run.mode() != OutputFormat.JSON) {
      run.note(result.text("note"));
    }
  }

  private int printDry(JsonValue result) {
    sayNote(result);
    switch (run.mode()) {
      case JSON -> run.json(result);
      case QUIET -> run.out().println(result.text("node", "-"));
      case TABLE, WIDE -> run.out().println(result.text("message", result.text("node", "-")));
    }
    return 0;
  }

  private void checkCombination() {
    if (in.has(JAR) != in.has(CLASS)) {
      throw Failure.usage(
          "--jar and --class must be used together",
          "for example: mosq submit --jar a.jar --class x.Y");
    }
    if (in.has(JAR) && in.has(SCRIPT)) {
      throw Failure.usage("--jar cannot be combined with --script", null);
    }
    if (!in.has(JAR) && (in.operands().isEmpty() || in.operands().getFirst().isEmpty())) {
      throw Failure.usage(
          "no command given", "put the command last: mosq submit -- gzip -9 file.tar");
    }
    if (in.has(WaitCommand.TIMEOUT) && !in.has(WAIT) && !in.has(FOLLOW)) {
      throw Failure.usage(
          "--timeout requires --wait or --follow", "use --time-limit to limit the job's run time");
    }
    if (in.has(DRY_RUN) && (in.has(WAIT) || in.has(FOLLOW))) {
      throw Failure.usage(
          "--dry-run cannot be combined with " + (in.has(WAIT) ? "--wait" : "--follow"),
          "a dry run does not submit a job to wait for");
    }
    for (Option several : List.of(ARRAY, EACH_LINE, EACH)) {
      if (in.has(FOLLOW) && in.has(several)) {
        throw Failure.usage(
            "--follow cannot be combined with " + several.name(),
            "use --wait, then 'mosq logs ID.N'");
      }
    }
    if (in.has(NULL) && !in.has(EACH_LINE) && !in.has(EACH)) {
      throw Failure.usage(
          "--null requires --each-line or --each",
          "for example: find . -print0 | mosq submit -0 --each-line - -- gzip {}");
    }
    List<String> readers =
        Stream.concat(
                Stream.of(STDIN, EACH_LINE, SCRIPT)
                    .filter(option -> "-".equals(in.text(option)))
                    .map(option -> option.name() + " -"),
                SubmittedTasks.readsInput(in) ? Stream.of(EACH.name()) : Stream.of())
            .toList();
    if (readers.size() > 1) {
      throw Failure.usage(String.join(" and ", readers) + " cannot both read stdin", null);
    }
    if (in.has(REQUIRE_OUT) && !in.has(OUT)) {
      throw Failure.usage(
          "--require-out requires --out", "name the expected files, e.g. --out 'result*.csv'");
    }
    if (in.has(JAR) && (in.has(IN) || in.has(OUT))) {
      throw Failure.usage(
          (in.has(IN) ? "--in" : "--out")
              + " cannot be combined with --jar: a Java job has no working directory",
          "package the input files in the jar");
    }
    checkName();
  }

  private void checkName() {
    if (in.has(NAME)
        && (in.text(NAME).length() > NAME_MOST
            || in.text(NAME).chars().anyMatch(Character::isISOControl))) {
      throw Failure.usage(
          "--name must be one line of at most " + NAME_MOST + " printable characters", null);
    }
    if (in.has(JAR) && "checkpoint".equals(in.text(MOVE))) {
      throw Failure.usage(
          "--move checkpoint cannot be combined with --jar: Java jobs migrate live", null);
    }
  }

  private String key() {
    String given = in.text(KEY);
    if (given == null) {
      byte[] random = new byte[KEY_BYTES];
      new SecureRandom().nextBytes(random);
      return HexFormat.of().formatHex(random);
    }
    boolean plain = given.chars().allMatch(c -> c > ' ' && c <= '~');
    if (given.isEmpty() || given.length() > KEY_MOST || !plain) {
      throw Failure.usage(
          "--key must be 1 to " + KEY_MOST + " printable ASCII characters without spaces", null);
    }
    return given;
  }

  private JsonValue.Members body(SubmittedTasks tasks) {
    JsonValue.Members body = new JsonValue.Members();
    body.put("command", tasks.command()).put("kind", in.has(JAR) ? "java" : "command");
    body.put("name", in.text(NAME));
    body.put("priority", in.number(PRIORITY, 0, PRIORITY_MOST));
    body.put("resources", resources());
    body.put("array", tasks.array());
    body.put("entries", tasks.entries());
    body.put("template", tasks.template()).put("commands", tasks.commands());
    body.put("env", new ExportedEnvironment(run).variables());
    describeDirectory(body);
    body.put("stdout_file", absolute(STDOUT));
    body.put("stderr_file", absolute(STDERR));
    body.put("time_limit_seconds", timeLimit());
    body.put("grace_seconds", seconds(GRACE));
    body.put("lease_seconds", atLeastASecond(LEASE));
    body.put("checkpoint_seconds", seconds(CHECKPOINT));
    body.put("retries", in.number(RETRIES, 0, 1000));
    body.put("retry_memory", retryMemory());
    body.put(
        "move", in.has(MOVE) || in.has(JAR) ? in.text(MOVE) : run.caller().variable(MOVE_DEFAULT));
    body.put("node_loss", in.text(NODE_LOSS));
    body.put("lock", in.has(LOCK) ? true : null);
    body.put("on", nodes(ON));
    body.put("not", nodes(NOT));
    body.put("after", ids(AFTER));
    body.put("after_any", ids(AFTER_ANY));
    body.put("after_each", in.has(AFTER_EACH) ? JobIds.one(run, in.text(AFTER_EACH)) : null);
    body.put(
        "begin", in.has(BEGIN) ? TimeArgument.parse(in.text(BEGIN), run.caller().zone()) : null);
    body.put("hold", in.has(HOLD) ? true : null);
    body.put("stdin", in.has(STDIN) ? files.upload(in.text(STDIN)) : null);
    body.put("jar", in.has(JAR) ? files.uploadJar(in.text(JAR)) : null);
    body.put("class_name", in.text(CLASS));
    body.put("where", in.has(WHERE) ? commas(WHERE) : null);
    body.put("idle_limit_seconds", atLeastASecond(IDLE_LIMIT));
    body.put("in", in.has(IN) ? new InputFiles(run).upload(in.all(IN)) : null);
    body.put("out", in.has(OUT) ? in.all(OUT) : null);
    body.put("require_out", in.has(REQUIRE_OUT) ? true : null);
    body.put("notify", in.text(NOTIFY));
    return body;
  }

  private void describeDirectory(JsonValue.Members body) {
    Path directory = files.directory(in.text(CWD));
    List<String> named = in.all(WorkingDirectory.FILES);
    if (in.has(IN) || in.has(OUT)) {
      WorkingDirectory.describeFiles(body.put("cwd", directory.toString()), run.caller(), named);
    } else {
      WorkingDirectory.describe(body, run.caller(), directory, in.has(CWD), named);
    }
  }

  private Double retryMemory() {
    if (!in.has(RETRY_MEMORY)) {
      return null;
    }
    String typed = in.text(RETRY_MEMORY);
    double times = number(typed.startsWith("x") ? typed.substring(1) : typed);
    if (!(times > 1 && times <= RETRY_MEMORY_MOST)) {
      throw Failure.usage(
          "invalid value '"
              + typed
              + "' for --retry-memory: expected a factor above x1, up to x100",
          "use x2 to double the memory on each retry");
    }
    if (!in.has(MEMORY) || !in.has(RETRIES)) {
      throw Failure.usage(
          "--retry-memory requires --memory and --retries",
          "for example: --memory 4G --retries 3 --retry-memory x2");
    }
    return times;
  }

  private JsonValue.Members resources() {
    JsonValue.Members resources = new JsonValue.Members();
    if (in.has(CORES)) {
      double cores = number(in.text(CORES));
      if (!(cores > 0 && cores <= 1e6)) {
        throw Failure.usage(
            "invalid value '"
                + in.text(CORES)
                + "' for --cores: expected a number above 0, up to 1000000",
            null);
      }
      resources.put("cores", cores);
    }
    if (in.has(MEMORY)) {
      double memory = Units.megabytes("--memory", in.text(MEMORY));
      if (memory == 0) {
        throw Failure.usage("--memory must be greater than 0", "omit --memory to run on any node");
      }
      resources.put("memory_mb", memory);
      run.noteIfAny(Units.doubt("--memory", in.text(MEMORY)));
    }
    for (String need : commas(NEED)) {
      int equals = need.indexOf('=');
      String name = equals < 0 ? need : need.substring(0, equals);
      double amount = equals < 0 ? 1 : number(need.substring(equals + 1));
      if (name.equals("cores") || name.equals("memory_mb")) {
        throw Failure.usage("--need cannot request " + name, "use --cores or --memory");
      }
      if (name.isEmpty() || !(amount > 0 && amount <= 1e12)) {
        throw Failure.usage(
            "invalid value '" + need + "' for --need: expected NAME or NAME=N",
            "run 'features' to list each node's resources");
      }
      resources.put(name, amount);
    }
    return resources.all().isEmpty() ? null : resources;
  }

  /** Parses a number, returning NaN if the text is invalid. */
  static double number(String text) {
    try {
      return Double.parseDouble(text);
    } catch (NumberFormatException none) {
      return Double.NaN;
    }
  }

  private String absolute(Option option) {
    return in.has(option) ? run.caller().file(in.text(option)).toString() : null;
  }

  private Double seconds(Option option) {
    return in.has(option) ? Units.seconds(option.name(), in.text(option)) : null;
  }

  private Double timeLimit() {
    Double limit = seconds(TIME_LIMIT);
    if (limit != null && limit == 0) {
      throw Failure.usage(
          "--time-limit must be greater than 0", "omit --time-limit to run without a limit");
    }
    return limit;
  }

  private Double atLeastASecond(Option option) {
    Double time = seconds(option);
    if (time != null && time < 1) {
      throw Failure.usage(
          "invalid value '" + in.text(option) + "' for " + option.name() + ": expected at least 1s",
          null);
    }
    return time;
  }

  private List<String> nodes(Option option) {
    List<String> nodes = commas(option).stream().map(JobIds::node).toList();
    return nodes.isEmpty() ? null : nodes;
  }

  private List<String> ids(Option option) {
    List<String> typed = commas(option);
    return typed.isEmpty() ? null : JobIds.resolve(run, typed, false, null);
  }

  private List<String> commas(Option option) {
    List<String> words = new ArrayList<>();
    for (String value : in.all(option)) {
      for (String word : value.split(",")) {
        if (!word.isBlank()) {
          words.add(word.strip());
        }
      }
    }
    if (in.has(option) && words.isEmpty()) {
      throw Failure.usage(option.name() + " requires a value: " + option.label(), null);
    }
    return words;
  }
}
