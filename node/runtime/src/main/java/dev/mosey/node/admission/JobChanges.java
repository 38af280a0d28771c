package dev.mosey.node.admission;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.JobSpecBuilder;
import dev.mosey.protocol.job.NodeRequest;
import dev.mosey.protocol.job.OptionKey;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.job.SlurmSpec;
import dev.mosey.protocol.json.Json;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.NullUnmarked;

/** The validated body of an update request. The fields have the same meaning as in a submission. */
@NullUnmarked
public final class JobChanges {
  private static final String MAX_RUNNING = "max_running";
  private static final String CURRENT_SOFTWARE = "current_software";
  private static final String SLURM = "slurm";

  /** The fields that can change until the job finishes. */
  private static final List<String> ANYTIME_FIELDS =
      Stream.concat(
              Stream.of(
                  "name",
                  "priority",
                  "time_limit_seconds",
                  MAX_RUNNING,
                  CURRENT_SOFTWARE,
                  "retries",
                  "node_loss",
                  "slurm.comment",
                  "slurm.account",
                  "slurm.qos",
                  "slurm.wckey",
                  "slurm.nice"),
              OptionKey.names(key -> key.setter() == OptionKey.Setter.SUBMITTER_OR_UPDATE).stream()
                  .map(name -> "options." + name))
          .toList();

  /** The fields that take effect only when a task starts. */
  private static final List<String> PENDING_FIELDS =
      List.of(
          "resources",
          "exclusive",
          "gpu_type",
          "where",
          "where_any",
          "on",
          "not",
          "begin",
          "after",
          "after_any",
          "after_each",
          "after_not_ok",
          "after_start",
          "singleton",
          "slurm.partition",
          "slurm.constraint",
          "slurm.reservation",
          "slurm.ntasks",
          "slurm.cpus_per_task",
          "slurm.mem_per_cpu_mb",
          "slurm.mem_per_gpu_mb");

  private final List<String> fields = new ArrayList<>();
  private final SubmitRequest values;
  private final JsonNode maxRunning;
  private final boolean renewsSoftware;

  /** Parses a request, and rejects fields that are unknown or cannot be changed. */
  public JobChanges(ApiRequest request) {
    ObjectNode body = request.parseBody(ObjectNode.class);
    addFields(body, "");
    maxRunning = body.remove(MAX_RUNNING);
    JsonNode currentSoftware = body.remove(CURRENT_SOFTWARE);
    if (currentSoftware != null && !currentSoftware.isBoolean()) {
      throw ApiException.badRequest("'" + CURRENT_SOFTWARE + "' must be true or false");
    }
    renewsSoftware = currentSoftware != null && currentSoftware.booleanValue();
    values = request.withBody(Json.bytes(body)).parseBody(SubmitRequest.class);
    if (fields.isEmpty()) {
      throw ApiException.badRequest(
          "nothing to update", "send a JSON object such as {\"time_limit_seconds\": 3600}");
    }
    for (String field : fields) {
      if (!ANYTIME_FIELDS.contains(field) && !PENDING_FIELDS.contains(field)) {
        throw ApiException.refused(
            "'" + field + "' cannot be changed after submission",
            "cancel the job and submit it again");
      }
    }
  }

  private void addFields(JsonNode object, String prefix) {
    for (Map.Entry<String, JsonNode> field : object.properties()) {
      if (field.getValue().isNull()) {
        throw ApiException.badRequest(
            "'" + prefix + field.getKey() + "' must not be null",
            "use 0, false or an empty value to remove a setting");
      }
      if (field.getKey().equals(SLURM) || field.getKey().equals("options")) {
        addFields(field.getValue(), field.getKey() + ".");
      } else {
        fields.add(prefix + field.getKey());
      }
    }
  }

  public static ObjectNode schema() {
    ObjectNode schema =
        Json.MAPPER.createObjectNode().put("type", "object").put("additionalProperties", false);
    ObjectNode properties = schema.putObject("properties");
    Stream.concat(ANYTIME_FIELDS.stream(), PENDING_FIELDS.stream())
        .map(field -> field.replaceFirst("[.].*", ""))
        .forEach(field -> properties.putObject(field).put("description", "As in a submission"));
    properties
        .putObject(MAX_RUNNING)
        .put("type", "integer")
        .put("description", "How many tasks of an array may run at once; 0 for no limit");
    properties
        .putObject(CURRENT_SOFTWARE)
        .put("type", "boolean")
        .put("description", "Use the software that is installed on the home now");
    return schema;
  }

  /** Returns the names of the fields in the request. */
  public List<String> fields() {
    return fields;
  }

  SubmitRequest values() {
    return values;
  }

  boolean renewsSoftware() {
    return renewsSoftware;
  }

  boolean needsPendingTasks() {
    return fields.stream().anyMatch(PENDING_FIELDS::contains);
  }

  /** Returns the changed specification, or throws an {@link ApiException} for an invalid value. */
  JobSpec applyTo(JobSpec stored, Instant now) {
    JobSpec spec = changesRanks() ? NodeCounts.withoutAddedNodes(stored) : stored;
    if (spec.options().isMultiNode()) {
      requireSameShape(NodeRequest.of(spec));
    }
    JobSpecBuilder builder = SpecFields.update(spec, values, now).toBuilder();
    if (values.options().hasClientOptions()) {
      JobOptions merged =
          spec.options().plus(SubmitRules.validateOptions(values.options(), spec.array() != null));
      // A limit of 0 is stored as no limit.
      builder.options(merged.withFailuresMax(merged.failuresMax()));
    }
    if (maxRunning != null) {
      builder.array(withLimit(spec.array()));
    }
    if (values.slurm() != null || spec.slurm() != null) {
      builder.slurm(mergeSlurm(spec.slurm()));
    }
    JobSpec result = withScaledMemory(spec, builder.build());
    if (result.retryMemory() != null && result.resources().memoryMb() == 0) {
      throw ApiException.refused("the job's retry_memory requires a memory request to multiply");
    }
    return result;
  }

  /** Amounts per node can change, but not those that follow the ranks. */
  private void requireSameShape(NodeRequest shape) {
    if (changesRanks()
        || fields.stream()
            .anyMatch(field ->
                field.startsWith("slurm.mem_per_")
                    && !shape.divided().contains(Resources.MEMORY_MB))
        || (values.resources() != null
            && !Collections.disjoint(values.resources().keySet(), shape.divided()))) {
      throw ApiException.refused(
          "cannot change the number or size of this multi-node job's tasks",
          "submit the job again");
    }
  }

  private boolean changesRanks() {
    return fields.contains("slurm.ntasks") || fields.contains("slurm.cpus_per_task");
  }

  private boolean setsMemory() {
    return (values.resources() != null && values.resources().containsKey(Resources.MEMORY_MB))
        || fields.stream().anyMatch(field -> field.startsWith("slurm.mem_per_"));
  }

  /** Recomputes memory that was requested per core or per GPU. */
  private JobSpec withScaledMemory(JobSpec base, JobSpec spec) {
    Resources request = spec.resources();
    if (spec.slurm() == null || (!setsMemory() && request.equals(base.resources()))) {
      return spec;
    }
    long perCore = Objects.requireNonNullElse(spec.slurm().memPerCpuMb(), 0L);
    long perGpu = Objects.requireNonNullElse(spec.slurm().memPerGpuMb(), 0L);
    if (perCore > 0) {
      // The core count of an exclusive job is not known yet, and too low a limit would kill the
      // job.
      return spec.withMemory(request.exclusive() ? 0 : perCore * request.cores());
    }
    return perGpu > 0 ? spec.withMemory(perGpu * request.get(Resources.GPU)) : spec;
  }

  private ArraySpec withLimit(ArraySpec array) {
    if (array == null) {
      throw ApiException.refused("only a job array has a limit on running tasks");
    }
    if (!maxRunning.isInt() || maxRunning.intValue() < 0) {
      throw ApiException.refused(
          "invalid max_running " + maxRunning + ": expected a number of tasks, or 0 for no limit");
    }
    return new ArraySpec(array.ranges(), Math.min(maxRunning.intValue(), array.size()));
  }

  private SlurmSpec mergeSlurm(SlurmSpec current) {
    // Adding these settings would also change the job's environment and output files.
    if (current == null) {
      throw ApiException.refused(
          "the job was not submitted with sbatch, so it has no Slurm settings to change");
    }
    ObjectNode merged = Json.MAPPER.valueToTree(current);
    if (setsMemory()) {
      // A new memory request of any kind replaces the earlier one.
      Stream.of("mem_per_cpu_mb", "mem_per_gpu_mb")
          .filter(merged::has)
          .forEach(name -> merged.put(name, 0));
    }
    JsonNode changes = Json.MAPPER.valueToTree(values.slurm());
    for (Map.Entry<String, JsonNode> field : changes.properties()) {
      merged.set(field.getKey(), field.getValue().asText().isEmpty() ? null : field.getValue());
    }
    return SpecFields.validateSlurm(Json.MAPPER.convertValue(merged, SlurmSpec.class));
  }
}
