package dev.mosey.policy.home.books;

import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Groups a home's unfinished jobs by user and name, for singleton jobs. */
public final class JobsByName {
  private record Key(String user, String name) {
    static Key of(Job job) {
      return new Key(job.spec().user(), job.spec().name());
    }
  }

  private final Map<Key, NavigableMap<Long, Job>> unfinished = new HashMap<>();
  private final Map<Key, NavigableMap<Long, Job>> active = new HashMap<>();
  private final Map<Key, Job> contenders = new LinkedHashMap<>();

  JobsByName() {}

  /** Indexes a job that is new or has changed. */
  void update(Job job) {
    index(job, /* isPresent= */ !job.isEnded());
  }

  /** Removes a job. Must be called before the job is renamed. */
  void remove(Job job) {
    index(job, /* isPresent= */ false);
  }

  private void index(Job job, boolean isPresent) {
    Key key = Key.of(job);
    setMember(unfinished, key, job, isPresent);
    setMember(active, key, job, isPresent && isActive(job));
    Job oldest = firstOf(unfinished, key);
    if (oldest != null && oldest.awaitsSingleton()) {
      contenders.put(key, oldest);
    } else {
      contenders.remove(key);
    }
  }

  private static void setMember(
      Map<Key, NavigableMap<Long, Job>> groups, Key key, Job job, boolean isMember) {
    if (isMember) {
      groups.computeIfAbsent(key, _ -> new TreeMap<>()).put(job.number(), job);
      return;
    }
    NavigableMap<Long, Job> group = groups.get(key);
    if (group != null && group.remove(job.number()) != null && group.isEmpty()) {
      groups.remove(key);
    }
  }

  private static Job firstOf(Map<Key, NavigableMap<Long, Job>> groups, Key key) {
    NavigableMap<Long, Job> group = groups.get(key);
    return group == null ? null : group.firstEntry().getValue();
  }

  /** True if the job has a task on a host, or is a singleton job whose turn has come. */
  public static boolean isActive(Job job) {
    return job.isRunning() || job.holdsSingleton();
  }

  /** Returns the waiting singleton jobs that are the oldest of their groups. */
  public Collection<Job> contenders() {
    return Collections.unmodifiableCollection(contenders.values());
  }

  /** Returns a group's oldest job, followed by its active jobs. */
  public Stream<Job> oldestAndActive(String user, String name) {
    Key key = new Key(user, name);
    NavigableMap<Long, Job> activeJobs = active.get(key);
    return Stream.concat(
            Stream.ofNullable(firstOf(unfinished, key)),
            activeJobs == null ? Stream.empty() : activeJobs.values().stream())
        .distinct();
  }
}
