package dev.mosey.protocol.job;

import dev.mosey.protocol.id.HostId;

/**
 * One node's part of a multi-node task.
 *
 * @param resources the resources that the task holds there
 * @param witnesses the witnesses of this node's lease, or null if the node may not extend it
 */
public record NodeShare(HostId host, int ranks, Resources resources, Witnesses witnesses) {}
