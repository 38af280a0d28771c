package dev.mosey.deploy.suites;

import java.util.List;
import java.util.stream.Stream;

/** A test whose outcome in a job is not that of the direct run. */
record Difference(TestId test, Outcome direct, Outcome inJob) {
  static List<Difference> between(Results direct, Results inJobs) {
    return Stream.concat(direct.tests().stream(), inJobs.tests().stream())
        .distinct()
        .map(test -> new Difference(test, direct.outcomeOf(test), inJobs.outcomeOf(test)))
        .filter(difference -> difference.direct != difference.inJob)
        .toList();
  }

  /**
   * Returns whether a further direct run had the job's outcome, so that the difference is no
   * evidence against Mosey. A repetition that failed to run the file proves nothing.
   */
  boolean occursIn(Results directRepetition) {
    return directRepetition.outcomeOf(new TestId(test.file(), "")) != Outcome.MISSING
        && directRepetition.outcomeOf(test) == inJob;
  }

  @Override
  public String toString() {
    return test + ": " + direct + " directly, " + inJob + " in a job";
  }
}
