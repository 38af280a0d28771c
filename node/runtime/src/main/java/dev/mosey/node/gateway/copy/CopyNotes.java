package dev.mosey.node.gateway.copy;

import dev.mosey.policy.files.CopyLayout;
import dev.mosey.policy.files.OutsidePaths;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobViewBuilder;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.OptionKey;
import dev.mosey.protocol.job.OptionKey.Results;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Adds the state of its copy to the view of a job. */
final class CopyNotes {
  private CopyNotes() {}

  static @Nullable String copyOf(JobView job) {
    return CopyLayout.idOf(job.options().get(OptionKey.COPY_VIEW).orElse(null));
  }

  static JobView apply(JobView job, CopyState copy) {
    long number = ProcessId.parse(job.id()).job();
    long submittedMillis = job.submitted() == null ? 0 : job.submitted().toEpochMilli();
    String viewFile = job.options().get(OptionKey.COPY_VIEW).orElseThrow();
    String view = viewFile.substring(viewFile.lastIndexOf('/') + 1);
    String discardNote =
        job.ended() == null
            ? null
            : copy.discardNoteOf(number, view, submittedMillis, job.ended().toEpochMilli());
    Results results;
    if (discardNote != null) {
      results = Results.DISCARDED;
    } else if (job.ended() != null
        && (copy.settled() || copy.returnedOf(view).includes(number, submittedMillis))) {
      results = Results.RETURNED;
    } else if (copy.problemOf(view) != null) {
      results = Results.BLOCKED;
    } else {
      results = job.ended() == null ? Results.UNFINISHED : Results.PENDING;
    }
    String problem =
        results == Results.BLOCKED ? "results cannot return: " + copy.problemOf(view) : null;
    String note =
        Stream.of(
                Stream.ofNullable(job.note()),
                Stream.ofNullable(omissionNote(copy.omittedPaths(number), job.slurm() != null)),
                copy.notesOf(number, view, submittedMillis),
                Stream.ofNullable(discardNote),
                Stream.ofNullable(problem))
            .flatMap(texts -> texts)
            .collect(Collectors.joining("; "));
    return JobViewBuilder.builder(job)
        .options(job.options().with(OptionKey.RESULTS, results))
        .note(note.isEmpty() ? null : note)
        .build();
  }

  /** A path that ends with a slash is a directory that the job has listed. */
  private static @Nullable String omissionNote(List<String> paths, boolean isSlurm) {
    if (paths.isEmpty()) {
      return null;
    }
    List<String> names =
        paths.stream()
            .map(path -> path.endsWith("/") ? "the entries of " + withoutSlash(path) : path)
            .toList();
    return "the job looked for %s, which %s not copied; %s"
        .formatted(
            String.join(", ", names),
            paths.size() == 1 && !paths.getFirst().endsWith("/") ? "was" : "were",
            OutsidePaths.exportHint(
                paths.stream().map(CopyNotes::withoutSlash).distinct().toList(), isSlurm));
  }

  private static String withoutSlash(String path) {
    return path.endsWith("/") ? path.substring(0, path.length() - 1) : path;
  }
}
