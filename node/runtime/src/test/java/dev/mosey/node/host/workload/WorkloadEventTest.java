package dev.mosey.node.host.workload;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.keeper.StartFailure;
import dev.mosey.protocol.wire.Report.RefusalCode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class WorkloadEventTest {
  /** The errors are EKEYREJECTED and EAGAIN. */
  @ParameterizedTest
  @CsvSource({"129, NOT_EXECUTABLE", "11, NOT_ABLE"})
  void rejectedAccountFailsJobButOutageDoesNot(int errno, RefusalCode code) {
    StartFailure failure = new StartFailure(StartFailure.Reason.USER, errno, "no session");

    assertThat(WorkloadEvent.Refused.of(failure).code()).isEqualTo(code);
  }
}
