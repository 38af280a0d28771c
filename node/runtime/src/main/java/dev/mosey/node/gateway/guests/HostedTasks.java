package dev.mosey.node.gateway.guests;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.node.gateway.guests.LocalGuestsApi.HostedTask;
import dev.mosey.node.home.history.JobViews;
import dev.mosey.node.query.TaskSelection;
import dev.mosey.policy.home.books.TaskRangeSet;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.json.Json;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * The tasks of unreachable homes that the reachable hosts hold.
 *
 * @param tasks the latest attempt of each task, ordered by ID
 * @param notes a line for each reachable host whose tasks are missing
 * @param silentHosts those hosts, except the ones that answered with an error
 */
record HostedTasks(List<HostedTask> tasks, List<String> notes, Set<NodeName> silentHosts) {
  private static final List<String> TASK_FIELDS =
      List.of(
          "task",
          "host",
          "incarnation",
          "ended",
          "run_seconds",
          "rss_bytes",
          "progress",
          "frozen",
          "completing",
          "stdout_file",
          "stderr_file");

  HostedTasks {
    Map<ProcessId, HostedTask> latest = new TreeMap<>();
    tasks.stream()
        .sorted(
            Comparator.comparing((HostedTask task) -> task.view().incarnation())
                .thenComparing(task -> !task.view().options().isSecondary()))
        .forEach(task -> latest.put(task.id(), task));
    tasks = List.copyOf(latest.values());
  }

  List<HostedTask> select(TaskSelection selection) {
    return tasks.stream()
        .filter(task -> task.id().jobId().equals(selection.job()))
        .filter(task ->
            selection.isWholeJob()
                || (task.id().task() >= selection.first() && task.id().task() <= selection.last()))
        .toList();
  }

  /** Returns the view of a job, or of the first selected task. */
  Optional<JobView> find(TaskSelection selection) {
    List<HostedTask> selected = select(selection);
    return selected.stream()
        .findFirst()
        .map(first -> selection.isWholeJob() ? jobOf(selected) : first.view());
  }

  List<JobView> rows(boolean expandArrays) {
    return expandArrays
        ? tasks.stream().map(HostedTask::view).toList()
        : tasks.stream()
            .collect(
                Collectors.groupingBy(
                    task -> task.view().job(), LinkedHashMap::new, Collectors.toList()))
            .values()
            .stream()
            .map(HostedTasks::jobOf)
            .toList();
  }

  /**
   * An array consists of the known tasks. It does not count as finished if the home may have more.
   */
  private static JobView jobOf(List<HostedTask> known) {
    boolean isPartial = known.size() != known.getFirst().jobSize();
    List<JobView> views = known.stream().map(HostedTask::view).toList();
    JobView first = views.getFirst();
    if (first.task() == null) {
      return first;
    }
    Map<State, Long> counts =
        views.stream()
            .collect(
                Collectors.groupingBy(
                    task -> State.of(task.state()), TreeMap::new, Collectors.counting()));
    State state = JobViews.stateOf(counts);
    ObjectNode array =
        Json.MAPPER
            .<ObjectNode>valueToTree(first)
            .remove(TASK_FIELDS)
            .put("id", first.job())
            .put("number", first.jobNumber())
            .put("state", (state.isEnd() && isPartial ? State.UNKNOWN : state).word())
            .put("cause", Cause.HOME_UNREACHABLE.word())
            .put("reason", "its home " + first.home() + " is unreachable")
            .put(
                "note",
                "only the tasks on reachable hosts are shown; "
                    + first.home()
                    + " may have pending or finished ones")
            .put("array", indices(views))
            .put("cpu_seconds", views.stream().mapToDouble(JobView::cpuSeconds).sum());
    if (state.isEnd() && !isPartial) {
      views.stream()
          .map(JobView::ended)
          .filter(Objects::nonNull)
          .max(Comparator.naturalOrder())
          .ifPresent(ended -> array.set("ended", Json.MAPPER.valueToTree(ended)));
    }
    ObjectNode taskCounts = array.putObject("tasks");
    counts.forEach((taskState, count) -> taskCounts.put(taskState.word(), count));
    long blocked = views.stream().mapToLong(task -> task.options().blockedTasks()).sum();
    if (blocked > 0) {
      array.put(
          "reason", array.get("reason").asText() + ", which blocks " + blocked + " of its tasks");
      array.set("options", Json.MAPPER.valueToTree(first.options().withBlockedTasks(blocked)));
    }
    long completing = views.stream().filter(task -> task.completing() != null).count();
    return Json.MAPPER.convertValue(
        completing == 0 ? array : array.put("completing", completing), JobView.class);
  }

  private static String indices(List<JobView> views) {
    TaskRangeSet indices = new TaskRangeSet();
    views.forEach(task -> indices.add(task.task()));
    return indices.ranges().stream()
        .map(range -> range.from() + (range.size() == 1 ? "" : "-" + range.to()))
        .collect(Collectors.joining(","));
  }
}
