package dev.mosey.protocol.wire;

import dev.mosey.protocol.id.ProcessId;

/**
 * Acknowledges output that the home has synced to disk, so that the host may discard it.
 *
 * @param id the task
 * @param incarnation the attempt number
 * @param stream 1 for stdout, 2 for stderr
 * @param upTo the offset of the first byte that is not acknowledged
 * @param refused a one-line reason why the home accepts no more output, such as a stale attempt or
 *     a full disk; otherwise null
 */
public record OutputTaken(ProcessId id, int incarnation, int stream, long upTo, String refused)
    implements WireMessage {}
