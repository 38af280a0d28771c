package dev.mosey.policy.checkpoint;

import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.CheckpointAllowance;
import java.util.List;

/** The rules that hosts and homes apply to the space of checkpoints. */
public final class CheckpointRules {
  /** A restore opens every image of a chain, and a home fetches them one after another. */
  static final int CHAIN_LENGTH_MAX = 32;

  /** Smaller images are not used as a base, because writing them is as fast as comparing them. */
  public static final long BASE_BYTES_MIN = 8 << 20;

  private static final long HEADROOM_BYTES_MAX = 4L << 30;

  private CheckpointRules() {}

  /**
   * Returns how much of a disk's free space checkpoints may take. They leave as much as they take,
   * up to 4 GiB, for the files of running programs.
   */
  public static long usableBytes(long freeBytes) {
    return Math.max(freeBytes / 2, freeBytes - HEADROOM_BYTES_MAX);
  }

  /** True if Mosey chooses the times of a live command's checkpoints, within a write budget. */
  public static boolean isBudgeted(JobSpec spec) {
    return spec.movesAsItIs() && spec.checkpointMillis() <= 0;
  }

  /**
   * Returns the images on which the next periodic checkpoint builds, or none if it is a full one.
   *
   * @param chain the latest image and its bases, newest first
   */
  public static List<Blob> nextBases(List<Blob> chain) {
    long fullBytes = chain.isEmpty() ? 0 : chain.getLast().bytes();
    long incrementBytes = chain.stream().mapToLong(Blob::bytes).sum() - fullBytes;
    if (fullBytes < BASE_BYTES_MIN || incrementBytes >= fullBytes) {
      return List.of();
    }
    return chain.size() < CHAIN_LENGTH_MAX ? chain : List.of(chain.getLast());
  }

  /**
   * True if the store stays at most half full even if all of the task's memory has changed. A chain
   * can be deleted only after a full image has replaced it, so chains must leave space for that.
   */
  public static boolean hasSpaceForIncrement(CheckpointAllowance store, long fullBytes) {
    return fullBytes <= (store.freeBytes() - store.usedBytes()) / 2;
  }

  /**
   * Like {@link #hasSpaceForIncrement}, for a home whose allowance may not include the chain yet.
   *
   * @param chain the bases of the increment, newest first
   */
  public static boolean homeHasSpaceForIncrement(CheckpointAllowance home, List<Blob> chain) {
    long chainBytes = chain.stream().mapToLong(Blob::bytes).sum();
    return hasSpaceForIncrement(home, chain.getLast().bytes() + chainBytes);
  }

  /** True if a home has enough space to keep each task's previous checkpoint as a fallback. */
  public static boolean keepsPreviousCheckpoint(CheckpointAllowance store) {
    return store.usedBytes() <= store.freeBytes();
  }
}
