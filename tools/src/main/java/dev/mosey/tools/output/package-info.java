/** Output formatting for the tools: tables, timestamps, durations and sizes. */
package dev.mosey.tools.output;
