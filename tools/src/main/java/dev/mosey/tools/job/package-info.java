/**
 * Resolves the jobs and signals named on a command line, and describes jobs as text. Start with
 * {@link dev.mosey.tools.job.JobIds} and {@link dev.mosey.tools.job.JobText}.
 */
package dev.mosey.tools.job;
