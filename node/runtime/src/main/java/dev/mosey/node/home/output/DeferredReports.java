package dev.mosey.node.home.output;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.wire.Report;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Defers host reports until the output that they refer to has arrived. After a timeout, a report is
 * released with its incomplete tasks shown as still running.
 *
 * <p>If a host keeps reporting a task but sends none of the missing output, that output is
 * considered lost and is no longer awaited. This happens after a restore from a backup, because
 * hosts discard output that the home has acknowledged. Not thread-safe.
 */
public final class DeferredReports {
  private static final Logger LOG = LoggerFactory.getLogger(DeferredReports.class);

  /**
   * The number of timed-out reports, about half a second each, after which output counts as lost.
   * Hosts retransmit much sooner.
   */
  static final int TIMEOUTS_MAX = 60;

  private record DeferredReport(Report report, long sinceMillis) {}

  private final OutputGate gate;
  private final long timeoutMillis;
  private final Consumer<Report> reportSink;
  private final Map<NodeName, DeferredReport> deferredByHost = new HashMap<>();
  private final Map<ProcessId, Integer> timeoutsByTask = new HashMap<>();

  /**
   * Creates an instance with no deferred reports.
   *
   * @param timeoutMillis the maximum time for which a report is deferred
   * @param reportSink receives the released reports
   */
  public DeferredReports(
      OutputGate.StoredOutput storedOutput,
      Function<Image, ResultFiles.State> resultFilesState,
      long timeoutMillis,
      Consumer<Report> reportSink) {
    this.gate =
        new OutputGate(
            (id, incarnation, endOffsets) ->
                storedOutput.isDurable(id, incarnation, endOffsets) || isLost(id),
            resultFilesState);
    this.timeoutMillis = timeoutMillis;
    this.reportSink = reportSink;
  }

  private boolean isLost(ProcessId id) {
    return timeoutsByTask.getOrDefault(id, 0) >= TIMEOUTS_MAX;
  }

  public void onReport(Report original, long nowMillis) {
    Report report = gate.withoutOverdue(original);
    NodeName node = report.host().node();
    if (gate.isComplete(report)) {
      deferredByHost.remove(node);
      reportSink.accept(report);
      return;
    }
    DeferredReport previous = deferredByHost.get(node);
    deferredByHost.put(
        node, new DeferredReport(report, previous == null ? nowMillis : previous.sinceMillis));
  }

  /**
   * Releases the reports that are now complete. Timed-out reports are released with their
   * incomplete tasks shown as running.
   */
  public void releaseDue(long nowMillis) {
    deferredByHost
        .values()
        .removeIf(deferred -> {
          if (!gate.isComplete(deferred.report)) {
            if (nowMillis - deferred.sinceMillis < timeoutMillis) {
              return false;
            }
            gate.incompleteTasks(deferred.report).forEach(this::recordTimeout);
          }
          reportSink.accept(gate.withoutIncomplete(deferred.report));
          return true;
        });
  }

  private void recordTimeout(ProcessId id) {
    if (timeoutsByTask.merge(id, 1, Integer::sum) == TIMEOUTS_MAX) {
      LOG.warn("event=output-lost id={} why=\"the host no longer has the missing output\"", id);
    }
  }

  /**
   * Resets the task's timeout count when output arrives, even if the output cannot be stored now.
   */
  public void onOutputReceived(ProcessId id) {
    timeoutsByTask.remove(id);
  }

  /** Called after the task's exit has been journaled. */
  public void onTaskFinished(ProcessId id) {
    timeoutsByTask.remove(id);
  }
}
