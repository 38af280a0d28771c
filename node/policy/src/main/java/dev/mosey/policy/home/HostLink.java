package dev.mosey.policy.home;

import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.wire.Report;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The latest report that a home has received from one host since the job records were opened.
 * Read-only outside this package.
 */
public final class HostLink {
  /** A host with tasks reports every second. */
  private static final long OUTAGE_MILLIS_MIN = 3_000;

  /** After an outage, a host delivers a task's output and writes before it reports the exit. */
  private static final long CATCH_UP_MILLIS = 60_000;

  private HostId host;
  private long reportSeq;
  private long oldestGuestSession;
  private String machineId;
  private long firstSessionOnMachine;
  private long receivedMillis;
  private long outageStartMillis = Long.MIN_VALUE / 2;
  private long outageEndMillis;
  private boolean isPartial;
  private long restartMillis;
  private Map<ProcessId, List<Report.Guest>> guests = Map.of();

  HostLink(HostId host) {
    this.host = host;
    this.oldestGuestSession = host.session();
  }

  HostLink copy() {
    HostLink copy = new HostLink(host);
    copy.reportSeq = reportSeq;
    copy.oldestGuestSession = oldestGuestSession;
    copy.machineId = machineId;
    copy.firstSessionOnMachine = firstSessionOnMachine;
    copy.receivedMillis = receivedMillis;
    copy.outageStartMillis = outageStartMillis;
    copy.outageEndMillis = outageEndMillis;
    copy.isPartial = isPartial;
    copy.restartMillis = restartMillis;
    copy.guests = guests;
    return copy;
  }

  /** Returns the node and its latest known session. */
  public HostId host() {
    return host;
  }

  /**
   * True if the given session is the current one, or an earlier one that handed its guests over to
   * the current one.
   */
  public boolean coversSession(HostId assignedHost) {
    return assignedHost.node().equals(host.node())
        && assignedHost.session() >= oldestGuestSession
        && assignedHost.session() <= host.session();
  }

  /**
   * Returns the oldest session for which this machine can confirm that a task has stopped, or 0 for
   * all sessions. Earlier sessions belong to another machine with the same name, which may only be
   * partitioned and still hold leases.
   */
  public long firstSessionOnMachine() {
    return firstSessionOnMachine;
  }

  /** True if the report comes from a different machine than the previous one. */
  boolean isFromOtherMachine(Report report) {
    return machineId != null && report.machine() != null && !machineId.equals(report.machine());
  }

  /** Returns the oldest session whose guests may still be on the host. */
  public long oldestGuestSession() {
    return oldestGuestSession;
  }

  /**
   * Returns the sequence number of this session's latest processed report, or 0 if there is none.
   */
  public long reportSeq() {
    return reportSeq;
  }

  /** Returns when the latest report arrived, processed or not, in boot-time milliseconds. */
  public long receivedMillis() {
    return receivedMillis;
  }

  /** Returns until when the host has announced that it may be restarting. */
  long restartDeadlineMillis() {
    return restartMillis > 0 ? receivedMillis + restartMillis : Long.MIN_VALUE;
  }

  /** True if a report from this session has been processed. */
  public boolean hasReported() {
    return reportSeq > 0;
  }

  /** Returns the tasks listed in the latest report. */
  public Collection<ProcessId> processes() {
    return guests.keySet();
  }

  /** Returns the latest report's entries for a task, ordered by attempt. */
  public List<Report.Guest> guests(ProcessId id) {
    return guests.getOrDefault(id, List.of());
  }

  /** True if the latest report is complete and does not list this attempt. */
  boolean isMissing(ProcessId id, int incarnation) {
    return hasReported() && !isPartial && guest(id, incarnation) == null;
  }

  /** Returns the latest report's entry for an attempt, or null. */
  public Report.Guest guest(ProcessId id, int incarnation) {
    for (Report.Guest guest : guests(id)) {
      if (guest.incarnation() == incarnation) {
        return guest;
      }
    }
    return null;
  }

  void startSession(HostId newHost) {
    host = newHost;
    oldestGuestSession = newHost.session();
    reportSeq = 0;
    guests = Map.of();
  }

  void recordReport(Report report, long bootMillis) {
    if (isFromOtherMachine(report)) {
      firstSessionOnMachine = host.session();
    }
    machineId = report.machine() == null ? machineId : report.machine();
    reportSeq = report.seq();
    oldestGuestSession = report.continues() == 0 ? host.session() : report.continues();
    recordHeartbeat(bootMillis);
    isPartial = report.partial();
    restartMillis = report.restartMillis();
    Map<ProcessId, List<Report.Guest>> byProcess = new LinkedHashMap<>();
    for (Report.Guest guest : report.guests()) {
      byProcess.merge(
          guest.id(),
          List.of(guest),
          (existing, added) ->
              existing.get(0).incarnation() < guest.incarnation()
                  ? List.of(existing.get(0), guest)
                  : List.of(guest, existing.get(0)));
    }
    guests = byProcess;
  }

  void recordHeartbeat(long bootMillis) {
    if (receivedMillis == 0) {
      outageEndMillis = bootMillis;
    } else if (bootMillis - receivedMillis >= OUTAGE_MILLIS_MIN) {
      if (bootMillis - outageEndMillis > CATCH_UP_MILLIS) {
        outageStartMillis = receivedMillis;
      }
      outageEndMillis = bootMillis;
    }
    receivedMillis = bootMillis;
  }

  /**
   * Returns how long ago a task exited, or 0 unless a recent outage has delayed the report.
   *
   * @param estimateMillis the age according to the host, whose clock may be wrong
   */
  long exitAgeMillis(long estimateMillis, long bootMillis) {
    long sinceOutageMillis = bootMillis - outageEndMillis;
    return sinceOutageMillis > CATCH_UP_MILLIS
            || estimateMillis < Math.max(sinceOutageMillis, OUTAGE_MILLIS_MIN)
        ? 0
        : Math.min(estimateMillis, bootMillis - outageStartMillis);
  }
}
