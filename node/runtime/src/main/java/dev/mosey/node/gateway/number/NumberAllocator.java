package dev.mosey.node.gateway.number;

import dev.mosey.node.cluster.ClusterLifecycle;
import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.home.history.NumberedJob;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.store.disk.JsonFile;
import dev.mosey.policy.number.NumberLedger;
import dev.mosey.policy.number.NumberRange;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.random.RandomGenerator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Assigns numbers to this home's new jobs. Before it uses a range, it announces the range to all
 * reachable nodes, which store it and report conflicts. The other nodes are notified when they
 * return.
 */
public final class NumberAllocator {
  private static final Logger LOG = LoggerFactory.getLogger(NumberAllocator.class);

  /** The numbers that one write of the ledger covers. A restart skips the unused ones. */
  private static final int HEADROOM = 1000;

  private static final int RESERVATION_ATTEMPTS = 20;
  private static final long ANNOUNCE_WAIT_MILLIS = 1000;

  private final ClusterQueries cluster;
  private final IntFunction<CompletableFuture<Optional<NumberedJob>>> jobAtOrBelow;
  private final JsonFile<NumberLedger.Snapshot> file;
  private final RandomGenerator random;
  private final Executor blockingExecutor;
  private final Map<NodeName, List<NumberRange>> acknowledged = new ConcurrentHashMap<>();

  // The remaining fields are guarded by this.
  private final NumberLedger ledger;
  private int durableBelow;
  private CompletableFuture<?> lastAssignment = CompletableFuture.completedFuture(null);

  /** {@code jobAtOrBelow} is {@code HomeReader.jobAtOrBelow} of the local home. */
  public NumberAllocator(
      ClusterQueries cluster,
      IntFunction<CompletableFuture<Optional<NumberedJob>>> jobAtOrBelow,
      Path path,
      RandomGenerator random,
      Executor blockingExecutor) {
    this.cluster = cluster;
    this.jobAtOrBelow = jobAtOrBelow;
    this.file = new JsonFile<>(path, NumberLedger.Snapshot.class);
    this.random = random;
    this.blockingExecutor = blockingExecutor;
    this.ledger = new NumberLedger(cluster.self(), file.read().orElse(NumberLedger.Snapshot.EMPTY));
  }

  void register(Api api) {
    api.add(
        Route.localPost(
            "local/number-ranges",
            (request, captures) ->
                CompletableFuture.supplyAsync(
                    () -> ApiResponse.ok(learn(parse(request.body()))), blockingExecutor)));
  }

  /**
   * Returns the first of {@code count} unused numbers, or empty if the job must use its derived
   * number. That is the case while a member runs an older release, which would give the job another
   * SLURM_JOB_ID.
   */
  synchronized CompletableFuture<Optional<Integer>> allocate(int count) {
    if (cluster.nodes().stream().anyMatch(NumberAllocator::isOlderMember)) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    // The chain keeps later jobs from using a range while it is being announced.
    CompletableFuture<Optional<Integer>> assignment =
        lastAssignment
            .thenComposeAsync(
                previous -> takeOrReserve(count, RESERVATION_ATTEMPTS), blockingExecutor)
            .exceptionally(failure -> {
              LOG.warn("event=number-not-assigned why=\"{}\"", failure.getMessage());
              return Optional.empty();
            });
    lastAssignment = assignment;
    return assignment;
  }

  private static boolean isOlderMember(MembershipView.Node node) {
    return node.member()
        && node.hello() != null
        && !node.hello().capabilities().contains(ClusterLifecycle.JOB_NUMBERS);
  }

  private CompletableFuture<Optional<Integer>> takeOrReserve(int count, int attemptsLeft) {
    Optional<Integer> number = take(count);
    if (number.isPresent()) {
      return CompletableFuture.completedFuture(number);
    }
    if (attemptsLeft == 0) {
      throw new IllegalStateException("every reserved range of job numbers was already in use");
    }
    NumberRange range = reserve(count);
    // After a restore or takeover, the home has jobs that this ledger does not know.
    return jobAtOrBelow
        .apply(range.last())
        .thenAcceptAsync(
            existing ->
                existing
                    .filter(job -> job.last() >= range.first())
                    .ifPresent(job ->
                        learn(
                            List.of(
                                new NumberRange(
                                    range.home(), (int) job.first(), (int) job.last())))),
            blockingExecutor)
        .thenCompose(checked ->
            announce().completeOnTimeout(null, ANNOUNCE_WAIT_MILLIS, TimeUnit.MILLISECONDS))
        .thenComposeAsync(announced -> takeOrReserve(count, attemptsLeft - 1), blockingExecutor);
  }

  private synchronized Optional<Integer> take(int count) {
    Optional<Integer> number = ledger.take(count);
    if (number.isPresent() && number.get() + count > durableBelow) {
      save();
    }
    return number;
  }

  private synchronized NumberRange reserve(int count) {
    durableBelow = 0;
    return ledger
        .reserve(count, random)
        .orElseThrow(() -> new IllegalStateException("all short job numbers are used"));
  }

  /** Stores the ranges and returns those that conflict with them. */
  private synchronized List<NumberRange> learn(List<NumberRange> ranges) {
    if (ledger.learn(ranges)) {
      save();
    }
    return ledger.conflictsWith(ranges);
  }

  private void save() {
    NumberLedger.Snapshot snapshot = ledger.snapshot(HEADROOM);
    file.write(snapshot);
    durableBelow = snapshot.next();
  }

  synchronized List<NodeName> homesOf(int number) {
    return ledger.homesOf(number);
  }

  private synchronized List<NumberRange> ownRanges() {
    return ledger.ownRanges();
  }

  /**
   * Sends this home's ranges to the reachable nodes that have not acknowledged them. Never fails.
   */
  public CompletableFuture<Void> announce() {
    List<NumberRange> ranges = ownRanges();
    List<CompletableFuture<Void>> calls = new ArrayList<>();
    for (MembershipView.Node node : cluster.nodes()) {
      if (!node.reachable()) {
        acknowledged.remove(node.name()); // The node may return with an empty disk.
      } else if (!cluster.isSelf(node.name())
          && !isOlderMember(node)
          && !ranges.equals(acknowledged.getOrDefault(node.name(), List.of()))) {
        calls.add(announceTo(node.name(), ranges));
      }
    }
    return CompletableFuture.allOf(calls.toArray(CompletableFuture[]::new));
  }

  private CompletableFuture<Void> announceTo(NodeName node, List<NumberRange> ranges) {
    return CompletableFuture.completedFuture(
            ApiRequest.post("/local/number-ranges").withBody(Json.bytes(ranges)))
        .thenCompose(request -> cluster.forward(node, request, Duration.ZERO))
        .thenAcceptAsync(
            response -> {
              if (response.status() == 200) {
                learn(parse(response.body()));
                acknowledged.put(node, ranges);
              }
            },
            blockingExecutor)
        .exceptionally(failure -> null); // The next announcement tries again.
  }

  private static List<NumberRange> parse(byte[] body) {
    return List.of(Json.parse(body, NumberRange[].class));
  }
}
