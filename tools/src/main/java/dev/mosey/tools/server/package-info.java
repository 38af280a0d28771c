/**
 * The resident server that runs tools for the native front end, which avoids JVM startup time.
 * Start with {@link dev.mosey.tools.server.ToolServer}.
 */
package dev.mosey.tools.server;
