/**
 * Authenticates, authorizes and audits requests, and rotates the cluster key. Start at {@link
 * AccessCheck}.
 */
package dev.mosey.node.gateway.auth;
