package dev.mosey.node.schedule;

import dev.mosey.node.config.ScheduleSettings;
import dev.mosey.policy.load.NodeNote;
import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs the administrator's health command periodically, on a thread of its own. */
public final class HealthMonitor {
  /** The problem of a node whose first check is still running. */
  static final String NOT_YET_CHECKED = "the first health check has not finished";

  private static final Logger LOG = LoggerFactory.getLogger(HealthMonitor.class);
  private static final int OUTPUT_BYTES_MAX = 4_096;

  /** Bounds the wait for output that a background process keeps open. */
  private static final Duration OUTPUT_TIMEOUT = Duration.ofSeconds(1);

  private final ScheduleSettings.Health settings;

  /**
   * The processes of the last run that timed out. A dead file server makes them outlast SIGKILL.
   */
  private List<ProcessHandle> killed = List.of();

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
        String result = killed.stream().anyMatch(HealthMonitor::isStuck) ? problem : check();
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

  /** A zombie, which no process may reap in a container, counts as alive but has no command. */
  private static boolean isStuck(ProcessHandle process) {
    return process.isAlive() && process.info().command().isPresent();
  }

  /** Runs the command once. Returns the problem in one line, or an empty string for success. */
  String check() throws InterruptedException {
    Process process;
    try {
      process =
          new ProcessBuilder("/bin/sh", "-c", settings.command())
              .directory(new File("/"))
              .redirectInput(new File("/dev/null"))
              .redirectErrorStream(true)
              .start();
    } catch (IOException e) {
      return "cannot start the health command: " + e.getMessage();
    }
    ByteArrayOutputStream output = new ByteArrayOutputStream();
    Thread reader =
        Thread.ofPlatform().daemon().name("health-output").start(() -> readStart(process, output));
    boolean hasExited = false;
    try {
      hasExited = process.waitFor(settings.timeout().toMillis(), TimeUnit.MILLISECONDS);
    } finally {
      if (!hasExited) {
        killed = Stream.concat(Stream.of(process.toHandle()), process.descendants()).toList();
        killed.forEach(ProcessHandle::destroyForcibly);
      }
    }
    if (hasExited && process.exitValue() == 0) {
      return "";
    }

    reader.join(OUTPUT_TIMEOUT);
    Optional<String> line =
        output
            .toString(StandardCharsets.UTF_8)
            .lines()
            .map(NodeNote::clean)
            .filter(text -> !text.isEmpty())
            .findFirst();
    return hasExited
        ? line.orElse("the health command exited with " + process.exitValue())
        : "the health command timed out" + line.map(text -> ": " + text).orElse("");
  }

  /** Discards the rest of the output, so that a verbose command neither blocks nor gets SIGPIPE. */
  private static void readStart(Process process, ByteArrayOutputStream output) {
    try (InputStream in = process.getInputStream()) {
      for (int next = in.read(); next >= 0 && output.size() < OUTPUT_BYTES_MAX; next = in.read()) {
        output.write(next);
      }
      in.transferTo(OutputStream.nullOutputStream());
    } catch (IOException e) {
      LOG.debug("event=health-output-unreadable", e);
    }
  }
}
