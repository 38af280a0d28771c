package dev.mosey.deploy.suites;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Sorts the differences of one suite by their cause.
 *
 * @param unstable the differences that also occur between direct runs
 */
record Comparison(
    List<Difference> unstable,
    Map<Difference, ExpectedDifference> explained,
    List<Difference> unexplained) {

  static Comparison of(
      String suite,
      List<Difference> differences,
      List<Results> directRepetitions,
      List<ExpectedDifference> expected) {
    List<Difference> unstable = new ArrayList<>();
    Map<Difference, ExpectedDifference> explained = new LinkedHashMap<>();
    List<Difference> unexplained = new ArrayList<>();
    for (Difference difference : differences) {
      if (directRepetitions.stream().anyMatch(difference::occursIn)) {
        unstable.add(difference);
      } else {
        expected.stream()
            .filter(entry -> entry.covers(suite, difference))
            .findFirst()
            .ifPresentOrElse(
                entry -> explained.put(difference, entry), () -> unexplained.add(difference));
      }
    }
    return new Comparison(unstable, explained, unexplained);
  }

  String describe() {
    List<String> lines = new ArrayList<>();
    lines.add(
        "differences: %d unexplained, %d explained, %d also between direct runs"
            .formatted(unexplained.size(), explained.size(), unstable.size()));
    unexplained.forEach(difference -> lines.add("  unexplained: " + difference));
    explained.forEach((difference, entry) ->
        lines.add("  explained: %s (%s)".formatted(difference, entry.explanation())));
    unstable.forEach(difference -> lines.add("  unstable: " + difference));
    return String.join("\n", lines);
  }
}
