/** Verifies that a node sees the same working directory as a job's submitter. */
package dev.mosey.node.files;
