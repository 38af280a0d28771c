/**
 * The Pekko Persistence plugins for this node's store: {@code mosey.journal} and {@code
 * mosey.snapshots}. Start at {@link StoreJournal}.
 */
package dev.mosey.node.store.journal;
