package dev.mosey.policy.owner;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.owner.GuestAdmission.Rules;
import dev.mosey.policy.owner.GuestAdmission.Seen;
import java.time.LocalDateTime;
import java.util.List;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.DoubleRange;
import net.jqwik.api.constraints.Size;
import org.junit.jupiter.api.Test;

class GuestAdmissionTest {
  private static final long MINUTE = 60_000;
  private static final LocalDateTime NOON = LocalDateTime.of(2027, 1, 4, 12, 0);
  private static final Rules QUIET = new Rules(15 * MINUTE, GuestHours.ALWAYS, 0, 5 * MINUTE);
  private static final Rules LIGHT = new Rules(0, GuestHours.ALWAYS, 0.4, 5 * MINUTE);

  private static Seen idle(long millis) {
    return new Seen(NOON, millis, 0);
  }

  private static Seen load(double load) {
    return new Seen(NOON, 0, load);
  }

  @Test
  void itClosesAtTheFirstTouchAndOpensAfterTheWholeRest() {
    GuestAdmission door = GuestAdmission.UNKNOWN.look(QUIET, idle(15 * MINUTE), 0);
    assertThat(door.mode()).isEqualTo(Mode.OPEN);
    door = door.look(QUIET, idle(0), 1_000);
    assertThat(door.mode()).isEqualTo(Mode.IN_USE);
    door = door.look(QUIET, idle(15 * MINUTE - 1), 16 * MINUTE);
    assertThat(door.isOpen()).isFalse();
    assertThat(door.look(QUIET, idle(15 * MINUTE), 16 * MINUTE).isOpen()).isTrue();
  }

  @Test
  void nobodyThereIsARest() {
    assertThat(GuestAdmission.UNKNOWN.look(QUIET, idle(Long.MAX_VALUE), 0).isOpen()).isTrue();
  }

  @Test
  void itIsClosedAtOtherHours() {
    Rules nights = new Rules(0, GuestHours.parse("19:00-07:00"), 0, 0);
    assertThat(GuestAdmission.UNKNOWN.look(nights, idle(0), 0).mode()).isEqualTo(Mode.OFF_HOURS);
    Seen late = new Seen(NOON.withHour(20), 0, 9);
    assertThat(GuestAdmission.UNKNOWN.look(nights, late, 0).isOpen()).isTrue();
  }

  @Test
  void itsOwnersProgramsCloseItOnlyWhenTheyLast() {
    GuestAdmission door = GuestAdmission.UNKNOWN.look(LIGHT, load(0.2), 0);
    assertThat(door.isOpen()).as("the first sample applies immediately").isTrue();
    door = door.look(LIGHT, load(0.5), 1_000).look(LIGHT, load(0.5), 5_000);
    assertThat(door.isOpen()).isTrue();
    door = door.look(LIGHT, load(0.5), 6_000);
    assertThat(door.mode()).isEqualTo(Mode.BUSY);
    door = door.look(LIGHT, load(0.35), 7_000).look(LIGHT, load(0.35), 5 * MINUTE);
    assertThat(door.isOpen()).as("no change between the thresholds").isFalse();
    door = door.look(LIGHT, load(0.2), 6 * MINUTE);
    assertThat(door.isOpen()).isFalse();
    assertThat(door.look(LIGHT, load(0.2), 7 * MINUTE).isOpen()).isTrue();
  }

  @Test
  void whoStandsStillIsSentAwayAfterAWhileWhateverTheReasonsWere() {
    GuestAdmission door = GuestAdmission.UNKNOWN.look(QUIET, idle(0), MINUTE);
    assertThat(GuestAdmission.UNKNOWN.sendsAway(QUIET, 9 * MINUTE)).isFalse();
    assertThat(door.sendsAway(QUIET, 6 * MINUTE - 1)).isFalse();
    assertThat(door.look(QUIET, idle(3), 4 * MINUTE).sendsAway(QUIET, 6 * MINUTE)).isTrue();
    GuestAdmission open = door.look(QUIET, idle(15 * MINUTE), 20 * MINUTE);
    assertThat(open.sendsAway(QUIET, 90 * MINUTE)).isFalse();
  }

  /**
   * With one sample per second, admission stays closed for at least a minute, whatever the load.
   */
  @Property(seed = "1")
  void loadNeverOpensAndClosesItWithinAMinute(
      @ForAll @Size(min = 200, max = 400) List<@DoubleRange(max = 1) Double> loads) {
    GuestAdmission door = GuestAdmission.OPEN;
    long closedAt = 0;
    long now = 0;
    for (double load : loads) {
      now += 1_000;
      GuestAdmission next = door.look(LIGHT, load(load), now);
      if (door.isOpen() && !next.isOpen()) {
        closedAt = now;
      } else if (!door.isOpen() && next.isOpen()) {
        assertThat(now - closedAt).isGreaterThanOrEqualTo(MINUTE);
      }
      door = next;
    }
  }
}
