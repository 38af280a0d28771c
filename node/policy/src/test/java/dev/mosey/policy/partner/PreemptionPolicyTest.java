package dev.mosey.policy.partner;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.partner.PreemptionPolicy.Claim;
import dev.mosey.policy.partner.PreemptionPolicy.RunningGuest;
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
  private static final NodeName OWNER_HOME = NodeName.of("own");
  private static final NodeName PARTNER_HOME = NodeName.of("better");

  private static ProcessId id(int jobNumber) {
    return new ProcessId(NodeName.of("guest"), jobNumber, ProcessId.SINGLE);
  }

  private static RunningGuest running(int jobNumber, int precedence) {
    return new RunningGuest(id(jobNumber), precedence, true, false, jobNumber);
  }

  private static Claim claim(NodeName home, int precedence, long pendingCount, long placedCount) {
    return new Claim(home, precedence, pendingCount, 1_000, placedCount);
  }

  private static final List<RunningGuest> GUESTS =
      List.of(running(1, 50), running(2, 45), running(3, 50), running(4, 0));

  @Test
  void preemptsLowestRankedGuestPerPendingOwnerTask() {
    Step singleTaskStep =
        PreemptionPolicy.INITIAL.decide(RULES, 0, List.of(claim(OWNER_HOME, 0, 1, 7)), GUESTS, 0);
    assertThat(singleTaskStep.victims()).containsExactly(id(1));
    assertThat(singleTaskStep.precedenceMax()).isZero();
    Step manyTasksStep =
        PreemptionPolicy.INITIAL.decide(RULES, 0, List.of(claim(OWNER_HOME, 0, 9, 7)), GUESTS, 0);
    assertThat(manyTasksStep.victims()).as("two at once").containsExactly(id(1), id(3));
  }

  @Test
  void preemptsOnlyForBetterPrecedence() {
    for (Claim claim : List.of(claim(PARTNER_HOME, 50, 5, 0), claim(PARTNER_HOME, 60, 5, 0))) {
      assertThat(PreemptionPolicy.INITIAL.decide(RULES, 0, List.of(claim), GUESTS, 0).victims())
          .isEmpty();
    }
    assertThat(
            PreemptionPolicy.INITIAL
                .decide(RULES, 0, List.of(claim(PARTNER_HOME, 45, 5, 0)), GUESTS, 0)
                .victims())
        .containsExactly(id(1), id(3));
  }

  @Test
  void doesNotPreemptWithFreeSlotOrDepartingGuest() {
    List<Claim> claims = List.of(claim(OWNER_HOME, 0, 3, 0));
    assertThat(PreemptionPolicy.INITIAL.decide(RULES, 1, claims, GUESTS, 0).victims()).isEmpty();
    List<RunningGuest> guests = new ArrayList<>(GUESTS);
    guests.add(new RunningGuest(id(9), 50, true, true, 1));
    assertThat(PreemptionPolicy.INITIAL.decide(RULES, 0, claims, guests, 0).victims()).isEmpty();
  }

  @Test
  void ignoresClaimDuringGracePeriod() {
    Claim recentClaim = new Claim(OWNER_HOME, 0, 3, 499, 0);
    Step step = PreemptionPolicy.INITIAL.decide(RULES, 0, List.of(recentClaim), GUESTS, 0);
    assertThat(step.victims()).isEmpty();
    assertThat(step.precedenceMax()).isEqualTo(Integer.MAX_VALUE);
  }

  @Test
  void offersFreeCapacityToBestPendingPrecedence() {
    List<Claim> claims = List.of(claim(OWNER_HOME, 0, 3, 0), claim(PARTNER_HOME, 45, 3, 0));
    Step step = PreemptionPolicy.INITIAL.decide(RULES, 1, claims, List.of(), 0);
    assertThat(step.precedenceMax()).isZero();
    step = step.next().decide(RULES, 1, claims.subList(1, 2), List.of(), 100);
    assertThat(step.precedenceMax()).isEqualTo(45);
    assertThat(step.next().decide(RULES, 1, List.of(), List.of(), 200).precedenceMax())
        .isEqualTo(Integer.MAX_VALUE);
  }

  @Test
  void unusedClaimBacksOffExponentially() {
    List<Claim> unusedClaims = List.of(claim(OWNER_HOME, 0, 3, 7));
    PreemptionPolicy state =
        PreemptionPolicy.INITIAL.decide(RULES, 1, unusedClaims, GUESTS, 0).next();
    assertThat(state.decide(RULES, 1, unusedClaims, GUESTS, 9_999).precedenceMax()).isZero();
    Step firstBackoff = state.decide(RULES, 0, unusedClaims, GUESTS, 10_000);
    assertThat(firstBackoff.precedenceMax()).isEqualTo(Integer.MAX_VALUE);
    assertThat(firstBackoff.victims()).isEmpty();
    assertThat(firstBackoff.next().decide(RULES, 0, unusedClaims, GUESTS, 69_999).victims())
        .isEmpty();
    Step afterBackoff = firstBackoff.next().decide(RULES, 0, unusedClaims, GUESTS, 70_000);
    assertThat(afterBackoff.victims()).isNotEmpty();
    Step secondBackoff = afterBackoff.next().decide(RULES, 1, unusedClaims, GUESTS, 80_000);
    assertThat(secondBackoff.precedenceMax()).isEqualTo(Integer.MAX_VALUE);
    assertThat(
            secondBackoff
                .next()
                .decide(RULES, 1, unusedClaims, GUESTS, 80_000 + 119_999)
                .precedenceMax())
        .isEqualTo(Integer.MAX_VALUE);
    assertThat(
            secondBackoff
                .next()
                .decide(RULES, 1, unusedClaims, GUESTS, 80_000 + 120_000)
                .precedenceMax())
        .isZero();
  }

  @Test
  void claimStaysActiveWhilePlacingTasks() {
    PreemptionPolicy state =
        PreemptionPolicy.INITIAL
            .decide(RULES, 0, List.of(claim(OWNER_HOME, 0, 3, 7)), GUESTS, 0)
            .next();
    for (int round = 1; round <= 5; round++) {
      Step step =
          state.decide(
              RULES, 0, List.of(claim(OWNER_HOME, 0, 3, 7 + round)), GUESTS, round * 9_000L);
      assertThat(step.victims()).isNotEmpty();
      state = step.next();
    }
  }

  @Property(seed = "1")
  void victimsAreCheckpointableAndRankBelowBestClaim(
      @ForAll @Size(max = 6) List<@IntRange(max = 3) Integer> guestPrecedences,
      @ForAll @Size(max = 4) List<@IntRange(max = 3) Integer> claimPrecedences,
      @ForAll @IntRange(max = 1) int freeSlots) {
    List<RunningGuest> running = new ArrayList<>();
    for (int i = 0; i < guestPrecedences.size(); i++) {
      running.add(new RunningGuest(id(i + 1), guestPrecedences.get(i), i % 3 != 0, false, i));
    }
    List<Claim> pendingClaims = new ArrayList<>();
    for (int i = 0; i < claimPrecedences.size(); i++) {
      pendingClaims.add(claim(NodeName.of("h" + i), claimPrecedences.get(i), i + 1L, 0));
    }
    int bestPrecedence =
        claimPrecedences.stream()
            .mapToInt(precedence -> precedence)
            .min()
            .orElse(Integer.MAX_VALUE);
    Step step = PreemptionPolicy.INITIAL.decide(RULES, freeSlots, pendingClaims, running, 0);
    for (ProcessId victim : step.victims()) {
      RunningGuest guest =
          running.stream().filter(task -> task.id().equals(victim)).findFirst().orElseThrow();
      assertThat(guest.canCheckpoint()).isTrue();
      assertThat(guest.precedence()).isGreaterThan(bestPrecedence);
      assertThat(freeSlots).isZero();
    }
    assertThat(step.victims())
        .hasSizeLessThanOrEqualTo(RULES.victimsPerRound())
        .doesNotHaveDuplicates();
    assertThat(step.precedenceMax()).isGreaterThanOrEqualTo(bestPrecedence);
  }
}
