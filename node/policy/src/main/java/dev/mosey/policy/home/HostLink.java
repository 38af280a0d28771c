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
  private HostId host;
  private long reportSeq;
  private long continues;
  private String machine;
  private long answersSince;
  private long receivedMillis;
  private boolean partial;
  private Map<ProcessId, List<Report.Guest>> guests = Map.of();

  HostLink(HostId host) {
    this.host = host;
    this.continues = host.session();
  }

  HostLink copy() {
    HostLink copy = new HostLink(host);
    copy.reportSeq = reportSeq;
    copy.continues = continues;
    copy.machine = machine;
    copy.answersSince = answersSince;
    copy.receivedMillis = receivedMillis;
    copy.partial = partial;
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
  public boolean holds(HostId given) {
    return given.node().equals(host.node())
        && given.session() >= continues
        && given.session() <= host.session();
  }

  /**
   * Returns the oldest session for which this machine can confirm that a task has stopped, or 0 for
   * all sessions. Earlier sessions belong to another machine with the same name, which may only be
   * partitioned and still hold leases.
   */
  public long answersSince() {
    return answersSince;
  }

  /** True if the report comes from a different machine than the previous one. */
  boolean isFromAnother(Report report) {
    return machine != null && report.machine() != null && !machine.equals(report.machine());
  }

  /** Returns the oldest session whose guests may still be on the host. */
  public long continues() {
    return continues;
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

  /** True if a report from this session has been processed. */
  public boolean isHeard() {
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
  boolean lacks(ProcessId id, int incarnation) {
    return isHeard() && !partial && guest(id, incarnation) == null;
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

  void session(HostId newer) {
    host = newer;
    continues = newer.session();
    reportSeq = 0;
    guests = Map.of();
  }

  void heard(Report report, long bootMillis) {
    if (isFromAnother(report)) {
      answersSince = host.session();
    }
    machine = report.machine() == null ? machine : report.machine();
    reportSeq = report.seq();
    continues = report.continues() == 0 ? host.session() : report.continues();
    receivedMillis = bootMillis;
    partial = report.partial();
    Map<ProcessId, List<Report.Guest>> byProcess = new LinkedHashMap<>();
    for (Report.Guest guest : report.guests()) {
      byProcess.merge(
          guest.id(),
          List.of(guest),
          (a, b) ->
              a.get(0).incarnation() < guest.incarnation()
                  ? List.of(a.get(0), guest)
                  : List.of(guest, a.get(0)));
    }
    guests = byProcess;
  }

  void spoke(long bootMillis) {
    receivedMillis = bootMillis;
  }
}
