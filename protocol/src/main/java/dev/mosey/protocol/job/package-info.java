/**
 * The values that describe a job and its outcome, shared by messages, events and the HTTP API.
 * Start with {@link dev.mosey.protocol.job.JobSpec}.
 */
package dev.mosey.protocol.job;
