package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.deploy.Installation.CommandResult;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Runs the demo end to end, as the README's first command does. */
@Order(1) // Starts first because this is one of the slowest classes.
class DemoIT {
  private static final Pattern JOB_ROW =
      Pattern.compile(
          "alpha\\.\\d+ +(?<name>[a-z]+) +(?<tasks>\\d+)  (?<hosts>[a-z]+ \\d+(, [a-z]+ \\d+)*) +"
              + "(?<moves>\\d+) +(?<restarts>\\d+) +(?<cpu>[\\d.]+) +(?<took>[\\d.]+)");

  private static final Pattern MIGRATION_ROW =
      Pattern.compile("alpha\\.\\d+(\\.\\d+)? +[a-z]+ -> [a-z]+ +\\d+  .+");

  private static int number(Matcher row, String group) {
    return Integer.parseInt(row.group(group));
  }

  @Test
  void helpPrintsUsageWithoutStartingNodes() {
    try (Installation mosey = new Installation()) {
      assertThat(mosey.run(mosey.root().resolve("deploy/demo").toString(), "--help").ok().out())
          .startsWith("usage: deploy/demo")
          .doesNotContain("starting three nodes");
    }
  }

  @Test
  @Timeout(value = 10, unit = TimeUnit.MINUTES)
  void demoReturnsAllResultsAfterMigrationsAndNodeLoss() {
    try (Installation mosey = new Installation()) {
      CommandResult result =
          mosey.run(Duration.ofMinutes(9), mosey.root().resolve("deploy/demo").toString());
      assertThat(result.status()).as("%s%n%s", result.out(), result.err()).isZero();
      List<String> lines = result.out().lines().toList();
      assertThat(result.err()).isEmpty();
      assertThat(result.out()).contains("move=live", "system=home");
      assertThat(lines.getFirst()).contains("on three simulated machines that share no files");
      assertThat(lines).anyMatch(line -> line.contains("3 nodes are up: alpha, beta, gamma"));
      assertThat(lines).anyMatch(line -> line.contains("killed gamma with SIGKILL"));
      assertThat(lines.getLast()).matches("all (\\d+) results correct");
      int resultCount = Integer.parseInt(lines.getLast().replaceAll("\\D", ""));
      // Columns: ID NAME TASKS ENDED-ON MOVES RESTARTS CPU TOOK. Expect one result per task,
      // and one of the spread script.
      Map<String, Matcher> jobs = new TreeMap<>();
      for (String line : lines) {
        Matcher row = JOB_ROW.matcher(line);
        if (row.matches()) {
          String name = row.group("name");
          jobs.put(name.equals("loop") ? name + jobs.size() : name, row);
        }
      }
      assertThat(jobs)
          .containsOnlyKeys(
              "compress", "pipeline", "loop0", "loop1", "loop2", "loop3", "loop4", "loop5");
      assertThat(jobs.values().stream().mapToInt(row -> number(row, "tasks")).sum())
          .isEqualTo(resultCount - 1);
      assertThat(result.out()).containsPattern("mosrun: \\d+% of the CPU time ran on (beta|gamma)");
      assertThat(result.out()).contains("before  alpha  6 tasks", "after   gamma  ");
      assertThat(lines)
          .filteredOn(line -> line.matches(".* alpha -> .* balance"))
          .hasSizeGreaterThanOrEqualTo(4);
      assertThat(number(jobs.get("pipeline"), "moves")).isGreaterThanOrEqualTo(2);
      assertThat(number(jobs.get("pipeline"), "restarts")).isPositive();
      assertThat(jobs.values()).allMatch(row -> Double.parseDouble(row.group("took")) > 0);
      int moves = jobs.values().stream().mapToInt(row -> number(row, "moves")).sum();
      assertThat(lines.stream().filter(line -> MIGRATION_ROW.matcher(line).matches()))
          .hasSize(moves);
    }
  }
}
