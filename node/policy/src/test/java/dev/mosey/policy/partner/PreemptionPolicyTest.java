package dev.mosey.policy.partner;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.partner.PreemptionPolicy.Claim;
import dev.mosey.policy.partner.PreemptionPolicy.Running;
import dev.mosey.policy.partner.PreemptionPolicy.Step;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.util.ArrayList;
import java.util.List;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import net.jqwik.api.constraints.Size;
import org.junit.jupiter.api.Test;

class PreemptionPolicyTest {
  private static final PreemptionPolicy.Rules RULES =
      new PreemptionPolicy.Rules(500, 10_000, 60_000, 2);
  private static final NodeName OWN = NodeName.of("own");
  private static final NodeName BETTER = NodeName.of("better");

  private static ProcessId id(int number) {
    return new ProcessId(NodeName.of("guest"), number, ProcessId.SINGLE);
  }

  private static Running running(int number, int precedence) {
    return new Running(id(number), precedence, true, false, number);
  }

  private static Claim claim(NodeName home, int precedence, long waiting, long placed) {
    return new Claim(home, precedence, waiting, 1_000, placed);
  }

  private static final List<Running> GUESTS =
      List.of(running(1, 50), running(2, 45), running(3, 50), running(4, 0));

  @Test
  void theWorstLeaveForTheOwnersAsManyAsWait() {
    Step one = PreemptionPolicy.CALM.round(RULES, 0, List.of(claim(OWN, 0, 1, 7)), GUESTS, 0);
    assertThat(one.leave()).containsExactly(id(1));
    assertThat(one.invited()).isZero();
    Step many = PreemptionPolicy.CALM.round(RULES, 0, List.of(claim(OWN, 0, 9, 7)), GUESTS, 0);
    assertThat(many.leave()).as("two at once").containsExactly(id(1), id(3));
  }

  @Test
  void nobodyLeavesForWhomIsNotBetter() {
    for (Claim claim : List.of(claim(BETTER, 50, 5, 0), claim(BETTER, 60, 5, 0))) {
      assertThat(PreemptionPolicy.CALM.round(RULES, 0, List.of(claim), GUESTS, 0).leave())
          .isEmpty();
    }
    assertThat(
            PreemptionPolicy.CALM
                .round(RULES, 0, List.of(claim(BETTER, 45, 5, 0)), GUESTS, 0)
                .leave())
        .containsExactly(id(1), id(3));
  }

  @Test
  void nobodyLeavesWhileThereIsRoomOrSomebodyIsOnItsWayOut() {
    List<Claim> claims = List.of(claim(OWN, 0, 3, 0));
    assertThat(PreemptionPolicy.CALM.round(RULES, 1, claims, GUESTS, 0).leave()).isEmpty();
    List<Running> guests = new ArrayList<>(GUESTS);
    guests.add(new Running(id(9), 50, true, true, 1));
    assertThat(PreemptionPolicy.CALM.round(RULES, 0, claims, guests, 0).leave()).isEmpty();
  }

  @Test
  void whatHasJustComeIsPlacedElsewhereFirst() {
    Claim young = new Claim(OWN, 0, 3, 499, 0);
    Step step = PreemptionPolicy.CALM.round(RULES, 0, List.of(young), GUESTS, 0);
    assertThat(step.leave()).isEmpty();
    assertThat(step.invited()).isEqualTo(Integer.MAX_VALUE);
  }

  @Test
  void whatIsFreeIsForTheBestWhileItWaits() {
    List<Claim> both = List.of(claim(OWN, 0, 3, 0), claim(BETTER, 45, 3, 0));
    Step step = PreemptionPolicy.CALM.round(RULES, 1, both, List.of(), 0);
    assertThat(step.invited()).isZero();
    step = step.next().round(RULES, 1, both.subList(1, 2), List.of(), 100);
    assertThat(step.invited()).isEqualTo(45);
    assertThat(step.next().round(RULES, 1, List.of(), List.of(), 200).invited())
        .isEqualTo(Integer.MAX_VALUE);
  }

  @Test
  void aClaimThatTakesNothingRestsLongerEachTime() {
    List<Claim> vain = List.of(claim(OWN, 0, 3, 7));
    PreemptionPolicy state = PreemptionPolicy.CALM.round(RULES, 1, vain, GUESTS, 0).next();
    assertThat(state.round(RULES, 1, vain, GUESTS, 9_999).invited()).isZero();
    Step rests = state.round(RULES, 0, vain, GUESTS, 10_000);
    assertThat(rests.invited()).isEqualTo(Integer.MAX_VALUE);
    assertThat(rests.leave()).isEmpty();
    assertThat(rests.next().round(RULES, 0, vain, GUESTS, 69_999).leave()).isEmpty();
    Step again = rests.next().round(RULES, 0, vain, GUESTS, 70_000);
    assertThat(again.leave()).isNotEmpty();
    Step second = again.next().round(RULES, 1, vain, GUESTS, 80_000);
    assertThat(second.invited()).isEqualTo(Integer.MAX_VALUE);
    assertThat(second.next().round(RULES, 1, vain, GUESTS, 80_000 + 119_999).invited())
        .isEqualTo(Integer.MAX_VALUE);
    assertThat(second.next().round(RULES, 1, vain, GUESTS, 80_000 + 120_000).invited()).isZero();
  }

  @Test
  void aClaimThatTakesWhatItIsOfferedGoesOn() {
    PreemptionPolicy state =
        PreemptionPolicy.CALM.round(RULES, 0, List.of(claim(OWN, 0, 3, 7)), GUESTS, 0).next();
    for (int round = 1; round <= 5; round++) {
      Step step =
          state.round(RULES, 0, List.of(claim(OWN, 0, 3, 7 + round)), GUESTS, round * 9_000L);
      assertThat(step.leave()).isNotEmpty();
      state = step.next();
    }
  }

  @Property(seed = "1")
  void whoLeavesIsWorseThanTheBestThatWaitsAndCanBePacked(
      @ForAll @Size(max = 6) List<@IntRange(max = 3) Integer> guests,
      @ForAll @Size(max = 4) List<@IntRange(max = 3) Integer> claims,
      @ForAll @IntRange(max = 1) int free) {
    List<Running> running = new ArrayList<>();
    for (int i = 0; i < guests.size(); i++) {
      running.add(new Running(id(i + 1), guests.get(i), i % 3 != 0, false, i));
    }
    List<Claim> waiting = new ArrayList<>();
    for (int i = 0; i < claims.size(); i++) {
      waiting.add(claim(NodeName.of("h" + i), claims.get(i), i + 1L, 0));
    }
    int best = claims.stream().mapToInt(c -> c).min().orElse(Integer.MAX_VALUE);
    Step step = PreemptionPolicy.CALM.round(RULES, free, waiting, running, 0);
    for (ProcessId left : step.leave()) {
      Running guest = running.stream().filter(r -> r.id().equals(left)).findFirst().orElseThrow();
      assertThat(guest.packs()).isTrue();
      assertThat(guest.precedence()).isGreaterThan(best);
      assertThat(free).isZero();
    }
    assertThat(step.leave()).hasSizeLessThanOrEqualTo(RULES.atOnce()).doesNotHaveDuplicates();
    assertThat(step.invited()).isGreaterThanOrEqualTo(best);
  }
}
