package dev.mosey.deploy.suites;

import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;

/** The outcomes of one run of some test files. */
record Results(Map<TestId, Outcome> outcomes) {
  /** Parses the output of {@code suite.sh run}. Cases with the same name are numbered. */
  static Results parse(String output) {
    Map<TestId, Outcome> outcomes = new LinkedHashMap<>();
    Map<TestId, Integer> occurrences = new HashMap<>();
    for (String line : output.lines().toList()) {
      String[] fields = line.split("\t", -1);
      if (fields.length != 3) {
        throw new IllegalArgumentException("not a test result: " + line);
      }
      int occurrence = occurrences.merge(new TestId(fields[0], fields[1]), 1, Integer::sum);
      String testCase = occurrence == 1 ? fields[1] : fields[1] + "#" + occurrence;
      outcomes.put(new TestId(fields[0], testCase), Outcome.parse(fields[2]));
    }
    return new Results(outcomes);
  }

  Set<TestId> tests() {
    return outcomes.keySet();
  }

  Outcome outcomeOf(TestId test) {
    return outcomes.getOrDefault(test, Outcome.MISSING);
  }

  int count(Outcome outcome) {
    return Collections.frequency(outcomes.values(), outcome);
  }
}
