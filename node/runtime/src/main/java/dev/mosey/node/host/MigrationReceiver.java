package dev.mosey.node.host;

import dev.mosey.node.host.checkpoint.BaseImages;
import dev.mosey.node.host.live.LiveProbe;
import dev.mosey.node.host.workload.ErrorMessages;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.node.host.workload.WorkloadEvent;
import dev.mosey.node.stream.BaseCopy;
import dev.mosey.node.user.Users;
import dev.mosey.policy.checkpoint.CheckpointLimit;
import dev.mosey.policy.host.HostEffect;
import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.host.HostPolicySettings;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.wire.Offer;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** Prepares this node for the tasks that migrate to it, and fetches their images. */
final class MigrationReceiver {
  private final HostDependencies dependencies;
  private final WorkloadFactory workloads;
  private final HostResources resources;
  private final Consumer<HostInput> hostInputs;
  private final GuestBlobs blobs;
  private final BaseImages baseImages;
  private final Executor blockingExecutor = Executors.newVirtualThreadPerTaskExecutor();

  MigrationReceiver(
      HostDependencies dependencies,
      WorkloadFactory workloads,
      HostResources resources,
      Consumer<HostInput> hostInputs) {
    this.hostInputs = hostInputs;
    this.dependencies = dependencies;
    this.workloads = workloads;
    this.resources = resources;
    this.blobs = workloads.blobs();
    this.baseImages = new BaseImages(dependencies.blobSource(), workloads.imagesDirectory());
  }

  /** Returns why this node cannot run the job, or null. Checked before accepting a migration. */
  private String refusalReason(JobSpec spec) {
    if (resources.isDiskFull()) {
      return "the node's disk is full";
    }
    String reason = dependencies.users().refusalReason(spec.user());
    if (reason != null) {
      return reason;
    }
    return switch (spec.kind()) {
      case COMMAND, JAVA ->
          spec.staging() != null
                  || spec.exports() != null
                  || dependencies.users().hasDirectory(spec.user(), Path.of(spec.cwd()))
              ? null
              : "no such directory: " + spec.cwd();
      case UNKNOWN -> "the node does not support this kind of job";
    };
  }

  /** Returns why this node cannot store the offered base image, or null. */
  private String missingSpaceReason(Blob base) {
    if (base == null || dependencies.blobs().has(base.sha256())) {
      return null;
    }
    CheckpointLimit limit =
        dependencies
            .blobs()
            .checkpointSpace()
            .limit(dependencies.transport().self().node(), /* copies= */ 1);
    return base.bytes() <= limit.bytes() ? null : limit.refusal(base.bytes());
  }

  /**
   * Mounts the job's files if necessary, and completes with the reason if the job cannot run on
   * this node.
   */
  private CompletableFuture<Optional<String>> findObstacle(Offer offer) {
    JobSpec spec = offer.spec();
    String refusalReason = refusalReason(spec);
    if (refusalReason == null) {
      refusalReason = missingSpaceReason(offer.base());
    }
    if (refusalReason != null) {
      return CompletableFuture.completedFuture(Optional.of(refusalReason));
    }
    if (offer.directBytes() > 0) {
      reportFreeMemory();
    }
    return dependencies
        .jobFiles()
        .prepare(spec)
        .thenApply(access -> Optional.ofNullable(access.failureReason()));
  }

  /** Without this report, the host asks for a stored image instead. */
  private void reportFreeMemory() {
    HostSettings settings = dependencies.settings();
    if (settings.direct().isEnabled() && LiveProbe.of(settings.live()).receivesMemory()) {
      hostInputs.accept(
          new HostInput.FreeMemoryMeasured(dependencies.freeMemoryBytes().getAsLong()));
    }
  }

  /** Prepares for an offered task in the background, and completes with a reason to refuse it. */
  CompletableFuture<Optional<String>> examineOffer(NodeName source, Offer offer) {
    // An older source would not wait for a large base image.
    long preCopyMillis =
        offer.task() != null && offer.spec().movesAsItIs()
            ? HostPolicySettings.preCopyMillis(offer.imageBytes()) * 3 / 4
            : 0;
    CompletableFuture<Optional<String>> check =
        CompletableFuture.completedFuture(offer)
            .thenComposeAsync(this::findObstacle, blockingExecutor);
    return check
        .thenComposeAsync(
            obstacle ->
                obstacle.isEmpty()
                    ? prepareForOffer(source, offer)
                    : CompletableFuture.<Void>completedFuture(null),
            blockingExecutor)
        .orTimeout(
            dependencies.guestSettings().offerTimeoutMillis() * 3 / 4 + preCopyMillis,
            TimeUnit.MILLISECONDS)
        .handle((_, failure) ->
            check
                .getNow(Optional.of("the node is still checking the job's working directory"))
                .or(() -> Optional.ofNullable(missingBlobsReason(offer.spec(), failure))));
  }

  /**
   * Prepares for an offered task in order to shorten its downtime: fetches its blobs, starts a
   * worker and pre-copies the base image. The worker reads that image to load its classes and grow
   * its heap, which makes reading the final image ten times faster. Completes when all steps have
   * finished; see {@link #missingBlobsReason} for failures.
   */
  private CompletionStage<Void> prepareForOffer(NodeName source, Offer offer) {
    if (offer.forFiles()) {
      resources.recordReturnForFiles(offer.id());
    }
    boolean isLive = offer.spec().kind() == Kind.COMMAND && offer.spec().move() == MoveMode.LIVE;
    if (isLive && offer.base() != null) {
      return workloads
          .prefetch(offer.id(), offer.spec())
          .thenCombine(fetchBaseImage(source, offer.base()), (ignored, baseImage) -> null);
    }
    return workloads
        .prefetch(offer.id(), offer.spec())
        .thenCombine(baseImages.preCopy(source, offer), (worker, base) -> base)
        .thenCompose(base ->
            base == null || dependencies.users() != Users.SINGLE_USER
                ? CompletableFuture.completedFuture(null)
                : workloads.readAhead(offer.id(), base));
  }

  /** Fetches the base of the incremental image that will follow. */
  private CompletionStage<Void> fetchBaseImage(NodeName source, Blob baseImage) {
    return CompletableFuture.runAsync(() -> blobs.verifyIfChanged(baseImage), blockingExecutor)
        .thenCompose(ignored -> blobs.fetchAll(source, List.of(baseImage)));
  }

  /**
   * Returns why an offer must be refused because the job's blobs are unavailable, or null. A
   * timeout is not a reason, since the blobs may still arrive in time.
   *
   * @param failure the failure of {@link #prepareForOffer}, or null
   */
  private String missingBlobsReason(JobSpec spec, Throwable failure) {
    boolean mayStillArrive =
        failure == null || ErrorMessages.unwrap(failure) instanceof TimeoutException;
    return mayStillArrive || blobs.missingBlobs(spec).isEmpty()
        ? null
        : "the node cannot fetch the job's input files: "
            + ErrorMessages.of(ErrorMessages.unwrap(failure));
  }

  /** Discards the base images of tasks that are no longer expected. */
  void retainExpected(Predicate<ProcessId> isExpected) {
    for (BaseCopy copy : baseImages.takeUnexpected(isExpected)) {
      blockingExecutor.execute(copy::close);
    }
  }

  /**
   * Fetches an image into the blob store, and returns the result as an input for {@code
   * HostMachine}.
   */
  CompletionStage<HostInput> fetch(HostEffect.FetchImage request) {
    return CompletableFuture.completedFuture(request)
        .thenComposeAsync(this::fetchImage, blockingExecutor);
  }

  private CompletionStage<HostInput> fetchImage(HostEffect.FetchImage request) {
    Image image = request.image();
    String obstacle = workloads.restoreObstacle(image);
    if (obstacle != null) {
      return CompletableFuture.completedFuture(
          new HostInput.ImageFetchFailed(
              request.id(), request.incarnation(), RefusalCode.NOT_ABLE, obstacle));
    }
    return fetch(request.id(), request.from(), image, request.inline())
        .handle((ignored, failure) -> {
          if (failure != null) {
            WorkloadEvent.Refused refusal = WorkloadEvent.Refused.ofPreparation(failure);
            return new HostInput.ImageFetchFailed(
                request.id(), request.incarnation(), refusal.code(), refusal.reason());
          }
          workloads.readAhead(request.id(), image);
          return new HostInput.ImageFetched(
              request.id(),
              request.incarnation(),
              image.copiedTo(dependencies.transport().self().node()));
        });
  }

  private CompletionStage<Blob> fetch(
      ProcessId id, NodeName sourceNode, Image image, byte[] inline) {
    if (inline == null) {
      boolean wasLocal = dependencies.blobs().has(image.blob().sha256());
      BaseCopy base = baseImages.take(id);
      CompletionStage<Blob> fetched =
          base == null
              ? dependencies.blobSource().fetch(List.of(sourceNode), image.blob())
              : dependencies.blobSource().fetch(List.of(sourceNode), image.blob(), base);
      return wasLocal
          ? fetched
          : fetched
              .thenComposeAsync(blob -> blobs.repairBases(sourceNode, blob), blockingExecutor)
              .thenApply(blobs::markFresh);
    }
    return CompletableFuture.supplyAsync(
            () -> {
              Blob stored = dependencies.blobs().put(inline);
              if (stored.equals(image.blob())) {
                return blobs.markFresh(stored);
              }
              throw new IllegalArgumentException(
                  "the received checkpoint does not match its checksum");
            },
            blockingExecutor)
        .thenComposeAsync(stored -> blobs.repairBases(sourceNode, stored), blockingExecutor);
  }
}
