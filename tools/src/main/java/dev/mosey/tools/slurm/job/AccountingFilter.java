package dev.mosey.tools.slurm.job;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.slurm.option.OptionValues;
import dev.mosey.tools.slurm.option.SlurmTimes;
import java.time.Duration;
import java.time.Instant;
import java.time.zone.ZoneRules;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The filters that only sacct has: the reporting period, and bounds on a job's size. */
public final class AccountingFilter {
  private static final Pattern COUNT_RANGE = Pattern.compile("(\\d{1,9})(?:-(\\d{1,9}))?");

  private final Instant start;
  private final Instant end;
  private final Set<JobState> states;
  private final boolean selectsPastStates;
  private final List<Predicate<SlurmJob>> conditions = new ArrayList<>();

  public AccountingFilter(OptionValues values, Instant now, ZoneRules zone) {
    start =
        values.has("jobs") && !values.has("starttime")
            ? Instant.EPOCH
            : SlurmTimes.past("--starttime", values.text("starttime", "today"), now, zone);
    // An open end keeps the jobs of a home whose clock is ahead.
    boolean isOpenEnded = values.text("endtime", "now").equalsIgnoreCase("now");
    end =
        isOpenEnded ? Instant.MAX : SlurmTimes.past("--endtime", values.text("endtime"), now, zone);
    if (end.isBefore(start)) {
      throw Failure.usage(
          values.describe("endtime") + " is before the start of the reporting period",
          "give an earlier --starttime; the default is midnight");
    }
    states = JobState.parseList(values.text("state", "all"));
    selectsPastStates = values.has("endtime") && !states.equals(JobState.ALL);
    addCountRange(values, "ncpus", SlurmJob::cores);
    addCountRange(values, "nnodes", job -> 1);
    if (values.has("timelimit-min") || values.has("timelimit-max")) {
      long min = values.has("timelimit-min") ? limit(values, "timelimit-min") : 0;
      long max = values.has("timelimit-max") ? limit(values, "timelimit-max") : min;
      addRange(min, max, job -> Objects.requireNonNullElse(job.limitSeconds(), Long.MAX_VALUE));
    }
    if (values.has("reason")) {
      conditions.add(
          job -> values.list("reason").stream().anyMatch(job.reason()::equalsIgnoreCase));
    }
    if (values.has("constraints")) {
      conditions.add(job ->
          List.of(job.features().split("[&|,()\\[\\]]")).containsAll(values.list("constraints")));
    }
    if (values.has("group")) {
      UserDirectory users = new UserDirectory();
      conditions.add(job ->
          values.list("group").contains(users.find(job.user()).group())
              || values.list("group").contains(users.find(job.user()).gid()));
    }
  }

  private static long limit(OptionValues values, String key) {
    return Objects.requireNonNullElse(
        SlurmTimes.limitSeconds(values.source(key), values.text(key)), Long.MAX_VALUE);
  }

  private void addCountRange(OptionValues values, String key, ToLongFunction<SlurmJob> count) {
    if (values.has(key)) {
      Matcher range = COUNT_RANGE.matcher(values.text(key));
      if (!range.matches()) {
        throw values.invalid(key, "expected N or MIN-MAX");
      }
      addRange(
          Long.parseLong(range.group(1)),
          Long.parseLong(range.group(range.group(2) == null ? 1 : 2)),
          count);
    }
  }

  private void addRange(long min, long max, ToLongFunction<SlurmJob> amount) {
    conditions.add(job -> min <= amount.applyAsLong(job) && amount.applyAsLong(job) <= max);
  }

  /** Returns the start of the reporting period. */
  public Instant start() {
    return start;
  }

  /** Returns the states that a matching job can be in now. */
  public Set<JobState> currentStates() {
    return selectsPastStates && !Collections.disjoint(states, JobState.ACTIVE)
        ? JobState.ALL
        : states;
  }

  /** True if the job or array existed at some time in the period. */
  public boolean isInPeriod(SlurmJob job) {
    return overlaps(job.submitted(), job.ended());
  }

  public boolean matches(SlurmJob row) {
    return isInPeriod(row)
        && (selectsPastStates ? hadStateInPeriod(row) : states.contains(row.state()))
        && conditions.stream().allMatch(condition -> condition.test(row));
  }

  private boolean hadStateInPeriod(SlurmJob row) {
    return (states.contains(JobState.PD) && overlaps(row.submitted(), row.started()))
        || (states.contains(JobState.R)
            && !row.host().isEmpty()
            && overlaps(row.started(), row.ended()))
        || (states.contains(row.state())
            && overlaps(row.ended() == null ? row.started() : row.ended(), row.ended()));
  }

  /** A null bound is open. */
  private boolean overlaps(Instant from, Instant to) {
    return (from == null || !from.isAfter(end)) && (to == null || !to.isBefore(start));
  }

  /** Returns the row with its run time cut to the period. */
  public SlurmJob truncate(SlurmJob row, Instant now) {
    if (row.started() == null) {
      return row;
    }
    Instant last = Collections.min(List.of(Objects.requireNonNullElse(row.ended(), now), end));
    Instant first = Collections.min(List.of(Collections.max(List.of(row.started(), start)), last));
    return row.withFields(
        Map.of(
            "started",
            first,
            "ended",
            last,
            "run_seconds",
            Duration.between(first, last).toSeconds()));
  }
}
