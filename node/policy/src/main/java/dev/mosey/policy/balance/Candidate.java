package dev.mosey.policy.balance;

import dev.mosey.policy.balance.BalanceDecision.Stay;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * One process that runs here, as the balancer sees it.
 *
 * @param id which
 * @param request what it asked for
 * @param residentMillis how long it has been here
 * @param first it has begun here, and was nowhere before: {@code residency} does not hold it
 * @param rssBytes resident memory
 * @param imageBytes size of its image, or an estimate
 * @param move how it can move
 * @param locked its owner wants it to stay
 * @param settled it runs; neither does it start nor move
 * @param backingOff its last move failed a short while ago
 * @param on only there; empty = anywhere
 * @param not never there
 * @param busyCores how many cores it has kept busy on average while it was here; {@link #UNKNOWN}
 *     when it does not tell
 * @param dirtyBytes how much of its image differs from the one before, which can go ahead; all of
 *     it while that is not known
 * @param needs what the machine must be on which it can go on; null = any
 */
public record Candidate(
    ProcessId id,
    Resources request,
    long residentMillis,
    boolean first,
    long rssBytes,
    long imageBytes,
    MoveMode move,
    boolean locked,
    boolean settled,
    boolean backingOff,
    List<NodeName> on,
    List<NodeName> not,
    double busyCores,
    long dirtyBytes,
    MachineCompatibility needs) {
  /** Of a process that does not tell how much it computes. */
  public static final double UNKNOWN = -1;

  private static final int NAMED_MOST = 4;

  /** Copies the lists; no more can differ than there is. */
  public Candidate {
    on = List.copyOf(on);
    not = List.copyOf(not);
    dirtyBytes = Math.min(dirtyBytes, imageBytes);
  }

  /** Of which it is not known how much it computes, nor how much of its image changes. */
  public Candidate(
      ProcessId id,
      Resources request,
      long residentMillis,
      boolean first,
      long rssBytes,
      long imageBytes,
      MoveMode move,
      boolean locked,
      boolean settled,
      boolean backingOff,
      List<NodeName> on,
      List<NodeName> not) {
    this(
        id,
        request,
        residentMillis,
        first,
        rssBytes,
        imageBytes,
        move,
        locked,
        settled,
        backingOff,
        on,
        not,
        UNKNOWN,
        imageBytes,
        null);
  }

  /** Whether its owner allows that node, and it could go on there. */
  boolean mayGoTo(NodeState node) {
    return allows(node.name()) && (needs == null || needs.obstacle(node) == null);
  }

  private boolean allows(NodeName node) {
    return (on.isEmpty() || on.contains(node)) && !not.contains(node);
  }

  /** Why none of these nodes has room for it. */
  Stay nowhere(List<NodeState> nodes) {
    List<NodeState> allowed = nodes.stream().filter(node -> allows(node.name())).toList();
    if (needs == null || allowed.isEmpty() || allowed.stream().anyMatch(this::mayGoTo)) {
      return Stay.because(StayReason.NO_ROOM);
    }
    String why =
        allowed.stream().limit(NAMED_MOST).map(needs::obstacle).collect(Collectors.joining(", "));
    String more = allowed.size() > NAMED_MOST ? ", and more" : "";
    StayReason reason = StayReason.OTHER_MACHINES;
    return new Stay(reason, null, Map.of(), reason.sentence() + ": " + why + more);
  }

  /** Resident memory in MiB. */
  public double rssMb() {
    return rssBytes / (double) (1 << 20);
  }

  /** Size of its image in MiB. */
  double imageMb() {
    return imageBytes / (double) (1 << 20);
  }

  /** What changes of its image, in MiB. */
  double dirtyMb() {
    return dirtyBytes / (double) (1 << 20);
  }

  /**
   * How long it will still need at its present pace, in seconds: as long as it has run here. Nobody
   * knows better without being told: for the heavy-tailed running times that processes have, what
   * has run for t will run for about another t (Harchol-Balter and Downey, 1997). It is counted
   * from the arrival here, so that what has just moved must run a while before it moves again.
   */
  public double remainingSeconds() {
    return residentMillis / 1_000.0;
  }
}
