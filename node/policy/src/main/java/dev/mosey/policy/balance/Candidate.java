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
 * The balancer's view of a task that runs on this node.
 *
 * @param request the requested resources
 * @param residentMillis the time since the task started or arrived on this node
 * @param first true if the task has never run elsewhere, which exempts it from {@code residency}
 * @param rssBytes the resident memory
 * @param imageBytes the actual or estimated image size
 * @param move how the task can migrate
 * @param locked true if the owner has locked the task to this node
 * @param settled true if the task is running, rather than starting or migrating
 * @param backingOff true if the task's last migration failed recently
 * @param on the allowed nodes; empty allows all
 * @param not the excluded nodes
 * @param busyCores the average CPU usage on this node in cores, or {@link #UNKNOWN}
 * @param dirtyBytes the bytes that differ from the previous image, which can be pre-copied; the
 *     full image size if unknown
 * @param needs the requirements for a machine to restore the task, or null if there are none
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
  /** The CPU usage of a task that does not report any. */
  public static final double UNKNOWN = -1;

  private static final int NAMED_MOST = 4;

  /** Copies the lists and caps the dirty size at the image size. */
  public Candidate {
    on = List.copyOf(on);
    not = List.copyOf(not);
    dirtyBytes = Math.min(dirtyBytes, imageBytes);
  }

  /** Creates a candidate whose CPU usage and dirty size are unknown. */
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

  /** True if the job allows the node and the node can restore the task. */
  boolean mayGoTo(NodeState node) {
    return allows(node.name()) && (needs == null || needs.obstacle(node) == null);
  }

  private boolean allows(NodeName node) {
    return (on.isEmpty() || on.contains(node)) && !not.contains(node);
  }

  /** Explains why none of the nodes can accept the task. */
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

  /** Returns the image size in MiB. */
  double imageMb() {
    return imageBytes / (double) (1 << 20);
  }

  /** Returns the size of the changed part of the image in MiB. */
  double dirtyMb() {
    return dirtyBytes / (double) (1 << 20);
  }

  /**
   * Estimates the remaining run time at the current speed as the time already spent on this node.
   * Process lifetimes are heavy-tailed, so a process of age t can be expected to run for about
   * another t (Harchol-Balter and Downey, 1997). Counting from the arrival ensures that a migrated
   * task runs for a while before it migrates again.
   */
  public double remainingSeconds() {
    return residentMillis / 1_000.0;
  }
}
