/**
 * The {@code mosq} and {@code moskillall} tools, with the subcommands that list and control jobs.
 * Start with {@link dev.mosey.tools.queue.Mosq}, which names the implementation of each subcommand.
 */
package dev.mosey.tools.queue;
