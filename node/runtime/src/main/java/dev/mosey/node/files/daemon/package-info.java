/**
 * The daemon's part in exporting and mounting files. It starts the helper processes, tells them
 * which attempts are current, and carries their traffic, so that only the daemon has the key. Start
 * at {@link FileService}.
 */
package dev.mosey.node.files.daemon;
