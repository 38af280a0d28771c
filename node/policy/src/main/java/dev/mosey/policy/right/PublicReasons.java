package dev.mosey.policy.right;

import dev.mosey.protocol.job.Cause;
import java.util.EnumSet;
import java.util.Set;

/**
 * Decides how much of a job's reason other users may read. Many reasons quote paths or commands.
 */
public final class PublicReasons {
  /**
   * The causes whose texts contain only names of nodes, job IDs and numbers. New causes are
   * private.
   */
  private static final Set<Cause> PUBLIC_CAUSES =
      EnumSet.of(
          Cause.CANCELLED,
          Cause.TIME_LIMIT,
          Cause.IDLE_LIMIT,
          Cause.MEMORY_LIMIT,
          Cause.PROCESS_LIMIT,
          Cause.OUT_OF_MEMORY,
          Cause.NOT_SAVED,
          Cause.FAILED,
          Cause.RESTART_REQUESTED,
          Cause.LEASE_EXPIRED,
          Cause.HOST_RESTARTED,
          Cause.HOST_SHUTDOWN,
          Cause.HOST_FORGOTTEN,
          Cause.SUPERSEDED,
          Cause.MIGRATING,
          Cause.MIGRATED,
          Cause.FROZEN,
          Cause.OWNER_ACTIVE,
          Cause.FROM_BACKUP,
          Cause.HELD,
          Cause.HOSTS_DIED,
          Cause.BEGIN_TIME,
          Cause.DEPENDENCY,
          Cause.ARRAY_LIMIT,
          Cause.USER_LIMIT,
          Cause.QUEUED,
          Cause.NODE_BUSY,
          Cause.NODE_COPYING,
          Cause.NODE_RESERVED,
          Cause.NODE_CLOSED,
          Cause.NODE_EXCLUDED,
          Cause.NO_USER,
          Cause.HOME_UNREACHABLE,
          Cause.CANCELLED_ON_HOST);

  private PublicReasons() {}

  /**
   * Returns the text that other users see. Remarks after a semicolon may quote other reasons, and
   * are dropped.
   */
  public static String textOf(Cause cause, String text) {
    if (PUBLIC_CAUSES.contains(cause)) {
      return text.split(";", 2)[0];
    }
    return cause == Cause.OTHER
        ? "details are private"
        : cause.word().replace('_', ' ') + " (details are private)";
  }
}
