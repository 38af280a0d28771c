package dev.mosey.node.software;

import dev.mosey.node.store.disk.JsonFile;
import dev.mosey.node.store.disk.StoreException;
import java.nio.file.Path;
import java.util.List;
import java.util.NavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Remembers, for this home's latest jobs, which hosts have other programs. Thread-safe; blocks. */
public final class DifferenceLog {
  private static final int JOBS_MAX = 2_000;
  private static final int NAMED_MAX = 3;

  /** The programs of a job that differ on at least one of the hosts. */
  public record Difference(long job, List<String> programs, List<String> hosts) {}

  private final JsonFile<Difference[]> file;
  private final NavigableMap<Long, Difference> byJob = new ConcurrentSkipListMap<>();
  private final AtomicBoolean isDirty = new AtomicBoolean();

  public DifferenceLog(Path path) {
    file = new JsonFile<>(path, Difference[].class);
    file.read().stream().flatMap(Stream::of).forEach(saved -> byJob.put(saved.job(), saved));
  }

  public void add(Difference difference) {
    byJob.merge(
        difference.job(),
        difference,
        (old, added) ->
            new Difference(
                old.job(),
                union(old.programs(), added.programs()),
                union(old.hosts(), added.hosts())));
    if (byJob.size() > JOBS_MAX) {
      byJob.pollFirstEntry();
    }
    isDirty.set(true);
  }

  public synchronized void save() {
    if (isDirty.getAndSet(false)) {
      try {
        file.write(byJob.values().toArray(Difference[]::new));
      } catch (StoreException diskFull) {
        isDirty.set(true);
      }
    }
  }

  /** Returns the note for the job's submitter, or null. */
  public @Nullable String noteOf(long job, boolean isSlurm) {
    Difference difference = byJob.get(job);
    return difference == null
        ? null
        : "%s %s missing or different on %s; submit with %s to use your own software there"
            .formatted(
                abbreviate(difference.programs()),
                difference.programs().size() == 1 ? "is" : "are",
                abbreviate(difference.hosts()),
                isSlurm ? "MOSEY_SYSTEM=home" : "--system home");
  }

  private static List<String> union(List<String> first, List<String> second) {
    return Stream.concat(first.stream(), second.stream()).distinct().toList();
  }

  private static String abbreviate(List<String> names) {
    return names.stream().limit(NAMED_MAX).collect(Collectors.joining(", "))
        + (names.size() > NAMED_MAX ? " and " + (names.size() - NAMED_MAX) + " more" : "");
  }
}
