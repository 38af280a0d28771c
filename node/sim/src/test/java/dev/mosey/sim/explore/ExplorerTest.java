package dev.mosey.sim.explore;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.lease.ProtocolRule;
import dev.mosey.policy.lease.SafetyRules;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Checks the protocol's invariants over every interleaving within each profile's bounds: at most
 * one attempt runs, nothing acknowledged is lost, a task has exactly one owner, attempt numbers
 * only increase, cancellation takes precedence, and every migration terminates.
 */
@Tag("extended")
class ExplorerTest {
  /**
   * Profiles with too many states to explore in a normal build, which uses random walks instead.
   */
  private static final List<Profile> WIDE_PROFILES =
      List.of(
          Profiles.HOME_RESTART,
          Profiles.HOST_RESTART,
          Profiles.HAND_OVER,
          Profiles.HAND_OVER_AT_HOME,
          Profiles.USERS,
          Profiles.FREEZE,
          Profiles.FREEZE_CRASH,
          Profiles.FREEZE_IN_PLACE,
          Profiles.PREFETCH,
          Profiles.STALL_CRASH,
          Profiles.SLOW_KILLS,
          Profiles.SLOW_KILLS_CRASH);

  private static Explorer.Result assertInvariantsHold(Profile profile) {
    long startNanos = System.nanoTime();
    Explorer.Result result = Explorer.explore(profile);
    print(profile.name, result, startNanos);
    assertThat(result.violation()).isNull();
    return result;
  }

  private static void print(String name, Explorer.Result result, long startNanos) {
    long millis = (System.nanoTime() - startNanos) / 1_000_000;
    System.out.println(result.describe(name) + ", %.1f s".formatted(millis / 1000.0));
  }

  @Test
  void invariantsHoldWhenTwoTasksMigrateTwice() {
    assertThat(assertInvariantsHold(Profiles.MOVES).isComplete()).isTrue();
  }

  @Test
  void invariantsHoldWhenLeasesExpire() {
    assertThat(assertInvariantsHold(Profiles.LEASE_EXPIRY).isComplete()).isTrue();
  }

  @Test
  void invariantsHoldWhenRestartedHomeReschedules() {
    assertThat(assertInvariantsHold(Profiles.HOME_RESTART_REQUEUE).isComplete()).isTrue();
  }

  @Test
  void invariantsHoldWhenLeasesRenewDuringDiskStall() {
    assertThat(assertInvariantsHold(Profiles.STALL).isComplete()).isTrue();
  }

  @Test
  void invariantsHoldWhenWitnessExtendsLease() {
    assertThat(assertInvariantsHold(Profiles.WITNESS).isComplete()).isTrue();
  }

  @Test
  void invariantsHoldWhenLeaseIsShortened() {
    assertThat(assertInvariantsHold(Profiles.SHORT_LEASE).isComplete()).isTrue();
  }

  @Test
  void invariantsHoldWhenUnconfirmedAttemptIsGivenUp() {
    assertThat(assertInvariantsHold(Profiles.UNCONFIRMED).isComplete()).isTrue();
  }

  @Test
  void invariantsHoldForMultiNodeTask() {
    assertThat(assertInvariantsHold(Profiles.MULTI_NODE).isComplete()).isTrue();
    assertThat(assertInvariantsHold(Profiles.MULTI_NODE_EXPIRY).isComplete()).isTrue();
  }

  @Test
  void invariantsHoldOnWalksOfCompetingMultiNodeTasks() {
    for (Profile profile :
        List.of(
            Profiles.ALL_MULTI_NODE,
            Profiles.ALL_MULTI_NODE_RUNNING,
            Profiles.ALL_MULTI_NODE_EXTENDED)) {
      Explorer.Result result = Explorer.walk(profile, 1, 1_000, 150);
      assertThat(result.violation()).as(result.describe(profile.name)).isNull();
    }
  }

  @Test
  void everySignalIsHandledOnce() {
    assertThat(assertInvariantsHold(Profiles.SIGNALS).isComplete()).isTrue();
    assertThat(assertInvariantsHold(Profiles.SIGTERM).isComplete()).isTrue();
    Explorer.Result result = walk(Profiles.ALL_SIGNALS);
    assertThat(result.violation()).as(result.describe("all-signals")).isNull();
  }

  @Test
  void absentHomeLosesNoWork() {
    assertThat(assertInvariantsHold(Profiles.ABSENT_HOME).isComplete()).isTrue();
  }

  @ParameterizedTest
  @EnumSource
  void findsViolationWhenProtocolRuleIsDisabled(ProtocolRule rule) {
    String runsTwice = "runs on a#1, but the job records say WAITING";
    switch (rule) {
      case HOME_CONSULTS_WITNESSES, EXTENDS_ONLY_VALID_LEASES ->
          assertNeeds(Profiles.WITNESS, rule, runsTwice);
      case HOME_NEEDS_CONTACT, HOST_KEEPS_SUSPENDED_GUESTS ->
          assertNeeds(Profiles.ABSENT_HOME, rule, "work was lost");
      case HOST_CONFIRMS_SHORT_LEASE -> assertNeeds(Profiles.SHORT_LEASE, rule, runsTwice);
      case START_GRANTS_SHORT_LEASE ->
          assertNeeds(Profiles.UNCONFIRMED, rule, "runs on b#1, but the job records say WAITING");
      case TARGET_RESTORES_FIRST -> assertNeeds(Profiles.FAILED_RESTORE, rule, "lost its host");
      case SOURCE_AWAITS_TARGET -> assertNeeds(Profiles.DIRECT, rule, "work was lost");
      case PAUSED_GUESTS_DEFER_SIGNALS, SIGNALS_FOLLOW_TASK ->
          assertNeeds(Profiles.SIGNALS, rule, "a signal");
      case SOURCE_RESUMES_BEFORE_STOP, TARGET_STARTS_BEFORE_STOP ->
          assertNeeds(Profiles.SIGTERM, rule, "without handling SIGTERM");
      case COMMAND_AWAITS_ALL_NODES ->
          assertNeeds(Profiles.MULTI_NODE, rule, "runs without its node");
      case END_AWAITS_ALL_NODES ->
          assertNeeds(Profiles.MULTI_NODE, rule, "but the job records say");
    }
  }

  private static void assertNeeds(Profile profile, ProtocolRule rule, String violation) {
    assertThat(Explorer.explore(profile.withRules(SafetyRules.SAFE.without(rule))).violation())
        .contains(violation);
  }

  @Test
  void taskKeepsItsHostWhenTargetCannotRestoreIt() {
    assertThat(assertInvariantsHold(Profiles.FAILED_RESTORE).isComplete()).isTrue();
  }

  @Test
  void directMigrationKeepsProgressWhenItsTargetCrashes() {
    assertThat(assertInvariantsHold(Profiles.DIRECT).isComplete()).isTrue();
  }

  @Test
  void invariantsHoldOnWalksWithDirectMigrations() {
    for (Profile profile :
        List.of(
            Profiles.ALL,
            Profiles.ALL_ONE_NODE,
            Profiles.ALL_SLOW_KILLS,
            Profiles.ALL_EXTENDED,
            Profiles.ALL_SIGNALS,
            Profiles.SIGTERM,
            Profiles.HAND_OVER,
            Profiles.FREEZE_CRASH)) {
      Explorer.Result result =
          Explorer.walk(
              profile.with(profile.name, copy -> copy.migratesDirectly = true), 1, 1_000, 150);
      assertThat(result.violation()).as(result.describe(profile.name)).isNull();
    }
  }

  static List<Profile> absenceProfiles() {
    return List.of(
        Profiles.LONG_ABSENCE,
        Profiles.ALL_SUSPENDED,
        Profiles.ALL_EXTENDED,
        Profiles.ALL_TWO_MACHINES,
        Profiles.ALL_UNCONFIRMED,
        Profiles.ALL_SHORT_LEASE);
  }

  @ParameterizedTest
  @MethodSource("absenceProfiles")
  void invariantsHoldOnWalksWhenTasksSurviveExpiry(Profile profile) {
    Explorer.Result result = walk(profile);
    assertThat(result.violation()).as(result.describe(profile.name)).isNull();
  }

  static List<Profile> wideProfiles() {
    return WIDE_PROFILES;
  }

  @ParameterizedTest
  @MethodSource("wideProfiles")
  void invariantsHoldOnRandomWalks(Profile profile) {
    assertThat(walk(profile).violation()).isNull();
  }

  private static Explorer.Result walk(Profile profile) {
    return Explorer.walk(profile, 1, 500, 100);
  }

  @Test
  void randomWalksDetectRestartedHomeThatSkipsLeaseWait() {
    assertThat(
            walk(Profiles.HOME_RESTART.withRules(SafetyRules.SAFE.withoutRestartWait()))
                .violation())
        .contains("runs on");
  }

  @Test
  void invariantsHoldWithCorruptCheckpoints() {
    long startNanos = System.nanoTime();
    Explorer.Result result = Explorer.walk(Profiles.CORRUPT_CHECKPOINT, 1, 1_000, 120);
    print("rot", result, startNanos);
    assertThat(result.violation()).isNull();
  }

  @Test
  void invariantsHoldWhenHomeIsAlsoHost() {
    assertThat(assertInvariantsHold(Profiles.ONE_NODE).isComplete()).isTrue();
  }

  @Test
  void invariantsHoldOnLongWalksWithAllFaults() {
    for (Profile profile :
        List.of(
            Profiles.ALL,
            Profiles.ALL_ONE_NODE,
            Profiles.ALL_PREFETCH,
            Profiles.ALL_SLOW_KILLS,
            Profiles.ALL_SLOW_KILLS_ONE_NODE)) {
      long startNanos = System.nanoTime();
      Explorer.Result result = Explorer.walk(profile, 1, 1_000, 150);
      print(profile.name, result, startNanos);
      assertThat(result.violation()).isNull();
    }
  }

  private static void assertViolationFound(SafetyRules rules, String expectedMessage) {
    Explorer.Result result = Explorer.explore(Profiles.BREAKABLE.withRules(rules));
    System.out.println(result.describe("without"));
    assertThat(result.violation()).contains(expectedMessage);
    assertThat(result.trace()).isNotEmpty();
  }

  @Test
  void findsViolationWhenLeasesAreDisabled() {
    assertViolationFound(
        SafetyRules.SAFE.withoutLeases(), "h.1/1 runs on a#1, but the job records say WAITING");
  }

  @Test
  @Tag("long")
  void findsViolationWhenSourceResumesOnTimeout() {
    assertViolationFound(
        SafetyRules.SAFE.withoutCommitWait(),
        "h.1/1 runs on a#1, but the job records say PLACED b#1");
  }

  @Test
  void findsViolationWhenRestartedHomeSkipsLeaseWait() {
    assertViolationFound(
        SafetyRules.SAFE.withoutRestartWait(),
        "h.1/1 runs on a#1, but the job records say WAITING");
  }

  @Test
  void findsViolationWhenStalledHomeRenewsUnconditionally() {
    SafetyRules rules = SafetyRules.SAFE.withoutRenewalValidation();
    Explorer.Result result = Explorer.explore(Profiles.STALL.withRules(rules));
    System.out.println(result.describe("without"));
    assertThat(result.violation()).contains("runs on a#1, but the job records say");
  }

  /** {@code -Dmosey.profiles=REGEX} selects profiles by name. */
  static Stream<Named<Profile>> largeProfiles() {
    return Stream.concat(WIDE_PROFILES.stream(), Profiles.LARGE.stream())
        .filter(profile -> profile.name.matches(System.getProperty("mosey.profiles", ".*")))
        .map(profile -> Named.of(profile.name, profile));
  }

  @ParameterizedTest
  @MethodSource("largeProfiles")
  @Tag("long")
  @Timeout(value = 2, unit = TimeUnit.HOURS)
  void invariantsHoldInLargeProfiles(Profile profile) {
    assertInvariantsHold(profile);
  }
}
