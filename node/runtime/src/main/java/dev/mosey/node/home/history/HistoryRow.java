package dev.mosey.node.home.history;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.dataformat.cbor.CBORFactory;
import dev.mosey.node.store.table.HistoryStore;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.json.Json;
import java.io.IOException;

/**
 * A finished task or array that is waiting to be written to the history. Rows of array tasks omit
 * the fields that the array's own row holds.
 *
 * @param id the task, or a whole array
 * @param endedAtMillis the finish time in epoch milliseconds
 * @param view the data to store
 * @param stdoutFile the file to which stdout is copied, or null
 * @param stderrFile the file to which stderr is copied, or null
 * @param filesTo the destination directory for result files, or null
 * @param env the submission environment, which holds the umask for new files; null if no output is
 *     copied
 * @param user the owner of an array task, whose view omits it; null for other rows and in snapshots
 *     of earlier releases
 * @param spec the source of the task's own command and input, or null; snapshots omit it
 */
@JsonInclude(JsonInclude.Include.NON_NULL)
public record HistoryRow(
    ProcessId id,
    long endedAtMillis,
    JobView view,
    String stdoutFile,
    String stderrFile,
    String filesTo,
    Blob env,
    String user,
    @JsonIgnore JobSpec spec) {
  private static final CBORFactory FORMAT = new CBORFactory();
  private static final ObjectMapper MAPPER = Json.mapper(FORMAT);

  /** Creates a row that has no output or result files to copy, such as that of a whole array. */
  static HistoryRow withoutFiles(ProcessId id, long endedAtMillis, JobView view) {
    return new HistoryRow(
        id,
        endedAtMillis,
        view,
        /* stdoutFile= */ null,
        /* stderrFile= */ null,
        /* filesTo= */ null,
        /* env= */ null,
        /* user= */ null,
        /* spec= */ null);
  }

  /**
   * Returns a copy with the given error note, undelivered result files and pending notification.
   */
  public HistoryRow withPending(String note, Blob files, String notice) {
    return withView(view.left(note, files, notice));
  }

  public HistoryRow withView(JobView updatedView) {
    return new HistoryRow(
        id, endedAtMillis, updatedView, stdoutFile, stderrFile, filesTo, env, user, spec);
  }

  /** True if output or result files must be copied to a destination that the user chose. */
  boolean needsCopy() {
    return stdoutFile != null || stderrFile != null || filesTo != null;
  }

  /**
   * True if clients wait for the history entry because it has more than the exit: the outcome of
   * the copies, or the task counts of an array.
   */
  public boolean hasWaiters() {
    return needsCopy() || view.tasks() != null;
  }

  public HistoryStore.Entry toEntry() {
    return entryOf(id, endedAtMillis, view);
  }

  /**
   * Serializes a view for the store. The entry is open while result files or a notification are
   * undelivered.
   */
  public static HistoryStore.Entry entryOf(ProcessId id, long endedAtMillis, JobView view) {
    try {
      boolean isOpen = view.files() != null || view.notice() != null;
      return new HistoryStore.Entry(id, endedAtMillis, MAPPER.writeValueAsBytes(view), isOpen);
    } catch (IOException e) {
      throw new IllegalArgumentException("cannot serialize for the history: " + view, e);
    }
  }

  /**
   * Deserializes a stored entry.
   *
   * @throws IllegalArgumentException if the entry is malformed
   */
  public static JobView viewOf(HistoryStore.Entry entry) {
    try {
      return MAPPER.readValue(entry.content(), JobView.class);
    } catch (IOException e) {
      throw new IllegalArgumentException(
          "cannot read the history entry of " + entry.processId(), e);
    }
  }

  /**
   * Returns a streaming parser, for callers that need a few fields from very many entries.
   *
   * @throws IOException if the entry is malformed
   */
  static JsonParser parserOf(HistoryStore.Entry entry) throws IOException {
    return FORMAT.createParser(entry.content());
  }
}
