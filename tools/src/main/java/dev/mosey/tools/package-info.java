/**
 * The entry point of the command-line tools. Start with {@link dev.mosey.tools.Main}, which looks
 * up a tool in {@link dev.mosey.tools.Tools}, parses its arguments and reports failures.
 */
package dev.mosey.tools;
