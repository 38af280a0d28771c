package dev.mosey.protocol.api;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.time.Instant;

/**
 * A move ledger entry, which records a migration or a change of the tunes.
 *
 * @param id the task's id; absent inside that task's own view and for a change of the tunes
 * @param from the source node, or the node at which the tunes were changed
 * @param to the target node
 * @param at when the home recorded the migration, or when it was abandoned
 * @param pauseSeconds the downtime
 * @param reason the trigger: {@code balance}, {@code hand} (manual), {@code drain}, {@code expel},
 *     {@code home}, {@code lost} and others; {@value #TUNED} for a change of the tunes
 * @param predictedGainSeconds the time that the balancer expected to save
 * @param realisedGainSeconds the time actually saved, once known
 * @param outcome {@code moved} or a one-line reason for the failure; for the tunes, the changes
 * @param figures the inputs to the decision, by name: loads, their ages in seconds, cost and
 *     threshold
 */
@JsonInclude(JsonInclude.Include.NON_EMPTY)
public record MoveView(
    String id,
    String from,
    String to,
    Instant at,
    Double pauseSeconds,
    String reason,
    Double predictedGainSeconds,
    Double realisedGainSeconds,
    String outcome,
    java.util.Map<String, Double> figures) {
  /** The {@code reason} of an entry that records a change of the tunes. */
  public static final String TUNED = "tunes";

  /**
   * Creates an entry for a change of the tunes.
   *
   * @param changes the changed tunes with their old and new values
   * @param version the version of the tunes after the change
   */
  public static MoveView tuned(String node, Instant time, String changes, long version) {
    return new MoveView(
        /* id= */ null,
        node,
        /* to= */ null,
        time,
        /* pauseSeconds= */ null,
        TUNED,
        /* predictedGainSeconds= */ null,
        /* realisedGainSeconds= */ null,
        changes,
        java.util.Map.of("version", (double) version));
  }
}
