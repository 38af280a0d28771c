package dev.mosey.protocol.wire;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.ProcessId;

/**
 * The target's reply to {@link TakeImage}: either it has received and verified the image, and
 * restored a live command from it, or the migration has failed.
 *
 * @param id the task
 * @param incarnation the attempt number at the source
 * @param move the migration number
 * @param target the target and its current session
 * @param failed a one-line reason for the failure, or null on success
 * @param restoreFailed true if the target has the image, but cannot restore this task
 */
public record ImageTaken(
    ProcessId id,
    int incarnation,
    int move,
    HostId target,
    String failed,
    @JsonInclude(JsonInclude.Include.NON_DEFAULT) boolean restoreFailed)
    implements WireMessage {
  /** Creates a reply that reports no failed restore. */
  public ImageTaken(ProcessId id, int incarnation, int move, HostId target, String failed) {
    this(id, incarnation, move, target, failed, /* restoreFailed= */ false);
  }
}
