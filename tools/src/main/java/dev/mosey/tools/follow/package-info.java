/**
 * Waits for jobs and reads their output, across migrations and outages of the home. Start with
 * {@link dev.mosey.tools.follow.WaitCommand} and {@link dev.mosey.tools.follow.LogsCommand}.
 */
package dev.mosey.tools.follow;
