/**
 * The cluster key, invitations, and the files by which tools find and authenticate to a node. Start
 * with {@link dev.mosey.protocol.key.KeyDirectory}.
 */
package dev.mosey.protocol.key;
