package dev.mosey.protocol.api;

import com.fasterxml.jackson.annotation.JsonInclude;

/**
 * The result of a manual migration.
 *
 * @param id the task's id
 * @param from the source node
 * @param to the actual or intended target node
 * @param moved true if the task migrated
 * @param pauseSeconds the downtime
 * @param message a one-line summary for the user
 * @param bytes the size of the image, if the request was for a checkpoint
 */
@JsonInclude(JsonInclude.Include.NON_NULL)
public record MigrateResult(
    String id,
    String from,
    String to,
    boolean moved,
    Double pauseSeconds,
    String message,
    Long bytes) {
  /** Creates the result of a migration between two nodes, without an image size. */
  public MigrateResult(
      String id, String from, String to, boolean moved, Double pauseSeconds, String message) {
    this(id, from, to, moved, pauseSeconds, message, /* bytes= */ null);
  }
}
