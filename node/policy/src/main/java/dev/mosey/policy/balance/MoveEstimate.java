package dev.mosey.policy.balance;

import dev.mosey.protocol.id.NodeName;

/**
 * The predicted gain and cost of migrating a task to one node, whether or not it is worthwhile.
 *
 * @param gainSeconds the predicted reduction of the remaining run time; 0 or less if the task would
 *     not run faster
 */
public record MoveEstimate(NodeName node, double gainSeconds, double costSeconds) {}
