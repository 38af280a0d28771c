package dev.mosey.node.gateway.nodes;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import ch.qos.logback.core.Layout;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import org.slf4j.LoggerFactory;

/**
 * Keeps the latest log entries in memory for {@link NodeLogApi}. The daemon logs to stderr, so it
 * has no file to read them from.
 */
public final class RecentLog extends AppenderBase<ILoggingEvent> {
  /** The total size of the entries as JSON, which must fit into one response between nodes. */
  static final int BYTES_MAX = 32 * 1024;

  private static final int ENTRY_LENGTH_MAX = 2_000;
  private static final String NAME = "recent";

  private record Entry(String text, int bytes) {}

  private final Layout<ILoggingEvent> layout;
  private final Deque<Entry> entries = new ArrayDeque<>();
  private int totalBytes;

  /** Creates a started appender for the root logger. */
  public RecentLog(Layout<ILoggingEvent> layout) {
    this.layout = layout;
    setContext(layout.getContext());
    setName(NAME);
    start();
  }

  /** Returns the entries of this process, oldest first. */
  static List<String> ofProcess() {
    return LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME) instanceof Logger root
            && root.getAppender(NAME) instanceof RecentLog log
        ? log.entries()
        : List.of();
  }

  synchronized List<String> entries() {
    return entries.stream().map(Entry::text).toList();
  }

  @Override
  protected synchronized void append(ILoggingEvent event) {
    String text = layout.doLayout(event).stripTrailing();
    if (text.length() > ENTRY_LENGTH_MAX) {
      text = text.substring(0, ENTRY_LENGTH_MAX) + "...";
    }
    Entry entry = new Entry(text, jsonBytesMax(text));
    entries.addLast(entry);
    totalBytes += entry.bytes();
    while (totalBytes > BYTES_MAX) {
      totalBytes -= entries.removeFirst().bytes();
    }
  }

  /** Counts quotes, a comma, and the longest escape for each character that might need one. */
  private static int jsonBytesMax(String text) {
    return 3 + text.chars().map(c -> c < ' ' || c > '~' || c == '"' || c == '\\' ? 6 : 1).sum();
  }
}
