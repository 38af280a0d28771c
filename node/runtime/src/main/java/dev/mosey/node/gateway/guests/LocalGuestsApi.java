package dev.mosey.node.gateway.guests;

import dev.mosey.node.home.history.HostedTaskView;
import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.NodeLists;
import dev.mosey.node.query.OutputQuery;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.policy.host.Guest;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Reason;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Lets other nodes list, read and cancel this host's guests. The calling node has checked the
 * permissions.
 */
public final class LocalGuestsApi {
  private static final int TASKS_PER_CALL = 48;

  /**
   * A task on its host.
   *
   * @param jobSize the number of tasks in its job, or 0 if the host does not know it
   * @param hasMore true unless this is the host's last task
   */
  record HostedTask(JobView view, int jobSize, boolean hasMore) {
    ProcessId id() {
      return ProcessId.parse(view.id());
    }
  }

  private final ActorQueries queries;
  private final NodeName self;
  private final InstantSource clock;

  public LocalGuestsApi(ActorQueries queries, NodeName self, InstantSource clock) {
    this.queries = queries;
    this.self = self;
    this.clock = clock;
  }

  public void register(Api api) {
    api.add(Route.localGet("local/guests", (request, captures) -> list(request)));
    api.add(
        Route.localGet(
            "local/guests/{id}/output",
            (request, captures) -> readOutput(request, ProcessId.parse(captures.getFirst()))));
    api.add(
        Route.localPost(
            "local/guests/{id}/cancel",
            (request, captures) -> cancel(request, ProcessId.parse(captures.getFirst()))));
  }

  private CompletableFuture<ApiResponse> list(ApiRequest request) {
    Set<NodeName> homes =
        Stream.of(request.text("homes").orElseThrow().split(","))
            .map(NodeName::of)
            .collect(Collectors.toSet());
    String after = request.text("after").orElse("");
    String prefix = request.text("id").map(id -> id + ".").orElse("");
    CompletableFuture<List<ProcessHost.GuestStatus>> guests =
        queries.ask(queries.actors().host(), replyTo -> new ProcessHost.ListGuests(homes, replyTo));
    return guests.thenApply(statuses -> {
      NavigableMap<String, ProcessHost.GuestStatus> latest = new TreeMap<>();
      statuses.stream()
          .filter(
              status -> isListed(status.guest()) && (status.guest().id() + ".").startsWith(prefix))
          .sorted(Comparator.comparingInt(status -> status.guest().incarnation()))
          .forEach(status -> latest.put(status.guest().id().toString(), status));
      return ApiResponse.ok(
          NodeLists.fitting(
              latest.tailMap(after, /* inclusive= */ false).entrySet().stream()
                  .limit(TASKS_PER_CALL)
                  .map(task -> entry(task.getValue(), latest.higherKey(task.getKey()) != null))
                  .toList()));
    });
  }

  /**
   * Without a spec the owner is unknown. A task that was refused or has moved on is not this
   * host's.
   */
  private static boolean isListed(Guest guest) {
    Cause cause = Reason.causeOf(guest.why());
    return guest.spec() != null
        && guest.phase() != Guest.Phase.REFUSED
        && cause != Cause.MIGRATED
        && cause != Cause.SUPERSEDED;
  }

  private HostedTask entry(ProcessHost.GuestStatus status, boolean hasMore) {
    Guest guest = status.guest();
    // The home may omit the array, or shorten that of a Slurm job.
    boolean knowsSize =
        !guest.id().isElement() || (guest.spec().array() != null && guest.spec().slurm() == null);
    return new HostedTask(
        new HostedTaskView(
                self,
                guest,
                status.isSuspendedForOwner(),
                status.isSuspendedForHome(),
                status.isBlocked())
            .build(clock.millis()),
        knowsSize ? guest.spec().tasks() : 0,
        hasMore);
  }

  private CompletableFuture<ApiResponse> readOutput(ApiRequest request, ProcessId id) {
    OutputQuery query = OutputQuery.parse(request);
    CompletableFuture<Optional<ProcessHost.BufferedOutput>> output =
        queries.ask(
            queries.actors().host(),
            replyTo ->
                new ProcessHost.ReadOutput(
                    id, query.stream(), query.offset(), query.maxBytes(), replyTo));
    return output.thenApply(part ->
        ApiResponse.ok(
            part.orElseThrow(() ->
                ApiException.unavailable(
                    self + " has no output of " + id + ", and its home is unreachable",
                    "try again when " + id.home() + " is back"))));
  }

  private CompletableFuture<ApiResponse> cancel(ApiRequest request, ProcessId id) {
    CompletableFuture<ProcessHost.Cancelled> cancelled =
        queries.ask(
            queries.actors().host(),
            replyTo ->
                new ProcessHost.CancelGuests(
                    id.jobId(), id.task(), id.task(), request.user(), replyTo));
    return cancelled.thenCompose(reply ->
        queries
            .awaitSaved(reply.host(), reply.saved())
            .thenApply(_ -> ApiResponse.ok(!reply.tasks().isEmpty())));
  }
}
