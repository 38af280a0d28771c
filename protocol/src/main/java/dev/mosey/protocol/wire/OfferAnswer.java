package dev.mosey.protocol.wire;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.ProcessId;

/**
 * The target's reply to an {@link Offer}. If it accepts, the reservation counts towards its load
 * immediately.
 *
 * @param id the task
 * @param incarnation the attempt number at the source
 * @param move the migration number
 * @param target the target and its current session
 * @param declined a one-line reason for declining, or null if accepted
 * @param direct true if the target is ready to receive the task's memory; false from older nodes
 */
public record OfferAnswer(
    ProcessId id,
    int incarnation,
    int move,
    HostId target,
    String declined,
    @JsonInclude(JsonInclude.Include.NON_DEFAULT) boolean direct)
    implements WireMessage {
  /** Creates the reply of a target that needs a stored image. */
  public OfferAnswer(ProcessId id, int incarnation, int move, HostId target, String declined) {
    this(id, incarnation, move, target, declined, /* direct= */ false);
  }
}
