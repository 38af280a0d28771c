package dev.mosey.sim.explore;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.lease.SafetyRules;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Checks the protocol's invariants over every interleaving within each profile's bounds: at most
 * one attempt runs, nothing acknowledged is lost, a task has exactly one owner, attempt numbers
 * only increase, cancellation takes precedence, and every migration terminates.
 */
class ExplorerTest {
  /**
   * Profiles with too many states to explore in a normal build, which uses random walks instead.
   */
  private static final List<Profile> WIDE =
      List.of(
          Profiles.HOME_RESTART,
          Profiles.HOST_RESTART,
          Profiles.HAND_OVER,
          Profiles.HAND_OVER_AT_HOME,
          Profiles.USERS,
          Profiles.FREEZE,
          Profiles.FREEZE_CRASH,
          Profiles.FREEZE_IN_PLACE,
          Profiles.AHEAD,
          Profiles.STALL_CRASH,
          Profiles.SLOW_KILLS,
          Profiles.SLOW_KILLS_CRASH);

  private static Explorer.Result holds(Profile profile) {
    long begin = System.nanoTime();
    Explorer.Result result = Explorer.explore(profile);
    print(profile.name, result, begin);
    assertThat(result.fault()).isNull();
    return result;
  }

  private static void print(String name, Explorer.Result result, long begin) {
    long millis = (System.nanoTime() - begin) / 1_000_000;
    System.out.println(result.describe(name) + ", %.1f s".formatted(millis / 1000.0));
  }

  @Test
  void holdsWhileTwoProcessesMoveTwice() {
    assertThat(holds(Profiles.MOVES).complete()).isTrue();
  }

  @Test
  void holdsWhileLeasesLapse() {
    assertThat(holds(Profiles.LAPSE).complete()).isTrue();
  }

  @Test
  void holdsWhileTheHomeIsRestartedAndGivesOutAgain() {
    assertThat(holds(Profiles.HOME_RESTART_AGAIN).complete()).isTrue();
  }

  @Test
  void holdsWhileTheDiskOfTheHomeStallsAndLeasesGoOn() {
    assertThat(holds(Profiles.STALL).complete()).isTrue();
  }

  static List<Profile> wide() {
    return WIDE;
  }

  @ParameterizedTest
  @MethodSource("wide")
  void holdsOnWalksThrough(Profile profile) {
    assertThat(walk(profile).fault()).isNull();
  }

  private static Explorer.Result walk(Profile profile) {
    return Explorer.walk(profile, 1, 500, 100);
  }

  @Test
  void suchWalksFindARestartedHomeThatDoesNotWait() {
    assertThat(walk(Profiles.HOME_RESTART.under(new SafetyRules(true, true, false))).fault())
        .contains("runs on");
  }

  @Test
  void holdsWhileCheckpointsAreDamagedAtHome() {
    long begin = System.nanoTime();
    Explorer.Result result = Explorer.walk(Profiles.ROT, 1, 1_000, 120);
    print("rot", result, begin);
    assertThat(result.fault()).isNull();
  }

  @Test
  void holdsForGuestsOfTheHomesOwnNode() {
    assertThat(holds(Profiles.ONE_NODE).complete()).isTrue();
  }

  @Test
  void holdsInLongHistoriesOfEverything() {
    for (Profile profile :
        List.of(
            Profiles.ALL,
            Profiles.ALL_ONE_NODE,
            Profiles.ALL_AHEAD,
            Profiles.ALL_SLOWLY,
            Profiles.ALL_SLOWLY_ONE_NODE)) {
      long begin = System.nanoTime();
      Explorer.Result result = Explorer.walk(profile, 1, 1_000, 150);
      print(profile.name, result, begin);
      assertThat(result.fault()).isNull();
    }
  }

  private static void isFoundWithout(SafetyRules rules, String what) {
    Explorer.Result result = Explorer.explore(Profiles.BREAKABLE.under(rules));
    System.out.println(result.describe("without"));
    assertThat(result.fault()).contains(what);
    assertThat(result.trace()).isNotEmpty();
  }

  @Test
  void findsTheFaultWhenTheLeaseIsSwitchedOff() {
    isFoundWithout(
        new SafetyRules(false, true, true), "h.1/1 runs on a#1, but the job records say WAITING");
  }

  @Test
  @Tag("long")
  void findsTheFaultWhenTheSourceResumesByTimeOut() {
    isFoundWithout(
        new SafetyRules(true, false, true),
        "h.1/1 runs on a#1, but the job records say PLACED b#1");
  }

  @Test
  void findsTheFaultWhenARestartedHomeDoesNotWait() {
    isFoundWithout(
        new SafetyRules(true, true, false), "h.1/1 runs on a#1, but the job records say WAITING");
  }

  @Test
  void findsTheFaultWhenAHomeThatWritesRenewsWhateverItsHostsSay() {
    SafetyRules rules = new SafetyRules(true, true, true, false);
    Explorer.Result result = Explorer.explore(Profiles.STALL.under(rules));
    System.out.println(result.describe("without"));
    assertThat(result.fault()).contains("runs on a#1, but the job records say");
  }

  @Test
  @Tag("long")
  @Timeout(value = 12, unit = TimeUnit.HOURS)
  void holdsInTheLargeProfiles() {
    WIDE.forEach(ExplorerTest::holds);
    Profiles.LARGE.forEach(ExplorerTest::holds);
  }
}
