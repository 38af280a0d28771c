/**
 * Converts between HTTP and API requests, and serves blobs, attached streams and the web page.
 * Start at {@link HttpServer}.
 */
package dev.mosey.node.gateway.http;
