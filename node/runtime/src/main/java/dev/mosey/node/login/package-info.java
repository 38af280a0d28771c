/**
 * Authenticates local users to their node through the peer credentials of a Unix domain socket.
 * Start at {@link LocalLogin}.
 */
package dev.mosey.node.login;
