package dev.mosey.demo;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/** Prints the demo's summary tables of jobs, migrations and downtimes. */
final class DemoTables {
  private final List<JsonNode> tasks;

  /** Takes the tasks in the format of {@code mosq show -o json}. */
  DemoTables(List<JsonNode> tasks) {
    this.tasks = tasks;
  }

  /** Prints one row per job. */
  void printJobs(List<String> jobs) {
    System.out.printf(
        "%n%-9s %-9s %5s  %-26s %5s %8s %6s %6s%n",
        "ID", "NAME", "TASKS", "ENDED ON", "MOVES", "RESTARTS", "CPU s", "TOOK s");
    for (String job : jobs) {
      List<JsonNode> jobTasks = tasksOf(job);
      Map<String, Integer> countsByHost = new TreeMap<>();
      int moves = 0;
      int restarts = 0;
      double cpuSeconds = 0;
      for (JsonNode task : jobTasks) {
        countsByHost.merge(task.path("host").asText("?"), 1, Integer::sum);
        moves += task.path("moves").size();
        restarts += task.path("restarts").asInt();
        cpuSeconds += task.path("cpu_seconds").asDouble();
      }
      System.out.printf(
          Locale.ROOT,
          "%-9s %-9s %5d  %-26s %5d %8d %6.1f %6.1f%n",
          job,
          jobTasks.getFirst().path("name").asText(),
          jobTasks.size(),
          formatCounts(countsByHost),
          moves,
          restarts,
          cpuSeconds,
          elapsedSeconds(job));
    }
  }

  /** Prints one row per migration. */
  void printMigrations() {
    System.out.printf("%n%-9s %-17s %8s  %s%n", "MOVED", "FROM, TO", "PAUSE ms", "WHY");
    for (JsonNode task : tasks) {
      for (JsonNode move : task.path("moves")) {
        System.out.printf(
            Locale.ROOT,
            "%-9s %-17s %8.0f  %s%n",
            task.path("id").asText(),
            move.path("from").asText() + " -> " + move.path("to").asText(),
            move.path("pause_seconds").asDouble() * 1000,
            move.path("reason").asText().replace("hand", "manual"));
      }
    }
  }

  int migrationCount() {
    return tasks.stream().mapToInt(task -> task.path("moves").size()).sum();
  }

  int restarts() {
    return tasks.stream().mapToInt(task -> task.path("restarts").asInt()).sum();
  }

  double pauseSeconds() {
    double sum = 0;
    for (JsonNode task : tasks) {
      for (JsonNode move : task.path("moves")) {
        sum += move.path("pause_seconds").asDouble();
      }
    }
    return sum;
  }

  /** Returns the time from a job's submission until its last task finished. */
  private double elapsedSeconds(String job) {
    double longest = 0;
    for (JsonNode task : tasksOf(job)) {
      Instant submittedAt = Instant.parse(task.path("submitted").asText());
      Instant endedAt = Instant.parse(task.path("ended").asText());
      longest = Math.max(longest, Duration.between(submittedAt, endedAt).toMillis() / 1000.0);
    }
    return longest;
  }

  private List<JsonNode> tasksOf(String job) {
    return tasks.stream().filter(task -> task.path("job").asText().equals(job)).toList();
  }

  /** Formats counts as {@code alpha 3, beta 1}. */
  static String formatCounts(Map<String, Integer> countsByHost) {
    StringBuilder text = new StringBuilder();
    countsByHost.forEach((host, count) ->
        text.append(text.isEmpty() ? "" : ", ").append(host).append(' ').append(count));
    return text.toString();
  }
}
