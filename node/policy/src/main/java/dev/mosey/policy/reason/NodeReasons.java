package dev.mosey.policy.reason;

import dev.mosey.policy.platform.Architectures;
import dev.mosey.policy.software.CopyStatus;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.KeptRoom;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;

/** Reasons why a node does not run a job. Callers show them next to the node's name. */
public final class NodeReasons {
  public static final Reason CLOSED = new Reason(Cause.NODE_CLOSED, "not accepting guests");
  public static final Reason UNREACHABLE = new Reason(Cause.NODE_CLOSED, "unreachable");
  public static final Reason ASLEEP =
      new Reason(Cause.NODE_CLOSED, "asleep; it is woken if the job fits and keeps waiting");
  public static final Reason NOT_WOKEN =
      new Reason(
          Cause.NODE_CLOSED,
          "asleep, and did not wake in three attempts; check its firmware, then run 'mosctl wake'");
  public static final Reason EXCLUDED = new Reason(Cause.NODE_EXCLUDED, "excluded by the job");
  public static final Reason NOT_A_HOST = new Reason(Cause.NODE_UNSUITABLE, "does not run tasks");

  public static final Reason NOT_OFFERED =
      new Reason(Cause.NODE_BUSY, "has free capacity, but has not offered it to this home yet");

  public static final Reason RUNS_EXCLUSIVE_TASK =
      new Reason(Cause.NODE_BUSY, "an exclusive job is using the whole node");
  public static final Reason NOT_EMPTY =
      new Reason(Cause.NODE_BUSY, "the job is exclusive, and other tasks are running");
  public static final Reason TOO_OLD =
      new Reason(
          Cause.NODE_UNSUITABLE,
          "needs a newer Mosey for several nodes, --exclusive or placeholders in --env");
  public static final Reason TASK_FAILED_THERE =
      new Reason(Cause.NODE_FAILING, "the task has already failed on this node");

  public static final Reason NO_SNAPSHOTS =
      new Reason(Cause.NODE_UNSUITABLE, "needs a newer Mosey for --system home");

  public static final Reason NO_COPIES =
      new Reason(Cause.NODE_UNSUITABLE, "needs a newer Mosey for --home");
  public static final Reason NO_SLOTS =
      new Reason(Cause.NODE_UNSUITABLE, "needs x86-64 and a newer Mosey for mosrun --spread");
  public static final Reason HANDED_OVER =
      new Reason(Cause.NODE_EXCLUDED, "has handed the job over with --home");

  private NodeReasons() {}

  /** The node's CPU cannot run programs for the job's architectures. */
  public static Reason otherArchitecture(String architecture) {
    return new Reason(Cause.NODE_UNSUITABLE, Architectures.describeForeign(architecture));
  }

  /** The job's program works only with its home's real system. */
  public static Reason keptHome(String home, String why) {
    return new Reason(Cause.NODE_EXCLUDED, "the job runs only on " + home + ", because " + why);
  }

  /** The node has not heard of the job's snapshot. */
  public static Reason noCopy(String home) {
    return new Reason(Cause.NODE_COPYING, "has no copy of the software of " + home + " yet");
  }

  /** The node's copy of the job's snapshot is under way, or has failed. */
  public static Reason copyNotReady(CopyStatus copy) {
    return new Reason(
        copy.state() == CopyStatus.State.FAILED ? Cause.NODE_UNSUITABLE : Cause.NODE_COPYING,
        copy.describe());
  }

  /** A host refused to start a task, and explained why in this text. */
  public static Reason refused(RefusalCode code, String text) {
    Cause cause =
        switch (code) {
          case FULL -> Cause.NODE_BUSY;
          case BLOCKED -> Cause.NODE_CLOSED;
          case NO_DIRECTORY -> Cause.NO_DIRECTORY;
          case NO_COMMAND -> Cause.COMMAND_NOT_FOUND;
          case NOT_EXECUTABLE -> Cause.NOT_EXECUTABLE;
          case NO_IMAGE, STALE, STOPPED -> Cause.NOT_STARTED;
          case NOT_ABLE -> Cause.NODE_UNSUITABLE;
          case NO_SPACE -> Cause.NO_SPACE;
          case NO_USER -> Cause.NO_USER;
          case RESTORE_FAILED, IMAGE_STALE -> Cause.RESTORE_FAILED;
          case UNKNOWN -> Cause.OTHER;
        };
    return new Reason(cause, Objects.requireNonNullElse(text, cause.word()));
  }

  /** Returns a host's explanation. For a command, hosts report the error without the file name. */
  public static String refusalText(GuestState.Refused refused, JobSpec spec) {
    boolean concernsCommand =
        refused.code() == RefusalCode.NO_COMMAND || refused.code() == RefusalCode.NOT_EXECUTABLE;
    return concernsCommand && !spec.command().isEmpty()
        ? spec.command().getFirst() + ": " + refused.why()
        : refused.why();
  }

  /** Puts the node's name before a reason that is shown on its own. */
  public static Reason named(NodeName node, Reason reason) {
    return new Reason(reason.cause(), node + ": " + reason.text());
  }

  /** The node is closed because of its owner. */
  public static Reason closed(String detail) {
    return new Reason(Cause.NODE_CLOSED, CLOSED.text() + ": " + detail);
  }

  /** The home's circuit breaker for the node is open. */
  public static Reason failing(String failures) {
    return new Reason(Cause.NODE_FAILING, "temporarily excluded: " + failures);
  }

  /** The job names the nodes on which it may run. */
  public static Reason restrictedTo(List<NodeName> nodes) {
    String names = nodes.stream().map(NodeName::value).collect(Collectors.joining(", "));
    return new Reason(Cause.NODE_EXCLUDED, "the job runs only on " + names);
  }

  /** A rule between partner clusters keeps the job off the node. */
  public static Reason forbidden(String rule) {
    return new Reason(Cause.NODE_EXCLUDED, rule);
  }

  /** The node can neither see nor mount the submitter's directory. */
  public static Reason noDirectory(String detail) {
    return new Reason(Cause.NO_DIRECTORY, detail);
  }

  /** The node's CPU or libraries cannot restore the task's checkpoint. */
  public static Reason incompatible(String difference) {
    return new Reason(Cause.NODE_UNSUITABLE, difference);
  }

  /** The job requires a label that the node does not have. */
  public static Reason missingLabel(String label) {
    return new Reason(Cause.NODE_UNSUITABLE, "lacks the label " + label);
  }

  /** The job needs more of a resource than the node has in total. */
  public static Reason tooSmall(String resource, double needed, double total) {
    return new Reason(Cause.NODE_UNSUITABLE, describeShortage(resource, needed, total));
  }

  /** The job needs more of a resource than is free on the node. */
  public static Reason notFree(String resource, double needed, double free) {
    return new Reason(Cause.NODE_BUSY, describeShortage(resource, needed, free) + " free");
  }

  /** Too few GPUs are free, and some are in use without having been assigned. */
  public static Reason gpusOccupied(String resource, double needed, double free, int occupied) {
    return new Reason(
        Cause.NODE_BUSY,
        notFree(resource, needed, free).text() + " (other programs occupy " + occupied + ")");
  }

  /** Too few GPUs are free, and some are withheld because of an error. */
  public static Reason gpusFaulty(String resource, double needed, double free, String fault) {
    return new Reason(Cause.NODE_BUSY, notFree(resource, needed, free).text() + " (" + fault + ")");
  }

  private static String describeShortage(String resource, double needed, double available) {
    String gpuType = Resources.gpuTypeIn(resource);
    String plural = needed == 1 ? "" : "s";
    String resourceLabel =
        switch (resource) {
          case Resources.MEMORY_MB -> "MiB of memory";
          case Resources.CORES -> "core" + plural;
          case "gpu" -> "GPU" + plural;
          default -> gpuType == null ? resource : "GPU" + plural + " of type " + gpuType;
        };
    String unit = resource.equals(Resources.MEMORY_MB) ? " MiB" : "";
    String availableText = available <= 0 ? "none" : formatNumber(available) + unit;
    return "needs "
        + formatNumber(needed)
        + " "
        + resourceLabel
        + "; the node has "
        + availableText;
  }

  private static String formatNumber(double amount) {
    return amount == Math.rint(amount) ? Long.toString((long) amount) : Double.toString(amount);
  }

  /** All of the node's slots are taken. */
  public static Reason noFreeSlot(int slots) {
    return new Reason(
        Cause.NODE_BUSY,
        slots == 1 ? "the only slot is in use" : "all " + slots + " slots are in use");
  }

  /**
   * The node has reserved its capacity.
   *
   * @param job the job being explained, or null if it has not been submitted
   */
  public static Reason reserved(KeptRoom reservation, JobId job) {
    String text;
    if (!reservation.job().equals(job)) {
      text = reservation.job() + ", which has waited " + formatDuration(reservation.waitedMillis());
    } else if (reservation.startsInMillis() == KeptRoom.UNKNOWN) {
      text = "this job, which starts when enough running tasks have finished";
    } else {
      text = "this job, which starts within " + formatDuration(reservation.startsInMillis());
    }
    return new Reason(Cause.NODE_RESERVED, "capacity is reserved for " + text);
  }

  private static String formatDuration(long millis) {
    long seconds = Math.max(1, Math.round(millis / 1000.0));
    if (seconds < 120) {
      return seconds + " s";
    }
    return seconds < 7_200
        ? Math.round(seconds / 60.0) + " min"
        : Math.round(seconds / 3600.0) + " h";
  }
}
