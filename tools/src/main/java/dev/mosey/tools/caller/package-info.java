/**
 * The process that invoked a tool: its environment, files, streams, terminal, signals and time
 * zone. A resident server runs tools for many processes, so tools get these from {@link
 * dev.mosey.tools.caller.Caller}, which is the class to start with.
 */
package dev.mosey.tools.caller;
