/**
 * The configuration tools: {@code mosconf} and {@code setpe} edit a user's configuration file, and
 * {@code setcl} configures partner clusters. Start at {@link dev.mosey.tools.conf.Mosconf}.
 */
package dev.mosey.tools.conf;
