package dev.mosey.deploy.suites;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ComparisonTest {
  private static final String PASSED = "t1\t1\tpass\nt1\t\tpass\n";
  private static final String FAILED = "t1\t1\tfail\nt1\t\tpass\n";
  private static final String SKIPPED = "t1\t1\tskip\nt1\t\tpass\n";

  private static Comparison compare(
      String direct, String inJobs, List<String> repetitions, String... expected) {
    return Comparison.of(
        "git",
        Difference.between(Results.parse(direct), Results.parse(inJobs)),
        repetitions.stream().map(Results::parse).toList(),
        Stream.of(expected).map(ExpectedDifference::parse).toList());
  }

  @Test
  void equalFailuresAreNoDifference() {
    assertThat(compare(FAILED, FAILED, List.of()).unexplained()).isEmpty();
  }

  @Test
  void testsThatOnlyOneRunReportsAreDifferences() {
    assertThat(compare(PASSED, "t1\t2\tpass\nt1\t\tpass\n", List.of()).unexplained())
        .containsExactly(
            new Difference(new TestId("t1", "1"), Outcome.PASS, Outcome.MISSING),
            new Difference(new TestId("t1", "2"), Outcome.MISSING, Outcome.PASS));
  }

  @Test
  void casesWithTheSameNameAreComparedSeparately() {
    assertThat(compare("t1\t1\tpass\n" + PASSED, "t1\t1\tfail\n" + PASSED, List.of()).unexplained())
        .hasSize(1);
  }

  @Test
  void differenceIsUnstableOnlyIfADirectRunHasTheJobsOutcome() {
    Comparison unstable = compare(PASSED, FAILED, List.of(PASSED, FAILED));
    assertThat(unstable.unstable()).hasSize(1);
    assertThat(unstable.unexplained()).isEmpty();
    assertThat(compare(PASSED, FAILED, List.of(PASSED, SKIPPED)).unexplained()).hasSize(1);
  }

  @Test
  void repetitionThatDidNotRunTheFileExcusesNothing() {
    assertThat(compare(PASSED, "", List.of("")).unexplained()).hasSize(2);
  }

  @Test
  void entryCoversOnlyItsSuiteTestAndOutcome() {
    Comparison covered = compare(PASSED, FAILED, List.of(), "git | t1:1 | fail | a.md#b | why");
    assertThat(covered.explained()).hasSize(1);
    assertThat(covered.unexplained()).isEmpty();
    for (String other :
        List.of("cpython | t1:1 | fail", "git | t1 | fail", "git | t1:1 | missing")) {
      assertThat(compare(PASSED, FAILED, List.of(), other + " | a.md#b | why").unexplained())
          .as(other)
          .hasSize(1);
    }
  }

  @Test
  void rejectsGarbledOutput() {
    assertThatIllegalArgumentException().isThrownBy(() -> Results.parse("t1\t1\tpt1\t2\tpass\n"));
  }

  @Test
  void requiresMigrationsThatSucceeded() {
    MigrationTally tally = new MigrationTally();
    tally.addJob();
    tally.addMigration();
    assertThat(tally.hasEnoughMigrations()).isFalse();
    tally.addMigration();
    assertThat(tally.hasEnoughMigrations()).isTrue();
    for (int i = 0; i < 7; i++) {
      tally.addRefusal("the job has the directory /a/" + i + " b open");
    }
    assertThat(tally.hasEnoughMigrations()).isFalse();
    assertThat(tally.describe()).contains("7: the job has the directory PATH open");
  }

  @Test
  void expectedDifferencesCiteExistingSections() throws IOException {
    for (ExpectedDifference entry : ExpectedDifference.load()) {
      assertThat(Suite.ALL).map(Suite::name).contains(entry.suite().replace(" --spread", ""));
      String page = entry.section().replaceFirst("#.*", "");
      assertThat(Files.readAllLines(Suite.ROOT.resolve("docs").resolve(page)))
          .filteredOn(line -> line.matches("#+ .*"))
          .map(heading -> page + "#" + anchorOf(heading))
          .contains(entry.section());
    }
  }

  private static String anchorOf(String heading) {
    return heading.toLowerCase(Locale.ROOT).replaceAll("[^\\w -]", "").strip().replace(' ', '-');
  }
}
