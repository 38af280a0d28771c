package dev.mosey.policy.owner;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.owner.GuestAdmission.Rules;
import dev.mosey.policy.owner.GuestAdmission.Sample;
import java.time.LocalDateTime;
import java.util.List;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.DoubleRange;
import net.jqwik.api.constraints.Size;
import org.junit.jupiter.api.Test;

class GuestAdmissionTest {
  private static final long MINUTE_MILLIS = 60_000;
  private static final LocalDateTime NOON = LocalDateTime.of(2027, 1, 4, 12, 0);
  private static final Rules IDLE_RULES =
      new Rules(15 * MINUTE_MILLIS, GuestHours.ALWAYS, 0, 5 * MINUTE_MILLIS);
  private static final Rules LOAD_RULES = new Rules(0, GuestHours.ALWAYS, 0.4, 5 * MINUTE_MILLIS);

  private static Sample idle(long millis) {
    return new Sample(NOON, millis, 0);
  }

  private static Sample load(double load) {
    return new Sample(NOON, 0, load);
  }

  @Test
  void closesOnUserInputAndReopensAfterIdlePeriod() {
    GuestAdmission admission =
        GuestAdmission.UNKNOWN.update(IDLE_RULES, idle(15 * MINUTE_MILLIS), 0);
    assertThat(admission.mode()).isEqualTo(Mode.OPEN);
    admission = admission.update(IDLE_RULES, idle(0), 1_000);
    assertThat(admission.mode()).isEqualTo(Mode.IN_USE);
    admission = admission.update(IDLE_RULES, idle(15 * MINUTE_MILLIS - 1), 16 * MINUTE_MILLIS);
    assertThat(admission.isOpen()).isFalse();
    assertThat(admission.update(IDLE_RULES, idle(15 * MINUTE_MILLIS), 16 * MINUTE_MILLIS).isOpen())
        .isTrue();
  }

  @Test
  void treatsAbsentUserAsIdle() {
    assertThat(GuestAdmission.UNKNOWN.update(IDLE_RULES, idle(Long.MAX_VALUE), 0).isOpen())
        .isTrue();
  }

  @Test
  void closesOutsideGuestHours() {
    Rules nightRules = new Rules(0, GuestHours.parse("19:00-07:00"), 0, 0);
    assertThat(GuestAdmission.UNKNOWN.update(nightRules, idle(0), 0).mode())
        .isEqualTo(Mode.OFF_HOURS);
    Sample evening = new Sample(NOON.withHour(20), 0, 9);
    assertThat(GuestAdmission.UNKNOWN.update(nightRules, evening, 0).isOpen()).isTrue();
  }

  @Test
  void closesOnlyOnSustainedOwnerLoad() {
    GuestAdmission admission = GuestAdmission.UNKNOWN.update(LOAD_RULES, load(0.2), 0);
    assertThat(admission.isOpen()).as("the first sample applies immediately").isTrue();
    admission = admission.update(LOAD_RULES, load(0.5), 1_000).update(LOAD_RULES, load(0.5), 5_000);
    assertThat(admission.isOpen()).isTrue();
    admission = admission.update(LOAD_RULES, load(0.5), 6_000);
    assertThat(admission.mode()).isEqualTo(Mode.BUSY);
    admission =
        admission
            .update(LOAD_RULES, load(0.35), 7_000)
            .update(LOAD_RULES, load(0.35), 5 * MINUTE_MILLIS);
    assertThat(admission.isOpen()).as("no change between the thresholds").isFalse();
    admission = admission.update(LOAD_RULES, load(0.2), 6 * MINUTE_MILLIS);
    assertThat(admission.isOpen()).isFalse();
    assertThat(admission.update(LOAD_RULES, load(0.2), 7 * MINUTE_MILLIS).isOpen()).isTrue();
  }

  @Test
  void evictsSuspendedGuestsAfterTimeout() {
    GuestAdmission admission = GuestAdmission.UNKNOWN.update(IDLE_RULES, idle(0), MINUTE_MILLIS);
    assertThat(GuestAdmission.UNKNOWN.shouldEvict(IDLE_RULES, 9 * MINUTE_MILLIS)).isFalse();
    assertThat(admission.shouldEvict(IDLE_RULES, 6 * MINUTE_MILLIS - 1)).isFalse();
    assertThat(
            admission
                .update(IDLE_RULES, idle(3), 4 * MINUTE_MILLIS)
                .shouldEvict(IDLE_RULES, 6 * MINUTE_MILLIS))
        .isTrue();
    GuestAdmission reopened =
        admission.update(IDLE_RULES, idle(15 * MINUTE_MILLIS), 20 * MINUTE_MILLIS);
    assertThat(reopened.shouldEvict(IDLE_RULES, 90 * MINUTE_MILLIS)).isFalse();
  }

  /**
   * With one sample per second, admission stays closed for at least a minute, whatever the load.
   */
  @Property(seed = "1")
  void neverReopensWithinMinuteOfClosing(
      @ForAll @Size(min = 200, max = 400) List<@DoubleRange(max = 1) Double> loads) {
    GuestAdmission admission = GuestAdmission.OPEN;
    long closedAt = 0;
    long now = 0;
    for (double load : loads) {
      now += 1_000;
      GuestAdmission next = admission.update(LOAD_RULES, load(load), now);
      if (admission.isOpen() && !next.isOpen()) {
        closedAt = now;
      } else if (!admission.isOpen() && next.isOpen()) {
        assertThat(now - closedAt).isGreaterThanOrEqualTo(MINUTE_MILLIS);
      }
      admission = next;
    }
  }
}
