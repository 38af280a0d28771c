package dev.mosey.node.home;

import static org.assertj.core.api.Assertions.assertThat;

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
  private static final ProcessId PROCESS = new ProcessId(TestHome.ALPHA, 1, ProcessId.SINGLE);
  private static final long MOST = 500;

  private final AtomicBoolean here = new AtomicBoolean();
  private final AtomicReference<Report> admitted = new AtomicReference<>();
  private final DeferredReports withholding =
      new DeferredReports(
          (id, incarnation, ends) -> here.get(),
          files -> ResultFiles.State.HERE,
          MOST,
          admitted::set);
  private long seq;

  /**
   * Reports the task's exit, lets the maximum delay elapse, and returns the guest state that was
   * forwarded.
   */
  private GuestState reportsTheEnd() {
    GuestState ended = new GuestState.Ended(Exit.code(0), new OutputEnds(5, 0), 1, 2);
    long now = ++seq * 1_000;
    withholding.take(new Report(BETA, seq, null, List.of(Report.Guest.of(PROCESS, 1, ended))), now);
    withholding.look(now + MOST);
    return admitted.get().guests().getFirst().state();
  }

  @Test
  void anEndWaitsForItsOutputForAsLongAsSomeComes() {
    for (int i = 0; i < 3 * DeferredReports.IN_VAIN_MAX; i++) {
      withholding.comes(PROCESS);
      assertThat(reportsTheEnd()).isInstanceOf(GuestState.Running.class);
    }
    here.set(true);
    assertThat(reportsTheEnd()).isInstanceOf(GuestState.Ended.class);
  }

  @Test
  void anEndDoesNotWaitForEverForWhatItsHostHasForgotten() {
    for (int i = 1; i < DeferredReports.IN_VAIN_MAX; i++) {
      assertThat(reportsTheEnd()).isInstanceOf(GuestState.Running.class);
    }
    assertThat(reportsTheEnd()).isInstanceOf(GuestState.Ended.class);
  }
}
