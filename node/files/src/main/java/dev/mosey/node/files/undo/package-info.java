/**
 * Lets a file server roll a live task's changes back to a checkpoint. Records are stored in the
 * format of {@link dev.mosey.node.files.wire.Frame}, in a directory named for the protocol version.
 * Start at {@link UndoLog}.
 */
package dev.mosey.node.files.undo;
