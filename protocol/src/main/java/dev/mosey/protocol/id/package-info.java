/**
 * Validated names and ids of nodes, users, jobs and tasks. Start with {@link
 * dev.mosey.protocol.id.JobId} and {@link dev.mosey.protocol.id.ProcessId}.
 */
package dev.mosey.protocol.id;
