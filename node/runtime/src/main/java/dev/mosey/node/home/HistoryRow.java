package dev.mosey.node.home;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.dataformat.cbor.CBORFactory;
import dev.mosey.node.store.HistoryStore;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.json.Json;
import java.io.IOException;

/**
 * What ended, on its way into the history. Elements of an array leave out what their job's own row
 * says once for all of them.
 *
 * @param id the process, or a whole array
 * @param endedAtMillis epoch milliseconds
 * @param view what is kept of it
 * @param stdoutFile where its standard output is copied to, or null
 * @param stderrFile the same for standard error
 * @param filesTo the directory to which the files go that it has left behind, or null
 * @param env the environment that it was submitted with, when its output is copied: it names the
 *     umask for new files; or null
 */
@JsonInclude(JsonInclude.Include.NON_NULL)
public record HistoryRow(
    ProcessId id,
    long endedAtMillis,
    JobView view,
    String stdoutFile,
    String stderrFile,
    String filesTo,
    Blob env) {
  private static final CBORFactory FORMAT = new CBORFactory();
  private static final ObjectMapper MAPPER = Json.mapper(FORMAT);

  /** The same with what is left to be done for its user, and a note of what went wrong. */
  HistoryRow left(String note, Blob files, String notice) {
    JobView left = view.left(note, files, notice);
    return new HistoryRow(id, endedAtMillis, left, stdoutFile, stderrFile, filesTo, env);
  }

  /** Whether something of it is copied to where its user wants it. */
  boolean copies() {
    return stdoutFile != null || stderrFile != null || filesTo != null;
  }

  /**
   * Whether it has more to say than its end once it is in the history: what became of the copies,
   * and for a whole array what became of its tasks.
   */
  boolean isAwaited() {
    return copies() || view.tasks() != null;
  }

  /** As the store keeps it. */
  HistoryStore.Entry toEntry() {
    return entryOf(id, endedAtMillis, view);
  }

  /** As the store keeps a view; open while its files or whoever is to be told of it wait. */
  static HistoryStore.Entry entryOf(ProcessId id, long endedAtMillis, JobView view) {
    try {
      boolean open = view.files() != null || view.notice() != null;
      return new HistoryStore.Entry(id, endedAtMillis, MAPPER.writeValueAsBytes(view), open);
    } catch (IOException e) {
      throw new IllegalArgumentException("cannot serialize for the history: " + view, e);
    }
  }

  /**
   * What the store has kept.
   *
   * @throws IllegalArgumentException if it is no row
   */
  static JobView viewOf(HistoryStore.Entry entry) {
    try {
      return MAPPER.readValue(entry.content(), JobView.class);
    } catch (IOException e) {
      throw new IllegalArgumentException("cannot read the history entry of " + entry.process(), e);
    }
  }

  /**
   * Reads an entry field by field, for who needs few of them of very many entries.
   *
   * @throws IOException if it is no row
   */
  static JsonParser fieldsOf(HistoryStore.Entry entry) throws IOException {
    return FORMAT.createParser(entry.content());
  }
}
