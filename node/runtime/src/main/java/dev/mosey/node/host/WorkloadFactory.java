package dev.mosey.node.host;

import dev.mosey.node.files.daemon.HostMount;
import dev.mosey.node.files.daemon.TaskMount;
import dev.mosey.node.host.code.GuestCode;
import dev.mosey.node.host.command.CommandWorkload;
import dev.mosey.node.host.guest.ProcessCommand;
import dev.mosey.node.host.java.InProcessWorkload;
import dev.mosey.node.host.java.WorkerPool;
import dev.mosey.node.host.java.WorkerWorkload;
import dev.mosey.node.host.live.LiveProbe;
import dev.mosey.node.host.step.StepEnvironment;
import dev.mosey.node.host.step.StepSocket;
import dev.mosey.node.host.workload.ErrorMessages;
import dev.mosey.node.host.workload.GuestFiles;
import dev.mosey.node.host.workload.HomeAllowances;
import dev.mosey.node.host.workload.HostHandoverState;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.node.host.workload.MountedFiles;
import dev.mosey.node.host.workload.Workload;
import dev.mosey.node.host.workload.WorkloadEvent;
import dev.mosey.node.host.workload.WorkloadRequest;
import dev.mosey.node.host.workload.WorkloadServices;
import dev.mosey.node.keeper.WorkloadEnvironment;
import dev.mosey.node.software.JobSoftware;
import dev.mosey.node.user.UnknownUserException;
import dev.mosey.node.user.Users;
import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.policy.host.HostEffect.StartWorkload;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.id.Sha256;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Creates the workloads of guests, once their files and blobs are available. */
public final class WorkloadFactory {
  private static final Logger LOG = LoggerFactory.getLogger(WorkloadFactory.class);

  private final HostDependencies dependencies;
  private final ExecutorService blockingExecutor = Executors.newVirtualThreadPerTaskExecutor();
  private final ExecutorService stepExecutor;
  private final GuestFiles files;
  private final WorkloadServices services;
  private final WorkerPool pool;
  private final StepSocket stepSocket;
  private final EnvironmentCache environments;
  private final GuestBlobs blobs;
  private final Set<String> trustedJars;

  /** Creates the factory and deletes the guest directories of earlier sessions. */
  WorkloadFactory(HostDependencies dependencies) {
    this.dependencies = dependencies;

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
            dependencies.peers(),
            new HomeAllowances(),
            new GuestCode(dependencies.users(), dependencies.peers()),
            files,
            dependencies.rollback(),
            dependencies.nodeAddresses(),
            dependencies.memoryTransfers(),
            dependencies.gpuSamples()::inventory);
    this.stepSocket =
        new StepSocket(files.stepSocket(), dependencies.directory(), dependencies.stepRelay());
    this.pool = new WorkerPool(dependencies.keeper(), dependencies.settings(), files);
    this.environments = new EnvironmentCache(dependencies.blobs());
    this.blobs = new GuestBlobs(dependencies.blobs(), dependencies.blobSource());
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
      handoverState.carried().forEach(state -> directories.add(files.directoryOf(state)));
    }
    return directories;
  }

  private void addTrustedJars(Path directory) {
    try (Stream<Path> jars = Files.list(directory)) {
      for (Path jar : (Iterable<Path>) jars::iterator) {
        trustedJars.add(Sha256.hex(Files.readAllBytes(jar)));
      }
    } catch (IOException e) {
      LOG.warn(
          "event=trusted-jars-unreadable path={} reason=\"{}\"", directory, ErrorMessages.of(e));
    }
  }

  /**
   * Fetches the blobs that a workload needs and then calls back on another thread.
   *
   * @param onReady receives {@link ProcessCommand.Ready}
   */
  void prepare(StartWorkload start, Consumer<ProcessCommand.Ready> onReady) {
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

  HomeAllowances homeAllowances() {
    return services.homeAllowances();
  }

  /** Frees the space of deleted blobs that were exposed to users, in the background. */
  void releaseExposedBlobs() {
    blockingExecutor.execute(files::releaseExposed);
  }

  private void fetchAndCreate(
      StartWorkload start, HostMount mount, Consumer<ProcessCommand.Ready> onReady) {
    JobSpec spec = start.spec();
    Blob image = start.image() == null ? null : start.image().blob();
    String obstacle = start.image() == null ? null : restoreObstacle(start.image());
    if (obstacle != null) {
      onReady.accept(ProcessCommand.Ready.refused(RefusalCode.NOT_ABLE, obstacle));
      return;
    }
    if (Image.isPartial(start.image())) {
      onReady.accept(
          ProcessCommand.Ready.refused(
              RefusalCode.STALE, "the copy of the task's memory was lost"));
      return;
    }
    String missingSoftware = dependencies.software().prepare(start.id().jobId(), spec);
    if (missingSoftware != null) {
      onReady.accept(ProcessCommand.Ready.refused(RefusalCode.NO_SPACE, missingSoftware));
      return;
    }
    boolean needsVerification = image != null && !blobs.takeFresh(image);
    boolean isCached =
        dependencies.users().isCached(spec.user())
            && spec.blobs().stream().allMatch(environments::isCached)
            && blobs.missingBlobs(spec).isEmpty();
    if (isCached && !needsVerification) {
      onReady.accept(create(start, mount));
      return;
    }
    CompletableFuture.runAsync(() -> spec.blobs().forEach(blobs::verifyIfChanged), blockingExecutor)
        .thenCompose(ignored -> blobs.fetchAll(start.id().home(), blobs.missingBlobs(spec)))
        .thenRunAsync(
            () -> {
              if (needsVerification) {
                blobs.verify(image);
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

  /**
   * Returns the workload factory for a guest whose blobs are all local, or the reason it cannot
   * start.
   */
  ProcessCommand.Ready create(StartWorkload start, HostMount mount) {
    return create(start, mount, files.directoryOf(start.id(), start.incarnation()));
  }

  private ProcessCommand.Ready create(StartWorkload start, HostMount mount, Path directory) {
    JobSpec spec = start.spec();
    WorkloadEvent.Refused refusal = checkUser(spec.user());
    if (refusal != null) {
      return ProcessCommand.Ready.refused(refusal);
    }
    if (spec.slurm() != null) {
      stepSocket.open();
    }
    try {
      Map<String, String> environment = environmentOf(spec);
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
        mergedEnvironment.put(StepEnvironment.JOB_PID, Long.toString(target.get().pid()));
        environment = mergedEnvironment;
      }
      WorkloadRequest request =
          new WorkloadRequest(
              start.id(),
              start.incarnation(),
              start.earlierRuns(),
              start.spec(),
              start.image(),
              start.entry(),
              environment,
              cwd,
              start.devices(),
              directory,
              mountRequest,
              dependencies.software().viewOf(environment.get(JobSoftware.SNAPSHOT_VARIABLE), spec));
      return new ProcessCommand.Ready(constructorFor(request), request, /* failure= */ null);
    } catch (IOException | RuntimeException e) {
      String reason = "cannot read the job's environment: " + ErrorMessages.of(e);
      return ProcessCommand.Ready.refused(RefusalCode.NO_IMAGE, reason);
    }
  }

  private Map<String, String> environmentOf(JobSpec spec) throws IOException {
    return dependencies.software().environmentOf(spec, environments.load(spec.env()));
  }

  private Function<Consumer<WorkloadEvent>, Workload> constructorFor(WorkloadRequest request) {
    return switch (request.spec().kind()) {
      case COMMAND -> events -> CommandWorkload.create(request, services, events);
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
   */
  ProcessCommand.Ready createAdopted(StartWorkload start, HostHandoverState.GuestState guest) {
    HostHandoverState.WorkloadState state = guest.body();
    long pid = state.pid();
    HostMount mount =
        state.mount() == null ? null : dependencies.mounts().adopt(state.mount(), start.spec());
    ProcessCommand.Ready ready = create(start, mount, files.directoryOf(guest));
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

  /** Fetches an incoming task's blobs and reserves a worker for it. */
  public CompletionStage<Void> prefetch(ProcessId id, JobSpec spec) {
    List<Blob> missing = blobs.missingBlobs(spec);
    CompletableFuture<Void> blobsReady =
        missing.isEmpty()
            ? CompletableFuture.<Void>completedFuture(null)
            : blobs.fetchAll(id.home(), missing);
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
      return pool.reserve(id, WorkerWorkload.profileOf(spec, environmentOf(spec), files));
    } catch (IOException e) {
      LOG.debug("event=no-idle-worker reason=\"{}\"", ErrorMessages.of(e));
      return CompletableFuture.completedFuture(null);
    }
  }

  WorkloadServices services() {
    return services;
  }

  GuestCode code() {
    return services.code();
  }

  /** Returns why the image cannot be restored on this machine, or null. */
  String restoreObstacle(Image image) {
    MachineCompatibility requirements = MachineCompatibility.ofImage(image.format());
    return requirements == null
        ? null
        : requirements.findIncompatibility(
            services.node().value(), LiveProbe.of(services.settings().live()).compatibility());
  }

  /** Lets the task's reserved worker read the image from which the task will probably resume. */
  public CompletionStage<Void> readAhead(ProcessId id, Image image) {
    return pool.readAhead(id, image.blob());
  }

  CompletionStage<Void> readAhead(ProcessId id, Path baseImage) {
    return pool.readAhead(id, baseImage);
  }

  GuestBlobs blobs() {
    return blobs;
  }

  Path imagesDirectory() {
    return files.imagesDirectory();
  }

  void close() {
    pool.close();
    stepSocket.close();
    stepExecutor.shutdown();
  }
}
