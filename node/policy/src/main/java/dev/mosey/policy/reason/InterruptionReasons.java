package dev.mosey.policy.reason;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.MemoryCopy;
import dev.mosey.protocol.job.Reason;
import java.math.BigDecimal;
import java.time.Instant;

/** Reasons why an attempt stopped before the task had finished. */
public final class InterruptionReasons {
  public static final Reason RESTART_REQUESTED =
      new Reason(Cause.RESTART_REQUESTED, "restart requested by the user");

  /** The host's view of an expired lease. */
  public static final Reason LEASE_NOT_RENEWED =
      new Reason(Cause.LEASE_EXPIRED, "lease expired: the host received no renewal from the home");

  public static final Reason HOST_SHUTDOWN =
      new Reason(Cause.HOST_SHUTDOWN, "the host was shut down");

  public static final Reason DAEMON_RESTART =
      new Reason(Cause.HOST_RESTARTED, "the host's daemon was restarted");

  public static final Reason PROCESS_GONE =
      new Reason(Cause.PROCESS_LOST, "the process disappeared while it was paused");

  public static final Reason NOT_ASSIGNED =
      new Reason(Cause.SUPERSEDED, "the task is no longer assigned to this host");

  /** Why the remaining nodes of a multi-node attempt are stopped. */
  public static final Reason OTHER_NODE_ENDED =
      new Reason(Cause.SUPERSEDED, "the job has stopped on another of its nodes");

  private InterruptionReasons() {}

  /** The attempt failed and will be retried. */
  public static Reason failed(NodeName host, Exit exit) {
    if (exit.cause() != null && !exit.lacksFiles()) {
      return new Reason(exit.cause(), exit.displayReason().text() + " on " + host);
    }
    String status = exit.code() != null ? "exit code " + exit.code() : "signal " + exit.signal();
    return new Reason(Cause.FAILED, "failed on " + host + " with " + status);
  }

  /** The home's view of an expired lease. */
  public static Reason leaseExpired(NodeName host, long leaseMillis) {
    String seconds = BigDecimal.valueOf(leaseMillis, 3).stripTrailingZeros().toPlainString();
    return new Reason(
        Cause.LEASE_EXPIRED, "lease expired: no heartbeat from " + host + " for " + seconds + " s");
  }

  /** The lease expired while the home itself had no contact with any other machine. */
  public static Reason homeCutOff(NodeName home, NodeName host) {
    return new Reason(
        Cause.LEASE_EXPIRED,
        "lease expired: " + home + " had no contact with " + host + " or any other machine");
  }

  /** The host was running normally when the lease expired. */
  public static Reason leaseNotRenewed(NodeName home, NodeName host) {
    return new Reason(
        Cause.LEASE_EXPIRED, "lease expired: its home " + home + " was unreachable from " + host);
  }

  /** The task is suspended in place because its lease has expired. */
  public static Reason homeUnreachable(NodeName home) {
    return new Reason(Cause.HOME_UNREACHABLE, "suspended until its home " + home + " is reachable");
  }

  /** A user cancelled the task without its home. */
  public static Reason cancelledOnHost(String user, NodeName home) {
    return new Reason(
        Cause.CANCELLED_ON_HOST, "cancelled by " + user + " while " + home + " was unreachable");
  }

  /** A new daemon on the host does not have the task. */
  public static Reason hostRestarted(NodeName host) {
    return new Reason(Cause.HOST_RESTARTED, host + " was restarted");
  }

  /** An administrator declared the host dead. */
  public static Reason hostForgotten(NodeName host) {
    return new Reason(Cause.HOST_FORGOTTEN, host + " was removed with 'mosctl forget'");
  }

  /** The host is up, but does not report a task that the restored job records assign to it. */
  public static Reason missingOnHost(NodeName host) {
    return new Reason(Cause.PROCESS_LOST, host + " no longer has the task");
  }

  /** The host lost control of the task's processes or of their files. */
  public static Reason processLost(String error) {
    return new Reason(Cause.PROCESS_LOST, error);
  }

  /** The host never acknowledged the order to start the task. */
  public static Reason notAcknowledged(NodeName host) {
    return new Reason(Cause.NOT_STARTED, host + " did not acknowledge the task");
  }

  /** The home has started a newer attempt. */
  public static Reason superseded(int attempt) {
    return new Reason(Cause.SUPERSEDED, "superseded by attempt " + attempt);
  }

  /** The home has a new data directory, which does not know the task. */
  public static Reason homeReplaced(NodeName home) {
    return new Reason(Cause.SUPERSEDED, "the job records of " + home + " are gone");
  }

  /**
   * The task continues elsewhere.
   *
   * @param target null if the source no longer knows it
   */
  public static Reason migrated(NodeName target) {
    return new Reason(Cause.MIGRATED, target == null ? "migrated" : "migrated to " + target);
  }

  /** The home committed a migration, but the target never ran the task. */
  public static Reason migrationFailed(String error) {
    return new Reason(Cause.MIGRATION_FAILED, "migration failed: " + error);
  }

  /** The host checkpointed the task and returned it to the queue. */
  public static Reason frozen(FrozenBy frozenBy, NodeName host) {
    String detail =
        switch (frozenBy) {
          case HAND -> "";
          case MEMORY -> ": " + host + " was short of memory";
          case OWNER -> ": " + host + " was needed by its own cluster or by a preferred partner";
          case SLEEP -> ": " + host + " was about to sleep or shut down";
          case LOAD, UNKNOWN -> ": " + host + " was overloaded";
        };
    return new Reason(Cause.FROZEN, "frozen" + detail);
  }

  /** The task is suspended in place. */
  public static Reason ownerActive(NodeName host) {
    return new Reason(Cause.OWNER_ACTIVE, "suspended while the owner of " + host + " is using it");
  }

  /** The home cannot read a checkpoint that it stored. */
  public static Reason checkpointUnreadable(String error) {
    return new Reason(Cause.CHECKPOINT_LOST, "cannot read the checkpoint: " + error);
  }

  /** The last host that was tried could not restore the checkpoint. */
  public static Reason restoreFailed(NodeName host, String error) {
    return new Reason(
        Cause.RESTORE_FAILED, "cannot restore the checkpoint on " + host + ": " + error);
  }

  /** No member has the CPU or libraries that the checkpoint needs. */
  public static Reason noHostForCheckpoint(String obstacle) {
    return new Reason(Cause.RESTORE_FAILED, "no node can restore the checkpoint: " + obstacle);
  }

  /**
   * Appends the point from which the task resumes after losing its newest checkpoint.
   *
   * @param image the older checkpoint, or null for a restart
   */
  public static Reason withFallback(Reason reason, Image image) {
    return reason.withRemark(
        image == null
            ? "restarting from the beginning"
            : "resuming from the checkpoint of " + Instant.ofEpochMilli(image.takenAtMillis()));
  }

  /** A running task's memory is being copied. */
  public static Reason migrating(MemoryCopy copy) {
    return new Reason(Cause.MIGRATING, "migrating to " + copy.target() + ": " + describe(copy));
  }

  private static String describe(MemoryCopy copy) {
    if (copy.paused()) {
      return "paused to send the rest";
    }
    return copy.round() == 0
        ? "preparing"
        : "round %s, %s of %s MiB copied"
            .formatted(
                copy.round(), copy.sentBytes() >> 20, Math.max(1, copy.expectedBytes() >> 20));
  }
}
