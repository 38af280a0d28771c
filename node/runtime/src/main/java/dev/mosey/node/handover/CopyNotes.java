package dev.mosey.node.handover;

import dev.mosey.policy.files.CopyLayout;
import dev.mosey.policy.files.OutsidePaths;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobViewBuilder;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.OptionKey;
import dev.mosey.protocol.job.OptionKey.Results;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Adds the state of its copy to the view of a job. */
public final class CopyNotes {
  private static final int NAMES_MAX = 5;

  private CopyNotes() {}

  /** Returns the ID of the job's copy, or null. */
  public static @Nullable String copyOf(JobView job) {
    return CopyLayout.idOf(job.options().get(OptionKey.COPY_VIEW).orElse(null));
  }

  static String nameOf(String viewFile) {
    return viewFile.substring(viewFile.lastIndexOf('/') + 1);
  }

  static JobView apply(JobView job, StoredCopy stored) {
    CopyState copy = stored.state();
    ProcessId id = ProcessId.parse(job.id());
    long number = id.job();
    long submittedMillis = job.submitted() == null ? 0 : job.submitted().toEpochMilli();
    String view = nameOf(job.options().get(OptionKey.COPY_VIEW).orElseThrow());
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
    Optional<PendingMisses.Wait> wait =
        job.ended() == null ? stored.misses().waitOf(id, StoredCopy.now()) : Optional.empty();
    String note =
        Stream.of(
                wait.map(found -> waitNote(found, copy.origin())).stream(),
                Stream.ofNullable(job.note()),
                Stream.ofNullable(omissionNote(copy.omittedPaths(number), job.slurm() != null)),
                upstreamNote(job, id.home(), copy).stream(),
                Stream.ofNullable(stored.heldNoteOf(view)),
                copy.notesOf(number, view, submittedMillis),
                Stream.ofNullable(discardNote),
                Stream.ofNullable(problem))
            .flatMap(texts -> texts)
            .collect(Collectors.joining("; "));
    long fetches = stored.misses().countOf(number);
    return JobViewBuilder.builder(job)
        .options(
            job.options()
                .with(OptionKey.RESULTS, results)
                .with(OptionKey.WAITING_FOR, wait.map(PendingMisses.Wait::path).orElse(null))
                .with(OptionKey.FETCH_PROBLEM, wait.map(PendingMisses.Wait::problem).orElse(null))
                .with(OptionKey.FETCHES, fetches == 0 ? null : fetches))
        .note(note.isEmpty() ? null : note)
        .build();
  }

  private static String waitNote(PendingMisses.Wait wait, NodeName origin) {
    return "waiting for %s to send %s%s"
        .formatted(
            origin,
            describe(List.of(wait.path())),
            wait.problem() == null ? "" : ": " + wait.problem());
  }

  /** The results of a job are no better than those of the jobs that it has waited for. */
  private static Optional<String> upstreamNote(JobView job, NodeName home, CopyState copy) {
    return job.options().get(OptionKey.UPSTREAM).orElse(List.of()).stream()
        .filter(other -> !copy.omittedPaths(other).isEmpty())
        .findFirst()
        .map(other ->
            "%s.%d, on which the job depends, went without %s"
                .formatted(home, other, describe(copy.omittedPaths(other))));
  }

  private static @Nullable String omissionNote(List<String> paths, boolean isSlurm) {
    if (paths.isEmpty()) {
      return null;
    }
    return "the job looked for %s, which %s not copied; %s"
        .formatted(
            describe(paths),
            paths.size() == 1 && !paths.getFirst().endsWith("/") ? "was" : "were",
            OutsidePaths.exportHint(
                named(paths).map(CopyNotes::withoutSlash).distinct().toList(), isSlurm));
  }

  /** Visible paths come first, because programs probe many hidden ones. */
  private static Stream<String> named(List<String> paths) {
    return paths.stream()
        .sorted(Comparator.comparing(path -> path.contains("/.")))
        .limit(NAMES_MAX);
  }

  /** A path that ends with a slash is a directory that the job has listed. */
  private static String describe(List<String> paths) {
    return named(paths)
            .map(path -> path.endsWith("/") ? "the entries of " + withoutSlash(path) : path)
            .collect(Collectors.joining(", "))
        + (paths.size() > NAMES_MAX ? " and " + (paths.size() - NAMES_MAX) + " more" : "");
  }

  private static String withoutSlash(String path) {
    return path.endsWith("/") ? path.substring(0, path.length() - 1) : path;
  }
}
