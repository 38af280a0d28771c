package dev.mosey.policy.home;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.wire.Report.Guest;
import dev.mosey.protocol.wire.Report.GuestState;
import org.junit.jupiter.api.Test;

class OutputInactivityTest {
  private static final long MINUTE = 60_000;

  /** The host's clock is an hour ahead. */
  private static final long SKEW = 60 * MINUTE;

  private static final long SINCE = 1_000 * MINUTE;
  private static final long STARTED = SINCE + SKEW;

  private static Guest wrote(GuestState state, long minutesAfterStart) {
    long at = minutesAfterStart < 0 ? 0 : STARTED + minutesAfterStart * MINUTE;
    return new Guest(ProcessId.parse("alpha.1"), 1, state, 0, 0, null, at);
  }

  private static long minutes(Guest guest, long minutesLater) {
    return OutputInactivity.millis(guest, SINCE, SINCE + minutesLater * MINUTE) / MINUTE;
  }

  @Test
  void whoHasWrittenIsSilentSinceThenWhateverItsHostsClockSays() {
    GuestState runs = new GuestState.Running(STARTED, null);
    assertThat(minutes(wrote(runs, 7), 50)).isEqualTo(43);
    assertThat(minutes(wrote(runs, 7), 16)).as("below the threshold").isZero();
  }

  @Test
  void whoNeverWritesIsNotedLater() {
    GuestState runs = new GuestState.Running(STARTED, null);
    assertThat(minutes(wrote(runs, -1), 59)).isZero();
    assertThat(minutes(wrote(runs, -1), 61)).isEqualTo(61);
  }

  @Test
  void whoDoesNotRunIsNotSilent() {
    assertThat(minutes(null, 90)).isZero();
    assertThat(minutes(wrote(new GuestState.Preparing(), 1), 90)).isZero();
    GuestState stands = new GuestState.Running(STARTED, null, true);
    assertThat(minutes(wrote(stands, 1), 90)).isZero();
  }
}
