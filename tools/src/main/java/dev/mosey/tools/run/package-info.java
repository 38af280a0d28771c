/**
 * {@code mosrun} and related tools, which run a program on another node as if it were local. Start
 * with {@link dev.mosey.tools.run.Mosrun}.
 */
package dev.mosey.tools.run;
