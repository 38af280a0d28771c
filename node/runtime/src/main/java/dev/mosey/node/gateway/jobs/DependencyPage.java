package dev.mosey.node.gateway.jobs;

import dev.mosey.policy.home.books.TaskRangeSet;
import dev.mosey.policy.home.message.BooksCommand.DependencyEnded;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.job.ArraySpec;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * A part of a {@link DependencyEnded} that fits into one message between nodes. An array with
 * scattered failures needs several. The response of an older node reads as a last page.
 *
 * @param array the indices, which only the first page carries
 * @param next the task position at which the next page begins, or null on the last page
 */
record DependencyPage(
    JobId job, ArraySpec array, List<Run> ok, List<Run> bad, List<Run> started, Integer next) {
  private static final int RANGES_MAX = 400;

  /** Returns the page that begins at a task position. */
  static DependencyPage of(DependencyEnded outcome, int from) {
    Integer next =
        Stream.of(outcome.ok(), outcome.bad(), outcome.started())
            .filter(Objects::nonNull)
            .flatMap(ranges ->
                ranges.stream().filter(range -> range.to() >= from).skip(RANGES_MAX).limit(1))
            .map(Run::from)
            .min(Integer::compare)
            .orElse(null);
    Run window = new Run(from, next == null ? Integer.MAX_VALUE : next - 1);
    return new DependencyPage(
        outcome.job(),
        from == 0 ? outcome.array() : null,
        TaskRangeSet.of(outcome.ok()).within(window),
        TaskRangeSet.of(outcome.bad()).within(window),
        outcome.started() == null ? null : TaskRangeSet.of(outcome.started()).within(window),
        next);
  }

  /** Joins all pages. The outcome is final only if the job had finished for every page. */
  static DependencyEnded join(List<DependencyPage> pages) {
    boolean isFinal = pages.stream().allMatch(page -> page.started == null);
    return new DependencyEnded(
        pages.getFirst().job,
        pages.getFirst().array,
        concat(pages, DependencyPage::ok),
        concat(pages, DependencyPage::bad),
        isFinal ? null : concat(pages, DependencyPage::started));
  }

  private static List<Run> concat(
      List<DependencyPage> pages, Function<DependencyPage, List<Run>> ranges) {
    return pages.stream().map(ranges).filter(Objects::nonNull).flatMap(List::stream).toList();
  }
}
