package dev.mosey.policy.balance;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.Map;

/**
 * What one round decided about the processes of this node.
 *
 * @param departures to be begun now, in this order
 * @param stays why each of the others stays
 */
public record BalanceDecision(List<Departure> departures, Map<ProcessId, Stay> stays) {
  /** Copies. */
  public BalanceDecision {
    departures = List.copyOf(departures);
    stays = Map.copyOf(stays);
  }

  /**
   * One process leaves.
   *
   * @param id which
   * @param target for where
   * @param request what it takes with it
   * @param reason word of the move ledger: {@code balance}, {@code memory}, {@code drain}, ...
   * @param gainSeconds predicted gain over its remaining time
   * @param costSeconds predicted cost of the move
   * @param figures what decided, by name
   */
  public record Departure(
      ProcessId id,
      NodeName target,
      Resources request,
      String reason,
      double gainSeconds,
      double costSeconds,
      Map<String, Double> figures) {
    /** The reason of those that leave because they are better off elsewhere. */
    public static final String BALANCE = "balance";

    /** The reason of those that leave because memory is short. */
    public static final String MEMORY = "memory";

    /** The reason of a task that returns to its home because it mostly waits for files. */
    public static final String FILES = "files";

    /** Whether the balancer gives this reason: nobody has asked for the move. */
    public static boolean isBalancers(String reason) {
      return BALANCE.equals(reason) || MEMORY.equals(reason) || FILES.equals(reason);
    }
  }

  /**
   * One process stays.
   *
   * @param reason why
   * @param best the node that came nearest, or null
   * @param figures what decided, by name
   * @param text replaces the general sentence of the reason with a more specific one; or null
   */
  public record Stay(StayReason reason, NodeName best, Map<String, Double> figures, String text) {
    /** Of which the reason says all. */
    public Stay(StayReason reason, NodeName best, Map<String, Double> figures) {
      this(reason, best, figures, null);
    }

    /** The reason as a sentence. */
    public String sentence() {
      return text == null ? reason.sentence() : text;
    }

    /** Without figures. */
    public static Stay because(StayReason reason) {
      return new Stay(reason, null, Map.of());
    }
  }
}
