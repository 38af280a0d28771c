package dev.mosey.protocol.api;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.time.Instant;

/**
 * An audit log entry, which records a change, a read of another user's data, or a denied request.
 * Field names are stable; fields are only ever added.
 *
 * @param at the time of the request
 * @param node the node that received the request
 * @param user the requesting user
 * @param key true if the request was authenticated with the cluster key, which may act for any user
 * @param from the client's address
 * @param request the method and path, such as {@code POST jobs/alpha.17/cancel}
 * @param job the job that the request addressed or created
 * @param status the HTTP status of the response
 * @param outcome {@code done}, or the reason for the failure
 * @param action the operation, such as {@code submit}, {@code exec}, {@code show} or {@code
 *     cancel}; absent in older entries
 */
@JsonInclude(JsonInclude.Include.NON_NULL)
public record AuditView(
    Instant at,
    String node,
    String user,
    Boolean key,
    String from,
    String request,
    String job,
    int status,
    String outcome,
    String action) {
  /** Creates an entry without an action. */
  public AuditView(
      Instant at,
      String node,
      String user,
      Boolean key,
      String from,
      String request,
      String job,
      int status,
      String outcome) {
    this(at, node, user, key, from, request, job, status, outcome, /* action= */ null);
  }
}
