/** Selects the address at which a node listens as its machine's networks change. */
package dev.mosey.policy.address;
