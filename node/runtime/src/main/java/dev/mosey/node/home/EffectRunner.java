package dev.mosey.node.home;

import dev.mosey.node.home.history.JobHistory;
import dev.mosey.node.store.blob.CheckpointSpace;
import dev.mosey.node.store.disk.DiskThread;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.CheckpointAllowance;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Orders.Order;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the effects of a committed batch: sends orders, fetches images, delivers output and queries
 * job dependencies. Results return to the home as commands.
 */
final class EffectRunner {
  private static final Logger LOG = LoggerFactory.getLogger(EffectRunner.class);

  private static final Executor AFTER_PAUSE =
      CompletableFuture.delayedExecutor(3, TimeUnit.SECONDS);

  private record JobInput(long job, Blob blob) {}

  private final HomeDependencies dependencies;
  private final Consumer<BooksCommand> commandSink;
  private final HomeOutput output;
  private final TaskEntries taskEntries;
  private final JobHistory history;
  private final Set<HomeEffect.FetchImage> fetchesInFlight = ConcurrentHashMap.newKeySet();
  private final Set<JobInput> checksInFlight = ConcurrentHashMap.newKeySet();
  private final Set<JobId> unresolvedJobs = ConcurrentHashMap.newKeySet();
  private final Set<JobId> queriesInFlight = ConcurrentHashMap.newKeySet();
  private final Executor entryReader = DiskThread.named("task-entries");

  // Reads wait while the database is unavailable, so they must not occupy the common pool.
  private final Executor historyReader = DiskThread.named("dependencies");
  private final Executor blobVerifier = DiskThread.named("blob-checks");
  private long ordersSent;

  EffectRunner(
      HomeDependencies dependencies, HomeOutput output, Consumer<BooksCommand> commandSink) {
    this.dependencies = dependencies;
    this.commandSink = commandSink;
    this.output = output;
    this.taskEntries = new TaskEntries(dependencies.blobs());
    this.history = new JobHistory(dependencies.storage().history().get(), dependencies.name());
  }

  /** Completes the start orders of tasks that differ within their job, which may read a blob. */
  CompletableFuture<List<HomeEffect>> prepare(List<HomeEffect> effects) {
    return effects.stream()
            .anyMatch(effect ->
                effect instanceof HomeEffect.SendOrders send && needsEntries(send.orders()))
        ? CompletableFuture.supplyAsync(
            () -> effects.stream().flatMap(this::expand).toList(), entryReader)
        : CompletableFuture.completedFuture(effects);
  }

  private Stream<HomeEffect> expand(HomeEffect effect) {
    return effect instanceof HomeEffect.SendOrders(var host, var orders) && needsEntries(orders)
        ? withEntries(orders).stream().map(message -> new HomeEffect.SendOrders(host, message))
        : Stream.of(effect);
  }

  private static boolean needsEntries(Orders orders) {
    return orders.specs().values().stream()
        .anyMatch(spec -> TaskEntries.differsPerTask(spec) || hasMultipleRanges(spec));
  }

  /** Runs an effect. One that may start tasks must come from {@link #prepare}. */
  void run(HomeEffect effect) {
    dependencies.effectHook().accept(effect);
    switch (effect) {
      case HomeEffect.SendOrders send -> sendOrders(send);
      case HomeEffect.AskWitness(var witness, var request) ->
          dependencies.transport().send(witness, request);
      case HomeEffect.FetchImage fetch -> {
        if (fetchesInFlight.add(fetch)) {
          fetch(fetch);
        }
      }
      case HomeEffect.Deliver delivery -> output.deliver(delivery, commandSink);
      case HomeEffect.CheckImage(var processId, var image) ->
          verifyBlob(
              image.blob(),
              "checkpoint-damaged id=" + processId,
              reason -> new BooksCommand.ImageDamaged(processId, image.blob(), reason));
      case HomeEffect.CheckInputs(var job, var blobs) -> checkInputs(job, blobs);
      case HomeEffect.AskDependency query -> unresolvedJobs.add(query.job());
      case HomeEffect.CheckSingleton check ->
          dependencies.peers().singletons().apply(check).thenAccept(commandSink);
      case HomeEffect.TrustChanged changed -> logExcludedHosts(changed.excluded());
      case HomeEffect.QueueChanged changed -> {
        // The home actor notifies queue observers itself.
      }
    }
  }

  private static void logExcludedHosts(Map<NodeName, String> reasons) {
    if (reasons.isEmpty()) {
      LOG.info("event=hosts-left-out hosts=none");
    } else {
      LOG.warn("event=hosts-left-out hosts={}", reasons);
    }
  }

  /**
   * Queries the unresolved job dependencies again.
   *
   * @param isHistoryComplete true if all finished tasks are in the history
   */
  void tick(boolean isHistoryComplete) {
    for (JobId job : unresolvedJobs) {
      boolean isLocal = job.home().equals(dependencies.name());
      if ((!isLocal || isHistoryComplete) && queriesInFlight.add(job)) {
        queryDependency(job, isLocal);
      }
    }
  }

  private void queryDependency(JobId job, boolean isLocal) {
    CompletionStage<Optional<BooksCommand.DependencyEnded>> response =
        isLocal
            ? CompletableFuture.supplyAsync(
                () -> Optional.of(history.dependencyOutcome(job)), historyReader)
            : queryRemoteDependency(job);
    response.whenComplete((outcome, failure) -> {
      if (failure != null) {
        LOG.debug("event=dependency-unknown job={}", job, failure);
      } else if (outcome.isPresent()) {
        if (outcome.get().started() == null) {
          unresolvedJobs.remove(job);
        }
        commandSink.accept(outcome.get());
      }
      queriesInFlight.remove(job);
    });
  }

  /**
   * Queries another home. Errors become a failed future, so that an unreachable or unknown home
   * causes a retry and not a crash.
   */
  private CompletionStage<Optional<BooksCommand.DependencyEnded>> queryRemoteDependency(JobId job) {
    try {
      return dependencies.peers().remoteDependencies().find(job);
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private void fetch(HomeEffect.FetchImage fetch) {
    store(fetch).whenComplete((_, failure) -> onFetched(fetch, failure));
  }

  /**
   * A lack of space may be temporary. It does not count as a failure while other checkpoints are
   * being written, and is otherwise reported late, so that the attempts outlast a sweep.
   */
  private void onFetched(HomeEffect.FetchImage fetch, Throwable thrown) {
    Throwable failure = thrown instanceof CompletionException ? thrown.getCause() : thrown;
    if (!(failure instanceof StoreException e && e.kind() == StoreException.Kind.REFUSED)) {
      reportFetch(fetch, failure);
    } else if (dependencies.blobs().checkpointSpace().hasReservations()) {
      AFTER_PAUSE.execute(() -> fetch(fetch));
    } else {
      AFTER_PAUSE.execute(() -> reportFetch(fetch, failure));
    }
  }

  private void reportFetch(HomeEffect.FetchImage fetch, Throwable failure) {
    fetchesInFlight.remove(fetch);
    commandSink.accept(
        failure == null
            ? new BooksCommand.ImageStored(
                fetch.process(), fetch.incarnation(), localImage(fetch.image()))
            : new BooksCommand.ImageFetchFailed(
                fetch.process(), fetch.incarnation(), String.valueOf(failure.getMessage())));
  }

  /** Fetches an image if it fits. The host has already accounted for an image on this disk. */
  private CompletionStage<Blob> store(HomeEffect.FetchImage fetch) {
    Image image = fetch.image();
    CheckpointSpace space = dependencies.blobs().checkpointSpace();
    boolean isLocal = image.at().equals(dependencies.name());
    long bytes =
        isLocal || dependencies.blobs().has(image.blob().sha256()) ? 0 : image.blob().bytes();
    try {
      CheckpointSpace.Reservation reservation = space.admit(bytes);
      return dependencies
          .peers()
          .fetcher()
          .fetch(List.of(image.at()), image.blob())
          .whenComplete((_, failure) -> {
            reservation.close();
            space.charge(failure == null && fetch.isBudgeted() ? bytes : 0);
          });
    } catch (StoreException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private void checkInputs(long job, List<Blob> blobs) {
    for (Blob blob : blobs) {
      JobInput input = new JobInput(job, blob);
      if (checksInFlight.add(input)) {
        verifyBlob(
                blob,
                "input-damaged job=" + new JobId(dependencies.name(), job),
                reason -> new BooksCommand.InputLost(job, blob))
            .whenComplete((_, failure) -> checksInFlight.remove(input));
      }
    }
  }

  /**
   * Verifies a blob and its base images in the background, and deletes one that is corrupt.
   *
   * @param event the log event for a corrupt blob
   * @param lossCommand turns the error message into the command that reports the loss
   */
  private CompletableFuture<Void> verifyBlob(
      Blob blob, String event, Function<String, BooksCommand> lossCommand) {
    return CompletableFuture.runAsync(
        () -> {
          for (Blob link : dependencies.blobs().chainOf(blob)) {
            String corruption = findCorruption(link);
            if (corruption != null) {
              LOG.warn("event={} why=\"{}\"", event, corruption);
              // Otherwise a new upload with the same hash would be skipped as a duplicate.
              dependencies.blobs().delete(link.sha256());
              commandSink.accept(lossCommand.apply(corruption));
              return;
            }
          }
        },
        blobVerifier);
  }

  /**
   * Returns why the blob is missing or corrupt, or null if it is intact or the error may be
   * transient.
   */
  private String findCorruption(Blob blob) {
    if (!dependencies.blobs().has(blob.sha256())) {
      return "the file is missing from the data directory";
    }
    try {
      dependencies.blobs().verify(blob.sha256());
      return null;
    } catch (StoreException e) {
      return e.kind() == StoreException.Kind.CORRUPT ? e.getMessage() : null;
    }
  }

  private Image localImage(Image image) {
    return image.copiedTo(dependencies.name());
  }

  private void sendOrders(HomeEffect.SendOrders send) {
    int bytesMax = dependencies.rules().limits().ordersBytesMax();
    CheckpointAllowance allowance = dependencies.blobs().checkpointSpace().allowance();
    for (Orders page : OrderPages.split(send.orders(), bytesMax, () -> ++ordersSent)) {
      dependencies.transport().send(send.host(), page.with(allowance));
    }
  }

  /**
   * Adds the task's input line to each start order of a job with per-task entries. If the task
   * differs in more than that, the order goes in a separate message with a spec for that task
   * alone.
   */
  private List<Orders> withEntries(Orders orders) {

    List<Order> sharedOrders = new ArrayList<>(orders.orders().size());
    List<Orders> messages = new ArrayList<>();
    Set<Long> unreadableJobs = new HashSet<>();
    for (Order order : orders.orders()) {
      JobSpec spec =
          order instanceof Order.Start start ? orders.specs().get(start.id().job()) : null;
      if (spec == null
          || !(TaskEntries.differsPerTask(spec)
              || (needsPosition(spec) && hasMultipleRanges(spec)))) {
        sharedOrders.add(order);
        continue;
      }
      Order.Start start = (Order.Start) order;
      try {
        TaskEntries.Launch launch = launchOf(spec, start.id());
        Order.Start taskStart = withLine(start, launch.entry());
        if (launch.spec() == null) {
          sharedOrders.add(taskStart);
        } else {
          messages.add(
              withOrders(orders, List.of(taskStart), Map.of(start.id().job(), launch.spec())));
        }
      } catch (RuntimeException e) {
        // Never start a task with the wrong line. If the entries become readable, a later order
        // starts the task.
        boolean isMissing = !dependencies.blobs().has(spec.entries().sha256());
        if (isMissing) {
          sharedOrders.add(
              Order.Stop.of(start.id(), start.incarnation(), 0, ExitReasons.INPUT_LINE_LOST));
        }
        if (unreadableJobs.add(start.id().job())) {
          if (!isMissing) {
            LOG.error("event=entries-unreadable job={}", start.id().jobId(), e);
          }
          checkInputs(start.id().job(), List.of(spec.entries()));
        }
      }
    }
    Map<Long, JobSpec> specs = new HashMap<>(orders.specs());
    specs.replaceAll((job, spec) -> hasMultipleRanges(spec) ? spec.ofTask(spec.command()) : spec);
    messages.addFirst(withOrders(orders, sharedOrders, specs));
    return messages;
  }

  /**
   * A task's own specification has no array. If the host needs the task's position, the
   * specification gets a single range that has the task's index at that position, because an index
   * list can be huge.
   */
  private TaskEntries.Launch launchOf(JobSpec spec, ProcessId id) {
    TaskEntries.Launch launch =
        TaskEntries.differsPerTask(spec)
            ? taskEntries.launchOf(spec, id)
            : new TaskEntries.Launch(/* entry= */ null, /* spec= */ null);
    if (!needsPosition(spec) || (launch.spec() == null && !hasMultipleRanges(spec))) {
      return launch;
    }
    JobSpec taskSpec = launch.spec() == null ? spec.ofTask(spec.command()) : launch.spec();
    int first = id.task() - spec.array().positionOf(id.task());
    ArraySpec range = new ArraySpec(first, id.task(), /* step= */ 1, /* atOnce= */ 0);
    return new TaskEntries.Launch(launch.entry(), taskSpec.toBuilder().array(range).build());
  }

  /** True if the host derives SLURM_JOB_ID from the task's position in its array. */
  private static boolean needsPosition(JobSpec spec) {
    return spec.slurm() != null && spec.number() != null && spec.array() != null;
  }

  private static boolean hasMultipleRanges(JobSpec spec) {
    return spec.array() != null && spec.array().ranges().size() > 1;
  }

  private static Order.Start withLine(Order.Start start, String line) {
    return new Order.Start(
        start.id(),
        start.incarnation(),
        start.image(),
        start.move(),
        start.leaseMillis(),
        line,
        start.now(),
        start.skipped());
  }

  private static Orders withOrders(Orders original, List<Order> orders, Map<Long, JobSpec> specs) {
    return new Orders(
        original.books(), original.seq(), original.to(), original.answers(), orders, specs);
  }
}
