package dev.mosey.tools.job;

import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.tools.json.JobKey;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The jobs whose outcome a name or {@code all} stands for. Names are reused, so last night's
 * failure must not fail tonight's run. Yet a job that fails before its siblings are submitted must
 * count. A series therefore reaches back to the last long pause in which none of the jobs was
 * queued or running, whenever the question is asked.
 *
 * @param jobs the jobs that count, in submission order
 * @param earlierFailures the failed jobs that were resubmitted or belong to the preceding series
 */
record JobSeries(List<JobText> jobs, List<JobText> earlierFailures) {
  /** Short enough to separate the runs of an hourly cron job. */
  private static final Duration SERIES_PAUSE = Duration.ofMinutes(30);

  /** Separates a resubmission from a loop that submits the same command many times. */
  private static final Duration RESUBMISSION_PAUSE = Duration.ofSeconds(5);

  static final Comparator<JobText> SUBMISSION_ORDER = Comparator.comparing(JobText::submitted);

  /** Selects the latest series from finished and unfinished jobs in any order. */
  static JobSeries latest(Collection<JobText> candidates, Instant now) {
    List<JobText> recentJobs = sinceLastPause(candidates, SERIES_PAUSE, now);
    Instant lastSubmission =
        recentJobs.stream().map(JobText::submitted).max(Instant::compareTo).orElse(Instant.EPOCH);
    Map<String, List<JobText>> jobsByRequest = new LinkedHashMap<>();
    for (JobText job : recentJobs) {
      boolean isWithdrawn =
          job.state().equals("cancelled")
              && job.cause() != Cause.DEPENDENCY_FAILED
              && job.ended().isBefore(lastSubmission);
      if (!isWithdrawn) {
        jobsByRequest.computeIfAbsent(requestOf(job), key -> new ArrayList<>()).add(job);
      }
    }
    List<JobText> jobs = new ArrayList<>();
    jobsByRequest
        .values()
        .forEach(copies -> jobs.addAll(sinceLastPause(copies, RESUBMISSION_PAUSE, now)));
    jobs.sort(SUBMISSION_ORDER);
    List<JobText> omittedJobs = new ArrayList<>(without(recentJobs, jobs));
    omittedJobs.addAll(sinceLastPause(without(candidates, recentJobs), SERIES_PAUSE, now));
    return new JobSeries(
        jobs, omittedJobs.stream().filter(job -> job.failedTaskCount() > 0).toList());
  }

  /** True if the newest jobs already include one from before the latest series. */
  static boolean isCoveredBy(Collection<JobText> newestJobs, Instant now) {
    return sinceLastPause(newestJobs, SERIES_PAUSE, now).size() < newestJobs.size();
  }

  private static List<JobText> sinceLastPause(
      Collection<JobText> candidates, Duration pause, Instant now) {
    List<JobText> jobs = new ArrayList<>();
    Instant start = Instant.MAX;
    for (JobText job :
        candidates.stream().sorted(Comparator.comparing(JobText::ended).reversed()).toList()) {
      // A start in the future comes from a home with a fast clock, which only feigns a pause.
      Instant pauseStart = start.minus(pause);
      if (pauseStart.isBefore(now) && job.ended().isBefore(pauseStart)) {
        break;
      }
      jobs.add(job);
      start = job.submitted().isBefore(start) ? job.submitted() : start;
    }
    return jobs;
  }

  private static List<JobText> without(Collection<JobText> jobs, List<JobText> excludedJobs) {
    Set<String> excludedIds = excludedJobs.stream().map(JobText::id).collect(Collectors.toSet());
    return jobs.stream().filter(job -> !excludedIds.contains(job.id())).toList();
  }

  private static String requestOf(JobText job) {
    return String.join(
        "\0",
        job.nameAndCommand(),
        job.json().text(JobKey.CWD, ""),
        job.json().text(JobKey.ARRAY, ""),
        job.json().get(JobKey.OPTIONS).text(JobOptions.INPUTS, ""));
  }
}
