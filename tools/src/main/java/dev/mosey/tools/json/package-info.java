/**
 * A small JSON tree parser and writer. It starts much faster than an object mapper, which matters
 * for a tool that runs for 50 ms. Start with {@link dev.mosey.tools.json.JsonValue}.
 */
package dev.mosey.tools.json;
