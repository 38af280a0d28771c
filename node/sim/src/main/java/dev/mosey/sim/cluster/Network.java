package dev.mosey.sim.cluster;

import java.util.List;

/**
 * The simulated network.
 *
 * @param latencyMillis the one-way latency
 * @param bandwidthMibPerSecond the bandwidth of each migration; migrations do not compete for it
 * @param lossRate the fraction of gossip messages lost, 0 to 1; migrations retransmit instead
 * @param partitions the scheduled network partitions
 */
public record Network(
    long latencyMillis, double bandwidthMibPerSecond, double lossRate, List<Partition> partitions) {
  /** A local network: 1 ms, 100 MiB/s, no loss. */
  public static final Network LOCAL = new Network(1, 100, 0, List.of());

  /**
   * A temporary partition between the machines numbered below a boundary and the rest.
   *
   * @param boundary the number of the first machine on the second side
   */
  public record Partition(long fromMillis, long toMillis, int boundary) {}

  public Network {
    partitions = List.copyOf(partitions);
  }

  /** True if no partition separates the two machines. */
  public boolean isConnected(int from, int to, long nowMillis) {
    return partitionedSince(from, to, nowMillis) < 0;
  }

  /**
   * Returns the start of the partition that separates two machines, in milliseconds, or -1 if none.
   */
  public long partitionedSince(int from, int to, long nowMillis) {
    for (Partition partition : partitions) {
      if (nowMillis >= partition.fromMillis()
          && nowMillis < partition.toMillis()
          && from < partition.boundary() != to < partition.boundary()) {
        return partition.fromMillis();
      }
    }
    return -1;
  }
}
