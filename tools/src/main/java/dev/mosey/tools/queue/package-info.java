/** The {@code mosq} tool, which submits, lists, waits for and controls jobs. */
package dev.mosey.tools.queue;
