/** Authenticates local users to their node through the peer credentials of a Unix domain socket. */
package dev.mosey.node.login;
