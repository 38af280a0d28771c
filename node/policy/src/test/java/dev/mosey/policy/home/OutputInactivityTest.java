package dev.mosey.policy.home;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.wire.Report.Guest;
import dev.mosey.protocol.wire.Report.GuestState;
import org.junit.jupiter.api.Test;

class OutputInactivityTest {
  private static final long MINUTE_MILLIS = 60_000;

  /** The host's clock is an hour ahead. */
  private static final long SKEW_MILLIS = 60 * MINUTE_MILLIS;

  private static final long HOME_START_MILLIS = 1_000 * MINUTE_MILLIS;
  private static final long HOST_START_MILLIS = HOME_START_MILLIS + SKEW_MILLIS;

  private static Guest guestWithOutputAt(GuestState state, long minutesAfterStart) {
    long lastOutputMillis =
        minutesAfterStart < 0 ? 0 : HOST_START_MILLIS + minutesAfterStart * MINUTE_MILLIS;
    return new Guest(ProcessId.parse("alpha.1"), 1, state, 0, 0, null, lastOutputMillis);
  }

  private static long inactiveMinutes(Guest guest, long minutesLater) {
    return OutputInactivity.inactiveMillis(
            guest, HOME_START_MILLIS, HOME_START_MILLIS + minutesLater * MINUTE_MILLIS)
        / MINUTE_MILLIS;
  }

  @Test
  void measuresFromLastOutputDespiteClockSkew() {
    GuestState running = new GuestState.Running(HOST_START_MILLIS, null);
    assertThat(inactiveMinutes(guestWithOutputAt(running, 7), 50)).isEqualTo(43);
    assertThat(inactiveMinutes(guestWithOutputAt(running, 7), 16))
        .as("below the threshold")
        .isZero();
  }

  @Test
  void usesLongerThresholdForTaskWithoutOutput() {
    GuestState running = new GuestState.Running(HOST_START_MILLIS, null);
    assertThat(inactiveMinutes(guestWithOutputAt(running, -1), 59)).isZero();
    assertThat(inactiveMinutes(guestWithOutputAt(running, -1), 61)).isEqualTo(61);
  }

  @Test
  void reportsNoInactivityUnlessRunning() {
    assertThat(inactiveMinutes(null, 90)).isZero();
    assertThat(inactiveMinutes(guestWithOutputAt(new GuestState.Preparing(), 1), 90)).isZero();
    GuestState suspended = new GuestState.Running(HOST_START_MILLIS, null, true);
    assertThat(inactiveMinutes(guestWithOutputAt(suspended, 1), 90)).isZero();
  }
}
