package dev.mosey.node.gateway.copy;

import dev.mosey.protocol.id.NodeName;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The persistent state of one copy. Times are on the home's clock.
 *
 * @param settled true if no job is unfinished, and the origin has acknowledged all results
 * @param returned the jobs whose results the origin has
 * @param problem why the last return was incomplete
 */
record CopyState(
    NodeName origin,
    String user,
    boolean settled,
    long usedMillis,
    Cutoff returned,
    @Nullable String problem,
    List<Note> notes,
    List<Omission> omissions) {
  private static final int NOTES_MAX = 100;
  private static final int OMISSIONS_MAX = 1_000;
  private static final int OMISSIONS_PER_JOB_MAX = 5;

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

  /** Concerns the jobs that could have written files between two returns. */
  record Note(Cutoff after, long atMillis, String text) {}

  /** A path that a job has used although it was not copied. */
  record Omission(long job, String path) {}

  static CopyState empty(NodeName origin, String user, long nowMillis) {
    return new CopyState(
        origin,
        user,
        /* settled= */ true,
        nowMillis,
        new Cutoff(nowMillis, Set.of()),
        /* problem= */ null,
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
        notes,
        omissions);
  }

  CopyState afterReturn(Cutoff cutoff, boolean isFinal) {
    return new CopyState(
        origin, user, isFinal, cutoff.atMillis(), cutoff, /* problem= */ null, notes, omissions);
  }

  CopyState withUse(long nowMillis) {
    return new CopyState(origin, user, settled, nowMillis, returned, problem, notes, omissions);
  }

  CopyState withProblem(String text) {
    return new CopyState(origin, user, settled, usedMillis, returned, text, notes, omissions);
  }

  CopyState withNote(String text, long nowMillis) {
    return new CopyState(
        origin,
        user,
        settled,
        usedMillis,
        returned,
        problem,
        appended(notes, new Note(returned, nowMillis, text), NOTES_MAX),
        omissions);
  }

  CopyState withOmission(Omission omission) {
    return omissions.contains(omission)
            || omittedPaths(omission.job()).size() >= OMISSIONS_PER_JOB_MAX
        ? this
        : new CopyState(
            origin,
            user,
            settled,
            usedMillis,
            returned,
            problem,
            notes,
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

  Stream<String> notesOf(long job, long submittedMillis) {
    return notes.stream()
        .filter(
            note ->
                submittedMillis <= note.atMillis() && !note.after().includes(job, submittedMillis))
        .map(Note::text)
        .distinct();
  }
}
