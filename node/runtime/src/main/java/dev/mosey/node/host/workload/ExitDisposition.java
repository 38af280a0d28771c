package dev.mosey.node.host.workload;

/** What a workload does when the keeper reports that its processes have exited. */
public enum ExitDisposition {
  /** Reports the program's exit status. */
  REPORT_EXIT,
  /** Reports a loss, because the keeper killed the processes when their lease expired. */
  REPORT_LEASE_EXPIRY,
  /** Reports nothing, because the workload is discarded or has sent its final event. */
  IGNORE;

  public ExitDisposition afterLeaseExpiry() {
    return this == IGNORE ? IGNORE : REPORT_LEASE_EXPIRY;
  }
}
