/**
 * The messages between a mount on a host, the file server on a home, and their daemons. Fields are
 * positional, so any change needs a new {@link dev.mosey.node.files.wire.Op#PROTOCOL_VERSION}.
 * Start at {@link Op}.
 */
package dev.mosey.node.files.wire;
