/** The embedded RocksDB engine of the key-value store. Start at {@link RocksStore}. */
package dev.mosey.node.store.rocks;
