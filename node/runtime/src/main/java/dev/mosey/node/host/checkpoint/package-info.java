/**
 * Stores and restores the checkpoints of commands, and pre-copies base images. Start at {@link
 * dev.mosey.node.host.checkpoint.Checkpointer}.
 */
package dev.mosey.node.host.checkpoint;
