package dev.mosey.tools.slurm.job;

import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.UndecidedHomes;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;

/**
 * Fetches jobs for one run of a Slurm command, and expands arrays into rows as Slurm does. The
 * lookup remembers which homes did not answer; commands must end with {@link #requireComplete}.
 */
public final class JobLookup {
  private static final int IDS_PER_REQUEST = 100;
  private static final int NOT_FOUND = 404;
  private static final int SERVER_ERROR = 500;

  private final CommandContext context;
  private final Set<String> unreachableHomes = new TreeSet<>();
  private final Set<String> oversizedHomes = new TreeSet<>();
  private final Set<String> idleHomes = new TreeSet<>();
  private final UndecidedHomes undecidedHomes = new UndecidedHomes();
  private final Map<String, String> slurmIds = new HashMap<>();
  private final Map<String, Long> slotsByNode = new HashMap<>();
  private ReturningJobs returning;

  /**
   * A job, array or single task that a query found.
   *
   * @param tasks the requested tasks of an array, or null for all
   */
  public record Match(SlurmJob job, TaskIndices tasks) {
    /** Returns a reference to the requested tasks. */
    public JobReference reference() {
      return new JobReference(job.id(), job.json().text(JobKey.ID), tasks, /* step= */ null);
    }
  }

  /** How much of each started array task is needed. */
  public enum Detail {
    /** Only the state and the array's settings, which rarely requires fetching the task. */
    STATE,
    FULL
  }

  public JobLookup(CommandContext context) {
    this.context = context;
  }

  /** Makes this lookup show a job as COMPLETING until its results are on this machine. */
  public JobLookup awaitingResults() {
    returning = new ReturningJobs(context);
    return this;
  }

  /** Returns the unfinished jobs, plus those that ended since a time unless that is null. */
  public List<Match> list(JobCriteria criteria, Instant since) {
    Map<String, Match> matches = fetchList(criteria, since);
    // A job that has left the list above is still in this one, unless its results have arrived.
    Instant oldest = since == null && returning != null ? returning.since().orElse(null) : null;
    if (oldest != null) {
      fetchList(criteria, oldest)
          .forEach((id, match) -> {
            if (match.job().state() == JobState.CG) {
              matches.put(id, match);
            }
          });
    }
    return List.copyOf(matches.values());
  }

  private Map<String, Match> fetchList(JobCriteria criteria, Instant since) {
    return undecidedHomes.listOnceDecided(
        () -> fetchListOnce(criteria, since), unreachableHomes::removeAll);
  }

  private Map<String, Match> fetchListOnce(JobCriteria criteria, Instant since) {
    StringBuilder query = new StringBuilder("/jobs?scope=cluster&");
    criteria.addUserTo(query);
    if (since != null) {
      Pages.addParameter(query, "ended", "true");
      Pages.addParameter(query, "since", since.toString());
      criteria.addNameTo(query);
    }
    // A job that finishes between two pages appears in both.
    Map<String, Match> matches = new LinkedHashMap<>();
    fetch(
        query.substring(0, query.length() - 1),
        job -> {
          if (criteria.matchesJob(job)) {
            matches.put(job.json().text(JobKey.ID), new Match(job, /* tasks= */ null));
          }
        });
    return matches;
  }

  /** Returns each referenced job once, omitting unknown ones. */
  public List<Match> find(List<JobReference> references) {
    Set<String> wholeJobs = new HashSet<>();
    Map<String, TaskIndices> tasksByJob = new HashMap<>();
    for (JobReference reference : references) {
      if (reference.tasks() == null) {
        wholeJobs.add(reference.job());
      } else {
        tasksByJob
            .computeIfAbsent(reference.job(), job -> new TaskIndices())
            .addAll(reference.tasks());
      }
    }
    Map<String, Match> matches = new LinkedHashMap<>();
    for (SlurmJob job :
        fetchByIds(references.stream().map(JobReference::job).distinct().toList())) {
      String id = job.json().text(JobKey.ID);
      List<String> aliases = job.aliases();
      if (!Collections.disjoint(wholeJobs, aliases)) {
        matches.put(id, new Match(job, /* tasks= */ null));
      } else if (job.json().has(JobKey.TASKS)) {
        TaskIndices tasks = new TaskIndices();
        aliases.stream().map(tasksByJob::get).filter(Objects::nonNull).forEach(tasks::addAll);
        TaskIndices existing = tasks.intersect(TaskIndices.parse(job.json().text(JobKey.ARRAY)));
        if (!existing.isEmpty()) {
          matches.put(id, new Match(job, existing));
        }
      }
    }
    return List.copyOf(matches.values());
  }

  /** Converts a Mosey ID to Slurm's notation, or returns it unchanged if its home cannot say. */
  public String describe(String id) {
    // A separate lookup keeps an unreachable home from making this listing incomplete.
    return slurmIds.computeIfAbsent(
        id,
        key ->
            new JobLookup(context)
                .fetchByIds(List.of(id)).stream()
                    .findFirst()
                    .map(job -> job.id() + (job.json().has(JobKey.TASKS) ? "_*" : ""))
                    .orElse(id));
  }

  /** Passes on the rows of a match that are in the given states. Other tasks are never fetched. */
  public void forEachRow(
      Match match, Set<JobState> states, Detail detail, Consumer<SlurmJob> consumer) {
    Consumer<SlurmJob> rows =
        row -> {
          if (states.contains(row.state())) {
            consumer.accept(withAllocatedCores(row));
          }
        };
    if (match.job().state().isTerminal() && states.stream().noneMatch(JobState::isTerminal)) {
      return;
    }
    if (!match.job().json().has(JobKey.TASKS)) {
      rows.accept(match.job());
      return;
    }
    Map<String, TaskIndices> tasksByState = taskStates(match);
    boolean hasResults = tasksByState.containsKey("done") || tasksByState.containsKey("failed");
    boolean isReturning =
        returning != null && hasResults && returning.includesNow(match.job().json());
    SlurmJob array = match.job().withFields(Map.of(SlurmJob.RETURNING, isReturning));
    forEachTaskRow(new Match(array, match.tasks()), tasksByState, states, detail, rows);
  }

  private void forEachTaskRow(
      Match match,
      Map<String, TaskIndices> tasksByState,
      Set<JobState> states,
      Detail detail,
      Consumer<SlurmJob> rows) {
    JsonValue array = match.job().json();
    List<SlurmJob> lastRows = new ArrayList<>();
    TaskIndices toFetch = new TaskIndices();
    tasksByState.forEach((state, tasks) -> {
      SlurmJob group = new SlurmJob(array, tasks.toString(), /* isGroup= */ true, state);
      // Only a failed task itself shows whether it exceeded a limit.
      boolean isFailed = state.equals("failed") && group.state() != JobState.CG;
      if (Collections.disjoint(
          states,
          isFailed ? Set.of(JobState.F, JobState.TO, JobState.OOM) : Set.of(group.state()))) {
        return;
      }
      if (group.state() == JobState.PD) {
        lastRows.add(group(match, tasks, state));
      } else if (group.state() == JobState.CA) {
        lastRows.addAll(0, cancelledRows(match, tasks));
      } else if (isFailed || detail == Detail.FULL) {
        toFetch.addAll(tasks);
      } else {
        group.forEachTask(rows);
      }
    });
    while (!toFetch.isEmpty()) {
      fetchNextTasks(match, toFetch).stream()
          .map(task ->
              task.withFields(Map.of(SlurmJob.RETURNING, isReturning(task, array, tasksByState))))
          .forEach(rows);
    }
    lastRows.forEach(rows);
  }

  /** A task that has finished since its state was listed is newer than the array's check. */
  private boolean isReturning(SlurmJob task, JsonValue array, Map<String, TaskIndices> listed) {
    TaskIndices sameState = listed.getOrDefault(task.moseyState(), new TaskIndices());
    return TaskIndices.parse(task.tasks()).intersect(sameState).isEmpty()
        ? returning != null && returning.mayInclude(array)
        : array.isTrue(SlurmJob.RETURNING);
  }

  /** An exclusive job holds all cores of its host, however few it requested. */
  private SlurmJob withAllocatedCores(SlurmJob row) {
    if (!row.json().isTrue(JobKey.EXCLUSIVE) || row.host().isEmpty()) {
      return row;
    }
    if (slotsByNode.isEmpty()) {
      for (JsonValue node :
          context.client().execute(Request.get("/nodes")).json().get("items").items()) {
        slotsByNode.put(node.text(NodeKey.NAME), (long) node.number(NodeKey.SLOTS));
      }
    }
    Map<String, Object> resources = new HashMap<>(row.json().get(JobKey.RESOURCES).members());
    resources.put(
        Resources.CORES,
        Math.max(
            row.cores(),
            row.hosts().stream().mapToLong(host -> slotsByNode.getOrDefault(host, 0L)).sum()));
    return row.withFields(Map.of("resources", resources));
  }

  private static SlurmJob group(Match match, TaskIndices tasks, String state) {
    JsonValue array = match.job().json();
    String text = tasks.toString();
    if (match.tasks() != null) {
      return new SlurmJob(array, text, /* isGroup= */ !text.matches("\\d+"), state);
    }
    int throttle = match.job().throttle();
    return new SlurmJob(
        array, throttle == 0 ? text : text + "%" + throttle, /* isGroup= */ true, state);
  }

  /**
   * Returns a row for each cancelled task that had started, and one for all the others. Tasks start
   * in index order, so the search stops at the first batch in which none had started.
   */
  private List<SlurmJob> cancelledRows(Match match, TaskIndices tasks) {
    boolean startsInOrder =
        match.job().json().get(JobKey.DEPENDENCIES).items().stream()
            .noneMatch(dependency -> "each".equals(dependency.text("kind")));
    List<SlurmJob> rows = new ArrayList<>();
    TaskIndices unstarted = new TaskIndices();
    Instant ended = Instant.EPOCH;
    while (!tasks.isEmpty()) {
      int startedCount = rows.size();
      for (SlurmJob task : fetchNextTasks(match, tasks)) {
        if (task.json().has(JobKey.STARTED) || task.ended() == null) {
          rows.add(task);
        } else {
          unstarted.addAll(TaskIndices.parse(task.tasks()));
          ended = Collections.max(List.of(ended, task.ended()));
        }
      }
      if (startsInOrder && rows.size() == startedCount && !unstarted.isEmpty()) {
        unstarted.addAll(tasks);
        break;
      }
    }
    if (!unstarted.isEmpty()) {
      rows.add(group(match, unstarted, "cancelled").withFields(Map.of("ended", ended)));
    }
    return rows;
  }

  /** Removes one request's worth of indices from the set, and fetches those tasks. */
  private List<SlurmJob> fetchNextTasks(Match match, TaskIndices tasks) {
    String prefix = match.job().json().text(JobKey.ID) + ".";
    return fetchByIds(tasks.take(IDS_PER_REQUEST).stream().map(index -> prefix + index).toList());
  }

  /** Returns the requested tasks by state. If all share one state, no request is needed. */
  private Map<String, TaskIndices> taskStates(Match match) {
    JsonValue array = match.job().json();
    Set<String> states = array.get(JobKey.TASKS).members().keySet();
    if (states.size() != 1) {
      return fetchTaskStates(match);
    }
    TaskIndices all = TaskIndices.parse(array.text(JobKey.ARRAY));
    return Map.of(
        states.iterator().next(), match.tasks() == null ? all : all.intersect(match.tasks()));
  }

  private Map<String, TaskIndices> fetchTaskStates(Match match) {
    String id = match.job().json().text(JobKey.ID);
    Map<String, TaskIndices> tasksByState = new LinkedHashMap<>();
    String pageQuery = "";
    while (pageQuery != null) {
      Response response =
          context.client().execute(Request.get("/jobs/" + id + "/elements" + pageQuery));
      if (response.status() >= SERVER_ERROR) {
        (response.failure().code().equals("too_large") ? oversizedHomes : unreachableHomes)
            .add(ProcessId.parse(id).home().value());
        break;
      } else if (response.status() == NOT_FOUND) {
        break;
      }
      JsonValue page = response.json();
      for (JsonValue range : page.get("items").items()) {
        TaskIndices tasks = TaskIndices.parse(range.text(JobKey.TASKS));
        tasksByState
            .computeIfAbsent(range.text(JobKey.STATE), state -> new TaskIndices())
            .addAll(match.tasks() == null ? tasks : tasks.intersect(match.tasks()));
      }
      pageQuery = page.has("next") ? "?after=" + page.text("next") : null;
    }
    tasksByState.values().removeIf(TaskIndices::isEmpty);
    return tasksByState;
  }

  private List<SlurmJob> fetchByIds(List<String> ids) {
    List<SlurmJob> jobs = new ArrayList<>();
    for (int start = 0; start < ids.size(); start += IDS_PER_REQUEST) {
      List<String> batch = ids.subList(start, Math.min(ids.size(), start + IDS_PER_REQUEST));
      fetch("/jobs?ids=" + Pages.encode(String.join(",", batch)), jobs::add);
    }
    return jobs;
  }

  private void fetch(String path, Consumer<SlurmJob> consumer) {
    Pages.forEachPage(
        context.client(),
        path,
        Long.MAX_VALUE,
        page -> {
          undecidedHomes.addFrom(page);
          for (String home : page.texts("incomplete")) {
            if (page.texts("oversized").contains(home)) {
              oversizedHomes.add(home);
            } else {
              (page.texts("idle").contains(home) ? idleHomes : unreachableHomes).add(home);
            }
          }
          page.get("items").items().forEach(job -> consumer.accept(withReturn(SlurmJob.of(job))));
        });
  }

  private SlurmJob withReturn(SlurmJob job) {
    return returning != null && returning.includes(job.json())
        ? job.withFields(Map.of(SlurmJob.RETURNING, true))
        : job;
  }

  /** True if every home that may have relevant jobs has answered so far. */
  public boolean isComplete() {
    return unreachableHomes.isEmpty() && oversizedHomes.isEmpty();
  }

  /** Notes the unreachable homes that last reported no relevant unfinished jobs. */
  public void noteIdleHomes() {
    idleHomes.forEach(home ->
        context.printNote(
            "node "
                + home
                + " is unreachable; jobs submitted there are left out, but none was active at"
                + " its last report"));
  }

  /**
   * Fails if a home that may have relevant jobs did not answer. Workflow tools would take a job
   * that is missing from a successful listing for a finished one.
   */
  public void requireComplete() {
    if (!unreachableHomes.isEmpty()) {
      throw new Failure(
          Failure.UNREACHED,
          "away",
          "error: "
              + String.join(", ", unreachableHomes)
              + (unreachableHomes.size() == 1 ? " is" : " are")
              + " unreachable; some jobs submitted there are left out, and may still be active",
          "try again when the node is back; 'mosctl status' shows its state");
    }
    if (!oversizedHomes.isEmpty()) {
      throw Pages.oversized(oversizedHomes);
    }
  }

  /** Returns the error for an unknown job, after ruling out an unreachable home. */
  public Failure unknownJob() {
    requireComplete();
    return Failure.refused("slurm_load_jobs error: Invalid job id specified", /* hint= */ null);
  }
}
