package dev.mosey.node.handover;

import dev.mosey.protocol.id.NodeName;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The persistent state of one copy. Times are on the home's clock.
 *
 * @param settled true if no job is unfinished, and the origin has acknowledged all results
 * @param returned the jobs whose results the origin has
 * @param problem why the last return has failed as a whole
 * @param backlog the results that the last complete return had to leave behind
 * @param discards concern the jobs whose results were deleted before they had returned
 */
record CopyState(
    NodeName origin,
    String user,
    boolean settled,
    long usedMillis,
    Cutoff returned,
    @Nullable String problem,
    @Nullable Backlog backlog,
    List<Note> notes,
    List<Note> discards,
    List<Omission> omissions) {
  private static final int NOTES_MAX = 100;
  private static final int OMISSIONS_MAX = 1_000;
  private static final int OMISSIONS_PER_JOB_MAX = 20;
  private static final String DISCARDED = "results that had not returned were discarded";

  CopyState {
    discards = Objects.requireNonNullElse(discards, List.of());
  }

  /** Divides the jobs into those that had finished at some time, and the others. */
  record Cutoff(long atMillis, Set<Long> unfinishedJobs) {
    boolean includes(long job, long submittedMillis) {
      return submittedMillis < atMillis && !unfinishedJobs.contains(job);
    }

    Cutoff without(Set<Long> jobs) {
      Set<Long> unfinished = new TreeSet<>(unfinishedJobs);
      unfinished.addAll(jobs);
      return new Cutoff(atMillis, unfinished);
    }
  }

  /**
   * Concerns only the jobs that work on certain views.
   *
   * @param reasonByView why some results of a view could not return
   * @param returned takes the place of the copy's cutoff for those jobs
   */
  record Backlog(Map<String, String> reasonByView, Cutoff returned) {}

  /**
   * Concerns the jobs that could have written files between two returns.
   *
   * @param views those on which such a job works, or none for all
   */
  record Note(Cutoff after, long atMillis, String text, Set<String> views) {
    Note {
      views = Objects.requireNonNullElse(views, Set.of());
    }

    boolean concerns(long job, String view, long submittedMillis) {
      return (views.isEmpty() || views.contains(view))
          && submittedMillis <= atMillis
          && !after.includes(job, submittedMillis);
    }
  }

  /**
   * A path that a job has gone without.
   *
   * @param view is null if version 0.4.0 has recorded the path
   */
  record Omission(long job, String path, @Nullable String view, long atMillis) {}

  static CopyState empty(NodeName origin, String user, long nowMillis) {
    return new CopyState(
        origin,
        user,
        /* settled= */ true,
        nowMillis,
        new Cutoff(nowMillis, Set.of()),
        /* problem= */ null,
        /* backlog= */ null,
        List.of(),
        List.of(),
        List.of());
  }

  /** Returns the state in which new jobs, or these old ones, may change the copy. */
  CopyState inUse(Set<Long> retriedJobs) {
    return new CopyState(
        origin,
        user,
        /* settled= */ false,
        usedMillis,
        returned.without(retriedJobs),
        problem,
        backlog == null
            ? null
            : new Backlog(backlog.reasonByView, backlog.returned.without(retriedJobs)),
        notes,
        discards,
        omissions);
  }

  CopyState afterReturn(Cutoff cutoff, boolean isFinal) {
    return afterReturn(cutoff, isFinal, /* remaining= */ null);
  }

  private CopyState afterReturn(Cutoff cutoff, boolean isFinal, @Nullable Backlog remaining) {
    return new CopyState(
        origin,
        user,
        isFinal,
        cutoff.atMillis(),
        cutoff,
        /* problem= */ null,
        remaining,
        notes,
        discards,
        omissions);
  }

  /** Records a return that has delivered all results except some of these views. */
  CopyState afterPartialReturn(Cutoff cutoff, Map<String, String> reasonByView) {
    return settled
        ? this
        : afterReturn(cutoff, /* isFinal= */ false, new Backlog(reasonByView, lastFullReturn()));
  }

  /** Records that the copy has been deleted while none of its jobs was unfinished. */
  CopyState afterDiscard(long nowMillis) {
    List<Note> all = discards;
    if (!settled) {
      all = appended(all, new Note(returned, nowMillis, DISCARDED, Set.of()), NOTES_MAX);
    }
    if (backlog != null) {
      Note blocked =
          new Note(backlog.returned, nowMillis, DISCARDED, backlog.reasonByView.keySet());
      all = appended(all, blocked, NOTES_MAX);
    }
    return new CopyState(
            origin, user, settled, usedMillis, returned, problem, backlog, notes, all, omissions)
        .afterReturn(new Cutoff(nowMillis, Set.of()), /* isFinal= */ true);
  }

  /** Returns the note of a finished job whose results were discarded, or null. */
  @Nullable String discardNoteOf(long job, String view, long submittedMillis, long endedMillis) {
    return discards.stream()
        .filter(note -> endedMillis <= note.atMillis() && note.concerns(job, view, submittedMillis))
        .map(Note::text)
        .findFirst()
        .orElse(null);
  }

  Cutoff lastFullReturn() {
    return backlog == null ? returned : backlog.returned;
  }

  /** Returns the jobs on this view whose results the origin has. */
  Cutoff returnedOf(String view) {
    return backlog != null && backlog.reasonByView.containsKey(view) ? backlog.returned : returned;
  }

  /** Returns why the results of a view cannot return, or null. */
  @Nullable String problemOf(String view) {
    return problem == null && backlog != null ? backlog.reasonByView.get(view) : problem;
  }

  CopyState withUse(long nowMillis) {
    return new CopyState(
        origin, user, settled, nowMillis, returned, problem, backlog, notes, discards, omissions);
  }

  /** A settled copy has no results that a problem could block. */
  CopyState withProblem(String text) {
    return settled
        ? this
        : new CopyState(
            origin, user, settled, usedMillis, returned, text, backlog, notes, discards, omissions);
  }

  CopyState withNote(String text, Set<String> views, long nowMillis) {
    Note note = new Note(lastFullReturn(), nowMillis, text, views);
    return new CopyState(
        origin,
        user,
        settled,
        usedMillis,
        returned,
        problem,
        backlog,
        appended(notes, note, NOTES_MAX),
        discards,
        omissions);
  }

  /** Returns the views on which a job whose results have yet to return has gone without a path. */
  List<String> doubtfulViews() {
    return omissions.stream()
        .filter(
            omission -> !settled && !lastFullReturn().includes(omission.job(), omission.atMillis()))
        .flatMap(omission -> Stream.ofNullable(omission.view()))
        .distinct()
        .toList();
  }

  CopyState withOmission(Omission omission) {
    List<String> paths = omittedPaths(omission.job());
    return paths.contains(omission.path()) || paths.size() >= OMISSIONS_PER_JOB_MAX
        ? this
        : new CopyState(
            origin,
            user,
            settled,
            usedMillis,
            returned,
            problem,
            backlog,
            notes,
            discards,
            appended(omissions, omission, OMISSIONS_MAX));
  }

  private static <T> List<T> appended(List<T> items, T item, int sizeMax) {
    List<T> all = new ArrayList<>(items);
    all.add(item);
    return List.copyOf(all.subList(Math.max(0, all.size() - sizeMax), all.size()));
  }

  List<String> omittedPaths(long job) {
    return omissions.stream().filter(entry -> entry.job() == job).map(Omission::path).toList();
  }

  Stream<String> notesOf(long job, String view, long submittedMillis) {
    return notes.stream()
        .filter(note -> note.concerns(job, view, submittedMillis))
        .map(Note::text)
        .distinct();
  }
}
