/**
 * Decides how much space and disk wear checkpoints may cost, and which are incremental. Start at
 * {@code CheckpointRules}.
 */
@NullMarked
package dev.mosey.policy.checkpoint;

import org.jspecify.annotations.NullMarked;
