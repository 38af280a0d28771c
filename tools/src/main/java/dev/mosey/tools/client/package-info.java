/** A small HTTP/1.1 client for the node API, with node discovery, authentication and failover. */
package dev.mosey.tools.client;
