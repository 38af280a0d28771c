/**
 * Decides what a snapshot of a home's installed software contains, and which copies a node keeps.
 * Start at {@code SnapshotRules}.
 */
@NullMarked
package dev.mosey.policy.software;

import org.jspecify.annotations.NullMarked;
