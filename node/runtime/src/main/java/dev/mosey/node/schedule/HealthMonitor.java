package dev.mosey.node.schedule;

import dev.mosey.node.config.ScheduleSettings;
import dev.mosey.node.user.Launcher;
import dev.mosey.policy.load.NodeNote;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs the administrator's health command periodically, on a thread of its own. */
public final class HealthMonitor {
  /** The problem of a node whose first check is still running. */
  static final String NOT_YET_CHECKED = "the first health check has not finished";

  private static final Logger LOG = LoggerFactory.getLogger(HealthMonitor.class);

  private final ScheduleSettings.Health settings;

  /** Null before the first run. */
  private Launcher.Result lastRun;

  private String problem = NOT_YET_CHECKED;

  public HealthMonitor(ScheduleSettings.Health settings) {
    this.settings = settings;
  }

  /** Reports each new result of {@link #check}, until the returned thread is interrupted. */
  public Thread start(Consumer<String> listener) {
    return Thread.ofPlatform().daemon().name("health-monitor").start(() -> run(listener));
  }

  private void run(Consumer<String> listener) {
    try {
      while (true) {
        String result = lastRun != null && lastRun.isStuck() ? problem : check();
        if (!result.equals(problem)) {
          problem = result;
          if (result.isEmpty()) {
            LOG.info("event=healthy");
          } else {
            LOG.warn("event=unhealthy reason=\"{}\"", result);
          }
          listener.accept(result);
        }
        // sleeps because the check is periodic
        Thread.sleep(settings.interval());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Runs the command once. Returns the problem in one line, or an empty string for success. */
  String check() throws InterruptedException {
    try {
      lastRun =
          Launcher.inheriting(List.of("/bin/sh", "-c", settings.command()))
              .mergingErrors()
              .run(settings.timeout());
    } catch (IOException e) {
      if (Thread.interrupted()) {
        throw new InterruptedException();
      }
      return "cannot start the health command: " + e.getMessage();
    }
    if (lastRun.exitCode() == 0) {
      return "";
    }
    Optional<String> line =
        lastRun.text().lines().map(NodeNote::clean).filter(text -> !text.isEmpty()).findFirst();
    return lastRun.hasTimedOut()
        ? "the health command timed out" + line.map(text -> ": " + text).orElse("")
        : line.orElse("the health command exited with " + lastRun.exitCode());
  }
}
