package dev.mosey.node.schedule;

import dev.mosey.protocol.id.NodeName;

/**
 * The status of a task as reported by its home.
 *
 * @param host the task's current host, or null if it has none
 * @param finishedAtMillis the finish time in epoch milliseconds, or 0 if the task has not finished
 */
public record TaskOutcome(NodeName host, long finishedAtMillis) {}
