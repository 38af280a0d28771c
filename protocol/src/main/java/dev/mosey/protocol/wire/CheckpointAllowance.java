package dev.mosey.protocol.wire;

/**
 * How much a node's store can spend on checkpoints. A home repeats it in its {@link Orders}, so
 * that hosts do not stop a task for a checkpoint that the home would refuse.
 *
 * @param usedBytes the size of the store's contents
 * @param freeBytes the size of the largest checkpoint that the store accepts now
 * @param budgetBytes the unused part of the disk's budget for periodic checkpoints
 */
public record CheckpointAllowance(long usedBytes, long freeBytes, long budgetBytes) {}
