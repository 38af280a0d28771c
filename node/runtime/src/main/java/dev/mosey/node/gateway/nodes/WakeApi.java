package dev.mosey.node.gateway.nodes;

import dev.mosey.node.cluster.ClusterLifecycle;
import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.cluster.RecordStore;
import dev.mosey.node.config.PowerSettings;
import dev.mosey.node.power.WakeOnLan;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.policy.right.Permission;
import dev.mosey.policy.schedule.ClusterView;
import dev.mosey.policy.schedule.WakePolicy;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.NodeRecord;
import dev.mosey.protocol.wire.WakeTarget;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.stream.Collectors;
import org.jspecify.annotations.NullMarked;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Wakes sleeping nodes with Wake-on-LAN, on request and for the local home's waiting tasks. */
@NullMarked
public final class WakeApi {
  private static final Logger LOG = LoggerFactory.getLogger(WakeApi.class);
  private static final ApiResponse OTHER_SUBNET = new ApiResponse(409, new byte[0]);

  private final ActorQueries queries;
  private final ClusterQueries cluster;
  private final RecordStore records;
  private final Executor blockingExecutor;

  /** Guarded by this. */
  private final WakePolicy policy;

  public WakeApi(
      ActorQueries queries,
      ClusterQueries cluster,
      ClusterLifecycle lifecycle,
      Executor blockingExecutor) {
    this.queries = queries;
    this.cluster = cluster;
    this.records = lifecycle.records();
    this.blockingExecutor = blockingExecutor;
    PowerSettings settings = lifecycle.settings().power();
    this.policy =
        new WakePolicy(settings.wakeAfter().toMillis(), settings.wakeTimeout().toMillis());
  }

  /** Must be called before the wildcard route for node actions is registered. */
  public void register(Api api) {
    api.add(
        Route.post(
                "nodes/{name}/wake",
                Permission.AUTHENTICATED,
                (request, captures) -> onRequest(NodeName.of(captures.getFirst())))
            .response(Schema.published("switched")));
    api.add(
        Route.localPost(
            "local/wake/{name}",
            (request, captures) ->
                sendFromHere(NodeName.of(captures.getFirst()))
                    .thenApply(isSent -> isSent ? ApiResponse.ok(Map.of()) : OTHER_SUBNET)));
  }

  private CompletableFuture<ApiResponse> onRequest(NodeName name) {
    if (cluster.node(name).reachable() || cluster.isSelf(name)) {
      return CompletableFuture.completedFuture(response(name, name + " is already up"));
    }
    WakeTarget target =
        targetOf(name)
            .orElseThrow(() ->
                ApiException.refused(
                    "cannot wake " + name + ": it has not offered Wake-on-LAN",
                    "set mosd.power.wake-on-lan = on there, and restart its node"));
    return send(name)
        .thenApply(isSent -> {
          if (!isSent) {
            throw ApiException.refused(
                "cannot wake "
                    + name
                    + ": no reachable node is on its subnet ("
                    + target.broadcast()
                    + ")",
                "switch on a machine in that subnet");
          }
          return response(
              name,
              "sent a Wake-on-LAN packet to " + name + "; 'mosctl status' shows when it is up");
        });
  }

  private static ApiResponse response(NodeName name, String message) {
    return ApiResponse.ok(Map.of("node", name, "message", message, "left", List.of()));
  }

  private Optional<WakeTarget> targetOf(NodeName name) {
    return records.get().node(name).map(NodeRecord::wake);
  }

  /** A broadcast does not cross routers, so the members are asked in turn. */
  private CompletableFuture<Boolean> send(NodeName name) {
    CompletableFuture<Boolean> isSent = sendFromHere(name);
    for (MembershipView.Node member : cluster.nodes()) {
      if (member.reachable() && !cluster.isSelf(member.name())) {
        isSent =
            isSent
                .thenCompose(isDone ->
                    isDone
                        ? CompletableFuture.completedFuture(true)
                        : cluster
                            .forward(
                                member.name(),
                                ApiRequest.post("/local/wake/" + name),
                                Duration.ZERO)
                            .thenApply(reply -> reply.status() == 200))
                .exceptionally(failure -> false);
      }
    }
    return isSent;
  }

  private CompletableFuture<Boolean> sendFromHere(NodeName name) {
    return CompletableFuture.supplyAsync(
        () -> {
          Optional<WakeTarget> target = targetOf(name);
          try {
            return target.isPresent() && WakeOnLan.send(target.get());
          } catch (IOException e) {
            LOG.warn("event=wake-failed node={} reason=\"{}\"", name, e.getMessage());
            return false;
          }
        },
        blockingExecutor);
  }

  /** True if the node is unreachable because its machine sleeps, and it can be woken. */
  public boolean isAsleep(MembershipView.Node node) {
    return !node.reachable() && targetOf(node.name()).filter(WakeTarget::asleep).isPresent();
  }

  /** Returns why an unreachable node takes no task. */
  public synchronized Reason explainAbsence(MembershipView.Node node) {
    if (!isAsleep(node)) {
      return NodeReasons.UNREACHABLE;
    }
    return policy.hasGivenUp(node.name(), System.currentTimeMillis())
        ? NodeReasons.NOT_WOKEN
        : NodeReasons.ASLEEP;
  }

  /** Wakes the nodes that waiting tasks need. Call this periodically. */
  public void upkeep() {
    if (records.get().rows().values().stream().anyMatch(row -> row.wake() != null)) {
      queries
          .queryScheduler(
              view -> new Waiting(view.placement().blockedHeads(), sleepers(view.cluster())))
          .thenAccept(waiting ->
              decide(waiting)
                  .forEach(name ->
                      send(name)
                          .thenAccept(
                              isSent -> LOG.info("event=waking node={} sent={}", name, isSent))));
    }
  }

  private record Waiting(List<QueueHead> heads, List<WakePolicy.Sleeper> sleepers) {}

  private List<WakePolicy.Sleeper> sleepers(ClusterView view) {
    List<WakePolicy.Sleeper> sleepers = new ArrayList<>();
    for (MembershipView.Node node : cluster.nodes()) {
      if (isAsleep(node) && view.isAllowed(cluster.self(), node.name())) {
        Resources totals =
            node.resources()
                .with(Resources.CORES, node.resources().get(Resources.NODE_CORES))
                .with(
                    Resources.MEMORY_MB,
                    targetOf(node.name()).map(WakeTarget::memoryMb).orElse(0L));
        sleepers.add(new WakePolicy.Sleeper(node.name(), totals, node.unreachableSinceMillis()));
      }
    }
    return sleepers;
  }

  private synchronized List<NodeName> decide(Waiting waiting) {
    Set<NodeName> members =
        cluster.nodes().stream()
            .filter(MembershipView.Node::reachable)
            .map(MembershipView.Node::name)
            .collect(Collectors.toSet());
    return policy.update(waiting.heads(), waiting.sleepers(), members, System.currentTimeMillis());
  }
}
