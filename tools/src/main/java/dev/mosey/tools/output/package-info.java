/**
 * Output formatting for the tools: tables, timestamps, durations and sizes. Start with {@link
 * dev.mosey.tools.output.Table}.
 */
package dev.mosey.tools.output;
