package dev.mosey.policy.right;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class RightsTest {
  private static final Person ANN = new Person("ann", false, false);
  private static final Person HEAD = new Person("head", true, false);
  private static final Person KEY = Person.withKey("root");

  @Test
  void everybodyWhoIsKnownSeesLists() {
    assertThat(Rights.refusal(ANN, Right.KNOWN, "the queue", List.of())).isEmpty();
  }

  @Test
  void onlyOwnersAndAdministratorsTouchAJob() {
    assertThat(Rights.refusal(ANN, Right.OWNER, "alpha.1", List.of("ann"))).isEmpty();
    assertThat(Rights.refusal(HEAD, Right.OWNER, "alpha.1", List.of("bob"))).isEmpty();
    assertThat(Rights.refusal(KEY, Right.OWNER, "alpha.1", List.of("bob"))).isEmpty();
    assertThat(Rights.refusal(ANN, Right.OWNER, "alpha.1", List.of("bob")))
        .contains("alpha.1 belongs to bob; you are ann and not an administrator");
    assertThat(Rights.refusal(ANN, Right.OWNER, "beta", List.of()))
        .contains("beta belongs to nobody; you are ann and not an administrator");
  }

  @Test
  void whoseMachineItRunsOnMayActThereToo() {
    assertThat(Rights.refusal(ANN, Right.OWNER, "alpha.1", List.of("bob", "ann"))).isEmpty();
    assertThat(Rights.refusal(ANN, Right.OWNER, "alpha.1", List.of("bob", "eve"))).isPresent();
  }

  @Test
  void nobodyActsAsSomebodyElseButWhoHasTheKey() {
    assertThat(Rights.refusal(ANN, Right.SELF, "alpha.1", List.of("ann"))).isEmpty();
    assertThat(Rights.refusal(HEAD, Right.SELF, "alpha.1", List.of("ann")))
        .contains("alpha.1 belongs to ann; you are head");
    assertThat(Rights.refusal(KEY, Right.SELF, "alpha.1", List.of("ann"))).isEmpty();
    assertThat(Rights.refusedName(ANN, null)).isEmpty();
    assertThat(Rights.refusedName(ANN, "ann")).isEmpty();
    assertThat(Rights.refusedName(HEAD, "root")).isPresent();
    assertThat(Rights.refusedName(KEY, "ann")).isEmpty();
  }

  @Test
  void onlyAdministratorsComeBeforeTheUsualPriority() {
    assertThat(Rights.refusedPriority(ANN, null)).isEmpty();
    assertThat(Rights.refusedPriority(ANN, 50)).isEmpty();
    assertThat(Rights.refusedPriority(ANN, 49)).isPresent();
    assertThat(Rights.refusedPriority(HEAD, 0)).isEmpty();
    assertThat(Rights.refusal(ANN, Right.ADMINISTRATOR, "tunes", List.of("ann"))).isPresent();
    assertThat(Rights.refusal(HEAD, Right.ADMINISTRATOR, "tunes", List.of())).isEmpty();
  }

  @Test
  void nobodyOwnsWhatHasNoName() {
    assertThat(Rights.owners("ann", "", null, "ann")).containsExactly("ann");
    assertThat(Rights.refusal(new Person("", false, false), Right.OWNER, "x", Rights.owners("")))
        .isPresent();
  }
}
