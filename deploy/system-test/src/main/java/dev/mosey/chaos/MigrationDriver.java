package dev.mosey.chaos;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.protocol.json.Json;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Keeps a few live tasks migrating. They start regardless of slots, because the other jobs fill the
 * cluster and would leave no target.
 */
final class MigrationDriver {
  /** The steps of a migration, in order, by the names under which a daemon halts before them. */
  static final List<String> STEPS =
      List.of(
          "Offer",
          "OfferAnswer",
          "PauseWorkload",
          "TakeImage",
          "FetchImage",
          "StageWorkload",
          "ImageTaken",
          "AsksToMove",
          "Moved",
          "StartFromImage",
          "MigrationFinished");

  /** A shorter run cannot halt at every step, and its number of migrations varies too much. */
  static final double FULL_RUN_MINUTES = 15;

  private static final int MIGRATIONS_PER_FULL_RUN = 200;
  private static final int TASKS = 3;
  private static final int FAILURES_MAX = 12;
  private static final long PAUSE_MILLIS = 500;

  private final FailoverClient client;
  private final AtomicReference<ChaosNode> focus = new AtomicReference<>();

  MigrationDriver(FailoverClient client) {
    this.client = client;
  }

  /** Describes what a run of this length should have tested but did not. */
  static List<String> findGaps(double minutes, int migrationCount, List<String> haltedSteps) {
    List<String> gaps = new ArrayList<>();
    boolean isFull = minutes >= FULL_RUN_MINUTES;
    long required = isFull ? Math.round(MIGRATIONS_PER_FULL_RUN * minutes / FULL_RUN_MINUTES) : 1;
    if (migrationCount < required) {
      gaps.add(migrationCount + " migrations with saved state; expected at least " + required);
    }
    STEPS.stream()
        .filter(step -> isFull && !haltedSteps.contains(step))
        .forEach(step -> gaps.add("no daemon was halted before " + step));
    return gaps;
  }

  /** Makes a node the home of new tasks and the target of every other migration. */
  boolean tryFocusOn(ChaosNode node) {
    return focus.compareAndSet(null, node);
  }

  void releaseFocus() {
    focus.set(null);
  }

  /** Runs until the generator is closed. */
  void run(LoadGenerator generator) {
    List<Future<?>> lanes = new ArrayList<>();
    try (ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor()) {
      for (int i = 0; i < TASKS; i++) {
        lanes.add(executor.submit(() -> runLane(generator)));
      }
    }
    LoadGenerator.reapCompleted(lanes);
  }

  private void runLane(LoadGenerator generator) {
    while (!generator.isClosing()) {
      ChaosNode home = preferredNode();
      if (client.get(home, "nodes").isPresent()) {
        generator.submitLongLiveTask(home).ifPresent(id -> follow(generator, home, id));
      }
      Chaos.pause(PAUSE_MILLIS);
    }
  }

  /** Migrates the task until it ends, or until a fault has kept it from migrating for a while. */
  private void follow(LoadGenerator generator, ChaosNode home, String id) {
    for (int failures = 0; failures < FAILURES_MAX && !generator.isClosing(); failures++) {
      JsonNode job =
          client
              .get(home, "jobs/" + id)
              .map(FailoverClient.Response::body)
              .orElseGet(Json.MAPPER::createObjectNode);
      if (job.hasNonNull("ended")) {
        return;
      }
      if (!job.hasNonNull("host")) {
        client.post(home, "jobs/" + id + "/run", /* body= */ null);
      } else if (migrate(home, id, job.path("host").asText())) {
        failures = 0;
      }
      Chaos.pause(PAUSE_MILLIS);
    }
  }

  private boolean migrate(ChaosNode home, String id, String host) {
    ChaosNode target = preferredNode();
    while (target.name().equals(host)) {
      target = client.randomNode();
    }
    return client
        .post(home, "processes/" + id + "/migrate", Map.of("target", target.name()))
        .filter(response -> response.status() == 200)
        .isPresent();
  }

  private ChaosNode preferredNode() {
    return Objects.requireNonNullElseGet(focus.get(), client::randomNode);
  }
}
