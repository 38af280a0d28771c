package dev.mosey.policy.load;

/**
 * Computes a node's share of its machine and the external (non-Mosey) part of the run queue.
 *
 * <p>Several nodes may share a machine, for example in containers or in a trial on a laptop. They
 * see the same run queue, which includes each other's workloads. If those counted as external load,
 * all nodes would report the same load and nothing would migrate. The cores are therefore split
 * evenly among the nodes, unless a container limit applies. The workloads of all nodes are
 * subtracted from the run queue, and the remainder is external load that is spread over all cores.
 * This load is equal for the nodes of one machine, so it cancels out when they are compared.
 */
public final class MachineShare {
  private MachineShare() {}

  /**
   * Returns the node's share of the cores, at least 1.
   *
   * @param machineCores the machine's total cores
   * @param limitCores the node's CPU quota or cpuset size; 0 or less means no limit
   * @param nodeCount the number of nodes on the machine, including this one
   */
  public static int cores(int machineCores, double limitCores, int nodeCount) {
    if (limitCores > 0 && limitCores < machineCores) {
      return (int) Math.max(1, Math.round(limitCores));
    }
    return (int) Math.max(1, Math.round(machineCores / (double) Math.max(1, nodeCount)));
  }

  /** Returns the load that the external demand adds to every node on the machine. */
  public static double externalLoad(double externalDemand, int machineCores, double speed) {
    return Loads.load(externalDemand, Math.max(1, machineCores), speed);
  }
}
