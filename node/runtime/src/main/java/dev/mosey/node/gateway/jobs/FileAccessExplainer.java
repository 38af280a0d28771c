package dev.mosey.node.gateway.jobs;

import dev.mosey.node.files.daemon.HostMounts;
import dev.mosey.node.files.daemon.TaskMount;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.JobReader;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.policy.files.OutsidePaths;
import dev.mosey.policy.home.books.TaskRangeSet;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.OptionKey;
import dev.mosey.protocol.json.Json;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Adds to {@code mosq why} how a running task uses its home's files, as reported by the task's
 * host.
 */
public final class FileAccessExplainer {
  private static final long BLOCKED_MILLIS = 1_000;
  private static final long BYTES_PER_MIB = 1 << 20;
  private static final int SAMPLED_TASKS_MAX = 64;

  private final ClusterQueries clusterQueries;
  private final HostMounts mounts;

  public FileAccessExplainer(ClusterQueries clusterQueries, HostMounts mounts) {
    this.clusterQueries = clusterQueries;
    this.mounts = mounts;
  }

  void register(Api api) {
    api.add(
        Route.localGet(
            "local/mounts/{id}",
            (request, captures) ->
                CompletableFuture.completedFuture(
                    ApiResponse.ok(localUsage(ProcessId.parse(captures.getFirst()))))));
  }

  private List<TaskMount.Usage> localUsage(ProcessId id) {
    TaskMount mount = mounts.find(id);
    return mount == null ? List.of() : List.of(mount.usage());
  }

  /** Like {@link #remark(JobView)}, but also describes an array. */
  CompletableFuture<Optional<String>> remark(JobView job, JobReader reader) {
    if (job.exports() == null
        || job.array() == null
        || job.tasks() == null
        || job.ended() != null) {
      return remark(job);
    }
    ArraySpec array = ArraySpec.parse(job.array());
    return reader
        .tasksByState(job)
        .thenCompose(tasks ->
            remarkOnRemoteTask(
                JobId.parse(job.id()),
                reader,
                tasks.getOrDefault(JobView.State.RUNNING, new TaskRangeSet()).ranges().stream()
                    .flatMapToInt(range -> IntStream.rangeClosed(range.from(), range.to()))
                    .limit(SAMPLED_TASKS_MAX)
                    .map(array::indexAt)
                    .iterator()));
  }

  /** The first running task outside the home stands for its array. */
  private CompletableFuture<Optional<String>> remarkOnRemoteTask(
      JobId array, JobReader reader, Iterator<Integer> indices) {
    if (!indices.hasNext()) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    return reader
        .find(array, indices.next())
        .thenCompose(found ->
            found
                .filter(task -> !array.home().value().equals(task.host()))
                .map(task ->
                    remark(task).thenApply(remark -> remark.map(text -> task.id() + ": " + text)))
                .orElseGet(() -> remarkOnRemoteTask(array, reader, indices)));
  }

  /** Returns no remark if the task uses no mount, or if its host does not answer. */
  CompletableFuture<Optional<String>> remark(JobView job) {
    // The job's note names the cause of a wait for another machine's file.
    if (job.exports() == null
        || job.host() == null
        || job.ended() != null
        || job.options().get(OptionKey.WAITING_FOR).isPresent()) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    if (clusterQueries.isSelf(NodeName.of(job.host()))) {
      ProcessId id = ProcessId.parse(job.id());
      return CompletableFuture.completedFuture(
          localUsage(id).stream().findAny().map(usage -> describeUsage(usage, job)));
    }
    ApiRequest request = ApiRequest.get("/local/mounts/" + job.id());
    return CompletableFuture.completedFuture(NodeName.of(job.host()))
        .thenCompose(host -> clusterQueries.forward(host, request, Duration.ZERO))
        .thenApply(response ->
            Stream.of(Json.parse(response.body(), TaskMount.Usage[].class))
                .findAny()
                .map(usage -> describeUsage(usage, job)))
        .exceptionally(failure -> Optional.empty());
  }

  private static String describeUsage(TaskMount.Usage usage, JobView job) {
    NodeName home = ProcessId.parse(job.id()).home();
    TaskMount.Wait wait = usage.longWait();
    if (wait != null && wait.forLock()) {
      return "waits for a lock on " + wait.path() + ", which another process holds";
    }
    if (usage.blockedMillis() >= BLOCKED_MILLIS) {
      return "blocked on files from "
          + home
          + " for "
          + usage.blockedMillis() / 1000
          + " s"
          + (wait == null ? "" : ": " + wait.path());
    }
    return String.format(
            Locale.ROOT,
            "uses files from %s: %d MiB transferred, %.1f s waited",
            home,
            usage.bytes() / BYTES_PER_MIB,
            usage.waitedMillis() / 1000.0)
        + describeWaits(usage.waits(), job);
  }

  private static String describeWaits(TaskMount.Waits waits, JobView job) {
    if (waits == null) {
      return "";
    }
    String text = " in " + waits.count() + " requests";
    String directory = waits.slowDirectory();
    if (directory.isEmpty()) {
      return text;
    }
    return text
        + "; reading "
        + directory
        + " is slow; if no other machine writes there during the job, submit with "
        + (job.slurm() == null ? "--stable " : "MOSEY_STABLE=")
        + OutsidePaths.quote(directory);
  }
}
