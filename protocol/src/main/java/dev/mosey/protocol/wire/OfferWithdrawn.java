package dev.mosey.protocol.wire;

import dev.mosey.protocol.id.ProcessId;

/**
 * Tells the target to release its reservation, because the source abandoned the migration before
 * requesting the commit.
 *
 * @param id the task
 * @param incarnation the attempt number at the source
 * @param move the migration number
 */
public record OfferWithdrawn(ProcessId id, int incarnation, int move) implements WireMessage {}
