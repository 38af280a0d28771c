package dev.mosey.node.home.events;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Cause;
import org.slf4j.event.Level;

/**
 * One line of the task log. Fields that are null or zero are omitted from the line.
 *
 * @param task the job as a whole if the entry covers several of its tasks
 * @param count the number of tasks that the entry covers
 * @param details further {@code key=value} fields
 */
public record TaskLogEntry(
    Level level,
    String event,
    ProcessId task,
    int count,
    int attempt,
    NodeName host,
    String details,
    Cause cause,
    String reason) {

  /** Formats the entry as {@code event=NAME key=value ...}. */
  String format() {
    StringBuilder line = new StringBuilder("event=").append(event).append(" task=").append(task);
    if (count > 1) {
      line.append(" count=").append(count);
    }
    if (attempt > 0) {
      line.append(" attempt=").append(attempt);
    }
    if (host != null) {
      line.append(" host=").append(host);
    }
    if (details != null) {
      line.append(' ').append(details);
    }
    if (cause != null) {
      line.append(" cause=").append(cause.word());
    }
    if (reason != null) {
      line.append(" reason=\"").append(escape(reason)).append('"');
    }
    return line.toString();
  }

  /** A reason can quote a user's command or file name, which must not break the line. */
  private static String escape(String text) {
    return text.replace("\\", "\\\\").replace("\"", "\\\"").replaceAll("[\\p{Cc}\\v]", " ");
  }
}
