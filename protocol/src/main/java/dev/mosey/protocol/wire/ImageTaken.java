package dev.mosey.protocol.wire;

import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.ProcessId;

/**
 * The target's reply to {@link TakeImage}: either it has received and verified the image, or the
 * migration has failed.
 *
 * @param id the task
 * @param incarnation the attempt number at the source
 * @param move the migration number
 * @param target the target and its current session
 * @param failed a one-line reason for the failure, or null on success
 */
public record ImageTaken(ProcessId id, int incarnation, int move, HostId target, String failed)
    implements WireMessage {}
