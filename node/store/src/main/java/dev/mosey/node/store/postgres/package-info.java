/**
 * The PostgreSQL engine of the key-value store, from which another node can take over a home. Start
 * at {@link PostgresStore}.
 */
package dev.mosey.node.store.postgres;
