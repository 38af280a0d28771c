package dev.mosey.protocol.api;

import com.fasterxml.jackson.annotation.JsonInclude;

/**
 * An HTTP error in problem+json format (RFC 9457), with two extension members.
 *
 * @param type always {@code about:blank#CODE}
 * @param title a one-line description of the error
 * @param status the HTTP status
 * @param code a stable, machine-readable code, such as {@code not_found}, {@code bad_request} or
 *     {@code busy}
 * @param hint one line on how to fix the error, if available
 */
@JsonInclude(JsonInclude.Include.NON_NULL)
public record Problem(String type, String title, int status, String code, String hint) {
  /** Creates a problem whose type is derived from the code. */
  public static Problem of(int status, String code, String title, String hint) {
    return new Problem("about:blank#" + code, title, status, code, hint);
  }
}
