package dev.mosey.node.gateway.submit;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.node.gateway.route.ApiException;
import dev.mosey.node.gateway.route.ApiRequest;
import dev.mosey.node.gateway.route.Schema;
import dev.mosey.node.gateway.spec.SpecFields;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.JobSpecBuilder;
import dev.mosey.protocol.job.SlurmSpec;
import dev.mosey.protocol.json.Json;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** The validated body of an update request. The fields have the same meaning as in a submission. */
final class JobChanges {
  private static final String MAX_RUNNING = "max_running";
  private static final String SLURM = "slurm";

  /** The fields that can change until the job finishes. */
  private static final List<String> ANYTIME_FIELDS =
      List.of(
          "name",
          "priority",
          MAX_RUNNING,
          "retries",
          "node_loss",
          "slurm.comment",
          "slurm.account",
          "slurm.qos",
          "slurm.wckey",
          "slurm.nice");

  /** The fields that take effect only when a task starts. */
  private static final List<String> PENDING_FIELDS =
      List.of(
          "time_limit_seconds",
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
          "slurm.cpus_per_task");

  private final List<String> fields = new ArrayList<>();
  private final SubmitRequest values;
  private final JsonNode maxRunning;

  /** Parses a request, and rejects fields that are unknown or cannot be changed. */
  JobChanges(ApiRequest request) {
    ObjectNode body = request.parseBody(ObjectNode.class);
    addFields(body, "");
    maxRunning = body.remove(MAX_RUNNING);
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
      if (field.getKey().equals(SLURM)) {
        addFields(field.getValue(), SLURM + ".");
      } else {
        fields.add(prefix + field.getKey());
      }
    }
  }

  static Schema schema() {
    ObjectNode schema =
        Json.MAPPER.createObjectNode().put("type", "object").put("additionalProperties", false);
    ObjectNode properties = schema.putObject("properties");
    Stream.concat(ANYTIME_FIELDS.stream(), PENDING_FIELDS.stream())
        .map(field -> field.startsWith(SLURM + ".") ? SLURM : field)
        .forEach(field -> properties.putObject(field).put("description", "As in a submission"));
    properties
        .putObject(MAX_RUNNING)
        .put("type", "integer")
        .put("description", "How many tasks of an array may run at once; 0 for no limit");
    return new Schema(schema.toString());
  }

  /** Returns the names of the fields in the request. */
  List<String> fields() {
    return fields;
  }

  SubmitRequest values() {
    return values;
  }

  boolean needsPendingTasks() {
    return fields.stream().anyMatch(PENDING_FIELDS::contains);
  }

  /** Returns the changed specification, or throws an {@link ApiException} for an invalid value. */
  JobSpec applyTo(JobSpec spec, Instant now) {
    JobSpecBuilder builder = SpecFields.update(spec, values, now).toBuilder();
    if (maxRunning != null) {
      builder.array(withLimit(spec.array()));
    }
    if (values.slurm() != null) {
      builder.slurm(mergeSlurm(spec.slurm()));
    }
    JobSpec result = builder.build();
    if (result.retryMemory() != null && result.resources().memoryMb() == 0) {
      throw ApiException.refused("the job's retry_memory requires a memory request to multiply");
    }
    return result;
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
    for (Map.Entry<String, JsonNode> field :
        Json.MAPPER.<ObjectNode>valueToTree(values.slurm()).properties()) {
      merged.set(field.getKey(), field.getValue().asText().isEmpty() ? null : field.getValue());
    }
    return SpecFields.validateSlurm(Json.MAPPER.convertValue(merged, SlurmSpec.class));
  }
}
