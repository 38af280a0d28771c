package dev.mosey.tools.job;

import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import java.time.Instant;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** Looks up the caller's jobs by the name set with {@code --name}. A null name matches them all. */
public final class JobNames {
  /** The {@code /jobs} query for unfinished jobs in any state. */
  public static final String UNFINISHED_QUERY = "scope=cluster";

  private static final int IDS_SHOWN_MAX = 5;

  /** The fields that selection needs. A long series would not fit in memory with all of them. */
  private static final Set<String> KEPT_FIELDS =
      Set.of(
          "id",
          "options",
          "name",
          "state",
          "cause",
          "reason",
          "submitted",
          "ended",
          "command",
          "class_name",
          "cwd",
          "array",
          "tasks");

  private final CommandContext context;
  private final Set<String> unreachableHomes = new TreeSet<>();
  private final Set<String> oversizedHomes = new TreeSet<>();

  /** The unreachable homes that were not known to be free of the caller's unfinished jobs. */
  private final Set<String> busyUnreachableHomes = new TreeSet<>();

  /** The unreachable homes for which hosts have reported tasks. */
  private final Set<String> partlyListedHomes = new TreeSet<>();

  private final UndecidedHomes undecidedHomes = new UndecidedHomes();

  public JobNames(CommandContext context) {
    this.context = context;
  }

  /**
   * Returns the jobs that match a {@code /jobs} query or, if none has the name, the newest finished
   * job with it.
   *
   * @throws Failure if the name belongs to an unfinished job that does not match the query
   */
  public List<JobText> matching(String name, String query) {
    List<JobText> jobs = list(name, query);
    if (!jobs.isEmpty() || name == null) {
      return jobs;
    }
    List<JobText> otherJobs =
        query.equals(UNFINISHED_QUERY) ? List.of() : list(name, UNFINISHED_QUERY);
    if (!otherJobs.isEmpty()) {
      throw notApplicable(name, otherJobs.getFirst());
    }
    return newest(addRecentHistory(name, List.of())).stream().toList();
  }

  /** Like {@link #matching} for any state, but names the jobs that are left out. */
  List<JobText> current(String name, boolean onlyNewest) {
    List<JobText> unfinishedJobs = list(name, UNFINISHED_QUERY);
    if (name == null) {
      return unfinishedJobs;
    }
    List<JobText> knownJobs = addRecentHistory(name, unfinishedJobs);
    List<JobText> jobs = unfinishedJobs;
    if (onlyNewest || jobs.isEmpty()) {
      jobs = newest(jobs.isEmpty() ? knownJobs : jobs).stream().toList();
    }
    Set<String> ids = jobs.stream().map(JobText::id).collect(Collectors.toSet());
    List<JobText> otherJobs = knownJobs.stream().filter(job -> !ids.contains(job.id())).toList();
    if (!otherJobs.isEmpty()) {
      context.printNote(
          "several jobs are named "
              + name
              + "; using "
              + describe(jobs)
              + ", not "
              + describe(otherJobs));
    }
    return jobs;
  }

  /** Returns the latest {@link JobSeries}, and warns about recent failures that it leaves out. */
  public List<JobText> series(String name) {
    Instant now = Instant.now();
    JobSeries series =
        JobSeries.latest(
            fetch(
                "/history?mine=true",
                name,
                listOnceDecided(name),
                jobs -> JobSeries.isCoveredBy(jobs, now)),
            now);
    if (!series.earlierFailures().isEmpty()) {
      context.printNoteIfAny(
          "'"
              + (name == null ? "all" : name)
              + "' does not include an earlier run: "
              + describe(series.earlierFailures()));
    }
    return series.jobs();
  }

  /** Returns the unfinished jobs and those that finished after a time, in submission order. */
  public List<JobText> since(String name, Instant time) {
    String path = "/history?mine=true&since=" + Pages.encode(time.toString());
    return fetch(path, name, listOnceDecided(name), jobs -> false).stream()
        .sorted(JobSeries.SUBMISSION_ORDER)
        .toList();
  }

  /** Returns all jobs that match a {@code /jobs} query. */
  public List<JobText> list(String name, String query) {
    return fetch("/jobs?mine=true&" + query, name, List.of(), jobs -> false);
  }

  private List<JobText> listOnceDecided(String name) {
    return undecidedHomes.listOnceDecided(
        () -> list(name, UNFINISHED_QUERY),
        homes -> {
          unreachableHomes.removeAll(homes);
          busyUnreachableHomes.removeAll(homes);
        });
  }

  /** Fails if a home did not answer, because an empty result then proves nothing. */
  void requireAllHomes(String operand) {
    if (!oversizedHomes.isEmpty()) {
      throw Pages.oversized(oversizedHomes);
    }
    if (!unreachableHomes.isEmpty()) {
      throw new Failure(
          Failure.REFUSED,
          "away",
          "cannot look up '"
              + operand
              + "': no match on the reachable nodes, and no answer from "
              + String.join(", ", unreachableHomes),
          "try again when 'mosctl status' shows all nodes as up");
    }
  }

  /** Returns an error if the lookups so far may have missed an unfinished job. */
  public Optional<Failure> missedJobs() {
    if (!oversizedHomes.isEmpty()) {
      return Optional.of(Pages.oversized(oversizedHomes));
    }
    return busyUnreachableHomes.isEmpty()
        ? Optional.empty()
        : Optional.of(
            new Failure(
                Failure.REFUSED,
                "away",
                "you may have more matching jobs on "
                    + String.join(", ", busyUnreachableHomes)
                    + ", which did not answer",
                "use job IDs, or try again when the node is back"));
  }

  /** Throws {@link #missedJobs}, for callers whose result depends on every job. */
  public void requireNoMissedJobs() {
    Optional<Failure> failure = missedJobs();
    if (failure.isPresent()) {
      throw failure.get();
    }
  }

  /** Creates the error for a named job whose state rules out the current subcommand. */
  public Failure notApplicable(String name, JobText job) {
    return Failure.refused(
        "'%s' does not apply to %s (%s): its state is %s"
            .formatted(context.arguments().command().name(), name, job.id(), job.state()),
        "run 'mosq why " + job.id() + "' for details");
  }

  /** Formats the first few jobs like {@code alpha.1 (failed), alpha.2 (done)}. */
  public static String describe(List<JobText> jobs) {
    return jobs.stream()
        .limit(IDS_SHOWN_MAX)
        .map(job -> job.id() + " (" + job.state() + ")")
        .collect(Collectors.joining(", ", "", jobs.size() > IDS_SHOWN_MAX ? " and more" : ""));
  }

  private static Optional<JobText> newest(List<JobText> jobs) {
    return jobs.stream().max(JobSeries.SUBMISSION_ORDER);
  }

  private List<JobText> addRecentHistory(String name, List<JobText> unfinishedJobs) {
    return fetch("/history?mine=true", name, unfinishedJobs, jobs -> !jobs.isEmpty());
  }

  /**
   * Adds pages of jobs to {@code knownJobs}. Callers read the queue before the history, so that a
   * job that finishes in between is not missed.
   */
  private List<JobText> fetch(
      String path, String name, List<JobText> knownJobs, Predicate<Collection<JobText>> isEnough) {
    Map<String, JobText> jobs = new LinkedHashMap<>();
    knownJobs.forEach(job -> jobs.put(job.id(), job));
    Pages.readNamed(
        context.client(),
        path,
        name,
        page -> {
          undecidedHomes.addFrom(page);
          for (String home : page.texts("incomplete")) {
            if (page.texts("oversized").contains(home)) {
              oversizedHomes.add(home);
              context.printNoteIfAny(Pages.oversized(Set.of(home)).getMessage());
              continue;
            }
            unreachableHomes.add(home);
            if (path.startsWith("/jobs") && !page.texts("idle").contains(home)) {
              busyUnreachableHomes.add(home);
            }
            if (page.get("items").items().stream()
                .anyMatch(item -> home.equals(item.text(JobKey.HOME)))) {
              partlyListedHomes.add(home);
            }
            context.printNoteIfAny(
                home
                    + " is unreachable: jobs submitted there are not included"
                    + (partlyListedHomes.contains(home)
                        ? ", except for tasks on other hosts"
                        : ""));
          }
          for (JsonValue item : page.get("items").items()) {
            if (name == null || name.equals(item.text(JobKey.NAME))) {
              item.members().keySet().retainAll(KEPT_FIELDS);
              if (item.has(JobKey.OPTIONS)) {
                item.get(JobKey.OPTIONS).members().keySet().retainAll(Set.of(JobOptions.INPUTS));
              }
              // The history may still hold the earlier outcome of a job that was retried.
              jobs.putIfAbsent(item.text(JobKey.ID), new JobText(item));
            }
          }
          return page.has("next") && !isEnough.test(jobs.values());
        });
    return List.copyOf(jobs.values());
  }
}
