package dev.mosey.chaos;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.ArrayList;
import java.util.Collections;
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
          "ReceiveMemory",
          "OfferAnswer",
          "CopyMemory",
          "MemoryCopy",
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
  private static final int TASKS = 5;
  private static final int FAILURES_MAX = 8;
  private static final long PAUSE_MILLIS = 400;
  private static final double REPORT_AGE_SECONDS_MAX = 2.5;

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

  /** Makes a node the home of one task, and the target of every other migration of it. */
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
        int lane = i;
        lanes.add(executor.submit(() -> runLane(generator, lane)));
      }
    }
    LoadGenerator.reapCompleted(lanes);
  }

  /** The first lane follows the focus, and the second uses mounted files. */
  private void runLane(LoadGenerator generator, int lane) {
    while (!generator.isClosing()) {
      boolean followsFocus = lane == 0;
      ChaosNode home =
          Objects.requireNonNullElseGet(followsFocus ? focus.get() : null, client::randomNode);
      if ((followsFocus || home != focus.get()) && healthyNodes(home).size() > 1) {
        generator
            .submitLongLiveTask(home, lane == 1)
            .ifPresent(id -> follow(generator, home, id, followsFocus));
      }
      Chaos.pause(PAUSE_MILLIS);
    }
  }

  /** Migrates the task until it ends, or until a fault has kept it from migrating for a while. */
  private void follow(LoadGenerator generator, ChaosNode home, String id, boolean followsFocus) {
    int failures = 0;
    while (failures < FAILURES_MAX && !generator.isClosing()) {
      JsonNode job = client.get(home, "jobs/" + id).map(FailoverClient.Response::body).orElse(null);
      if (job == null || job.hasNonNull("ended")) {
        return;
      }
      if (!job.hasNonNull("host")) {
        client.post(home, "jobs/" + id + "/run", /* body= */ null);
      }
      if (job.path("state").asText().equals("running") && migrate(home, job, followsFocus)) {
        failures = 0;
      } else {
        failures++;
        Chaos.pause(PAUSE_MILLIS);
      }
    }
  }

  private boolean migrate(ChaosNode home, JsonNode job, boolean followsFocus) {
    List<String> targets = new ArrayList<>(healthyNodes(home));
    if (!targets.remove(job.path("host").asText()) || targets.isEmpty()) {
      return false;
    }
    Collections.shuffle(targets);
    ChaosNode preferred = followsFocus ? focus.get() : null;
    String target =
        preferred != null && targets.contains(preferred.name())
            ? preferred.name()
            : targets.getFirst();
    return client
        .post(home, "processes/" + job.path("id").asText() + "/migrate", Map.of("target", target))
        .filter(response -> response.status() == 200)
        .isPresent();
  }

  /** A migration to any other node would only wait for its timeout. */
  private List<String> healthyNodes(ChaosNode observer) {
    return client.get(observer, "nodes").stream()
        .flatMap(response -> response.body().path("items").valueStream())
        .filter(node ->
            node.path("state").asText().equals("up")
                && node.path("mode").asText().equals("open")
                && node.path("age_seconds").asDouble() < REPORT_AGE_SECONDS_MAX)
        .map(node -> node.path("name").asText())
        .toList();
  }
}
