package dev.mosey.node.home.history;

import dev.mosey.node.cluster.SizeLimits;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobViewBuilder;
import dev.mosey.protocol.json.Json;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * Collects one page of a job listing, which is limited both in rows and in size. Not thread-safe.
 */
@NullMarked
public final class JobRows {
  /** JSON needs up to six bytes to escape one character. */
  private static final int CHAR_BYTES_MAX = 6;

  /** Two quotes and a comma. */
  private static final int TEXT_OVERHEAD_CHARS = 3;

  private final List<JobView> items = new ArrayList<>();
  private final int limit;
  private long chars;

  public JobRows(int limit) {
    this.limit = limit;
  }

  public void add(JobView row) {
    items.add(row);
    chars += estimateChars(row);
  }

  public List<JobView> items() {
    return items;
  }

  /** Returns the number of rows that the row limit still allows. */
  public int remaining() {
    return limit - items.size();
  }

  public boolean isFull() {
    return remaining() <= 0 || chars >= SizeLimits.LISTING_BYTES;
  }

  /**
   * Abbreviates a view that other nodes could not fetch. Older versions accepted updates of any
   * size, and placeholders can multiply the length of a file name.
   */
  public static JobView fit(JobView job) {
    if (estimateChars(job) * CHAR_BYTES_MAX <= SizeLimits.VIEW_BYTES_MAX
        || Json.bytes(job).length <= SizeLimits.VIEW_BYTES_MAX) {
      return job;
    }
    String note = "the job is too large to show its nodes, labels and output files";
    return JobViewBuilder.builder(job)
        .on(null)
        .not(null)
        .where(null)
        .stdoutFile(null)
        .stderrFile(null)
        .note(job.note() == null ? note : job.note() + "; " + note)
        .build();
  }

  /** Counts only the fields that can be long, which is much cheaper than serializing the view. */
  private static long estimateChars(JobView job) {
    return length(job.array())
        + length(job.cwd())
        + length(job.stdoutFile())
        + length(job.stderrFile())
        + totalLength(job.command())
        + totalLength(job.on())
        + totalLength(job.not())
        + totalLength(job.where())
        + totalLength(job.out())
        + totalLength(job.exports())
        + totalLength(job.options().values().values());
  }

  private static long length(@Nullable String text) {
    return text == null ? 0 : (long) text.length() + TEXT_OVERHEAD_CHARS;
  }

  private static long totalLength(@Nullable Collection<String> texts) {
    return texts == null || texts.isEmpty() ? 0 : texts.stream().mapToLong(JobRows::length).sum();
  }
}
