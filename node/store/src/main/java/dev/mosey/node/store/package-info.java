/**
 * A node's persistent storage. By default, job records, history and the spool are in RocksDB, and
 * blobs and output are in files. Data is synced before it is acknowledged, and corruption is
 * reported, never skipped. See {@code docs/adr/0001-embedded-store.md} for the rationale and
 * measurements. Start at {@link NodeStore}.
 */
package dev.mosey.node.store;
