/**
 * The key-value store that both engines implement, with group commit, and the history and spool
 * that build on it. Start at {@link BooksStore}.
 */
package dev.mosey.node.store.table;
