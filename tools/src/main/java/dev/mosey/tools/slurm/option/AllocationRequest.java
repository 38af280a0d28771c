package dev.mosey.tools.slurm.option;

import dev.mosey.protocol.job.SlurmSpec;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.caller.FileArgument;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.command.TimeArgument;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The part of a submit request that {@link AllocationOptions} determine, for sbatch, srun and
 * salloc.
 *
 * @param fields the fields of the request body
 * @param variables the {@code SLURM_...} variables for the job's environment
 */
public record AllocationRequest(JsonValue.Members fields, Map<String, String> variables) {
  private static final Pattern SIGNAL = Pattern.compile("(?i)(?:([BR]+):)?(\\w+)(?:@(\\d{1,9}))?");
  private static final int SIGNAL_SECONDS_DEFAULT = 60;
  private static final int PRIORITY_DEFAULT = 50;
  private static final int PRIORITY_MAX = 1_000_000;
  private static final int NICE_DEFAULT = 30;
  private static final List<String> RECORDED_OPTIONS =
      List.of("partition", "account", "qos", "comment", "wckey", "reservation", "constraint");

  /**
   * Translates the options, and prints a notice for each value that has no effect.
   *
   * @throws Failure if a value is invalid or unsupported
   */
  public static AllocationRequest of(OptionValues options, CommandContext context) {
    context.printNoteIfAny(Distribution.notice(options));
    OptionValues resolved =
        Distribution.resolve(
            options,
            context.caller().environment(),
            (_, file) -> new FileArgument(context.caller(), file).readLines());
    // Templates often leave these empty.
    OptionValues values =
        withOneMemoryOption(resolved, context)
            .withoutEmpty(RECORDED_OPTIONS)
            .withoutEmpty(List.of("job-name", "dependency", "begin", "mail-user", "deadline"));
    NodeSpread spread = new NodeSpread(values);
    Allocation allocation = spread.allocation();
    SubmitterChecks.checkIdentity(values);
    SubmitterChecks.checkDeadline(values, context);
    if (values.has("mem") && allocation.memoryMb() == 0 && !allocation.isExclusive()) {
      context.printNote(
          values.describe("mem")
              + " reserves no memory; add --exclusive to have the node's memory alone");
    }
    Integer nice = nice(values);
    if (nice != null && nice < 0 && !SubmitterChecks.mayUsePriority(priority(nice), context)) {
      context.printNote(
          "ignoring " + values.describe("nice") + ": only administrators may raise a priority");
      nice = null;
    }
    JsonValue.Members fields =
        new JsonValue.Members()
            .put("name", values.text("job-name"))
            .put("exclusive", allocation.isExclusive() ? true : null)
            .put("gpu_type", allocation.gpuType())
            .put(
                "time_limit_seconds",
                values.has("time")
                    ? Objects.requireNonNullElse(
                        SlurmTimes.limitSeconds(values.source("time"), values.text("time")), 0L)
                    : null)
            .put("begin", begin(values, context.caller()))
            .put("hold", values.has("hold") ? true : null)
            .put("priority", nice == null ? null : priority(nice))
            .put("slurm", slurmSettings(values, allocation).put("nice", nice))
            .put("resources", resources(values, allocation, context))
            .put("notify", MailCommand.of(values, context::printNote));
    fields.entries().putAll(NodeSelection.fields(values, context).entries());
    spread.addTo(fields);
    context.printNoteIfAny(spread.notice());
    for (String key : List.of("contiguous", "no-kill", "switches")) {
      if (allocation.nodes() > 1 && values.has(key)) {
        context.printNote("ignoring " + values.describe(key) + ", which has no effect in Mosey");
      }
    }
    fields.entries().putAll(Dependencies.fields(values.text("dependency", ""), context).entries());
    if (!Set.of("mosey", "all").containsAll(values.list("clusters"))) {
      context.printNote("ignoring " + values.describe("clusters") + ": submitting to this cluster");
    }
    for (String key : List.of("cpus-per-gpu", "mem-per-gpu")) {
      if (values.has(key) && allocation.gpus() == 0) {
        context.printNote("ignoring " + values.describe(key) + ": the job requests no GPU");
      }
    }
    // The signal is still recorded, because an update may add a limit.
    if (values.has("signal") && !(fields.number("time_limit_seconds") > 0)) {
      context.printNote(
          values.describe("signal") + " takes effect only if the job has a time limit (--time)");
    }
    return new AllocationRequest(fields, JobVariables.of(values, allocation, context));
  }

  private static OptionValues withOneMemoryOption(OptionValues values, CommandContext context) {
    List<String> keys = Stream.of("mem", "mem-per-cpu", "mem-per-gpu").filter(values::has).toList();
    String[] surplus = keys.stream().skip(1).toArray(String[]::new);
    for (String key : surplus) {
      context.printNote(
          "ignoring "
              + values.describe(key)
              + ": "
              + values.describe(keys.getFirst())
              + " is also given");
    }
    return values.without(surplus);
  }

  /** Converts a nice value to a Mosey priority. */
  public static int priority(int nice) {
    return Math.clamp((long) PRIORITY_DEFAULT + nice, 0, PRIORITY_MAX);
  }

  private static Integer nice(OptionValues values) {
    String text = values.text("nice");
    if (text == null) {
      return null;
    }
    try {
      return text.isEmpty() ? NICE_DEFAULT : Integer.parseInt(text);
    } catch (NumberFormatException e) {
      throw values.invalid("nice", "expected an integer");
    }
  }

  private static JsonValue resources(
      OptionValues values, Allocation allocation, CommandContext context) {
    // The core count of an exclusive job is not known yet, and too low a limit would kill the job.
    boolean hasMemoryLimit =
        allocation.memoryMb() > 0 && !(allocation.isExclusive() && values.has("mem-per-cpu"));
    JsonValue.Members resources =
        new JsonValue.Members()
            .put("cores", allocation.cores() > 1 ? allocation.cores() : null)
            .put("memory_mb", hasMemoryLimit ? allocation.memoryMb() : null)
            .put(Gres.GPU, allocation.gpus() > 0 ? allocation.gpus() : null);
    allocation.named().forEach(resources::put);
    if (values.has("licenses")) {
      addLicenses(values, resources, context);
    }
    return resources.entries().isEmpty() ? null : resources;
  }

  private static void addLicenses(
      OptionValues values, JsonValue.Members resources, CommandContext context) {
    List<JsonValue> nodes = Partitions.fetch(context.client()).nodes().get(Partitions.DEFAULT);
    for (String license : values.list("licenses")) {
      String[] parts =
          license.toLowerCase(Locale.ROOT).replaceFirst("@[^:*]*", "").split("[:*]", 2);
      if (nodes.stream().noneMatch(node -> node.get(NodeKey.RESOURCES).has(parts[0]))) {
        context.printNote("ignoring --licenses=" + license + ": no node offers such a resource");
      } else if (parts.length == 1 || parts[1].matches("\\d{1,9}")) {
        resources.put(parts[0], parts.length == 1 ? 1 : Integer.parseInt(parts[1]));
      } else {
        throw values.invalid("licenses", "expected NAME[:N]");
      }
    }
  }

  /** A delay stays relative, so that it does not depend on the client's clock. */
  private static String begin(OptionValues values, Caller caller) {
    String text = values.text("begin");
    if (text == null) {
      return null;
    }
    if (text.startsWith("+") || text.endsWith("Z")) {
      return TimeArgument.parse(text, caller.zone());
    }
    Instant now = Instant.now();
    Instant begin = SlurmTimes.future(values.source("begin"), text, now, caller.zone());
    if (!begin.isAfter(now)) {
      return null;
    }
    return text.startsWith("now")
        ? "+" + (double) Duration.between(now, begin).toSeconds()
        : begin.toString();
  }

  private static JsonValue.Members slurmSettings(OptionValues values, Allocation allocation) {
    JsonValue.Members settings = new JsonValue.Members();
    for (String key : RECORDED_OPTIONS) {
      if (values.text(key, "").length() > SlurmSpec.TEXT_LENGTH_MAX) {
        throw Failure.usage(
            values.source(key) + " is longer than " + SlurmSpec.TEXT_LENGTH_MAX + " characters",
            /* hint= */ null);
      }
      settings.put(key, values.text(key));
    }
    settings.put("ntasks", allocation.requestedTasks(values));
    settings.put("cpus_per_task", values.has("cpus-per-task") ? allocation.cpusPerTask() : null);
    for (String unit : List.of("cpu", "gpu")) {
      long megabytes = Allocation.megabytes(values, "mem-per-" + unit);
      settings.put("mem_per_" + unit + "_mb", megabytes > 0 ? megabytes : null);
    }
    if (values.has("signal")) {
      Matcher signal = SIGNAL.matcher(values.text("signal"));
      if (!signal.matches()) {
        throw values.invalid("signal", "expected [B:]SIG[@SECONDS], e.g. B:USR2@30");
      }
      settings
          .put("signal", SlurmValues.signal(signal.group(2), "--signal B:USR2@30"))
          .put(
              "signal_seconds",
              signal.group(3) == null ? SIGNAL_SECONDS_DEFAULT : Integer.parseInt(signal.group(3)))
          .put("batch", signal.group(1) != null && signal.group(1).matches(".*[Bb].*"));
    }
    return settings;
  }
}
