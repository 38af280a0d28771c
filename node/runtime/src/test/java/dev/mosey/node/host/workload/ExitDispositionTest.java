package dev.mosey.node.host.workload;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ExitDispositionTest {

  @Test
  void leaseExpiryIsReportedUnlessWorkloadIsDiscarded() {
    assertThat(ExitDisposition.REPORT_EXIT.afterLeaseExpiry())
        .isEqualTo(ExitDisposition.REPORT_LEASE_EXPIRY);
    assertThat(ExitDisposition.IGNORE.afterLeaseExpiry()).isEqualTo(ExitDisposition.IGNORE);
  }
}
