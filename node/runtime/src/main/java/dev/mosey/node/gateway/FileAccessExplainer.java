package dev.mosey.node.gateway;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.files.daemon.HostMounts;
import dev.mosey.node.files.daemon.TaskMount;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.json.Json;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/**
 * Adds to {@code mosq why} how a running task uses its home's files, as reported by the task's
 * host.
 */
final class FileAccessExplainer {
  private static final long BLOCKED_MILLIS = 1_000;
  private static final long BYTES_PER_MIB = 1 << 20;

  private final ClusterQueries cluster;
  private final HostMounts mounts;

  FileAccessExplainer(ClusterQueries cluster, HostMounts mounts) {
    this.cluster = cluster;
    this.mounts = mounts;
  }

  void register(Api api) {
    api.on(
        "GET",
        "local/mounts/*",
        (request, id) ->
            CompletableFuture.completedFuture(
                ApiResponse.ok(usageHere(ProcessId.parse(id.getFirst())))));
  }

  private List<TaskMount.Usage> usageHere(ProcessId id) {
    TaskMount task = mounts.find(id);
    return task == null ? List.of() : List.of(task.usage());
  }

  /**
   * Wraps a handler so that, while a task's home is unreachable, the error includes the host's
   * report.
   */
  Api.Handler withoutHome(Api.Handler why) {
    return (request, captures) -> {
      ProcessId id = TaskSelection.parse(captures.getFirst()).process();
      MembershipView.Node home = cluster.isSelf(id.home()) ? null : cluster.node(id.home());
      if (home == null || home.reachable()) {
        return why.handle(request, captures);
      }
      return cluster
          .ofAll(
              "/local/mounts/" + id,
              request.user(),
              CompletableFuture.completedFuture(usageHere(id)),
              TaskMount.Usage[].class)
          .thenCompose(
              usages -> {
                if (usages.items().isEmpty()) {
                  return why.handle(request, captures);
                }
                String usage = sentence(usages.items().getFirst(), id.home());
                throw ApiException.away(
                    cluster.note(home) + "; " + id + " is still running (" + usage + ")",
                    "it continues if " + id.home() + " is back before its lease expires");
              });
    };
  }

  /** Returns no remark if the task uses no mount, or if its host does not answer. */
  CompletableFuture<Optional<String>> remark(JobView job) {
    if (job.exports() == null || job.host() == null || job.ended() != null) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    ApiRequest request = ApiRequest.parse("GET", "/local/mounts/" + job.id(), "", null, null);
    return CompletableFuture.completedFuture(NodeName.of(job.host()))
        .thenCompose(host -> cluster.pass(host, request, Duration.ZERO))
        .thenApply(
            answer ->
                Stream.of(Json.parse(answer.body(), TaskMount.Usage[].class))
                    .findAny()
                    .map(usage -> sentence(usage, ProcessId.parse(job.id()).home())))
        .exceptionally(failure -> Optional.empty());
  }

  private static String sentence(TaskMount.Usage usage, NodeName home) {
    if (usage.blockedMillis() >= BLOCKED_MILLIS) {
      return "blocked on files from " + home + " for " + usage.blockedMillis() / 1000 + " s";
    }
    return String.format(
        Locale.ROOT,
        "uses files from %s: %d MiB transferred, %.1f s waited",
        home,
        usage.bytes() / BYTES_PER_MIB,
        usage.waitedMillis() / 1000.0);
  }
}
