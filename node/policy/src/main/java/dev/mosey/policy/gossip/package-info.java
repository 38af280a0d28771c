/**
 * Selects gossip recipients and contents, and predicts the resulting report ages. All code is pure.
 */
package dev.mosey.policy.gossip;
