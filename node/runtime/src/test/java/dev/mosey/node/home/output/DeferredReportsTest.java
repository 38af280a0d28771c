package dev.mosey.node.home.output;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.home.TestHome;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;

class DeferredReportsTest {
  private static final HostId BETA = new HostId(NodeName.of("beta"), 1);
  private static final ProcessId PROCESS_ID = new ProcessId(TestHome.ALPHA, 1, ProcessId.SINGLE);
  private static final long DELAY_MAX_MILLIS = 500;

  private final AtomicBoolean hasOutput = new AtomicBoolean();
  private final AtomicReference<Report> forwardedReport = new AtomicReference<>();
  private final DeferredReports deferredReports =
      new DeferredReports(
          (id, incarnation, outputEnds) -> hasOutput.get(),
          files -> ResultFiles.State.COMPLETE,
          DELAY_MAX_MILLIS,
          forwardedReport::set);
  private long seq;

  /**
   * Reports the task's exit, lets the maximum delay elapse, and returns the guest state that was
   * forwarded.
   */
  private GuestState reportExit() {
    GuestState exitedState = new GuestState.Ended(Exit.code(0), new OutputEnds(5, 0), 1, 2);
    long now = ++seq * 1_000;
    deferredReports.onReport(
        new Report(BETA, seq, null, List.of(Report.Guest.of(PROCESS_ID, 1, exitedState))), now);
    deferredReports.releaseDue(now + DELAY_MAX_MILLIS);
    return forwardedReport.get().guests().getFirst().state();
  }

  @Test
  void defersExitWhileOutputKeepsArriving() {
    for (int i = 0; i < 3 * DeferredReports.TIMEOUTS_MAX; i++) {
      deferredReports.onOutputReceived(PROCESS_ID);
      assertThat(reportExit()).isInstanceOf(GuestState.Running.class);
    }
    hasOutput.set(true);
    assertThat(reportExit()).isInstanceOf(GuestState.Ended.class);
  }

  @Test
  void stopsDeferringExitWhenNoOutputArrives() {
    for (int i = 1; i < DeferredReports.TIMEOUTS_MAX; i++) {
      assertThat(reportExit()).isInstanceOf(GuestState.Running.class);
    }
    assertThat(reportExit()).isInstanceOf(GuestState.Ended.class);
  }
}
