/**
 * Verifies that a node sees the same working directory as a job's submitter, and otherwise mounts
 * the submitter's files. Start at {@link SubmitterFiles}.
 */
package dev.mosey.node.files;
