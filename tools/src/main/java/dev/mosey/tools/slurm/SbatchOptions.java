package dev.mosey.tools.slurm;

import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.Caller;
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
  private static final SlurmArguments WORDS =
      new SlurmArguments(
          "sbatch",
          true,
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
   * The options accepted without a warning. The others in {@link #WORDS} are reported as ignored.
   */
  private static final String USED =
      " job-name output error input ntasks nodes cpus-per-task mem mem-per-cpu time array"
          + " dependency chdir workdir hold begin nodelist exclude constraint gpus gpus-per-node"
          + " gpus-per-task gres wait quiet wrap export signal parsable requeue no-requeue nice"
          + " mail-type mail-user ntasks-per-node test-only comment verbose wckey open-mode ";

  private static final List<String> REFUSED =
      List.of("bb", "bbf", "container", "export-file", "cluster-constraint");

  private static final Pattern MEMORY = Pattern.compile("(\\d+(?:\\.\\d+)?)([kKmMgGtT]?)[bB]?");
  private static final Pattern SIGNAL = Pattern.compile("(?:([BR]+):)?(\\w+)(?:@(\\d+))?");
  private static final Pattern COUNT = Pattern.compile("\\d{1,9}");
  private static final int NICE = 80;
  private static final int SECONDS_OF_DAY = 86_400;

  private final Map<String, String> given = new LinkedHashMap<>();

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
  public List<String> read(List<String> words) {
    SlurmArguments.Read read = WORDS.read(words);
    for (String name : read.options().keySet()) {
      if (REFUSED.contains(name)) {
        throw Failure.usage(
            "--" + name + " is not supported", "remove the option if the job can run without it");
      }
    }
    given.putAll(read.options());
    return read.operands();
  }

  /** Copies the options that are not already set. */
  public void readBefore(SbatchOptions others) {
    others.given.forEach(given::putIfAbsent);
  }

  /**
   * Resolves the partitions and applies sbatch's defaults. Call after all options have been parsed.
   */
  public void complete(Client client) {
    if (has("partition")) {
      partitions = Partitions.read(client).only(text("partition"));
    }
    if (script != null) {
      given.putIfAbsent("job-name", script);
      given.putIfAbsent("output", has("array") ? "slurm-%A_%a.out" : "slurm-%j.out");
    }
  }

  boolean has(String name) {
    return given.containsKey(name);
  }

  String text(String name) {
    return given.get(name);
  }

  /** Returns the given options that have no effect in Mosey. */
  public List<String> passedOver() {
    return given.keySet().stream()
        .filter(name -> !USED.contains(" " + name + " "))
        .filter(name -> !name.equals("partition") || partitions.nodes().isEmpty())
        .map(name -> "--" + name)
        .toList();
  }

  /** Returns the equivalent arguments for {@code mosq submit}. */
  public List<String> submitWords(Caller caller) {
    List<String> words = new ArrayList<>();
    long tasks = tasks();
    long cores = tasks * count("cpus-per-task", 1);
    put(words, "--name", text("job-name"));
    put(words, "--stdout", file("output"));
    put(words, "--stderr", file("error"));
    put(words, "--stdin", "/dev/null".equals(text("input")) ? null : text("input"));
    put(words, "--cores", cores == 1 ? null : Long.toString(cores));
    put(words, "--memory", memory(cores));
    put(words, "--time-limit", has("time") ? timeLimit(text("time")) : null);
    put(words, "--array", array());
    put(words, "--cwd", has("chdir") ? text("chdir") : text("workdir"));
    put(words, "--begin", has("begin") ? begin(text("begin")) : null);
    put(words, "--on", has("nodelist") ? text("nodelist") : anyOfSeveral());
    put(words, "--not", text("exclude"));
    put(words, "--where", labels());
    put(words, "--need", devices(tasks));
    put(words, "--priority", nice());
    put(words, "--node-loss", has("no-requeue") ? "fail" : null);
    put(words, "--notify", mail());
    flag(words, "--hold", "hold");
    flag(words, "--wait", "wait");
    flag(words, "--dry-run", "test-only");
    dependencies(words);
    environment(words, caller);
    variables(caller, tasks, cores)
        .forEach((name, value) -> put(words, "--env", name + "=" + value));
    return words;
  }

  SlurmArguments.Read all() {
    return new SlurmArguments.Read(given, List.of());
  }

  /** Enables sbatch's defaults for the job name and the output file. */
  void isFor(String scriptName) {
    script = scriptName;
  }

  /** Returns a file option, resolved against --chdir. */
  private String file(String name) {
    String text = text(name);
    boolean elsewhere = text != null && has("chdir") && !text.startsWith("/");
    return elsewhere ? text("chdir") + "/" + text : text;
  }

  private void flag(List<String> words, String option, String name) {
    if (has(name)) {
      words.add(option);
    }
  }

  private static void put(List<String> words, String option, String value) {
    if (value != null && !value.isEmpty()) {
      words.add(option + "=" + value);
    }
  }

  private long count(String name, long absent) {
    String text = text(name);
    if (text == null) {
      return absent;
    }
    if (!COUNT.matcher(text).matches() || Long.parseLong(text) == 0) {
      throw Failure.usage(
          "invalid value '" + text + "' for --" + name + ": expected a positive integer", null);
    }
    return Long.parseLong(text);
  }

  /** Returns the number of Slurm tasks, which must all run on a single node. */
  private long tasks() {
    String nodes = text("nodes");
    String least = nodes == null ? "1" : nodes.split("-", 2)[0];
    if (!least.equals("1")) {
      throw Failure.usage(
          "--nodes=" + nodes + " is not supported: a task runs on a single node",
          "to run independent tasks on several nodes, submit an array with '-a 1-" + least + "'");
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
    boolean each = !has("mem") && has("mem-per-cpu");
    String text = each ? text("mem-per-cpu") : text("mem");
    if (text == null) {
      return null;
    }
    Matcher size = MEMORY.matcher(text);
    if (!size.matches()) {
      throw Failure.usage(
          "invalid value '"
              + text
              + "' for "
              + (each ? "--mem-per-cpu" : "--mem")
              + ": expected a size such as 4000 (MB) or 4G",
          null);
    }
    double megabytes =
        Double.parseDouble(size.group(1))
            * switch (size.group(2).toUpperCase(Locale.ROOT)) {
              case "K" -> 1 / 1024.0;
              case "G" -> 1024;
              case "T" -> 1024 * 1024;
              default -> 1;
            };
    long all = (long) Math.ceil(megabytes * (each ? cores : 1));
    return all == 0 ? null : all + "M"; // in Slurm, 0 means all of a node's memory
  }

  /** Converts minutes, MM:SS, HH:MM:SS or D-HH[:MM[:SS]] to seconds. Returns null for no limit. */
  static String timeLimit(String text) {
    if (text.equalsIgnoreCase("UNLIMITED") || text.equalsIgnoreCase("INFINITE")) {
      return null;
    }
    int dash = text.indexOf('-');
    String[] parts = text.substring(dash + 1).split(":", -1);
    boolean fits = parts.length <= 3 && Stream.of(parts).allMatch(p -> COUNT.matcher(p).matches());
    if (!fits || dash == 0 || dash > 0 && !COUNT.matcher(text.substring(0, dash)).matches()) {
      throw Failure.usage(
          "invalid value '"
              + text
              + "' for --time: expected a duration such as 90 (minutes), 1:30:00 or 2-12:00:00",
          null);
    }
    long seconds = 0;
    // The first field is hours if it follows days or is one of three; otherwise it is minutes.
    int unit = dash > 0 || parts.length == 3 ? 3600 : 60;
    for (String part : parts) {
      seconds += Long.parseLong(part) * unit;
      unit /= 60;
    }
    seconds += dash > 0 ? Long.parseLong(text.substring(0, dash)) * SECONDS_OF_DAY : 0;
    return seconds == 0 ? null : seconds + "s";
  }

  private String array() {
    String text = text("array");
    if (text == null) {
      return null;
    }
    int percent = text.indexOf('%');
    String range = percent < 0 ? text : text.substring(0, percent);
    String most = percent < 0 ? "" : text.substring(percent);
    return (COUNT.matcher(range).matches() ? range + "-" + range : range) + most;
  }

  private static String begin(String text) {
    if (!text.startsWith("now")) {
      return text;
    }
    Matcher later =
        Pattern.compile("now(?:\\+(\\d+)(second|minute|hour|day|week)?s?)?").matcher(text);
    if (!later.matches()) {
      throw Failure.usage(
          "invalid value '" + text + "' for --begin: expected a time such as 22:30 or now+1hour",
          null);
    }
    if (later.group(1) == null) {
      return null;
    }
    long unit =
        switch (later.group(2) == null ? "second" : later.group(2)) {
          case "minute" -> 60;
          case "hour" -> 3600;
          case "day" -> SECONDS_OF_DAY;
          case "week" -> 7 * SECONDS_OF_DAY;
          default -> 1;
        };
    return "+" + Long.parseLong(later.group(1)) * unit + "s";
  }

  /**
   * Expands several partitions to a node list, because --where would require all of their labels.
   */
  private String anyOfSeveral() {
    return partitions.nodes().size() > 1 && !partitions.nodes().containsKey(Partitions.ALL)
        ? String.join(",", partitions.nodeNames())
        : null;
  }

  private String labels() {
    Set<String> one = partitions.nodes().size() == 1 ? partitions.nodes().keySet() : Set.of();
    return Stream.concat(one.stream(), Stream.ofNullable(constraint()))
        .filter(label -> !label.equals(Partitions.ALL))
        .collect(Collectors.joining(","));
  }

  private String constraint() {
    String text = text("constraint");
    if (text != null && text.matches(".*[|*\\[\\]].*")) {
      throw Failure.usage(
          "--constraint=" + text + " is not supported: labels can only be combined with '&'", null);
    }
    return text == null ? null : text.replace('&', ',');
  }

  /** Converts requests such as {@code gpu:a100:2} to {@code gpu=2}, dropping the type. */
  private String devices(long tasks) {
    List<String> needs = new ArrayList<>();
    for (String name : List.of("gpus", "gpus-per-node", "gpus-per-task", "gres")) {
      String text = text(name);
      for (String each : text == null || text.equals("none") ? new String[0] : text.split(",")) {
        String bare = each.startsWith("gres:") ? each.substring("gres:".length()) : each;
        String[] parts = bare.split(":");
        String last = parts[parts.length - 1];
        boolean counted = COUNT.matcher(last).matches();
        long amount =
            (counted ? Long.parseLong(last) : 1) * (name.equals("gpus-per-task") ? tasks : 1);
        needs.add((name.equals("gres") ? parts[0] : "gpu") + "=" + amount);
      }
    }
    return needs.isEmpty() ? null : String.join(",", needs);
  }

  private String nice() {
    String text = text("nice");
    return text == null || text.startsWith("-") || text.equals("0") ? null : Integer.toString(NICE);
  }

  /** Builds the --notify command, which does nothing if the job's home has no mail program. */
  private String mail() {
    String types = has("mail-type") ? text("mail-type").toUpperCase(Locale.ROOT) : "NONE";
    boolean always = types.contains("END") || types.contains("ALL");
    if (!always && !types.contains("FAIL")) {
      return null;
    }
    String to = has("mail-user") ? text("mail-user") : "\"$(id -un)\"";
    if (has("mail-user") && !to.matches("[\\w.@+%,-]+")) {
      throw Failure.usage(
          "invalid value '" + to + "' for --mail-user: expected an email address", null);
    }
    return "command -v mail >/dev/null || exit 0; "
        + (always ? "" : "[ \"$MOSEY_STATE\" = done ] || ")
        + "mail -s \"$MOSEY_ID $MOSEY_STATE\" "
        + to
        + " </dev/null";
  }

  private void dependencies(List<String> words) {
    String text = text("dependency");
    if (text == null || text.isEmpty()) {
      return;
    }
    if (text.contains("?")) {
      throw Failure.usage(
          "--dependency=" + text + " is not supported: dependencies cannot be combined with '?'",
          "separate dependencies with ',' to wait for all of them");
    }
    for (String each : text.split(",")) {
      int colon = each.indexOf(':');
      String kind = colon < 0 ? each : each.substring(0, colon);
      String option =
          switch (kind) {
            case "afterok" -> "--after=";
            case "afterany" -> "--after-any=";
            case "aftercorr" -> "--after-each=";
            default ->
                throw Failure.usage(
                    "--dependency=" + each + " is not supported",
                    "use afterok:ID, afterany:ID or aftercorr:ID");
          };
      String ids = colon < 0 ? "" : each.substring(colon + 1).replace(':', ',');
      if (ids.isEmpty()) {
        throw Failure.usage("--dependency=" + each + " has no job ID", null);
      }
      words.add(option + ids);
    }
  }

  private void environment(List<String> words, Caller caller) {
    String export = text("export");
    if (export == null) {
      return;
    }
    List<String> names = new ArrayList<>();
    boolean all = false;
    for (String each : export.split(",")) {
      if (each.indexOf('=') > 0) {
        words.add("--env=" + each);
      } else if (each.equals("ALL")) {
        all = true;
      } else if (!each.equals("NONE") && !each.equals("NIL") && caller.variable(each) != null) {
        names.add(each);
      }
    }
    if (!all) {
      // Approximate a login environment.
      Stream.of("PATH", "HOME", "USER", "SHELL", "LANG")
          .filter(name -> caller.variable(name) != null && !names.contains(name))
          .forEach(names::add);
      words.add("--export=" + (names.isEmpty() ? "none" : String.join(",", names)));
    }
  }

  /** Returns the SLURM variables that are known at submission. The host adds the rest. */
  private Map<String, String> variables(Caller caller, long tasks, long cores) {
    Map<String, String> variables = new LinkedHashMap<>();
    variables.put("SLURM_CLUSTER_NAME", "mosey");
    variables.put("SLURM_SUBMIT_DIR", caller.directory().toString());
    variables.put("SLURM_JOB_PARTITION", has("partition") ? text("partition") : Partitions.ALL);
    variables.put("SLURM_JOB_NAME", has("job-name") ? text("job-name") : "sbatch");
    if (caller.variable("USER") != null) {
      variables.put("SLURM_JOB_USER", caller.variable("USER"));
    }
    for (String one : List.of("SLURM_JOB_NUM_NODES", "SLURM_NNODES")) {
      variables.put(one, "1");
    }
    for (String first : List.of("SLURM_PROCID", "SLURM_LOCALID", "SLURM_NODEID", "SLURM_GTIDS")) {
      variables.put(first, "0");
    }
    for (String all : List.of("SLURM_NTASKS", "SLURM_NPROCS", "SLURM_TASKS_PER_NODE")) {
      variables.put(all, Long.toString(tasks));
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
      array(variables);
    }
    return variables;
  }

  private void array(Map<String, String> variables) {
    try {
      ArraySpec array = ArraySpec.parse(array());
      int step = array.size() == 1 ? 1 : array.indexAt(1) - array.indexAt(0);
      variables.put("SLURM_ARRAY_TASK_COUNT", Integer.toString(array.size()));
      variables.put("SLURM_ARRAY_TASK_MIN", Integer.toString(array.indexAt(0)));
      variables.put("SLURM_ARRAY_TASK_MAX", Integer.toString(array.indexAt(array.size() - 1)));
      variables.put("SLURM_ARRAY_TASK_STEP", Integer.toString(step));
    } catch (IllegalArgumentException malformed) {
      throw Failure.usage("invalid --array: " + malformed.getMessage(), null);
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
          "invalid value '" + mode + "' for --open-mode: expected append or truncate", null);
    }
    return mode == null ? null : mode.startsWith("a");
  }

  /** Returns the signal to send before the time limit, or null. */
  public Signal signal() {
    if (!has("signal")) {
      return null;
    }
    Matcher wish = SIGNAL.matcher(text("signal"));
    if (!wish.matches()) {
      throw Failure.usage(
          "invalid value '"
              + text("signal")
              + "' for --signal: expected [B:]SIG[@SECONDS], e.g. B:USR2@30",
          null);
    }
    // Validated here so that the hint shows sbatch's syntax.
    SlurmTool.signalNumber(wish.group(2), "--signal B:USR2@30");
    boolean batch = wish.group(1) != null && wish.group(1).contains("B");
    return new Signal(
        wish.group(2), wish.group(3) == null ? 60 : Integer.parseInt(wish.group(3)), batch);
  }

  /** A parsed {@code --signal} option. If {@code batch} is true, the script itself is signalled. */
  public record Signal(String name, int seconds, boolean batch) {}
}
