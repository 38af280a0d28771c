package dev.mosey.deploy.suites;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.machines.Shell;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;

/** A job that is migrated to a random other node again and again, until it ends. */
record MigratingJob(Shell shell, String id) {
  private static final long MEAN_INTERVAL_MILLIS_MIN = 600;

  static MigratingJob submit(Shell shell, String node, List<String> program) {
    List<String> command = new ArrayList<>(SuiteCluster.DEFAULT_SIGNALS);
    command.addAll(List.of("mosq", "submit", "--on", node, "--"));
    command.addAll(program);
    return new MigratingJob(shell, shell.run(command.toArray(String[]::new)).strip());
  }

  /** Returns the job's output. */
  String migrateUntilEnd(MigrationTally tally) throws IOException, InterruptedException {
    tally.addJob();
    JsonNode job;
    long meanIntervalMillis = MEAN_INTERVAL_MILLIS_MIN;
    do {
      // sleeps because the tests must progress, and migrations should hit them at random points
      Thread.sleep(ThreadLocalRandom.current().nextLong(2 * meanIntervalMillis));
      long startNanos = System.nanoTime();
      job = show();
      if (job.path("state").asText().equals("running")) {
        migrateFrom(job.path("host").asText(), tally);
      }
      // On a slow machine, the job still runs for half of the time.
      long elapsedMillis = Duration.ofNanos(System.nanoTime() - startNanos).toMillis();
      meanIntervalMillis = Math.max(MEAN_INTERVAL_MILLIS_MIN, elapsedMillis);
    } while (!job.hasNonNull("ended"));
    // A restart could hide a failed migration.
    if (!job.path("state").asText().equals("done") || job.path("restarts").asInt() > 0) {
      tally.addFailedJob(shell.run("mosq", "show", id));
    }
    return shell.run("mosq", "logs", id);
  }

  private void migrateFrom(String host, MigrationTally tally) throws IOException {
    List<String> targets = SuiteCluster.NODES.stream().filter(node -> !node.equals(host)).toList();
    String target = targets.get(ThreadLocalRandom.current().nextInt(targets.size()));
    Process migrate =
        shell.builder("migrate", id, target, "-o", "json").redirectErrorStream(true).start();
    migrate.getOutputStream().close();
    JsonNode reply = Json.MAPPER.readTree(migrate.getInputStream().readAllBytes());
    if (reply.path("moved").asBoolean()) {
      tally.addMigration();
    } else if (!show().hasNonNull("ended")) {
      String message = reply.findPath("message").asText();
      System.out.println("not migrated: " + message);
      tally.addRefusal(message);
    }
  }

  private JsonNode show() {
    return shell.runJson("mosq", "show", id);
  }
}
