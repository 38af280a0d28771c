package dev.mosey.tools.slurm.option;

import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.client.Client;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Collects sbatch options from the command line and from {@code #SBATCH} directives, and translates
 * them to {@code mosq submit} arguments. Unsupported options are rejected if they would change the
 * job's result; others, such as accounting options, are ignored with one warning.
 */
public final class SbatchOptions {
  private static final SlurmArguments PARSER =
      new SlurmArguments(
          "sbatch",
          /* stopsAtOperand= */ true,
          "J,job-name: o,output: e,error: i,input: n,ntasks: N,nodes: c,cpus-per-task: mem:"
              + " mem-per-cpu: t,time: a,array: d,dependency: D,chdir: workdir: H,hold b,begin:"
              + " w,nodelist: x,exclude: C,constraint: G,gpus: gpus-per-node: gpus-per-task: gres:"
              + " W,wait Q,quiet wrap: export: signal: parsable requeue no-requeue nice::"
              + " mail-type: mail-user: ntasks-per-node: test-only h,help V,version",
          "comment: v,verbose wckey: p,partition: open-mode:",
          "A,account: q,qos: reservation: M,clusters: priority: L,licenses:"
              + " m,distribution: acctg-freq: cpu-freq: mem-bind: hint: threads-per-core:"
              + " cores-per-socket: sockets-per-node: ntasks-per-core: ntasks-per-socket:"
              + " S,core-spec: thread-spec: tmp: time-min: deadline: delay-boot: switches:"
              + " network: power: profile: gpu-bind: gpu-freq: gres-flags: gid: uid: mcs-label:"
              + " propagate:: get-user-env:: kill-on-invalid-dep: mincpus: prefer: exclusive::"
              + " B,extra-node-info: contiguous k,no-kill:: O,overcommit s,oversubscribe share"
              + " spread-job use-min-nodes reboot ignore-pbs",
          "cpus-per-gpu: mem-per-gpu: bb: bbf: container: export-file: cluster-constraint:");

  /**
   * The options accepted without a warning. The others in {@link #PARSER} are reported as ignored.
   */
  private static final String SUPPORTED_OPTIONS =
      " job-name output error input ntasks nodes cpus-per-task mem mem-per-cpu time array"
          + " dependency chdir workdir hold begin nodelist exclude constraint gpus gpus-per-node"
          + " gpus-per-task gres wait quiet wrap export signal parsable requeue no-requeue nice"
          + " mail-type mail-user ntasks-per-node test-only comment verbose wckey open-mode ";

  private static final List<String> REJECTED_OPTIONS =
      List.of("bb", "bbf", "container", "export-file", "cluster-constraint");

  private static final Pattern MEMORY = Pattern.compile("(\\d+(?:\\.\\d+)?)([kKmMgGtT]?)[bB]?");
  private static final Pattern SIGNAL = Pattern.compile("(?:([BR]+):)?(\\w+)(?:@(\\d+))?");
  private static final Pattern COUNT = Pattern.compile("\\d{1,9}");
  private static final int NICE_PRIORITY = 80;
  private static final int SECONDS_PER_DAY = 86_400;

  private final Map<String, String> values = new LinkedHashMap<>();

  /** The requested partitions that exist. */
  private Partitions partitions = new Partitions(Map.of());

  /** The script name if the command is sbatch, otherwise null. */
  private String script;

  /**
   * Parses more options, which override earlier ones.
   *
   * @return the operands: the script and its arguments
   * @throws Failure a usage error if an option is invalid or unsupported
   */
  public List<String> parse(List<String> arguments) {
    SlurmArguments.Result result = PARSER.parse(arguments);
    for (String name : result.options().keySet()) {
      if (REJECTED_OPTIONS.contains(name)) {
        throw Failure.usage(
            "--" + name + " is not supported", "remove the option if the job can run without it");
      }
    }
    values.putAll(result.options());
    return result.operands();
  }

  /** Copies the options that are not already set. */
  public void addDefaults(SbatchOptions defaults) {
    defaults.values.forEach(values::putIfAbsent);
  }

  /**
   * Resolves the partitions and applies sbatch's defaults. Call after all options have been parsed.
   */
  public void complete(Client client) {
    if (has("partition")) {
      partitions = Partitions.fetch(client).filter(text("partition"));
    }
    if (script != null) {
      values.putIfAbsent("job-name", script);
      values.putIfAbsent("output", has("array") ? "slurm-%A_%a.out" : "slurm-%j.out");
    }
  }

  public boolean has(String name) {
    return values.containsKey(name);
  }

  public String text(String name) {
    return values.get(name);
  }

  /** Returns the given options that have no effect in Mosey. */
  public List<String> ignoredOptions() {
    return values.keySet().stream()
        .filter(name -> !SUPPORTED_OPTIONS.contains(" " + name + " "))
        .filter(name -> !name.equals("partition") || partitions.nodes().isEmpty())
        .map(name -> "--" + name)
        .toList();
  }

  /** Returns the equivalent arguments for {@code mosq submit}. */
  public List<String> submitArguments(Caller caller) {
    List<String> arguments = new ArrayList<>();
    long tasks = taskCount();
    long cores = tasks * count("cpus-per-task", 1);
    addOption(arguments, "--name", text("job-name"));
    addOption(arguments, "--stdout", file("output"));
    addOption(arguments, "--stderr", file("error"));
    addOption(arguments, "--stdin", "/dev/null".equals(text("input")) ? null : text("input"));
    addOption(arguments, "--cores", cores == 1 ? null : Long.toString(cores));
    addOption(arguments, "--memory", memory(cores));
    addOption(arguments, "--time-limit", has("time") ? timeLimit(text("time")) : null);
    addOption(arguments, "--array", array());
    addOption(arguments, "--cwd", has("chdir") ? text("chdir") : text("workdir"));
    addOption(arguments, "--begin", has("begin") ? begin(text("begin")) : null);
    addOption(arguments, "--on", has("nodelist") ? text("nodelist") : multiPartitionNodes());
    addOption(arguments, "--not", text("exclude"));
    addOption(arguments, "--where", labels());
    addOption(arguments, "--need", resourceRequests(tasks));
    addOption(arguments, "--priority", nice());
    addOption(arguments, "--node-loss", has("no-requeue") ? "fail" : null);
    addOption(arguments, "--notify", mailCommand());
    addFlag(arguments, "--hold", "hold");
    addFlag(arguments, "--wait", "wait");
    addFlag(arguments, "--dry-run", "test-only");
    addDependencies(arguments);
    addExports(arguments, caller);
    slurmVariables(caller, tasks, cores)
        .forEach((name, value) -> addOption(arguments, "--env", name + "=" + value));
    return arguments;
  }

  public SlurmArguments.Result toResult() {
    return new SlurmArguments.Result(values, List.of());
  }

  /** Enables sbatch's defaults for the job name and the output file. */
  public void setScriptName(String scriptName) {
    script = scriptName;
  }

  /** Returns a file option, resolved against --chdir. */
  private String file(String name) {
    String text = text(name);
    boolean isRelativeToChdir = text != null && has("chdir") && !text.startsWith("/");
    return isRelativeToChdir ? text("chdir") + "/" + text : text;
  }

  private void addFlag(List<String> arguments, String option, String name) {
    if (has(name)) {
      arguments.add(option);
    }
  }

  private static void addOption(List<String> arguments, String option, String value) {
    if (value != null && !value.isEmpty()) {
      arguments.add(option + "=" + value);
    }
  }

  private long count(String name, long defaultValue) {
    String text = text(name);
    if (text == null) {
      return defaultValue;
    }
    if (!COUNT.matcher(text).matches() || Long.parseLong(text) == 0) {
      throw Failure.usage(
          "invalid value '" + text + "' for --" + name + ": expected a positive integer",
          /* hint= */ null);
    }
    return Long.parseLong(text);
  }

  /** Returns the number of Slurm tasks, which must all run on a single node. */
  private long taskCount() {
    String nodes = text("nodes");
    String minNodes = nodes == null ? "1" : nodes.split("-", 2)[0];
    if (!minNodes.equals("1")) {
      throw Failure.usage(
          "--nodes=" + nodes + " is not supported: a task runs on a single node",
          "to run independent tasks on several nodes, submit an array with '-a 1-"
              + minNodes
              + "'");
    }
    long tasks = has("ntasks") ? count("ntasks", 1) : count("ntasks-per-node", 1);
    if (tasks > 1 && nodes == null) {
      throw Failure.usage(
          "--ntasks=" + tasks + " may need several nodes, but multi-node jobs are not supported",
          "add '-N 1' to run all tasks on one node, or use '-c "
              + tasks
              + "' for one multithreaded program");
    }
    return tasks;
  }

  private String memory(long cores) {
    boolean isPerCpu = !has("mem") && has("mem-per-cpu");
    String text = isPerCpu ? text("mem-per-cpu") : text("mem");
    if (text == null) {
      return null;
    }
    Matcher size = MEMORY.matcher(text);
    if (!size.matches()) {
      throw Failure.usage(
          "invalid value '"
              + text
              + "' for "
              + (isPerCpu ? "--mem-per-cpu" : "--mem")
              + ": expected a size such as 4000 (MB) or 4G",
          /* hint= */ null);
    }
    double megabytes =
        Double.parseDouble(size.group(1))
            * switch (size.group(2).toUpperCase(Locale.ROOT)) {
              case "K" -> 1 / 1024.0;
              case "G" -> 1024;
              case "T" -> 1024 * 1024;
              default -> 1;
            };
    long totalMegabytes = (long) Math.ceil(megabytes * (isPerCpu ? cores : 1));
    return totalMegabytes == 0
        ? null
        : totalMegabytes + "M"; // in Slurm, 0 means all of a node's memory
  }

  /** Converts minutes, MM:SS, HH:MM:SS or D-HH[:MM[:SS]] to seconds. Returns null for no limit. */
  static String timeLimit(String text) {
    if (text.equalsIgnoreCase("UNLIMITED") || text.equalsIgnoreCase("INFINITE")) {
      return null;
    }
    int dash = text.indexOf('-');
    String[] parts = text.substring(dash + 1).split(":", -1);
    boolean isWellFormed =
        parts.length <= 3 && Stream.of(parts).allMatch(field -> COUNT.matcher(field).matches());
    if (!isWellFormed
        || dash == 0
        || dash > 0 && !COUNT.matcher(text.substring(0, dash)).matches()) {
      throw Failure.usage(
          "invalid value '"
              + text
              + "' for --time: expected a duration such as 90 (minutes), 1:30:00 or 2-12:00:00",
          /* hint= */ null);
    }
    long seconds = 0;
    // The first field is hours if it follows days or is one of three; otherwise it is minutes.
    int unitSeconds = dash > 0 || parts.length == 3 ? 3600 : 60;
    for (String part : parts) {
      seconds += Long.parseLong(part) * unitSeconds;
      unitSeconds /= 60;
    }
    seconds += dash > 0 ? Long.parseLong(text.substring(0, dash)) * SECONDS_PER_DAY : 0;
    return seconds == 0 ? null : seconds + "s";
  }

  private String array() {
    String text = text("array");
    if (text == null) {
      return null;
    }
    int percent = text.indexOf('%');
    String range = percent < 0 ? text : text.substring(0, percent);
    String limitSuffix = percent < 0 ? "" : text.substring(percent);
    return (COUNT.matcher(range).matches() ? range + "-" + range : range) + limitSuffix;
  }

  private static String begin(String text) {
    if (!text.startsWith("now")) {
      return text;
    }
    Matcher relativeTime =
        Pattern.compile("now(?:\\+(\\d+)(second|minute|hour|day|week)?s?)?").matcher(text);
    if (!relativeTime.matches()) {
      throw Failure.usage(
          "invalid value '" + text + "' for --begin: expected a time such as 22:30 or now+1hour",
          /* hint= */ null);
    }
    if (relativeTime.group(1) == null) {
      return null;
    }
    long unitSeconds =
        switch (relativeTime.group(2) == null ? "second" : relativeTime.group(2)) {
          case "minute" -> 60;
          case "hour" -> 3600;
          case "day" -> SECONDS_PER_DAY;
          case "week" -> 7 * SECONDS_PER_DAY;
          default -> 1;
        };
    return "+" + Long.parseLong(relativeTime.group(1)) * unitSeconds + "s";
  }

  /**
   * Expands several partitions to a node list, because --where would require all of their labels.
   */
  private String multiPartitionNodes() {
    return partitions.nodes().size() > 1 && !partitions.nodes().containsKey(Partitions.DEFAULT)
        ? String.join(",", partitions.nodeNames())
        : null;
  }

  private String labels() {
    Set<String> partitionLabels =
        partitions.nodes().size() == 1 ? partitions.nodes().keySet() : Set.of();
    return Stream.concat(partitionLabels.stream(), Stream.ofNullable(constraint()))
        .filter(label -> !label.equals(Partitions.DEFAULT))
        .collect(Collectors.joining(","));
  }

  private String constraint() {
    String text = text("constraint");
    if (text != null && text.matches(".*[|*\\[\\]].*")) {
      throw Failure.usage(
          "--constraint=" + text + " is not supported: labels can only be combined with '&'",
          /* hint= */ null);
    }
    return text == null ? null : text.replace('&', ',');
  }

  /** Converts requests such as {@code gpu:a100:2} to {@code gpu=2}, dropping the type. */
  private String resourceRequests(long tasks) {
    List<String> needs = new ArrayList<>();
    for (String name : List.of("gpus", "gpus-per-node", "gpus-per-task", "gres")) {
      String text = text(name);
      for (String request : text == null || text.equals("none") ? new String[0] : text.split(",")) {
        String spec = request.startsWith("gres:") ? request.substring("gres:".length()) : request;
        String[] parts = spec.split(":");
        String lastPart = parts[parts.length - 1];
        boolean hasCount = COUNT.matcher(lastPart).matches();
        long amount =
            (hasCount ? Long.parseLong(lastPart) : 1) * (name.equals("gpus-per-task") ? tasks : 1);
        needs.add((name.equals("gres") ? parts[0] : "gpu") + "=" + amount);
      }
    }
    return needs.isEmpty() ? null : String.join(",", needs);
  }

  private String nice() {
    String text = text("nice");
    return text == null || text.startsWith("-") || text.equals("0")
        ? null
        : Integer.toString(NICE_PRIORITY);
  }

  /** Builds the --notify command, which does nothing if the job's home has no mail program. */
  private String mailCommand() {
    String types = has("mail-type") ? text("mail-type").toUpperCase(Locale.ROOT) : "NONE";
    boolean mailsOnAnyExit = types.contains("END") || types.contains("ALL");
    if (!mailsOnAnyExit && !types.contains("FAIL")) {
      return null;
    }
    String recipient = has("mail-user") ? text("mail-user") : "\"$(id -un)\"";
    if (has("mail-user") && !recipient.matches("[\\w.@+%,-]+")) {
      throw Failure.usage(
          "invalid value '" + recipient + "' for --mail-user: expected an email address",
          /* hint= */ null);
    }
    return "command -v mail >/dev/null || exit 0; "
        + (mailsOnAnyExit ? "" : "[ \"$MOSEY_STATE\" = done ] || ")
        + "mail -s \"$MOSEY_ID $MOSEY_STATE\" "
        + recipient
        + " </dev/null";
  }

  private void addDependencies(List<String> arguments) {
    String text = text("dependency");
    if (text == null || text.isEmpty()) {
      return;
    }
    if (text.contains("?")) {
      throw Failure.usage(
          "--dependency=" + text + " is not supported: dependencies cannot be combined with '?'",
          "separate dependencies with ',' to wait for all of them");
    }
    for (String dependency : text.split(",")) {
      int colon = dependency.indexOf(':');
      String kind = colon < 0 ? dependency : dependency.substring(0, colon);
      String option =
          switch (kind) {
            case "afterok" -> "--after=";
            case "afterany" -> "--after-any=";
            case "aftercorr" -> "--after-each=";
            default ->
                throw Failure.usage(
                    "--dependency=" + dependency + " is not supported",
                    "use afterok:ID, afterany:ID or aftercorr:ID");
          };
      String ids = colon < 0 ? "" : dependency.substring(colon + 1).replace(':', ',');
      if (ids.isEmpty()) {
        throw Failure.usage("--dependency=" + dependency + " has no job ID", /* hint= */ null);
      }
      arguments.add(option + ids);
    }
  }

  private void addExports(List<String> arguments, Caller caller) {
    String export = text("export");
    if (export == null) {
      return;
    }
    List<String> names = new ArrayList<>();
    boolean exportsAll = false;
    for (String entry : export.split(",")) {
      if (entry.indexOf('=') > 0) {
        arguments.add("--env=" + entry);
      } else if (entry.equals("ALL")) {
        exportsAll = true;
      } else if (!entry.equals("NONE") && !entry.equals("NIL") && caller.variable(entry) != null) {
        names.add(entry);
      }
    }
    if (!exportsAll) {
      // Approximate a login environment.
      Stream.of("PATH", "HOME", "USER", "SHELL", "LANG")
          .filter(name -> caller.variable(name) != null && !names.contains(name))
          .forEach(names::add);
      arguments.add("--export=" + (names.isEmpty() ? "none" : String.join(",", names)));
    }
  }

  /** Returns the SLURM variables that are known at submission. The host adds the rest. */
  private Map<String, String> slurmVariables(Caller caller, long tasks, long cores) {
    Map<String, String> variables = new LinkedHashMap<>();
    variables.put("SLURM_CLUSTER_NAME", "mosey");
    variables.put("SLURM_SUBMIT_DIR", caller.directory().toString());
    variables.put("SLURM_JOB_PARTITION", has("partition") ? text("partition") : Partitions.DEFAULT);
    variables.put("SLURM_JOB_NAME", has("job-name") ? text("job-name") : "sbatch");
    if (caller.variable("USER") != null) {
      variables.put("SLURM_JOB_USER", caller.variable("USER"));
    }
    for (String name : List.of("SLURM_JOB_NUM_NODES", "SLURM_NNODES")) {
      variables.put(name, "1");
    }
    for (String name : List.of("SLURM_PROCID", "SLURM_LOCALID", "SLURM_NODEID", "SLURM_GTIDS")) {
      variables.put(name, "0");
    }
    for (String name : List.of("SLURM_NTASKS", "SLURM_NPROCS", "SLURM_TASKS_PER_NODE")) {
      variables.put(name, Long.toString(tasks));
    }
    variables.put("SLURM_CPUS_ON_NODE", Long.toString(cores));
    variables.put("SLURM_JOB_CPUS_PER_NODE", Long.toString(cores));
    if (has("cpus-per-task")) {
      variables.put("SLURM_CPUS_PER_TASK", text("cpus-per-task"));
    }
    if (has("open-mode")) {
      variables.put("SLURM_OPEN_MODE", text("open-mode").substring(0, 1));
    }
    String memory = memory(cores);
    if (memory != null) {
      variables.put("SLURM_MEM_PER_NODE", memory.replace("M", ""));
    }
    if (has("array")) {
      addArrayVariables(variables);
    }
    return variables;
  }

  private void addArrayVariables(Map<String, String> variables) {
    try {
      ArraySpec array = ArraySpec.parse(array());
      int step = array.size() == 1 ? 1 : array.indexAt(1) - array.indexAt(0);
      variables.put("SLURM_ARRAY_TASK_COUNT", Integer.toString(array.size()));
      variables.put("SLURM_ARRAY_TASK_MIN", Integer.toString(array.indexAt(0)));
      variables.put("SLURM_ARRAY_TASK_MAX", Integer.toString(array.indexAt(array.size() - 1)));
      variables.put("SLURM_ARRAY_TASK_STEP", Integer.toString(step));
    } catch (IllegalArgumentException e) {
      throw Failure.usage("invalid --array: " + e.getMessage(), /* hint= */ null);
    }
  }

  /** Returns the value of {@code --partition}, or null. */
  public String partition() {
    return text("partition");
  }

  /** Returns true to append to the output files, false to truncate them, or null if unspecified. */
  public Boolean appends() {
    String mode = text("open-mode");
    if (mode != null && !mode.matches("a(ppend)?|t(runcate)?")) {
      throw Failure.usage(
          "invalid value '" + mode + "' for --open-mode: expected append or truncate",
          /* hint= */ null);
    }
    return mode == null ? null : mode.startsWith("a");
  }

  /** Returns the signal to send before the time limit, or null. */
  public Signal signal() {
    if (!has("signal")) {
      return null;
    }
    Matcher matcher = SIGNAL.matcher(text("signal"));
    if (!matcher.matches()) {
      throw Failure.usage(
          "invalid value '"
              + text("signal")
              + "' for --signal: expected [B:]SIG[@SECONDS], e.g. B:USR2@30",
          /* hint= */ null);
    }
    // Validated here so that the hint shows sbatch's syntax.
    SlurmArguments.parseSignal(matcher.group(2), "--signal B:USR2@30");
    boolean batch = matcher.group(1) != null && matcher.group(1).contains("B");
    return new Signal(
        matcher.group(2),
        matcher.group(3) == null ? 60 : Integer.parseInt(matcher.group(3)),
        batch);
  }

  /** A parsed {@code --signal} option. If {@code batch} is true, the script itself is signalled. */
  public record Signal(String name, int seconds, boolean batch) {}
}
