/**
 * The data directory, durable file operations, and the settings and exception that all stores
 * share. Start at {@link DataDirectory}.
 */
package dev.mosey.node.store.disk;
