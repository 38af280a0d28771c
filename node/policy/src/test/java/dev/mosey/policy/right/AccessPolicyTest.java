package dev.mosey.policy.right;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class AccessPolicyTest {
  private static final Principal ANN = new Principal("ann", false, false);
  private static final Principal ADMIN = new Principal("head", true, false);
  private static final Principal KEY_HOLDER = Principal.withClusterKey("root");

  @Test
  void authenticatedUserCanViewLists() {
    assertThat(AccessPolicy.checkPermission(ANN, Permission.AUTHENTICATED, "the queue", List.of()))
        .isEmpty();
  }

  @Test
  void onlyOwnerOrAdministratorControlsJob() {
    assertThat(AccessPolicy.checkPermission(ANN, Permission.OWNER, "alpha.1", List.of("ann")))
        .isEmpty();
    assertThat(AccessPolicy.checkPermission(ADMIN, Permission.OWNER, "alpha.1", List.of("bob")))
        .isEmpty();
    assertThat(
            AccessPolicy.checkPermission(KEY_HOLDER, Permission.OWNER, "alpha.1", List.of("bob")))
        .isEmpty();
    assertThat(AccessPolicy.checkPermission(ANN, Permission.OWNER, "alpha.1", List.of("bob")))
        .contains("alpha.1 belongs to bob; you are ann and not an administrator");
    assertThat(AccessPolicy.checkPermission(ANN, Permission.OWNER, "beta", List.of()))
        .contains("beta belongs to nobody; you are ann and not an administrator");
  }

  @Test
  void machineOwnerCanControlHostedJob() {
    assertThat(
            AccessPolicy.checkPermission(ANN, Permission.OWNER, "alpha.1", List.of("bob", "ann")))
        .isEmpty();
    assertThat(
            AccessPolicy.checkPermission(ANN, Permission.OWNER, "alpha.1", List.of("bob", "eve")))
        .isPresent();
  }

  @Test
  void onlyKeyHolderCanImpersonateUser() {
    assertThat(AccessPolicy.checkPermission(ANN, Permission.SELF, "alpha.1", List.of("ann")))
        .isEmpty();
    assertThat(AccessPolicy.checkPermission(ADMIN, Permission.SELF, "alpha.1", List.of("ann")))
        .contains("alpha.1 belongs to ann; you are head");
    assertThat(AccessPolicy.checkPermission(KEY_HOLDER, Permission.SELF, "alpha.1", List.of("ann")))
        .isEmpty();
    assertThat(AccessPolicy.checkSubmitUser(ANN, null)).isEmpty();
    assertThat(AccessPolicy.checkSubmitUser(ANN, "ann")).isEmpty();
    assertThat(AccessPolicy.checkSubmitUser(ADMIN, "root")).isPresent();
    assertThat(AccessPolicy.checkSubmitUser(KEY_HOLDER, "ann")).isEmpty();
  }

  @Test
  void raisingPriorityAndTuningRequireAdministrator() {
    assertThat(AccessPolicy.checkPriority(ANN, null)).isEmpty();
    assertThat(AccessPolicy.checkPriority(ANN, 50)).isEmpty();
    assertThat(AccessPolicy.checkPriority(ANN, 49)).isPresent();
    assertThat(AccessPolicy.checkPriority(ADMIN, 0)).isEmpty();
    assertThat(AccessPolicy.checkPermission(ANN, Permission.ADMINISTRATOR, "tunes", List.of("ann")))
        .isPresent();
    assertThat(AccessPolicy.checkPermission(ADMIN, Permission.ADMINISTRATOR, "tunes", List.of()))
        .isEmpty();
  }

  @Test
  void emptyNameIsNeverOwner() {
    assertThat(AccessPolicy.owners("ann", "", null, "ann")).containsExactly("ann");
    assertThat(
            AccessPolicy.checkPermission(
                new Principal("", false, false), Permission.OWNER, "x", AccessPolicy.owners("")))
        .isPresent();
  }
}
