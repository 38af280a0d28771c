/** The resident server that runs tools for the native front end, which avoids JVM startup time. */
package dev.mosey.tools.server;
