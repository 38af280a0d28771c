package dev.mosey.node.host;

import dev.mosey.node.files.daemon.HostMount;
import dev.mosey.node.files.daemon.TaskMount;
import dev.mosey.node.host.checkpoint.BaseImages;
import dev.mosey.node.host.checkpoint.ImageChangeRate;
import dev.mosey.node.host.command.CommandWorkload;
import dev.mosey.node.host.guest.ProcessCommand;
import dev.mosey.node.host.java.InProcessWorkload;
import dev.mosey.node.host.java.WorkerPool;
import dev.mosey.node.host.java.WorkerWorkload;
import dev.mosey.node.host.live.LiveProbe;
import dev.mosey.node.host.step.PlannerSocket;
import dev.mosey.node.host.workload.ErrorMessages;
import dev.mosey.node.host.workload.GuestFiles;
import dev.mosey.node.host.workload.HostHandoverState;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.node.host.workload.MountedFiles;
import dev.mosey.node.host.workload.Workload;
import dev.mosey.node.host.workload.WorkloadEvent;
import dev.mosey.node.host.workload.WorkloadRequest;
import dev.mosey.node.host.workload.WorkloadServices;
import dev.mosey.node.keeper.WorkloadEnvironment;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.stream.BaseCopy;
import dev.mosey.node.user.UnknownUserException;
import dev.mosey.node.user.Users;
import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.policy.host.FileUse;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.Guests;
import dev.mosey.policy.host.HostEffect;
import dev.mosey.policy.host.HostEffect.StartWorkload;
import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.host.HostMachine;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.wire.Offer;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Fetches and verifies the blobs that guests need, and creates their workloads. */
public final class WorkloadFactory {
  private static final Logger LOG = LoggerFactory.getLogger(WorkloadFactory.class);

  private static final int VERIFIED_ENTRIES_MAX = 1_000;
  private static final long OFFER_RETENTION_NANOS = Duration.ofMinutes(1).toNanos();

  private final HostDependencies dependencies;
  private final ExecutorService blockingExecutor = Executors.newVirtualThreadPerTaskExecutor();
  private final ExecutorService stepExecutor;
  private final GuestFiles files;
  private final WorkloadServices services;
  private final WorkerPool pool;
  private final PlannerSocket stepSocket;
  private final EnvironmentCache environments;
  private final BaseImages baseImages;
  private final ImageChangeRate changeRate;
  private final Set<String> trustedJars;
  private final Runnable onChange;

  private final AtomicBoolean isCheckingDisk = new AtomicBoolean();
  private volatile boolean diskFull;

  /** When each task was offered to this node, its home, because it mostly waited for files. */
  private final Map<ProcessId, Long> returnedAtNanos = new ConcurrentHashMap<>();

  /**
   * Images that were verified while being fetched, and need no second check before their first use.
   */
  private final Set<String> freshImages = ConcurrentHashMap.newKeySet();

  /** The verified job blobs, each with its file's modification time at verification. */
  private final Map<String, FileTime> verifiedBlobs = new ConcurrentHashMap<>();

  /**
   * Creates the factory and deletes the guest directories of earlier sessions.
   *
   * @param onChange called on any thread when the result of {@link #view} has changed
   */
  WorkloadFactory(HostDependencies dependencies, Runnable onChange) {
    this.dependencies = dependencies;
    this.onChange = onChange;
    HostSettings.Java java = dependencies.settings().java();
    this.stepExecutor =
        Executors.newFixedThreadPool(
            java.inProcessThreads(), Thread.ofPlatform().daemon().name("program-", 1).factory());
    this.files =
        new GuestFiles(dependencies.users(), dependencies.directory(), dependencies.blobs());
    this.services =
        new WorkloadServices(
            dependencies.transport().self().node(),
            dependencies.keeper(),
            dependencies.blobs(),
            blockingExecutor,
            dependencies.bootClock()::millis,
            dependencies.settings(),
            dependencies.attachments(),
            dependencies.peerCompatibility(),
            files,
            dependencies.rollback());
    this.stepSocket = new PlannerSocket(files.stepSocket());
    this.pool = new WorkerPool(dependencies.keeper(), dependencies.settings(), files);
    this.environments = new EnvironmentCache(dependencies.blobs());
    this.baseImages = new BaseImages(dependencies.blobSource(), files.imagesDirectory());
    this.changeRate = new ImageChangeRate(dependencies.blobs(), blockingExecutor, onChange);
    this.trustedJars = new HashSet<>(java.trusted());
    if (java.trustedDirectory() != null) {
      addTrustedJars(java.trustedDirectory());
    }
    files.initialize(adoptedDirectories(dependencies.handoverState()));
  }

  /**
   * Returns the directories of the guests that were handed over, which are the only ones still in
   * use.
   */
  private Set<Path> adoptedDirectories(HostHandoverState handoverState) {
    Set<Path> directories = new HashSet<>();
    if (handoverState != null) {
      handoverState
          .carried()
          .forEach(
              state ->
                  directories.add(
                      files.directoryOf(state.guest().id(), state.guest().incarnation())));
    }
    return directories;
  }

  private void addTrustedJars(Path directory) {
    try (Stream<Path> jars = Files.list(directory)) {
      for (Path jar : (Iterable<Path>) jars::iterator) {
        MessageDigest digest = MessageDigest.getInstance("SHA-256");
        trustedJars.add(HexFormat.of().formatHex(digest.digest(Files.readAllBytes(jar))));
      }
    } catch (IOException | NoSuchAlgorithmException e) {
      LOG.warn(
          "event=trusted-jars-unreadable path={} reason=\"{}\"", directory, ErrorMessages.of(e));
    }
  }

  /** Returns a snapshot of the guests for the host's watchers. */
  Guests view(HostMachine machine) {
    changeRate.update(machine.allGuests());
    if (!returnedAtNanos.isEmpty()) {
      Set<ProcessId> presentIds = new HashSet<>();
      machine.allGuests().forEach(guest -> presentIds.add(guest.id()));
      machine.incomingMigrations().forEach(arrival -> presentIds.add(arrival.id()));
      returnedAtNanos
          .entrySet()
          .removeIf(
              offer ->
                  !presentIds.contains(offer.getKey())
                      && System.nanoTime() - offer.getValue() > OFFER_RETENTION_NANOS);
    }
    return GuestViews.of(machine, changeRate, diskFull, this::fileUse);
  }

  private FileUse fileUse(Guest guest) {
    if (guest.spec().exports() == null) {
      return FileUse.ORDINARY;
    }
    TaskMount taskMount = dependencies.mounts().find(guest.id());
    if (taskMount != null && taskMount.isMostlyWaiting()) {
      return FileUse.WAITING;
    }
    return returnedAtNanos.containsKey(guest.id()) ? FileUse.RETURNED : FileUse.ORDINARY;
  }

  /**
   * Checks the free disk space in the background, so that a hung disk does not block the caller.
   */
  void checkDiskSpace() {
    if (!isCheckingDisk.compareAndSet(false, true)) {
      return;
    }
    blockingExecutor.execute(
        () -> {
          try {
            boolean isFull = !dependencies.blobs().hasSpace();
            if (isFull == diskFull) {
              return;
            }
            LOG.warn("event={}", isFull ? "disk-full guests=none" : "disk-has-room");
            diskFull = isFull;
            onChange.run();
          } finally {
            isCheckingDisk.set(false);
          }
        });
  }

  /**
   * Scales the CPU weight of the daemon's cgroup, which all workloads without a resource request
   * share.
   */
  void updateSharedCpuWeight(long workloadCount) {
    if (dependencies.keeper().cgroups().unavailableReason() == null) {
      blockingExecutor.execute(
          () -> dependencies.keeper().cgroups().updateSharedWeight(workloadCount));
    }
  }

  /** Returns why this node cannot run the job, or null. Checked before accepting a migration. */
  private String refusalReason(JobSpec spec) {
    if (diskFull) {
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

  /**
   * Fetches the blobs that a workload needs and then calls back on another thread.
   *
   * @param onReady receives {@link ProcessCommand.Ready}
   */
  void prepare(StartWorkload start, Consumer<ProcessCommand> onReady) {
    dependencies
        .jobFiles()
        .prepare(start.spec())
        .thenAcceptAsync(
            access -> {
              if (access.failureReason() == null) {
                fetchAndCreate(start, access.mount(), onReady);
              } else {
                onReady.accept(
                    ProcessCommand.Ready.refused(RefusalCode.NO_DIRECTORY, access.failureReason()));
              }
            },
            blockingExecutor);
  }

  /**
   * Mounts the job's files if necessary, and completes with the reason if the job cannot run on
   * this node.
   */
  private CompletableFuture<Optional<String>> findObstacle(JobSpec spec) {
    String refusalReason = refusalReason(spec);
    if (refusalReason != null) {
      return CompletableFuture.completedFuture(Optional.of(refusalReason));
    }
    return dependencies
        .jobFiles()
        .prepare(spec)
        .thenApply(access -> Optional.ofNullable(access.failureReason()));
  }

  /** Prepares for an offered task in the background, and completes with a reason to refuse it. */
  CompletableFuture<Optional<String>> examineOffer(NodeName source, Offer offer) {
    CompletableFuture<Optional<String>> check =
        CompletableFuture.completedFuture(offer.spec())
            .thenComposeAsync(this::findObstacle, blockingExecutor);
    return check
        .thenComposeAsync(
            obstacle ->
                obstacle.isEmpty()
                    ? prepareForOffer(source, offer)
                    : CompletableFuture.<Void>completedFuture(null),
            blockingExecutor)
        .orTimeout(dependencies.guestSettings().offerTimeoutMillis() * 3 / 4, TimeUnit.MILLISECONDS)
        .handle(
            (_, failure) ->
                check
                    .getNow(Optional.of("the node is still checking the job's working directory"))
                    .or(() -> Optional.ofNullable(missingBlobsReason(offer.spec(), failure))));
  }

  private void fetchAndCreate(
      StartWorkload start, HostMount mount, Consumer<ProcessCommand> onReady) {
    JobSpec spec = start.spec();
    Blob image = start.image() == null ? null : start.image().blob();
    String obstacle = start.image() == null ? null : restoreObstacle(start.image());
    if (obstacle != null) {
      onReady.accept(ProcessCommand.Ready.refused(RefusalCode.NOT_ABLE, obstacle));
      return;
    }
    boolean needsVerification = image != null && !freshImages.remove(image.sha256());
    boolean isCached =
        dependencies.users().isCached(spec.user())
            && spec.blobs().stream().allMatch(environments::isCached)
            && missingBlobs(spec).isEmpty();
    if (isCached && !needsVerification) {
      onReady.accept(create(start, mount));
      return;
    }
    CompletableFuture.runAsync(() -> spec.blobs().forEach(this::verifyIfChanged), blockingExecutor)
        .thenCompose(ignored -> fetchAll(start.id().home(), missingBlobs(spec)))
        .thenRunAsync(
            () -> {
              if (needsVerification) {
                verify(image);
              }
            },
            blockingExecutor)
        .whenCompleteAsync(
            (ignored, failure) ->
                onReady.accept(
                    failure == null
                        ? create(start, mount)
                        : ProcessCommand.Ready.refused(
                            WorkloadEvent.Refused.ofPreparation(failure))),
            blockingExecutor);
  }

  private List<Blob> missingBlobs(JobSpec spec) {
    return spec.blobs().stream().filter(blob -> !dependencies.blobs().has(blob.sha256())).toList();
  }

  private CompletableFuture<Void> fetchAll(NodeName sourceNode, List<Blob> blobs) {
    return CompletableFuture.allOf(
        blobs.stream()
            .map(
                blob ->
                    dependencies
                        .blobSource()
                        .fetch(List.of(sourceNode), blob)
                        .thenAccept(this::markVerified))
            .map(CompletionStage::toCompletableFuture)
            .toArray(CompletableFuture[]::new));
  }

  /**
   * Verifies a local blob on first use and whenever its file has changed. A corrupt blob is
   * deleted, so that it can be fetched again from the home.
   */
  private void verifyIfChanged(Blob blob) {
    FileTime verifiedTime = verifiedBlobs.get(blob.sha256());
    if (!dependencies.blobs().has(blob.sha256())
        || verifiedTime != null && verifiedTime.equals(modifiedTime(blob))) {
      return;
    }
    try {
      verify(blob);
      markVerified(blob);
    } catch (StoreException e) {
      if (dependencies.blobs().has(blob.sha256())) {
        throw e;
      }
    }
  }

  private void markVerified(Blob blob) {
    if (verifiedBlobs.size() >= VERIFIED_ENTRIES_MAX) {
      verifiedBlobs.clear();
    }
    FileTime modifiedTime = modifiedTime(blob);
    if (modifiedTime != null) {
      verifiedBlobs.put(blob.sha256(), modifiedTime);
    }
  }

  private FileTime modifiedTime(Blob blob) {
    try {
      return Files.getLastModifiedTime(dependencies.blobs().path(blob.sha256()));
    } catch (IOException e) {
      return null;
    }
  }

  /**
   * Verifies a local blob's checksum. A corrupt blob is deleted before the exception is rethrown.
   */
  private void verify(Blob blob) {
    try {
      dependencies.blobs().verify(blob.sha256());
    } catch (StoreException e) {
      if (e.kind() == StoreException.Kind.CORRUPT) {
        LOG.warn("event=blob-damaged reason=\"{}\"", e.getMessage());
        dependencies.blobs().delete(blob.sha256());
      }
      throw e;
    }
  }

  /**
   * Returns the workload factory for a guest whose blobs are all local, or the reason it cannot
   * start.
   */
  ProcessCommand.Ready create(StartWorkload start, HostMount mount) {
    JobSpec spec = start.spec();
    WorkloadEvent.Refused refusal = checkUser(spec.user());
    if (refusal != null) {
      return ProcessCommand.Ready.refused(refusal);
    }
    if (spec.slurm() != null) {
      stepSocket.open();
    }
    try {
      Map<String, String> environment = environments.load(spec.env());
      Path cwd = Path.of(spec.cwd());
      MountedFiles.MountRequest mountRequest =
          mount == null ? null : new MountedFiles.MountRequest(mount, /* joinedTask= */ null);
      if (spec.attached() != null && spec.attached().beside() != null) {
        TaskMount taskMount =
            dependencies.mounts() == null
                ? null
                : dependencies.mounts().find(spec.attached().beside());
        mountRequest =
            taskMount == null ? null : new MountedFiles.MountRequest(taskMount.mount(), taskMount);
        String targetId = spec.attached().beside().toString();
        Optional<WorkloadEnvironment> target =
            WorkloadEnvironment.find(
                "MOSEY_ID", targetId, dependencies.users().account(spec.user()), taskMount != null);
        if (target.isEmpty()) {
          String reason = targetId + " has no running process on " + services.node();
          return ProcessCommand.Ready.refused(RefusalCode.NOT_ABLE, reason);
        }
        cwd = target.get().directory();
        Map<String, String> mergedEnvironment = new HashMap<>(target.get().environment());
        mergedEnvironment.putAll(environment);
        environment = mergedEnvironment;
      }
      WorkloadRequest request =
          new WorkloadRequest(
              start.id(),
              start.incarnation(),
              start.spec(),
              start.image(),
              start.entry(),
              environment,
              cwd,
              start.devices(),
              files.directoryOf(start.id(), start.incarnation()),
              mountRequest);
      return ProcessCommand.Ready.of(constructorFor(request));
    } catch (IOException | RuntimeException e) {
      String reason = "cannot read the job's environment: " + ErrorMessages.of(e);
      return ProcessCommand.Ready.refused(RefusalCode.NO_IMAGE, reason);
    }
  }

  private Function<Consumer<WorkloadEvent>, Workload> constructorFor(WorkloadRequest request) {
    return switch (request.spec().kind()) {
      case COMMAND -> events -> new CommandWorkload(request, services, events);
      case JAVA ->
          isTrusted(request.spec())
              ? events -> new InProcessWorkload(request, services, stepExecutor, events)
              : events -> new WorkerWorkload(request, services, pool, events);
      case UNKNOWN ->
          throw new IllegalArgumentException("the node does not support this kind of job");
    };
  }

  /**
   * Like {@link #create}, for a guest handed over by the previous daemon. Fails if that daemon
   * started the program as a different user than this one would.
   *
   * @param state the workload's handover state
   */
  ProcessCommand.Ready createAdopted(StartWorkload start, HostHandoverState.WorkloadState state) {
    long pid = state.pid();
    HostMount mount =
        state.mount() == null ? null : dependencies.mounts().adopt(state.mount(), start.spec());
    ProcessCommand.Ready ready = create(start, mount);
    try {
      boolean hasWrongUser =
          ready.failure() == null
              && pid != 0
              && !WorkloadEnvironment.runsAs(
                  dependencies.users().account(start.spec().user()), pid);
      String reason =
          "the task was started under a different user account than the new daemon would use";
      return hasWrongUser ? ProcessCommand.Ready.refused(RefusalCode.NOT_ABLE, reason) : ready;
    } catch (IOException e) {
      return ProcessCommand.Ready.refused(RefusalCode.FULL, e.getMessage());
    }
  }

  /** Returns null if the user's jobs can run on this node. */
  private WorkloadEvent.Refused checkUser(String user) {
    try {
      dependencies.users().account(user);
      return null;
    } catch (UnknownUserException e) {
      return new WorkloadEvent.Refused(RefusalCode.NO_USER, e.getMessage());
    } catch (IOException e) {
      return new WorkloadEvent.Refused(RefusalCode.FULL, e.getMessage());
    }
  }

  /** In-process code runs as the daemon's user, so no jar is trusted in a shared cluster. */
  private boolean isTrusted(JobSpec spec) {
    return dependencies.users() == Users.SINGLE_USER && trustedJars.contains(spec.jar().sha256());
  }

  /**
   * Prepares for an offered task in order to shorten its downtime: fetches its blobs, starts a
   * worker and pre-copies the base image. The worker reads that image to load its classes and grow
   * its heap, which makes reading the final image ten times faster. Completes when all steps have
   * finished; see {@link #missingBlobsReason} for failures.
   */
  private CompletionStage<Void> prepareForOffer(NodeName source, Offer offer) {
    if (offer.forFiles()) {
      returnedAtNanos.put(offer.id(), System.nanoTime());
    }
    boolean isLive = offer.spec().kind() == Kind.COMMAND && offer.spec().move() == MoveMode.LIVE;
    if (isLive && offer.base() != null) {
      return prefetch(offer.id(), offer.spec())
          .thenCombine(fetchBaseImage(source, offer.base()), (ignored, baseImage) -> null);
    }
    return prefetch(offer.id(), offer.spec())
        .thenCombine(baseImages.preCopy(source, offer), (worker, base) -> base)
        .thenCompose(
            base ->
                base == null || dependencies.users() != Users.SINGLE_USER
                    ? CompletableFuture.completedFuture(null)
                    : pool.readAhead(offer.id(), base));
  }

  /** Fetches the base of the incremental image that will follow. */
  private CompletionStage<Blob> fetchBaseImage(NodeName source, Blob baseImage) {
    return CompletableFuture.runAsync(() -> verifyIfChanged(baseImage), blockingExecutor)
        .thenCompose(ignored -> dependencies.blobSource().fetch(List.of(source), baseImage));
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
    return mayStillArrive || missingBlobs(spec).isEmpty()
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

  /** Fetches an incoming task's blobs and reserves a worker for it. */
  public CompletionStage<Void> prefetch(ProcessId id, JobSpec spec) {
    List<Blob> missing = missingBlobs(spec);
    CompletableFuture<Void> blobsReady =
        missing.isEmpty()
            ? CompletableFuture.<Void>completedFuture(null)
            : fetchAll(id.home(), missing);
    return blobsReady.thenComposeAsync(ignored -> reserveWorker(id, spec), blockingExecutor);
  }

  private CompletionStage<Void> reserveWorker(ProcessId id, JobSpec spec) {
    boolean needsWorker =
        switch (spec.kind()) {
          case JAVA -> !isTrusted(spec);
          case COMMAND, UNKNOWN -> false;
        };
    if (!needsWorker) {
      return CompletableFuture.completedFuture(null);
    }
    try {
      return pool.reserve(id, WorkerWorkload.profileOf(spec, environments.load(spec.env()), files));
    } catch (IOException e) {
      LOG.debug("event=no-idle-worker reason=\"{}\"", ErrorMessages.of(e));
      return CompletableFuture.completedFuture(null);
    }
  }

  /** Returns why the image cannot be restored on this machine, or null. */
  private String restoreObstacle(Image image) {
    MachineCompatibility requirements = MachineCompatibility.ofImage(image.format());
    return requirements == null
        ? null
        : requirements.findIncompatibility(
            services.node().value(), LiveProbe.of(services.settings().live()).compatibility());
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
    String obstacle = restoreObstacle(image);
    if (obstacle != null) {
      return CompletableFuture.completedFuture(
          new HostInput.ImageFetchFailed(
              request.id(), request.incarnation(), RefusalCode.NOT_ABLE, obstacle));
    }
    return fetch(request.id(), request.from(), image, request.inline())
        .handle(
            (ignored, failure) -> {
              if (failure != null) {
                WorkloadEvent.Refused refusal = WorkloadEvent.Refused.ofPreparation(failure);
                return new HostInput.ImageFetchFailed(
                    request.id(), request.incarnation(), refusal.code(), refusal.reason());
              }
              readAhead(request.id(), image);
              return new HostInput.ImageFetched(
                  request.id(),
                  request.incarnation(),
                  new Image(
                      image.blob(),
                      image.format(),
                      services.node(),
                      image.stdout(),
                      image.stderr(),
                      image.takenAtMillis()));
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
      return fetched.thenApply(blob -> wasLocal ? blob : markFresh(blob));
    }
    return CompletableFuture.supplyAsync(
            () -> {
              Blob stored = dependencies.blobs().put(inline);
              if (stored.equals(image.blob())) {
                return markFresh(stored);
              }
              throw new IllegalArgumentException(
                  "the received checkpoint does not match its checksum");
            },
            blockingExecutor)
        .thenCompose(stored -> dependencies.blobSource().fetch(List.of(sourceNode), stored));
  }

  private Blob markFresh(Blob blob) {
    if (freshImages.size() >= VERIFIED_ENTRIES_MAX) {
      freshImages.clear();
    }
    freshImages.add(blob.sha256());
    return blob;
  }

  /** Lets the task's reserved worker read the image from which the task will probably resume. */
  public CompletionStage<Void> readAhead(ProcessId id, Image image) {
    return pool.readAhead(id, image.blob());
  }

  void close() {
    pool.close();
    stepSocket.close();
    stepExecutor.shutdown();
  }
}
