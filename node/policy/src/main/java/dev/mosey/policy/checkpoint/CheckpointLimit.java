package dev.mosey.policy.checkpoint;

import dev.mosey.policy.text.Sizes;
import dev.mosey.protocol.id.NodeName;

/**
 * A limit on the size of the next checkpoint.
 *
 * @param bytes the largest size that fits
 * @param explanation states the limit and how to raise it
 */
public record CheckpointLimit(long bytes, String explanation) {
  /** Returns the limit of a single image. */
  public static CheckpointLimit ofSetting(NodeName node, long bytes) {
    return new CheckpointLimit(
        bytes, "mosd.processes.checkpoint.bytes-max is " + Sizes.format(bytes) + " on " + node);
  }

  /** Returns the limit that the other contents of the blob store leave. */
  public static CheckpointLimit ofStore(NodeName node, long bytes) {
    return new CheckpointLimit(
        bytes, "mosd.store.blobs.bytes-max leaves " + Sizes.format(bytes) + " on " + node);
  }

  /** Returns the limit that the disk's free space sets, if up to this multiple must be free. */
  public static CheckpointLimit ofDisk(NodeName node, long bytes, int multiple) {
    return new CheckpointLimit(
        bytes,
        "the free disk space of %s allows only %s; a checkpoint needs up to %s times its size"
            .formatted(node, Sizes.format(bytes), multiple));
  }

  /** Returns the limit that the task's home has announced. */
  public static CheckpointLimit ofHome(NodeName home, long bytes) {
    return new CheckpointLimit(
        bytes,
        "the home node "
            + home
            + " can store only "
            + Sizes.format(bytes)
            + " more; check its free disk space and mosd.store.blobs.bytes-max");
  }

  /** Returns the stricter limit, or this one if they are equal. */
  public CheckpointLimit min(CheckpointLimit other) {
    return other.bytes < bytes ? other : this;
  }

  /** Returns why a checkpoint of this size is refused. */
  public String refusal(long neededBytes) {
    return "the checkpoint needs about " + Sizes.format(neededBytes) + ", but " + explanation;
  }
}
