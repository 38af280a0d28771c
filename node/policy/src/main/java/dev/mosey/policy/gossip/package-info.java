/**
 * Selects gossip recipients and contents, and predicts the resulting report ages. All code is pure.
 * Start at {@code GossipPolicy}.
 */
package dev.mosey.policy.gossip;
