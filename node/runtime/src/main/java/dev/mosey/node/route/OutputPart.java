package dev.mosey.node.route;

import org.jspecify.annotations.NullUnmarked;

/**
 * A chunk of a task's stored output, as sent between nodes; at most 32 KiB.
 *
 * @param offset the position of the first byte in the stream
 * @param size the size of the stream so far
 * @param state the task's state, as named in the API
 * @param truncated whether the task wrote more output than is stored
 * @param incarnation the attempt that wrote the latest output
 * @param bytes the data
 */
@NullUnmarked
public record OutputPart(
    long offset, long size, String state, boolean truncated, int incarnation, byte[] bytes) {}
