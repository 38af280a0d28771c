package dev.mosey.policy.balance;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.Map;

/**
 * The result of one balancing round for the tasks on this node.
 *
 * @param departures the migrations to start now, in order
 * @param stays the reason why each remaining task does not migrate
 */
public record BalanceDecision(List<Departure> departures, Map<ProcessId, Stay> stays) {
  /** Makes immutable copies of the collections. */
  public BalanceDecision {
    departures = List.copyOf(departures);
    stays = Map.copyOf(stays);
  }

  /**
   * A decision to migrate one task.
   *
   * @param request the task's requested resources
   * @param reason the reason for the move ledger, such as {@code balance}, {@code memory} or {@code
   *     drain}
   * @param gainSeconds the predicted reduction of the task's remaining run time
   * @param costSeconds the predicted cost of the migration
   * @param factors the values on which the decision was based, by name
   */
  public record Departure(
      ProcessId id,
      NodeName target,
      Resources request,
      String reason,
      double gainSeconds,
      double costSeconds,
      Map<String, Double> factors) {
    /**
     * The factor with the cores that the task uses beyond its request; absent if there are none.
     */
    static final String UNDECLARED_CORES = "undeclared_cores";

    /** The reason for a migration that is expected to speed up the task. */
    public static final String BALANCE = "balance";

    /** The reason for a migration that relieves a memory shortage. */
    public static final String MEMORY = "memory";

    /**
     * The reason for a migration back to the home because the task mostly waits for remote files.
     */
    public static final String FILES = "files";

    /** Returns the cores that the task uses beyond its request. */
    public double undeclaredDemand() {
      return factors.getOrDefault(UNDECLARED_CORES, 0.0);
    }

    /** True if the reason denotes an automatic migration rather than a requested one. */
    public static boolean isAutomatic(String reason) {
      return BALANCE.equals(reason) || MEMORY.equals(reason) || FILES.equals(reason);
    }
  }

  /**
   * A decision not to migrate a task.
   *
   * @param bestTarget the target that came closest to qualifying, or null
   * @param factors the values on which the decision was based, by name
   * @param detail a specific message that replaces the reason's default message, or null
   */
  public record Stay(
      StayReason reason, NodeName bestTarget, Map<String, Double> factors, String detail) {
    /** Names the nodes that accept no guests, if the task stays for lack of a target. */
    Stay withClosedNodes(List<NodeState> peers) {
      if (reason != StayReason.NO_ROOM && reason != StayReason.NO_FRESH_PEER) {
        return this;
      }
      List<String> names =
          peers.stream().filter(peer -> !peer.open()).map(peer -> peer.name().value()).toList();
      if (names.isEmpty()) {
        return this;
      }
      String nodes =
          names.size() > Candidate.LISTED_NODES_MAX
              ? names.size() + " nodes"
              : String.join(", ", names);
      String text = nodes + (names.size() == 1 ? " is" : " are") + " not accepting guests";
      return because(reason, names.size() == peers.size() ? text : text + ", and " + message());
    }

    /** Creates a decision that uses the reason's default message. */
    public Stay(StayReason reason, NodeName bestTarget, Map<String, Double> factors) {
      this(reason, bestTarget, factors, null);
    }

    /** Returns the explanation shown to users. */
    public String message() {
      return detail == null ? reason.message() : detail;
    }

    /** Creates a decision with only a reason. */
    public static Stay because(StayReason reason) {
      return because(reason, /* detail= */ null);
    }

    /** Creates a decision with a specific message. */
    public static Stay because(StayReason reason, String detail) {
      return new Stay(reason, /* bestTarget= */ null, Map.of(), detail);
    }
  }
}
