/**
 * Defines a home's journal records and snapshots, and the batches of its group commit. Start at
 * {@link dev.mosey.node.home.journal.PersistentHomeState}.
 */
package dev.mosey.node.home.journal;
