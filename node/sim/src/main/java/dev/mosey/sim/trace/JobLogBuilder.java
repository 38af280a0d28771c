package dev.mosey.sim.trace;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/** Collects the records that a parser finds in a job log. */
final class JobLogBuilder {
  /** A longer log has a wrong timestamp, and could overflow the simulated clock. */
  private static final double SPAN_SECONDS_MAX = 30 * 365 * 86_400.0;

  private final List<LoggedJob> jobs = new ArrayList<>();
  private final Map<SkipReason, Integer> skipped = new EnumMap<>(SkipReason.class);
  private final Set<String> runKeys = new HashSet<>();
  private long statedCores;

  /** Adds a job, unless the log already has a run with this key. */
  void add(String runKey, LoggedJob job) {
    if (!jobs.isEmpty()
        && Math.abs(job.submitSeconds() - jobs.getFirst().submitSeconds()) > SPAN_SECONDS_MAX) {
      throw new IllegalArgumentException("the submit time is over 30 years from the first job's");
    }
    if (runKeys.add(runKey)) {
      jobs.add(job);
    } else {
      skip(SkipReason.DUPLICATE);
    }
  }

  void skip(SkipReason reason) {
    skipped.merge(reason, 1, Integer::sum);
  }

  void setCores(long cores) {
    statedCores = cores;
  }

  JobLog build(String name) {
    jobs.sort(Comparator.comparingDouble(LoggedJob::submitSeconds));
    return new JobLog(name, jobs, statedCores > 0 ? statedCores : peakCores(), skipped);
  }

  private long peakCores() {
    Map<Double, Long> changesByTime = new TreeMap<>();
    for (LoggedJob job : jobs) {
      double start = job.submitSeconds() + job.waitSeconds();
      changesByTime.merge(start, (long) job.cores(), Long::sum);
      changesByTime.merge(start + job.runSeconds(), (long) -job.cores(), Long::sum);
    }
    long cores = 0;
    long peak = 0;
    for (long change : changesByTime.values()) {
      cores += change;
      peak = Math.max(peak, cores);
    }
    return peak;
  }
}
