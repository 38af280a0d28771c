package dev.mosey.protocol.api;

import com.fasterxml.jackson.annotation.JsonInclude;

/**
 * An error or warning that a command prints with {@code -o json}.
 *
 * @param code a stable, machine-readable code, such as {@code usage}, {@code refused} or {@code
 *     warning}
 * @param message a one-line description
 * @param hint one line on how to fix the problem, if available
 */
@JsonInclude(JsonInclude.Include.NON_NULL)
public record ProgramFault(String code, String message, String hint) {
  /**
   * The top-level JSON object that a command prints when it fails entirely.
   *
   * @param error the cause of the failure
   */
  public record Whole(ProgramFault error) {}
}
