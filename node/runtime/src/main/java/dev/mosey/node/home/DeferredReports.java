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
 * The reports that wait for output which is on its way; each goes on without what is incomplete
 * when it has waited too long. Output of which nothing comes though its host reports again and
 * again is lost, as after a restore from a backup: what this home had already taken, its host has
 * forgotten. Nothing waits for that. Not for several threads.
 */
final class DeferredReports {
  private static final Logger LOG = LoggerFactory.getLogger(DeferredReports.class);

  /** So many reports in vain, some half a second each: a host repeats what it has far sooner. */
  static final int IN_VAIN_MAX = 60;

  private record Waiting(Report report, long sinceMillis) {}

  private final OutputGate gate;
  private final long mostMillis;
  private final Consumer<Report> admit;
  private final Map<NodeName, Waiting> waiting = new HashMap<>();
  private final Map<ProcessId, Integer> inVain = new HashMap<>();

  /**
   * Nothing waits.
   *
   * @param mostMillis how long a report waits
   * @param admit takes what goes on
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

  /** What has become complete goes on whole; what has waited too long goes on without its ends. */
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

  /** Some of its output has come, whether it can be kept now or not. */
  void comes(ProcessId id) {
    inVain.remove(id);
  }

  /** Its end is journalled. */
  void ended(ProcessId id) {
    inVain.remove(id);
  }
}
