package dev.mosey.node.handover.service;

import dev.mosey.node.files.copy.CopyException;
import dev.mosey.node.handover.Transfer;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.software.SoftwareService;
import dev.mosey.node.software.store.Snapshot;
import dev.mosey.policy.software.CopyStatus;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Gives another home one of this machine's software snapshots, which it then passes to hosts. */
public final class SnapshotHandover {
  private static final String ROUTE = "local/copies/snapshot";
  private static final long POLL_MILLIS = 500;

  private record Offer(NodeName from, Snapshot snapshot) {}

  private record Status(boolean ready, int percent, @Nullable String failure) {}

  private final SoftwareService service;
  private final ClusterQueries cluster;

  SnapshotHandover(SoftwareService service, ClusterQueries cluster) {
    this.service = service;
    this.cluster = cluster;
  }

  void register(Api api) {
    api.add(
        Route.localPost(
            ROUTE,
            (request, _) -> {
              Offer offer = Json.parse(request.body(), Offer.class);
              return statusOf(offer.snapshot().id(), service.fetch(offer.from(), offer.snapshot()))
                  .thenApply(ApiResponse::ok);
            }));
  }

  /** Waits briefly for the end of a copy. */
  private CompletableFuture<Status> statusOf(String id, CompletableFuture<Optional<String>> copy) {
    int percent =
        service.queue().report().stream()
            .filter(status -> status.snapshot().equals(id))
            .mapToInt(CopyStatus::percent)
            .sum();
    return copy.thenApply(failure -> new Status(failure.isEmpty(), 100, failure.orElse(null)))
        .completeOnTimeout(
            new Status(/* ready= */ false, percent, /* failure= */ null),
            POLL_MILLIS,
            TimeUnit.MILLISECONDS);
  }

  /** True if this node can give the snapshot to hosts; blocks. */
  public boolean isStored(String id) {
    return service.store().use(id) != null;
  }

  /** Starts to store the snapshot on this node, from where the home will fetch it. */
  public void prepare(String id) {
    service.capture(id);
  }

  /** Blocks until the home has the snapshot, and returns its size in bytes. */
  public long send(String id, NodeName home, Transfer transfer) throws IOException {
    transfer.begin("taking a snapshot of your software");
    Status captured;
    do {
      captured = statusOf(id, service.capture(id)).join();
    } while (isPending(captured, "cannot take a snapshot of " + cluster.self(), transfer));
    Snapshot snapshot = service.store().use(id);
    if (snapshot == null) {
      throw new IOException("the snapshot has just been deleted");
    }
    transfer.begin("copying your software to " + home);
    ApiRequest request =
        ApiRequest.post("/" + ROUTE).withBody(Json.bytes(new Offer(cluster.self(), snapshot)));
    Status fetched;
    do {
      ApiResponse response =
          cluster.forward(home, request, Duration.ZERO).exceptionally(_ -> null).join();
      if (response == null || response.status() != 200) {
        throw new IOException("the node does not answer");
      }
      fetched = Json.parse(response.body(), Status.class);
      transfer.setBytes(snapshot.bytes() * fetched.percent() / 100, snapshot.bytes());
    } while (isPending(fetched, "cannot copy your software to " + home, transfer));
    return snapshot.bytes();
  }

  private static boolean isPending(Status status, String action, Transfer transfer)
      throws IOException {
    if (status.failure() != null) {
      throw new CopyException(
          action + ": " + status.failure(), "correct this, or submit with --system host");
    }
    if (transfer.isAbandoned()) {
      throw new IOException("the client has gone");
    }
    return !status.ready();
  }
}
