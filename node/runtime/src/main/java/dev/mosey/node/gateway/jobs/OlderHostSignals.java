package dev.mosey.node.gateway.jobs;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.home.history.HomeQuery;
import dev.mosey.node.query.TaskSelection;
import dev.mosey.policy.home.message.TaskFilter;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.job.SignalTarget;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * Warns when a signal for part of a task goes to a host that can only signal whole tasks.
 *
 * @param listing lists the tasks of the local home
 */
record OlderHostSignals(
    Supplier<Collection<MembershipView.Node>> nodes,
    Function<HomeQuery, CompletableFuture<Page<JobView>>> listing) {
  private static final HomeQuery PLACED_TASKS =
      new HomeQuery(
          Set.of(State.STARTING, State.RUNNING, State.FROZEN),
          /* user= */ null,
          /* expandArrays= */ true,
          /* includeFinished= */ false,
          /* newestFirst= */ false,
          /* since= */ null,
          /* until= */ null,
          /* limit= */ 10_000,
          /* cursor= */ null);

  /** Returns the warning, or null. Lists the tasks only if the cluster has an older node. */
  CompletableFuture<String> warning(
      TaskSelection id, SignalTarget target, Integer step, TaskFilter filter) {
    if (target == SignalTarget.ALL) {
      return CompletableFuture.completedFuture(null);
    }
    // Signal targets and placeholders came with the same release.
    List<String> olderNodes =
        nodes.get().stream()
            .filter(
                node -> node.member() && node.resources().get(Resources.PLACEHOLDER_SUPPORT) == 0)
            .filter(node -> filter.hosts().isEmpty() || filter.hosts().contains(node.name()))
            .map(node -> node.name().value())
            .toList();
    if (olderNodes.isEmpty()) {
      return CompletableFuture.completedFuture(null);
    }
    // The only step of a job without Slurm settings is the whole task.
    boolean needsSlurm = target == SignalTarget.STEPS && step == null;
    return listing
        .apply(PLACED_TASKS)
        .thenApply(page ->
            page.items().stream()
                .filter(task -> isSelected(id, task) && (!needsSlurm || task.slurm() != null))
                .map(JobView::host)
                .filter(olderNodes::contains)
                .distinct()
                .sorted()
                .collect(Collectors.joining(", ")))
        .thenApply(hosts -> hosts.isEmpty() ? null : describe(hosts, target));
  }

  private static boolean isSelected(TaskSelection id, JobView task) {
    return id.job().toString().equals(task.job())
        && (id.isWholeJob()
            || (task.task() != null && task.task() >= id.first() && task.task() <= id.last()));
  }

  private static String describe(String hosts, SignalTarget target) {
    return "the older Mosey on "
        + hosts
        + (target == SignalTarget.STEPS
            ? " cannot signal job steps and ignores the signal; signal the whole job instead"
            : " signals all processes of the job, not only its batch script");
  }
}
