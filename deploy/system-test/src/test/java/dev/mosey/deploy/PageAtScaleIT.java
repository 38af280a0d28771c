package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/**
 * Measures the web page with 500 nodes and 10,000 tasks, and prints the results. Script time and
 * memory come from the browser's counters, so machine load does not affect them.
 */
@Tag("long")
@Isolated("the accelerated page occupies both cores")
class PageAtScaleIT {
  private static final int MACHINES = 500;
  private static final int TASKS = 10_000;

  /** The factor by which the page's clock is accelerated. */
  private static final int CLOCK_SPEEDUP = 60;

  private static final double MIB = 1024 * 1024;

  private static FakeCluster cluster;
  private static Browser browser;
  private static int replacedTasks;

  @BeforeAll
  static void open(@TempDir Path home) {
    browser = Browser.open(home);
    browser.driver().executeCdpCommand("Performance.enable", Map.of("timeDomain", "threadTicks"));
    cluster = new FakeCluster(MACHINES, TASKS);
  }

  @AfterAll
  static void close() {
    if (browser != null) {
      browser.close();
    }
    if (cluster != null) {
      cluster.close();
    }
  }

  /** Reloads the page and returns the milliseconds until it was first rendered. */
  private static double measureFirstRender() {
    browser.driver().get("about:blank");
    browser.driver().get(cluster.pageUrl());
    Object millis =
        browser
            .driver()
            .executeAsyncScript(
                """
                const done = arguments[0], guests = document.getElementsByClassName("guest");
                const look = () => guests.length === 0 ? setTimeout(look, 10)
                  : requestAnimationFrame(() => setTimeout(() => done(performance.now())));
                look();
                """);
    return ((Number) millis).doubleValue();
  }

  @Test
  void firstViewRendersOnlyTasksNearTheViewport() {
    measureFirstRender();
    double[] millis =
        IntStream.range(0, 7).mapToDouble(i -> measureFirstRender()).sorted().toArray();
    System.out.printf(
        "first view: median %.0f ms, best %.0f ms; main thread CPU %.0f ms: script %.0f, style"
            + " %.0f, layout %.0f%n",
        millis[3],
        millis[0],
        1000 * browser.metric("TaskDuration"),
        1000 * browser.metric("ScriptDuration"),
        1000 * browser.metric("RecalcStyleDuration"),
        1000 * browser.metric("LayoutDuration"));
    Object renderedTasks =
        browser.driver().executeScript("return document.querySelectorAll('.guest').length");
    assertThat((Long) renderedTasks).isBetween(1L, TASKS / 4L);
  }

  /**
   * Finishes {@code count} tasks, starts as many, and migrates one. Returns once the page has
   * rendered the changes.
   */
  private static void replaceTasks(int count, int pageSeconds) {
    for (int i = 0; i < count; i++) {
      publishJobEvent("job-ended", replacedTasks % TASKS, Map.of("state", "done"));
      publishJobEvent(
          "job-started",
          TASKS + replacedTasks,
          Map.of("state", "running", "to", nodeName(replacedTasks)));
      replacedTasks++;
    }
    String now = Instant.now().toString();
    String markerId = "seen." + replacedTasks;
    cluster.publish(
        Map.of(
            "event", "move", "at", now, "job", markerId, "from", "n1", "to", "n2", "state",
            "moved"));
    browser
        .driver()
        .executeAsyncScript(
            """
            const [word, pause, done] = arguments;
            const look = () => document.querySelector(".moves").textContent.includes(word)
              ? done() : setTimeout(look, 10);
            setTimeout(look, pause);
            """,
            markerId,
            pageSeconds * 1000);
  }

  private static String nodeName(int i) {
    return "n" + i % MACHINES;
  }

  private static void publishJobEvent(String event, int number, Map<String, Object> extraFields) {
    Map<String, Object> fields = new HashMap<>(extraFields);
    fields.putAll(
        Map.of("event", event, "job", "n0." + number, "count", 1, "name", "simulation " + number));
    cluster.publish(fields);
  }

  @Test
  void updateTakesAtMost50MillisOfScriptTime() {
    measureFirstRender();
    replaceTasks(20, 0);
    double before = browser.metric("ScriptDuration");
    IntStream.range(0, 20).forEach(i -> replaceTasks(20, 0));
    double millis = 1000 * (browser.metric("ScriptDuration") - before) / 20;
    System.out.printf("an update: %.1f ms of script%n", millis);
    assertThat(millis).isBetween(0.1, 50.0);
  }

  @Test
  void heapStaysFlatOverOneHourOfEvents() {
    Map<?, ?> script =
        browser
            .driver()
            .executeCdpCommand(
                "Page.addScriptToEvaluateOnNewDocument",
                Map.of(
                    "source",
                    """
                    const later = setTimeout, now = Date.now, begun = now();
                    window.setTimeout = (what, millis = 0) => later(what, millis / %1$d);
                    Date.now = () => begun + %1$d * (now() - begun);
                    """
                        .formatted(CLOCK_SPEEDUP)));
    try {
      measureFirstRender();
      IntStream.range(0, 10).forEach(minute -> replaceTasks(600, 60));
      double before = heapBytes();
      IntStream.range(0, 60).forEach(minute -> replaceTasks(600, 60));
      double after = heapBytes();
      System.out.printf("memory: %.1f MiB, an hour later %.1f MiB%n", before / MIB, after / MIB);
      assertThat(after).isLessThan(1.1 * before + MIB);
    } finally {
      browser
          .driver()
          .executeCdpCommand(
              "Page.removeScriptToEvaluateOnNewDocument",
              Map.of("identifier", script.get("identifier")));
    }
  }

  /**
   * Returns the page's heap usage in bytes after a garbage collection. Takes the smallest of
   * several samples, because a task list that is being received adds megabytes to one.
   */
  private static double heapBytes() {
    double bytes = Double.MAX_VALUE;
    for (int i = 0; i < 10; i++) {
      browser.driver().executeCdpCommand("HeapProfiler.collectGarbage", Map.of());
      bytes = Math.min(bytes, browser.metric("JSHeapUsedSize"));
    }
    return bytes;
  }
}
