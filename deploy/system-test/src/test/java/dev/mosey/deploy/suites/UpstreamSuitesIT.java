package dev.mosey.deploy.suites;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Runs other projects' test suites from Debian's packages directly, as concurrent jobs with forced
 * migrations, and under {@code mosrun --spread} with forced departures, and compares each test's
 * outcome. docs/reference/platforms.md has the results.
 *
 * <p>{@code -Dmosey.suites=REGEX} selects suites, and {@code -Dmosey.suites.files=REGEX} replaces
 * their default selection of test files.
 */
@Tag("long")
@Isolated
@Timeout(value = 12, unit = TimeUnit.HOURS)
class UpstreamSuitesIT {
  private static final int DIRECT_REPETITIONS = 2;
  private static final String PYTHON_POOLS = "test_(multiprocessing_.*|concurrent_futures)";

  static List<Suite> suites() {
    String pattern = System.getProperty("mosey.suites", ".*");
    return Suite.ALL.stream().filter(suite -> suite.name().matches(pattern)).toList();
  }

  @ParameterizedTest
  @MethodSource("suites")
  void migratingJobsGiveTheOutcomesOfADirectRun(Suite suite) throws Exception {
    List<String> files = selectFiles(suite, /* defaultPattern= */ null);
    try (SuiteCluster cluster = new SuiteCluster(suite)) {
      Results direct = startAndRunDirectly(suite, cluster, files);
      MigrationTally tally = new MigrationTally();
      Results inJobs = cluster.runAsJobs(files, tally);
      System.out.println(tally.describe());

      assertExplained(suite.name(), cluster, Difference.between(direct, inJobs));
      assertThat(tally.failedJobs()).as("jobs that failed or restarted").isEmpty();
      assertThat(tally.hasEnoughMigrations()).as("enough of %s", tally.describe()).isTrue();
    }
  }

  @ParameterizedTest
  @MethodSource("suites")
  void spreadProcessesGiveTheOutcomesOfADirectRun(Suite suite) throws Exception {
    List<String> files = selectFiles(suite, suite.name().equals("cpython") ? PYTHON_POOLS : null);
    try (SuiteCluster cluster = new SuiteCluster(suite)) {
      Results direct = startAndRunDirectly(suite, cluster, files);
      Results spread = cluster.runSpread(files);
      System.out.println(cluster.countDepartures() + " departures");

      assertExplained(suite.name() + " --spread", cluster, Difference.between(direct, spread));
      assertThat(cluster.countDepartures()).isGreaterThan(files.size());
    }
  }

  private static List<String> selectFiles(Suite suite, String defaultPattern) throws IOException {
    Prerequisites.assumeInstalled("dpkg-source");
    String pattern = System.getProperty("mosey.suites.files", defaultPattern);
    List<String> files =
        suite.listFiles(suite.prepare(), /* includesAll= */ pattern != null).stream()
            .filter(file -> pattern == null || file.matches(pattern))
            .toList();
    assumeTrue(pattern == null || !files.isEmpty(), "no test file matches " + pattern);
    return files;
  }

  private static Results startAndRunDirectly(Suite suite, SuiteCluster cluster, List<String> files)
      throws Exception {
    cluster.start(suite.prepare());
    Results direct = cluster.runDirectly(files, "direct");
    System.out.println(describe(suite, files, direct));
    assertThat(direct.count(Outcome.PASS))
        .as("tests that pass directly; see %s", cluster.savedLogs())
        .isGreaterThan(direct.count(Outcome.FAIL));
    return direct;
  }

  private static void assertExplained(
      String suiteName, SuiteCluster cluster, List<Difference> differences) throws Exception {
    List<String> differingFiles =
        differences.stream().map(difference -> difference.test().file()).distinct().toList();
    List<Results> repetitions = new ArrayList<>();
    for (int i = 1; i <= DIRECT_REPETITIONS; i++) {
      repetitions.add(cluster.runDirectly(differingFiles, "direct-repetition-" + i));
    }
    Comparison comparison =
        Comparison.of(suiteName, differences, repetitions, ExpectedDifference.load());
    System.out.println(comparison.describe());
    assertThat(comparison.unexplained())
        .as("differences that are not in expected-differences.txt; see %s", cluster.savedLogs())
        .isEmpty();
  }

  private static String describe(Suite suite, List<String> files, Results direct) {
    return "%s: %d files with %d outcomes; directly %d pass, %d fail, %d skip"
        .formatted(
            suite,
            files.size(),
            direct.tests().size(),
            direct.count(Outcome.PASS),
            direct.count(Outcome.FAIL),
            direct.count(Outcome.SKIP));
  }
}
