package dev.mosey.node.home;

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
final class DeferredReports {
  private static final Logger LOG = LoggerFactory.getLogger(DeferredReports.class);

  /**
   * The number of timed-out reports, about half a second each, after which output counts as lost.
   * Hosts retransmit much sooner.
   */
  static final int IN_VAIN_MAX = 60;

  private record Waiting(Report report, long sinceMillis) {}

  private final OutputGate gate;
  private final long mostMillis;
  private final Consumer<Report> admit;
  private final Map<NodeName, Waiting> waiting = new HashMap<>();
  private final Map<ProcessId, Integer> inVain = new HashMap<>();

  /**
   * Creates an instance with no deferred reports.
   *
   * @param mostMillis the maximum time for which a report is deferred
   * @param admit receives the released reports
   */
  DeferredReports(
      OutputGate.Written written,
      Function<Image, ResultFiles.State> files,
      long mostMillis,
      Consumer<Report> admit) {
    this.gate =
        new OutputGate(
            (id, incarnation, ends) -> written.has(id, incarnation, ends) || isLost(id), files);
    this.mostMillis = mostMillis;
    this.admit = admit;
  }

  private boolean isLost(ProcessId id) {
    return inVain.getOrDefault(id, 0) >= IN_VAIN_MAX;
  }

  void take(Report said, long nowMillis) {
    Report report = gate.withoutLate(said);
    NodeName node = report.host().node();
    if (gate.passes(report)) {
      waiting.remove(node);
      admit.accept(report);
      return;
    }
    Waiting before = waiting.get(node);
    waiting.put(node, new Waiting(report, before == null ? nowMillis : before.sinceMillis));
  }

  /**
   * Releases the reports that are now complete. Timed-out reports are released with their
   * incomplete tasks shown as running.
   */
  void look(long nowMillis) {
    waiting
        .values()
        .removeIf(
            each -> {
              if (!gate.passes(each.report)) {
                if (nowMillis - each.sinceMillis < mostMillis) {
                  return false;
                }
                gate.incomplete(each.report).forEach(this::missed);
              }
              admit.accept(gate.withoutIncomplete(each.report));
              return true;
            });
  }

  private void missed(ProcessId id) {
    if (inVain.merge(id, 1, Integer::sum) == IN_VAIN_MAX) {
      LOG.warn("event=output-lost id={} why=\"the host no longer has the missing output\"", id);
    }
  }

  /**
   * Resets the task's timeout count when output arrives, even if the output cannot be stored now.
   */
  void comes(ProcessId id) {
    inVain.remove(id);
  }

  /** Called after the task's exit has been journaled. */
  void ended(ProcessId id) {
    inVain.remove(id);
  }
}
