package dev.mosey.protocol.wire;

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
 */
public record OfferAnswer(ProcessId id, int incarnation, int move, HostId target, String declined)
    implements WireMessage {}
