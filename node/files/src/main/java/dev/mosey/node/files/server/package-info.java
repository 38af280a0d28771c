/**
 * The file server: a process on a home that runs as one user and serves that user's exported
 * directories to the mounts of other nodes. It outlives a restart of the daemon. Start at {@link
 * FileServer}.
 */
package dev.mosey.node.files.server;
