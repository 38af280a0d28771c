/**
 * A small HTTP/1.1 client for the node API, with node discovery, authentication and failover. Start
 * with {@link dev.mosey.tools.client.Client}.
 */
package dev.mosey.tools.client;
