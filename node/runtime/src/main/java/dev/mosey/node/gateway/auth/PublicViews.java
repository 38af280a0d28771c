package dev.mosey.node.gateway.auth;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.policy.balance.StayReason;
import dev.mosey.policy.right.Principal;
import dev.mosey.policy.right.PublicReasons;
import dev.mosey.protocol.api.EventView;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.OptionKey;
import dev.mosey.protocol.json.Json;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Reduces the JSON of another user's job to its public parts, in place. A new job field is private
 * until it is listed here.
 */
public final class PublicViews {
  private static final Set<String> JOB_FIELDS =
      words(
          """
          id job task name kind state reason user priority resources home host incarnation
          lease_seconds submitted started ended exit restarts cpu_seconds rss_bytes move moves
          array tasks class_name frozen checkpoint where cant_move recovery_seconds after starts
          quiet_seconds expected_memory_mb time_limit_seconds partition attempts cause number
          job_number run_seconds slurm begin dependencies singleton exclusive gpu_type on not
          node_loss completing
          """);
  private static final List<String> OPTIONS =
      OptionKey.names(key -> key.audience() == OptionKey.Audience.EVERYONE);
  private static final Set<String> SLURM_FIELDS =
      words(
          """
          signal signal_seconds batch append partition account qos wckey reservation ntasks
          cpus_per_task constraint nice
          """);

  /** The reasons of {@code job-changed} events that are codes. The others are free text. */
  private static final Set<String> CHANGE_CODES =
      words("held released cancelled retried ordered updated");

  private PublicViews() {}

  private static Set<String> words(String text) {
    return Set.of(text.strip().split("\\s+"));
  }

  static ObjectNode redactJob(ObjectNode job) {
    String program = job.path("command").path(0).asText();
    boolean hasProgram = !job.path("kind").asText().equals("java") && !job.has("class_name");
    JsonNode options = job.path("options");
    job.retain(JOB_FIELDS);
    if (options instanceof ObjectNode fields && !fields.retain(OPTIONS).isEmpty()) {
      job.set("options", fields);
    }
    if (hasProgram && !program.isEmpty()) {
      job.putArray("command").add(program.substring(program.lastIndexOf('/') + 1));
    }
    if (job.path("slurm") instanceof ObjectNode slurm) {
      slurm.retain(SLURM_FIELDS);
    }
    redactReason(job, "reason");
    redactExit(job.path("exit"));
    job.path("attempts").forEach(attempt -> redactReason(attempt, "reason"));
    return job;
  }

  private static void redactExit(JsonNode exit) {
    redactReason(exit, "why");
    if (exit instanceof ObjectNode fields) {
      fields.remove("note"); // It names the user's files.
    }
  }

  private static void redactReason(JsonNode parent, String field) {
    if (parent instanceof ObjectNode fields && fields.hasNonNull(field)) {
      fields.put(
          field,
          PublicReasons.textOf(
              Cause.of(fields.path("cause").asText()), fields.path(field).asText()));
    }
  }

  /**
   * Replaces the summary of an explanation with one built from the job, which is null if the lookup
   * failed.
   */
  static void redactExplanation(ObjectNode explanation, JobView job) {
    String summary = explanation.path("id").asText() + ": ";
    if (job == null) {
      summary += explanation.path("reason").asText();
    } else {
      summary +=
          job.state()
              + (job.host() == null ? "" : " on " + String.join(",", job.allHosts()))
              + (job.reason() == null
                  ? ""
                  : "; " + PublicReasons.textOf(job.cause(), job.reason()));
    }
    explanation.put("summary", summary);
    redactCandidates(explanation);
    if (explanation.path("stays") instanceof ObjectNode stays) {
      String code = stays.path("reason").asText();
      stays.put(
          "sentence",
          Stream.of(StayReason.values())
              .filter(reason -> reason.code().equals(code))
              .map(StayReason::message)
              .findAny()
              .orElse(code));
    }
  }

  static void redactCandidates(JsonNode explanation) {
    for (JsonNode node : explanation.path("nodes")) {
      if (!node.path("could").asBoolean()) {
        redactReason(node, "why");
      }
    }
  }

  /** Hides why a migration failed, which may name the task's open files. */
  static void redactOutcome(ObjectNode move, String field) {
    if (!move.path(field).asText().equals("moved")) {
      move.put(field, PublicReasons.textOf(Cause.MIGRATION_FAILED, ""));
    }
  }

  /** Returns an event as the principal may see it. */
  public static EventView eventFor(Principal principal, EventView event) {
    if (principal.isAdministrator()
        || event.job() == null
        || principal.user().equals(event.user())) {
      return event;
    }
    ObjectNode fields = Json.MAPPER.valueToTree(event);
    redactExit(fields.path("exit"));
    switch (event.event()) {
      case "move" -> redactOutcome(fields, "state");
      case "job-moved" -> {}
      case "job-changed" -> {
        String code = fields.path("reason").asText().split(":", 2)[0];
        fields.put("reason", CHANGE_CODES.contains(code) ? code : null);
      }
      default -> redactReason(fields, "reason");
    }
    return Json.MAPPER.convertValue(fields, EventView.class);
  }
}
