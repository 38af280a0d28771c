package dev.mosey.policy.home.books;

import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.job.JobSpec;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.TreeMap;

/** The earlier specifications of an updated {@link Job} that are still needed. */
final class ReplacedSpecs {
  private final JobSpec submitted;
  private final Map<Integer, JobSpec> byPlacedTask = new TreeMap<>();

  ReplacedSpecs(JobSpec submitted) {
    this.submitted = submitted;
  }

  static ReplacedSpecs restore(BooksSnapshot.UpdatesPart part) {
    ReplacedSpecs specs = new ReplacedSpecs(part.submitted());
    for (BooksSnapshot.PlacedSpecPart placed : part.placed()) {
      for (Run range : placed.tasks()) {
        for (int position = range.from(); position <= range.to(); position++) {
          specs.byPlacedTask.put(position, placed.spec());
        }
      }
    }
    return specs;
  }

  BooksSnapshot.UpdatesPart snapshot() {
    Map<JobSpec, TaskRangeSet> tasksBySpec = new LinkedHashMap<>();
    byPlacedTask.forEach((position, spec) ->
        tasksBySpec.computeIfAbsent(spec, key -> new TaskRangeSet()).add(position));
    return new BooksSnapshot.UpdatesPart(
        submitted,
        tasksBySpec.entrySet().stream()
            .map(entry ->
                new BooksSnapshot.PlacedSpecPart(entry.getKey(), entry.getValue().ranges()))
            .toList());
  }

  JobSpec submitted() {
    return submitted;
  }

  /** Returns the modifiable map from a task's position to the specification it was placed with. */
  Map<Integer, JobSpec> byPlacedTask() {
    return byPlacedTask;
  }
}
