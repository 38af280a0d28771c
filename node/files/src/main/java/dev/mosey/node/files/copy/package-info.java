/**
 * Copies a user's files to the home of their jobs, and returns the results. Start with {@link
 * dev.mosey.node.files.copy.CopyHelper}, which runs as the user on both machines.
 *
 * <p>The <em>origin</em> is the submitter's machine. The home stores the copy and its
 * <em>base</em>: the version of each path on which both last agreed. Either direction stages the
 * changed files, flushes them, and merges them against the base by content, so any step can be
 * repeated.
 *
 * <p>Paths are those of the origin, with one character for each byte.
 */
@NullMarked
package dev.mosey.node.files.copy;

import org.jspecify.annotations.NullMarked;
