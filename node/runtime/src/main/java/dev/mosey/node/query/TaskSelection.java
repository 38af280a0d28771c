package dev.mosey.node.query;

import dev.mosey.node.route.ApiException;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.ArraySpec;
import java.util.List;
import org.jspecify.annotations.NullUnmarked;

/**
 * The tasks selected by an ID in a request path: a whole job ({@code alpha.17}), one array task
 * ({@code alpha.17.3}) or a range ({@code alpha.17.3-9}).
 *
 * @param job the job
 * @param first the smallest array index, or -1 for the whole job
 * @param last the largest array index, or -1 for the whole job
 */
@NullUnmarked
public record TaskSelection(JobId job, int first, int last) {
  /**
   * Parses an ID.
   *
   * @throws ApiException 400 if the ID is malformed
   */
  public static TaskSelection parse(String text) {
    int dash = text.lastIndexOf('-');
    int dot = text.lastIndexOf('.');
    try {
      if (dash > dot && dot > 0 && text.indexOf('.') != dot) {
        ProcessId firstTask = ProcessId.parse(text.substring(0, dash));
        int lastIndex = Integer.parseUnsignedInt(text.substring(dash + 1));
        if (lastIndex < firstTask.task()) {
          throw ApiException.badRequest(
              "invalid range '" + text + "': the end is before the start");
        }
        return new TaskSelection(firstTask.jobId(), firstTask.task(), lastIndex);
      }
      ProcessId id = ProcessId.parse(text);
      return id.isElement()
          ? new TaskSelection(id.jobId(), id.task(), id.task())
          : new TaskSelection(id.jobId(), -1, -1);
    } catch (NumberFormatException e) {
      throw ApiException.badRequest(
          "invalid job ID '" + text + "'",
          "use an ID such as alpha.17, alpha.17.3 or alpha.17.3-9");
    } catch (IllegalArgumentException e) {
      throw ApiException.badRequest(e.getMessage());
    }
  }

  public boolean isWholeJob() {
    return first < 0;
  }

  /** Returns the ID of the first selected array task, or of the job's only task. */
  public ProcessId processId() {
    return job.process(isWholeJob() ? ProcessId.SINGLE : first);
  }

  /**
   * Returns the selected positions within the array, or null for the whole job.
   *
   * @param array the job's indices, or null if the job is not an array
   * @throws ApiException 404 if the job has none of the selected indices
   */
  public List<Run> positions(ArraySpec array) {
    if (isWholeJob()) {
      return null;
    }
    if (array == null) {
      throw ApiException.notFound(
          job + " is not a job array, so it has no task " + first, "use the job ID " + job);
    }
    int begin = array.below(first);
    int end = array.below(last + 1L);
    if (begin == end) {
      throw ApiException.notFound(job + " has no such array task", "valid indices: " + array);
    }
    return List.of(new Run(begin, end - 1));
  }
}
