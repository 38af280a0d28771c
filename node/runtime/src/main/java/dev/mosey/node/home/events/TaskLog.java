package dev.mosey.node.home.events;

import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.job.Cause;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongPredicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Writes task transitions to the home's log. {@code HomeActor} calls it once the events are
 * durable. Lines with the same job, event and cause are rate-limited, so that a large array cannot
 * flood the log: the excess goes to DEBUG and is counted in a summary line.
 */
public final class TaskLog {
  static final long WINDOW_MILLIS = 10 * 60_000;
  public static final int INFO_LINES_MAX = 10;

  /** High enough to name every task that ran on a large host when that host is lost. */
  static final int WARN_LINES_MAX = 256;

  private static final Logger LOG = LoggerFactory.getLogger(TaskLog.class);

  private record Key(JobId job, String event, Cause cause, Level level) {}

  private static final class Window {
    private final long startMillis;
    private int writtenLines;
    private long suppressedLines;

    Window(long startMillis) {
      this.startMillis = startMillis;
    }
  }

  private final Map<Key, Window> windows = new LinkedHashMap<>();

  /** Logs the entries of one committed batch. The time is that of the boot clock. */
  public void write(List<TaskLogEntry> entries, long nowMillis) {
    for (TaskLogEntry entry : entries) {
      boolean keepsLevel = entry.level() == Level.DEBUG || tryAcquire(entry, nowMillis);
      LOG.atLevel(keepsLevel ? entry.level() : Level.DEBUG).log(entry::format);
    }
  }

  private boolean tryAcquire(TaskLogEntry entry, long nowMillis) {
    Key key = new Key(entry.task().jobId(), entry.event(), entry.cause(), entry.level());
    Window window = windows.computeIfAbsent(key, _ -> new Window(nowMillis));
    if (window.writtenLines < (entry.level() == Level.WARN ? WARN_LINES_MAX : INFO_LINES_MAX)) {
      window.writtenLines++;
      return true;
    }
    window.suppressedLines++;
    return false;
  }

  /** Closes the windows that have expired or whose job has finished, and logs their summaries. */
  public void closeWindows(long nowMillis, LongPredicate isJobFinished) {
    Iterator<Map.Entry<Key, Window>> iterator = windows.entrySet().iterator();
    while (iterator.hasNext()) {
      Map.Entry<Key, Window> entry = iterator.next();
      Key key = entry.getKey();
      Window window = entry.getValue();
      if (nowMillis - window.startMillis >= WINDOW_MILLIS
          || isJobFinished.test(key.job().number())) {
        summarise(key, window);
        iterator.remove();
      }
    }
  }

  /** Logs the outstanding summaries when the home stops. */
  public void close() {
    windows.forEach(TaskLog::summarise);
    windows.clear();
  }

  private static void summarise(Key key, Window window) {
    if (window.suppressedLines > 0) {
      LOG.atLevel(key.level())
          .log(
              "event=task-lines-suppressed job={} kind={} lines={}{}",
              key.job(),
              key.event(),
              window.suppressedLines,
              key.cause() == null ? "" : " cause=" + key.cause().word());
    }
  }
}
