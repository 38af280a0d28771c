package dev.mosey.policy.right;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class AccessPolicyTest {
  private static final Principal ANN = new Principal("ann", false, false);
  private static final Principal HEAD = new Principal("head", true, false);
  private static final Principal KEY = Principal.withKey("root");

  @Test
  void everybodyWhoIsKnownSeesLists() {
    assertThat(AccessPolicy.refusal(ANN, Permission.KNOWN, "the queue", List.of())).isEmpty();
  }

  @Test
  void onlyOwnersAndAdministratorsTouchAJob() {
    assertThat(AccessPolicy.refusal(ANN, Permission.OWNER, "alpha.1", List.of("ann"))).isEmpty();
    assertThat(AccessPolicy.refusal(HEAD, Permission.OWNER, "alpha.1", List.of("bob"))).isEmpty();
    assertThat(AccessPolicy.refusal(KEY, Permission.OWNER, "alpha.1", List.of("bob"))).isEmpty();
    assertThat(AccessPolicy.refusal(ANN, Permission.OWNER, "alpha.1", List.of("bob")))
        .contains("alpha.1 belongs to bob; you are ann and not an administrator");
    assertThat(AccessPolicy.refusal(ANN, Permission.OWNER, "beta", List.of()))
        .contains("beta belongs to nobody; you are ann and not an administrator");
  }

  @Test
  void whoseMachineItRunsOnMayActThereToo() {
    assertThat(AccessPolicy.refusal(ANN, Permission.OWNER, "alpha.1", List.of("bob", "ann")))
        .isEmpty();
    assertThat(AccessPolicy.refusal(ANN, Permission.OWNER, "alpha.1", List.of("bob", "eve")))
        .isPresent();
  }

  @Test
  void nobodyActsAsSomebodyElseButWhoHasTheKey() {
    assertThat(AccessPolicy.refusal(ANN, Permission.SELF, "alpha.1", List.of("ann"))).isEmpty();
    assertThat(AccessPolicy.refusal(HEAD, Permission.SELF, "alpha.1", List.of("ann")))
        .contains("alpha.1 belongs to ann; you are head");
    assertThat(AccessPolicy.refusal(KEY, Permission.SELF, "alpha.1", List.of("ann"))).isEmpty();
    assertThat(AccessPolicy.refusedName(ANN, null)).isEmpty();
    assertThat(AccessPolicy.refusedName(ANN, "ann")).isEmpty();
    assertThat(AccessPolicy.refusedName(HEAD, "root")).isPresent();
    assertThat(AccessPolicy.refusedName(KEY, "ann")).isEmpty();
  }

  @Test
  void onlyAdministratorsComeBeforeTheUsualPriority() {
    assertThat(AccessPolicy.refusedPriority(ANN, null)).isEmpty();
    assertThat(AccessPolicy.refusedPriority(ANN, 50)).isEmpty();
    assertThat(AccessPolicy.refusedPriority(ANN, 49)).isPresent();
    assertThat(AccessPolicy.refusedPriority(HEAD, 0)).isEmpty();
    assertThat(AccessPolicy.refusal(ANN, Permission.ADMINISTRATOR, "tunes", List.of("ann")))
        .isPresent();
    assertThat(AccessPolicy.refusal(HEAD, Permission.ADMINISTRATOR, "tunes", List.of())).isEmpty();
  }

  @Test
  void nobodyOwnsWhatHasNoName() {
    assertThat(AccessPolicy.owners("ann", "", null, "ann")).containsExactly("ann");
    assertThat(
            AccessPolicy.refusal(
                new Principal("", false, false), Permission.OWNER, "x", AccessPolicy.owners("")))
        .isPresent();
  }
}
