package dev.mosey.tools.slurm.control;

import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.slurm.format.SlurmText;
import dev.mosey.tools.slurm.job.SlurmJob;
import dev.mosey.tools.slurm.option.AllocationOptions;
import dev.mosey.tools.slurm.option.AllocationRequest;
import dev.mosey.tools.slurm.option.Dependencies;
import dev.mosey.tools.slurm.option.OptionTable;
import dev.mosey.tools.slurm.option.Partitions;
import dev.mosey.tools.slurm.option.SlurmTimes;
import dev.mosey.tools.slurm.option.SlurmValues;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * Implements {@code scontrol update JobId=...} by translating the settings to an update request.
 */
public final class JobUpdate {
  /** An abbreviation selects the first match. */
  private static final List<String> KEYS =
      List.of(
          ("JobId JobName Name Comment Account QOS Nice Priority ArrayTaskThrottle TimeLimit"
                  + " StartTime EligibleTime Dependency Partition Features ReqNodeList NodeList"
                  + " ExcNodeList NumCPUs MinCPUsNode NumTasks CPUsPerTask NumNodes MinMemoryNode"
                  + " MinMemoryCPU Gres OverSubscribe Requeue")
              .split(" "));

  /** The paragraph of scontrol's help. */
  public static final String HELP =
      "'update JobId=ID KEY=VALUE...' changes a job, or all pending tasks of an array. JobName,"
          + " Comment, Account, QOS, Nice, Requeue and ArrayTaskThrottle can change at any time,"
          + " as can TimeLimit (with += and -=). Priority=0 holds the job. A pending job takes"
          + " StartTime, Dependency, Partition, Features, ReqNodeList, ExcNodeList, NumCPUs,"
          + " MinCPUsNode, NumTasks, CPUsPerTask, MinMemoryNode, MinMemoryCPU, Gres and"
          + " OverSubscribe. An empty value clears a list.";

  private final CommandContext context;
  private final Map<String, String> settings;
  private final String selector;

  public JobUpdate(CommandContext context, List<String> arguments) {
    this.context = context;
    settings = Keywords.parseSettings("job setting", arguments, KEYS);
    String nameKey = settings.containsKey("Name") ? "Name" : "JobName";
    if (!settings.containsKey("JobId") && !settings.containsKey(nameKey)) {
      throw Failure.usage(
          "no job ID given", "for example: scontrol update JobId=1234 TimeLimit=30");
    }
    selector =
        settings.containsKey("JobId")
            ? settings.remove("JobId")
            : "Name=" + settings.remove(nameKey);
    if (settings.isEmpty()) {
      throw Failure.usage("no changes specified", "add a setting such as TimeLimit=30");
    }
    if (!settings.getOrDefault("Priority", "0").equals("0")) {
      throw Failure.usage(
          "Priority="
              + settings.get("Priority")
              + " is not supported: Mosey starts low values first, unlike Slurm",
          "use Nice=N, 'scontrol top ID' or 'mosq priority N ID'");
    }
  }

  public void apply(JobActions actions) {
    actions.forEachJob(
        List.of(selector),
        job -> {
          JsonValue.Members changes = changes(actions.find(job).job());
          if (!changes.entries().isEmpty()) {
            actions.send(job, "update", changes);
          }
          if (settings.containsKey("Priority")) {
            actions.send(job, "hold", /* body= */ null);
          }
        });
  }

  private JsonValue.Members changes(SlurmJob job) {
    if (settings.containsKey("NumNodes")
        && !settings.get("NumNodes").matches(job.nodeCount() + "(-\\d+)?")) {
      throw invalid("NumNodes", "the number of nodes cannot change after submission");
    }
    JsonValue.Members body = new JsonValue.Members();
    JsonValue.Members slurm = new JsonValue.Members();
    JsonValue.Members resources = new JsonValue.Members();
    settings.forEach((key, value) -> {
      switch (key) {
        case "JobName", "Name" -> body.put("name", value);
        case "Comment", "Account", "QOS" -> slurm.put(key.toLowerCase(Locale.ROOT), value);
        case "Nice" ->
            body.put("priority", AllocationRequest.priority(integer(key, Integer.MIN_VALUE)));
        case "ArrayTaskThrottle" -> body.put("max_running", integer(key, 0));
        case "TimeLimit" -> body.put("time_limit_seconds", timeLimit(job, value));
        case "StartTime", "EligibleTime" ->
            body.put("begin", translate("--begin=" + value).text("begin", "+0"));
        case "Dependency" -> replaceDependencies(value, body);
        case "ReqNodeList", "NodeList" ->
            body.put("on", translate("--nodelist=" + value).texts("on"));
        case "ExcNodeList" -> body.put("not", translate("--exclude=" + value).texts("not"));
        case "Partition", "Features" -> {
          slurm.put(key.equals("Features") ? "constraint" : "partition", value);
          replaceLabels(job, body);
        }
        case "NumCPUs", "MinCPUsNode" -> resources.put(Resources.CORES, cores(job));
        case "NumTasks", "CPUsPerTask" -> {
          slurm.put(key.equals("NumTasks") ? "ntasks" : "cpus_per_task", integer(key, 1));
          resources.put(Resources.CORES, cores(job));
        }
        case "MinMemoryNode" ->
            resources.put(Resources.MEMORY_MB, SlurmValues.megabytes(key, value));
        case "MinMemoryCPU" -> {
          long megabytes = SlurmValues.megabytes(key, value);
          slurm.put("mem_per_cpu_mb", megabytes);
          resources.put(Resources.MEMORY_MB, (double) cores(job) * megabytes);
        }
        case "Gres" -> {
          JsonValue request = translate("--gres=" + (value.isEmpty() ? "none" : value));
          job.genericResources().keySet().forEach(name -> resources.put(name, 0));
          request.get("resources").members().forEach(resources::put);
          body.put("gpu_type", request.text("gpu_type", ""));
        }
        case "OverSubscribe" -> body.put("exclusive", !isEnabled(key));
        case "Requeue" -> body.put("node_loss", isEnabled(key) ? "restart" : "fail");
        default -> {
          // NumNodes has been checked, and Priority=0 is a separate request.
        }
      }
    });
    if (!job.json().has(JobKey.SLURM)) {
      // The labels and resources carry these changes for a job that did not come from sbatch.
      slurm
          .entries()
          .keySet()
          .removeAll(
              List.of("partition", "constraint", "ntasks", "cpus_per_task", "mem_per_cpu_mb"));
    }
    return body.put("slurm", slurm.entries().isEmpty() ? null : slurm)
        .put("resources", resources.entries().isEmpty() ? null : resources);
  }

  /** Returns the request fields for options of sbatch, so that both commands read values alike. */
  private JsonValue translate(String... options) {
    return AllocationRequest.of(
            OptionTable.of("scontrol", AllocationOptions.ALL).parse(List.of(options)), context)
        .fields();
  }

  /** Returns the new limit in seconds, or 0 for none. */
  private long timeLimit(SlurmJob job, String value) {
    if (!value.matches("[-+].*")) {
      return Objects.requireNonNullElse(SlurmTimes.limitSeconds("TimeLimit", value), 0L);
    }
    Long change = SlurmTimes.limitSeconds("TimeLimit", value.substring(1));
    if (job.limitSeconds() == null || change == null) {
      throw Failure.refused(
          "cannot adjust a time limit of "
              + SlurmText.duration(job.limitSeconds())
              + " by "
              + value,
          "give the new limit without a sign");
    }
    long limit = job.limitSeconds() + (value.startsWith("-") ? -change : change);
    if (limit <= 0) {
      throw Failure.refused(
          "TimeLimit=" + value + " leaves no time of " + SlurmText.duration(job.limitSeconds()),
          /* hint= */ null);
    }
    return limit;
  }

  private void replaceDependencies(String value, JsonValue.Members body) {
    Stream.of("after", "after_any", "after_not_ok", "after_start")
        .forEach(field -> body.put(field, List.of()));
    body.put("after_each", "").put("singleton", false);
    Dependencies.fields(value, context).members().forEach(body::put);
  }

  /** The partition and the features both become labels, so changing one must restate the other. */
  private void replaceLabels(SlurmJob job, JsonValue.Members body) {
    if (!body.has("where")) {
      JsonValue request =
          translate(
              "--partition=" + settings.getOrDefault("Partition", Partitions.ofJob(job.json())),
              "--constraint=" + settings.getOrDefault("Features", job.features()));
      body.put("where", request.texts("where")).put("where_any", request.get("where_any").items());
    }
  }

  /** Returns the job's cores after the update. */
  private long cores(SlurmJob job) {
    long cores = Math.max(count("NumCPUs", "0"), count("MinCPUsNode", "0"));
    if (settings.containsKey("NumTasks") || settings.containsKey("CPUsPerTask")) {
      cores =
          Math.max(
              cores,
              count("NumTasks", job.setting("ntasks", "1"))
                  * count("CPUsPerTask", job.setting("cpus_per_task", "1")));
    }
    return cores == 0 ? job.cores() : cores;
  }

  private long count(String key, String defaultValue) {
    return settings.containsKey(key) ? integer(key, 1) : Long.parseLong(defaultValue);
  }

  private int integer(String key, int min) {
    String value = settings.get(key);
    if (!value.matches("[-+]?\\d{1,9}") || Integer.parseInt(value) < min) {
      throw invalid(
          key, min < 0 ? "expected an integer" : "expected an integer of at least " + min);
    }
    return Integer.parseInt(value);
  }

  private boolean isEnabled(String key) {
    if (!settings.get(key).matches("(?i)[01]|yes|no")) {
      throw invalid(key, "expected 0, 1, yes or no");
    }
    return settings.get(key).matches("(?i)1|yes");
  }

  private Failure invalid(String key, String expectation) {
    return Failure.usage(
        "invalid value '" + settings.get(key) + "' for " + key + ": " + expectation,
        /* hint= */ null);
  }
}
