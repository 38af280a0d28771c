package dev.mosey.policy.balance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.policy.balance.FreezePolicy.RunningGuest;
import dev.mosey.policy.balance.FreezePolicy.State;
import dev.mosey.policy.balance.FreezePolicy.Step;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.FrozenBy;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.DoubleRange;
import net.jqwik.api.constraints.IntRange;
import org.junit.jupiter.api.Test;

class FreezePolicyTest {
  private static final FreezeRules RULES = new FreezeRules(2, 1, 1, 50, 5_000, 10_000);

  private static ProcessId id(int job) {
    return new ProcessId(NodeName.of("alpha"), job, ProcessId.SINGLE);
  }

  private static RunningGuest guest(
      int job, int priority, boolean canCheckpoint, long rssBytes, long imageBytes) {
    return new RunningGuest(id(job), priority, canCheckpoint, rssBytes, imageBytes);
  }

  private static State stateWithLoad(double load) {
    return new State(load, 0.5, false, true);
  }

  @Test
  void freezesLeastUrgentCheckpointableTaskWithSmallestImage() {
    List<RunningGuest> guests =
        List.of(
            guest(1, 50, true, 9, 1),
            guest(2, 60, true, 9, 7),
            guest(3, 60, true, 9, 5),
            guest(4, 70, false, 9, 1),
            guest(5, 40, true, 9, 1));
    Step step = FreezePolicy.INITIAL.decide(RULES, stateWithLoad(2.1), guests, 0);
    assertThat(step.victim()).isEqualTo(id(3));
    assertThat(step.cause()).isEqualTo(FrozenBy.LOAD);
    assertThat(FreezePolicy.INITIAL.decide(RULES, stateWithLoad(2), guests, 0).victim()).isNull();
    Step duringCooldown = step.next().decide(RULES, stateWithLoad(9), guests, 4_999);
    assertThat(duringCooldown.victim()).as("the load does not reflect the freeze yet").isNull();
    assertThat(duringCooldown.next().decide(RULES, stateWithLoad(9), guests, 5_000).victim())
        .isNotNull();
  }

  @Test
  void neverFreezesUrgentOrLastTask() {
    assertThat(
            FreezePolicy.INITIAL
                .decide(RULES, stateWithLoad(9), List.of(guest(1, 50, true, 1, 1)), 0)
                .victim())
        .isNull();
    List<RunningGuest> urgentGuests = List.of(guest(1, 49, true, 1, 1), guest(2, 49, true, 1, 1));
    assertThat(FreezePolicy.INITIAL.decide(RULES, stateWithLoad(9), urgentGuests, 0).victim())
        .isNull();
  }

  @Test
  void freezesLargestTaskAfterSustainedMemoryShortage() {
    List<RunningGuest> guests = List.of(guest(1, 50, true, 100, 1), guest(2, 50, true, 900, 1));
    State lowMemory = new State(0.5, 0.5, true, false);
    Step first = FreezePolicy.INITIAL.decide(RULES, lowMemory, guests, 0);
    assertThat(first.victim()).isNull();
    Step relieved = first.next().decide(RULES, stateWithLoad(0.5), guests, 5_000);
    assertThat(relieved.next().decide(RULES, lowMemory, guests, 10_000).victim())
        .as("the timer restarts")
        .isNull();
    Step frozen = first.next().decide(RULES, lowMemory, guests, 10_000);
    assertThat(frozen.victim()).isEqualTo(id(2));
    assertThat(frozen.cause()).isEqualTo(FrozenBy.MEMORY);
    assertThat(frozen.next().admissionLimit(RULES, lowMemory)).isZero();
    State betweenThresholds = new State(0.5, 0.5, false, false);
    Step stillLow = frozen.next().decide(RULES, betweenThresholds, guests, 20_000);
    assertThat(stillLow.next().admissionLimit(RULES, betweenThresholds))
        .as("memory has not recovered yet")
        .isZero();
    Step recovered = stillLow.next().decide(RULES, stateWithLoad(0.5), guests, 21_000);
    assertThat(recovered.next().admissionLimit(RULES, stateWithLoad(0.5))).isEqualTo(3);
  }

  @Test
  void rejectsThawThresholdNotBelowFreezeThreshold() {
    assertThatThrownBy(() -> new FreezeRules(2, 2, 0, 0, 0, 0))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("must be lower");
    assertThat(new FreezeRules(0, 5, 0, 0, 0, 0).freezesOnLoad()).isFalse();
  }

  @Property(seed = "1", tries = 200)
  void keepsStateBetweenThresholds(
      @ForAll boolean isOverloaded, @ForAll @DoubleRange(min = 1, max = 2) double load) {
    FreezePolicy policy = new FreezePolicy(isOverloaded, false, Long.MIN_VALUE, Long.MAX_VALUE);
    List<RunningGuest> guests = List.of(guest(1, 50, true, 1, 1), guest(2, 50, true, 1, 1));
    Step step = policy.decide(RULES, stateWithLoad(load), guests, 0);
    assertThat(step.next()).isEqualTo(policy);
    assertThat(step.victim()).isNull();
  }

  /**
   * Simulates a host that has a constant external load and thaws tasks as soon as capacity is
   * available.
   */
  @Property(seed = "1", tries = 200)
  void neverFreezesTaskTwiceUnderSteadyLoad(
      @ForAll @DoubleRange(min = 0, max = 4) double externalLoad,
      @ForAll @DoubleRange(min = 0.05, max = 1.5) double loadPerTask,
      @ForAll @DoubleRange(min = 0.01, max = 1) double gap,
      @ForAll @IntRange(min = 1, max = 12) int guestCount) {
    FreezeRules rules = new FreezeRules(2, 2 - gap, 0, 0, 1_000, 0);
    List<RunningGuest> running = new ArrayList<>();
    List<RunningGuest> frozenGuests = new ArrayList<>();
    for (int i = 1; i <= guestCount; i++) {
      running.add(guest(i, 50, true, 1, i));
    }
    Map<ProcessId, Integer> freezeCounts = new HashMap<>();
    FreezePolicy policy = FreezePolicy.INITIAL;
    for (long now = 0; now < 100_000; now += 500) {
      State state =
          new State(externalLoad + running.size() * loadPerTask, loadPerTask, false, true);
      Step step = policy.decide(rules, state, List.copyOf(running), now);
      policy = step.next();
      if (step.victim() != null) {
        freezeCounts.merge(step.victim(), 1, Integer::sum);
        running.stream()
            .filter(guest -> guest.id().equals(step.victim()))
            .findFirst()
            .ifPresent(frozenGuests::add);
        running.removeAll(frozenGuests);
        continue;
      }
      for (int capacity = policy.admissionLimit(rules, state);
          capacity > 0 && !frozenGuests.isEmpty();
          capacity--) {
        running.add(frozenGuests.removeFirst());
      }
    }
    assertThat(freezeCounts.values()).allMatch(count -> count == 1);
    double load = externalLoad + running.size() * loadPerTask;
    assertThat(load <= rules.aboveLoad() || running.isEmpty()).isTrue();
  }
}
