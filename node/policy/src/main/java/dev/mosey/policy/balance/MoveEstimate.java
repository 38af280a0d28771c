package dev.mosey.policy.balance;

import dev.mosey.protocol.id.NodeName;

/**
 * What a move to one node would bring a process, and cost it, whether or not that pays.
 *
 * @param gainSeconds of its remaining time, as the policy expects it; 0 or less: it would not be
 *     faster there
 */
public record MoveEstimate(NodeName node, double gainSeconds, double costSeconds) {}
