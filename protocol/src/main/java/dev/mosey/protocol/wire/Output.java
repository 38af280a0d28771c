package dev.mosey.protocol.wire;

import dev.mosey.protocol.id.ProcessId;

/**
 * A chunk of at most 32 KiB of a task's output, sent to its home. It is written at its offset, so
 * duplicates are harmless.
 *
 * @param id the task
 * @param incarnation the attempt that wrote it; stale attempts are refused
 * @param stream 1 for stdout, 2 for stderr
 * @param offset the offset of the first byte, counted from the task's first start
 * @param bytes the output data
 */
public record Output(ProcessId id, int incarnation, int stream, long offset, byte[] bytes)
    implements WireMessage {}
