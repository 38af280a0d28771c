/**
 * Defines routes, requests and responses independently of the HTTP server, and generates the
 * OpenAPI document. Start at {@link Route}.
 */
@NullMarked
package dev.mosey.node.route;

import org.jspecify.annotations.NullMarked;
