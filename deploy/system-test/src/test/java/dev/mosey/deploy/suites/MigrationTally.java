package dev.mosey.deploy.suites;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Counts the jobs of one suite and their migrations. Thread-safe. */
final class MigrationTally {
  /** Git's directories have spaces, so a path extends to the words that can follow it. */
  private static final String PATH =
      "(?<= )[^\\s/]*/(.*?(?= open\\b| on restore| on this node|, )|[^\\s,;:]*)";

  private final Map<String, Integer> refusals = new TreeMap<>();
  private final List<String> failedJobs = new ArrayList<>();
  private int jobs;
  private int migrations;

  synchronized void addJob() {
    jobs++;
  }

  synchronized void addFailedJob(String description) {
    failedJobs.add(description);
  }

  synchronized List<String> failedJobs() {
    return List.copyOf(failedJobs);
  }

  synchronized void addMigration() {
    migrations++;
  }

  /** Groups the messages that differ only in nodes, paths and numbers. */
  synchronized void addRefusal(String message) {
    String reason =
        message
            .replaceAll(PATH, "PATH")
            .replaceAll("alpha\\.\\d+", "JOB")
            .replaceAll("alpha|beta|gamma", "NODE")
            .replaceAll("\\d+", "N");
    refusals.merge(reason, 1, Integer::sum);
  }

  /** Requires two migrations for each job, and success for a quarter of the requests. */
  synchronized boolean hasEnoughMigrations() {
    return migrations >= 2 * Math.max(jobs, 1) && 3 * migrations >= refusalCount();
  }

  private int refusalCount() {
    return refusals.values().stream().mapToInt(Integer::intValue).sum();
  }

  synchronized String describe() {
    return "%d jobs, %d migrations, %d refused".formatted(jobs, migrations, refusalCount())
        + refusals.entrySet().stream()
            .map(refusal -> "\n  %d: %s".formatted(refusal.getValue(), refusal.getKey()))
            .collect(Collectors.joining());
  }
}
