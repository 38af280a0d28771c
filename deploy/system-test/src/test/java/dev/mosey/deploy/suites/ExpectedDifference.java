package dev.mosey.deploy.suites;

import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.regex.Pattern;

/**
 * A line of expected-differences.txt.
 *
 * @param tests matches the whole name of a test
 * @param section the documented exception, as {@code PAGE#ANCHOR} relative to docs/
 */
record ExpectedDifference(
    String suite, Pattern tests, Outcome inJob, String section, String explanation) {

  static List<ExpectedDifference> load() throws IOException {
    return Files.readAllLines(Suite.RESOURCES.resolve("expected-differences.txt")).stream()
        .filter(line -> !line.isBlank() && !line.startsWith("#"))
        .map(ExpectedDifference::parse)
        .toList();
  }

  static ExpectedDifference parse(String line) {
    String[] fields = line.split(" \\| ", -1);
    if (fields.length != 5) {
      throw new IllegalArgumentException(
          "expected SUITE | TESTS | OUTCOME | PAGE#ANCHOR | EXPLANATION, but got: " + line);
    }
    return new ExpectedDifference(
        fields[0], Pattern.compile(fields[1]), Outcome.parse(fields[2]), fields[3], fields[4]);
  }

  boolean covers(String suiteName, Difference difference) {
    return suite.equals(suiteName)
        && inJob == difference.inJob()
        && tests.matcher(difference.test().toString()).matches();
  }
}
