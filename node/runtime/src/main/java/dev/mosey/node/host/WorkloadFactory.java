package dev.mosey.node.host;

import dev.mosey.node.files.daemon.HostMount;
import dev.mosey.node.files.daemon.TaskMount;
import dev.mosey.node.keeper.WorkloadEnvironment;
import dev.mosey.node.store.StoreException;
import dev.mosey.node.stream.BaseCopy;
import dev.mosey.node.user.UnknownUserException;
import dev.mosey.node.user.Users;
import dev.mosey.policy.balance.MachineCompatibility;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.HostEffect;
import dev.mosey.policy.host.HostEffect.StartBody;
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
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Fetches and verifies the blobs that guests need, and creates their workloads. */
final class WorkloadFactory {
  private static final Logger LOG = LoggerFactory.getLogger(WorkloadFactory.class);

  private static final int BROUGHT_MAX = 1_000;
  private static final long OFFER_NANOS = Duration.ofMinutes(1).toNanos();

  private final ProcessHost.Parts parts;
  private final ExecutorService blocking = Executors.newVirtualThreadPerTaskExecutor();
  private final ExecutorService steps;
  private final GuestFiles files;
  private final WorkloadServices place;
  private final WorkerPool pool;
  private final EnvironmentCache environments;
  private final BaseImages bases;
  private final ImageChangeRate changes;
  private final Set<String> trusted;
  private final Runnable news;

  private final AtomicBoolean looking = new AtomicBoolean();
  private volatile boolean diskFull;

  /** When each task was offered to this node, its home, because it mostly waited for files. */
  private final Map<ProcessId, Long> returned = new ConcurrentHashMap<>();

  /**
   * Images that were verified while being fetched, and need no second check before their first use.
   */
  private final Set<String> brought = ConcurrentHashMap.newKeySet();

  /** The verified job blobs, each with its file's modification time at verification. */
  private final Map<String, FileTime> sound = new ConcurrentHashMap<>();

  /**
   * Creates the factory and deletes the guest directories of earlier sessions.
   *
   * @param news called on any thread when the result of {@link #view} has changed
   */
  WorkloadFactory(ProcessHost.Parts parts, Runnable news) {
    this.parts = parts;
    this.news = news;
    HostSettings.Java java = parts.settings().java();
    this.steps =
        Executors.newFixedThreadPool(
            java.inProcessThreads(), Thread.ofPlatform().daemon().name("program-", 1).factory());
    this.files = new GuestFiles(parts.users(), parts.directory(), parts.blobs());
    this.place =
        new WorkloadServices(
            parts.post().self().node(),
            parts.keeper(),
            parts.blobs(),
            blocking,
            parts.bootClock()::millis,
            parts.settings(),
            parts.attachments(),
            parts.others(),
            files,
            parts.rollback());
    this.pool = new WorkerPool(parts.keeper(), parts.settings(), files);
    this.environments = new EnvironmentCache(parts.blobs());
    this.bases = new BaseImages(parts.source(), files.images());
    this.changes = new ImageChangeRate(parts.blobs(), blocking, news);
    this.trusted = new HashSet<>(java.trusted());
    if (java.trustedDirectory() != null) {
      addTrusted(java.trustedDirectory());
    }
    files.begin(ofThose(parts.carried()));
  }

  /**
   * Returns the directories of the guests that were handed over, which are the only ones still in
   * use.
   */
  private Set<Path> ofThose(HostHandoverState handed) {
    Set<Path> used = new HashSet<>();
    if (handed != null) {
      handed
          .carried()
          .forEach(each -> used.add(files.of(each.guest().id(), each.guest().incarnation())));
    }
    return used;
  }

  private void addTrusted(Path directory) {
    try (Stream<Path> jars = Files.list(directory)) {
      for (Path jar : (Iterable<Path>) jars::iterator) {
        MessageDigest digest = MessageDigest.getInstance("SHA-256");
        trusted.add(HexFormat.of().formatHex(digest.digest(Files.readAllBytes(jar))));
      }
    } catch (IOException | NoSuchAlgorithmException e) {
      LOG.warn(
          "event=trusted-jars-unreadable path={} reason=\"{}\"", directory, ErrorMessages.of(e));
    }
  }

  /** Returns a snapshot of the guests for the host's watchers. */
  ProcessHost.Guests view(HostMachine guests) {
    changes.look(guests.all());
    if (!returned.isEmpty()) {
      Set<ProcessId> here = new HashSet<>();
      guests.all().forEach(guest -> here.add(guest.id()));
      guests.arrivals().forEach(arrival -> here.add(arrival.id()));
      returned
          .entrySet()
          .removeIf(
              offer ->
                  !here.contains(offer.getKey())
                      && System.nanoTime() - offer.getValue() > OFFER_NANOS);
    }
    return GuestViews.of(guests, changes, diskFull, this::fileUse);
  }

  private ProcessHost.FileUse fileUse(Guest guest) {
    if (guest.spec().exports() == null) {
      return ProcessHost.FileUse.ORDINARY;
    }
    TaskMount task = parts.mounts().find(guest.id());
    if (task != null && task.isMostlyWaiting()) {
      return ProcessHost.FileUse.WAITING;
    }
    return returned.containsKey(guest.id())
        ? ProcessHost.FileUse.RETURNED
        : ProcessHost.FileUse.ORDINARY;
  }

  /**
   * Checks the free disk space in the background, so that a hung disk does not block the caller.
   */
  void lookAtDisk() {
    if (!looking.compareAndSet(false, true)) {
      return;
    }
    blocking.execute(
        () -> {
          try {
            boolean full = !parts.blobs().hasRoom();
            if (full == diskFull) {
              return;
            }
            LOG.warn("event={}", full ? "disk-full guests=none" : "disk-has-room");
            diskFull = full;
            news.run();
          } finally {
            looking.set(false);
          }
        });
  }

  /**
   * Scales the CPU weight of the daemon's cgroup, which all workloads without a resource request
   * share.
   */
  void share(long bodies) {
    if (parts.keeper().groups().why() == null) {
      blocking.execute(() -> parts.keeper().groups().share(bodies));
    }
  }

  /** Returns why this node cannot run the job, or null. Checked before accepting a migration. */
  String unable(JobSpec spec) {
    if (diskFull) {
      return "the node's disk is full";
    }
    String unable = parts.users().unable(spec.user());
    if (unable != null) {
      return unable;
    }
    return switch (spec.kind()) {
      case COMMAND, JAVA ->
          spec.staging() != null
                  || spec.exports() != null
                  || parts.users().hasDirectory(spec.user(), Path.of(spec.cwd()))
              ? null
              : "no such directory: " + spec.cwd();
      case UNKNOWN -> "the node does not support this kind of job";
    };
  }

  /**
   * Fetches the blobs that a workload needs and then calls back, immediately if all are local.
   *
   * @param tell receives {@link ProcessCommand.Ready}
   */
  void prepare(StartBody start, Consumer<ProcessCommand> tell) {
    parts
        .jobFiles()
        .prepare(start.spec())
        .thenAccept(
            access -> {
              if (access.obstacle() == null) {
                fetchAndMake(start, access.mount(), tell);
              } else {
                WorkloadEvent.Refused refused =
                    new WorkloadEvent.Refused(RefusalCode.NO_DIRECTORY, access.obstacle());
                tell.accept(new ProcessCommand.Ready(null, refused));
              }
            });
  }

  /** Returns why this node cannot give the job its files, and mounts them if it can. */
  CompletableFuture<Optional<String>> directoryObstacle(JobSpec spec) {
    return parts
        .jobFiles()
        .prepare(spec)
        .thenApply(access -> Optional.ofNullable(access.obstacle()));
  }

  private void fetchAndMake(StartBody start, HostMount mount, Consumer<ProcessCommand> tell) {
    JobSpec spec = start.spec();
    Blob image = start.image() == null ? null : start.image().blob();
    String obstacle = start.image() == null ? null : obstacle(start.image());
    if (obstacle != null) {
      WorkloadEvent.Refused refused = new WorkloadEvent.Refused(RefusalCode.NOT_ABLE, obstacle);
      tell.accept(new ProcessCommand.Ready(null, refused));
      return;
    }
    boolean unread = image != null && !brought.remove(image.sha256());
    boolean known =
        parts.users().isKnown(spec.user())
            && spec.blobs().stream().allMatch(environments::has)
            && missing(spec).isEmpty();
    if (known && !unread) {
      tell.accept(make(start, mount));
      return;
    }
    CompletableFuture.runAsync(() -> spec.blobs().forEach(this::look), blocking)
        .thenCompose(looked -> fetchAll(start.id().home(), missing(spec)))
        .thenRunAsync(
            () -> {
              if (unread) {
                verify(image);
              }
            },
            blocking)
        .whenCompleteAsync(
            (done, failure) ->
                tell.accept(
                    failure == null
                        ? make(start, mount)
                        : new ProcessCommand.Ready(null, refusal(failure))),
            blocking);
  }

  private List<Blob> missing(JobSpec spec) {
    return spec.blobs().stream().filter(blob -> !parts.blobs().has(blob.sha256())).toList();
  }

  private CompletableFuture<Void> fetchAll(NodeName from, List<Blob> blobs) {
    return CompletableFuture.allOf(
        blobs.stream()
            .map(blob -> parts.source().fetch(List.of(from), blob).thenAccept(this::noteSound))
            .map(CompletionStage::toCompletableFuture)
            .toArray(CompletableFuture[]::new));
  }

  /**
   * Verifies a local blob on first use and whenever its file has changed. A corrupt blob is
   * deleted, so that it can be fetched again from the home.
   */
  private void look(Blob blob) {
    FileTime checked = sound.get(blob.sha256());
    if (!parts.blobs().has(blob.sha256()) || checked != null && checked.equals(changed(blob))) {
      return;
    }
    try {
      verify(blob);
      noteSound(blob);
    } catch (StoreException e) {
      if (parts.blobs().has(blob.sha256())) {
        throw e;
      }
    }
  }

  private void noteSound(Blob blob) {
    if (sound.size() >= BROUGHT_MAX) {
      sound.clear();
    }
    FileTime changed = changed(blob);
    if (changed != null) {
      sound.put(blob.sha256(), changed);
    }
  }

  private FileTime changed(Blob blob) {
    try {
      return Files.getLastModifiedTime(parts.blobs().path(blob.sha256()));
    } catch (IOException gone) {
      return null;
    }
  }

  /**
   * Verifies a local blob's checksum. A corrupt blob is deleted before the exception is rethrown.
   */
  private void verify(Blob blob) {
    try {
      parts.blobs().verify(blob.sha256());
    } catch (StoreException e) {
      if (e.kind() == StoreException.Kind.CORRUPT) {
        LOG.warn("event=blob-damaged reason=\"{}\"", e.getMessage());
        parts.blobs().delete(blob.sha256());
      }
      throw e;
    }
  }

  /**
   * Returns the workload factory for a guest whose blobs are all local, or the reason it cannot
   * start.
   */
  ProcessCommand.Ready make(StartBody start, HostMount mount) {
    JobSpec spec = start.spec();
    WorkloadEvent.Refused refused = refusedFor(spec.user());
    if (refused != null) {
      return new ProcessCommand.Ready(null, refused);
    }
    try {
      Map<String, String> environment = environments.of(spec.env());
      Path cwd = Path.of(spec.cwd());
      MountedFiles.Order mounted = mount == null ? null : new MountedFiles.Order(mount, null);
      if (spec.attached() != null && spec.attached().beside() != null) {
        TaskMount task =
            parts.mounts() == null ? null : parts.mounts().find(spec.attached().beside());
        mounted = task == null ? null : new MountedFiles.Order(task.mount(), task);
        String other = spec.attached().beside().toString();
        Optional<WorkloadEnvironment> there =
            WorkloadEnvironment.of(
                "MOSEY_ID", other, parts.users().account(spec.user()), task != null);
        if (there.isEmpty()) {
          String why = other + " has no running process on " + place.node();
          return new ProcessCommand.Ready(
              null, new WorkloadEvent.Refused(RefusalCode.NOT_ABLE, why));
        }
        cwd = there.get().directory();
        Map<String, String> its = new HashMap<>(there.get().environment());
        its.putAll(environment);
        environment = its;
      }
      WorkloadRequest order =
          new WorkloadRequest(
              start.id(),
              start.incarnation(),
              start.spec(),
              start.image(),
              start.entry(),
              environment,
              cwd,
              start.devices(),
              files.of(start.id(), start.incarnation()),
              mounted);
      return new ProcessCommand.Ready(maker(order), null);
    } catch (IOException | RuntimeException e) {
      String why = "cannot read the job's environment: " + ErrorMessages.of(e);
      return new ProcessCommand.Ready(null, new WorkloadEvent.Refused(RefusalCode.NO_IMAGE, why));
    }
  }

  private Function<Consumer<WorkloadEvent>, Workload> maker(WorkloadRequest order) {
    return switch (order.spec().kind()) {
      case COMMAND -> tell -> new CommandWorkload(order, place, tell);
      case JAVA ->
          isTrusted(order.spec())
              ? tell -> new InProcessWorkload(order, place, steps, tell)
              : tell -> new WorkerWorkload(order, place, pool, tell);
      case UNKNOWN ->
          throw new IllegalArgumentException("the node does not support this kind of job");
    };
  }

  /**
   * Like {@link #make}, for a guest handed over by the previous daemon. Fails if that daemon
   * started the program as a different user than this one would.
   *
   * @param kept the workload's handover state
   */
  ProcessCommand.Ready again(StartBody start, HostHandoverState.Kept kept) {
    long pid = kept.pid();
    HostMount mount =
        kept.mount() == null ? null : parts.mounts().adopt(kept.mount(), start.spec());
    ProcessCommand.Ready ready = make(start, mount);
    try {
      boolean isStranger =
          ready.failed() == null
              && pid != 0
              && !WorkloadEnvironment.isOf(parts.users().account(start.spec().user()), pid);
      String why =
          "the task was started under a different user account than the new daemon would use";
      return isStranger
          ? new ProcessCommand.Ready(null, new WorkloadEvent.Refused(RefusalCode.NOT_ABLE, why))
          : ready;
    } catch (IOException unknown) {
      return new ProcessCommand.Ready(
          null, new WorkloadEvent.Refused(RefusalCode.FULL, unknown.getMessage()));
    }
  }

  /** Returns null if the user's jobs can run on this node. */
  private WorkloadEvent.Refused refusedFor(String user) {
    try {
      parts.users().account(user);
      return null;
    } catch (UnknownUserException none) {
      return new WorkloadEvent.Refused(RefusalCode.NO_USER, none.getMessage());
    } catch (IOException notNow) {
      return new WorkloadEvent.Refused(RefusalCode.FULL, notNow.getMessage());
    }
  }

  /** In-process code runs as the daemon's user, so no jar is trusted in a shared cluster. */
  private boolean isTrusted(JobSpec spec) {
    return parts.users() == Users.ONE && trusted.contains(spec.jar().sha256());
  }

  /**
   * Prepares for an offered task in order to shorten its downtime: fetches its blobs, starts a
   * worker and pre-copies the base image. The worker reads that image to load its classes and grow
   * its heap, which makes reading the final image ten times faster. Completes when all steps have
   * finished; see {@link #lacks} for failures.
   */
  CompletionStage<Void> expect(NodeName source, Offer offer) {
    if (offer.forFiles()) {
      returned.put(offer.id(), System.nanoTime());
    }
    boolean isLive = offer.spec().kind() == Kind.COMMAND && offer.spec().move() == MoveMode.LIVE;
    if (isLive && offer.base() != null) {
      return warm(offer.id(), offer.spec())
          .thenCombine(bring(source, offer.base()), (done, older) -> null);
    }
    return warm(offer.id(), offer.spec())
        .thenCombine(bases.bring(source, offer), (worker, base) -> base)
        .thenCompose(
            base ->
                base == null || parts.users() != Users.ONE
                    ? CompletableFuture.completedFuture(null)
                    : pool.readAhead(offer.id(), base));
  }

  /** Fetches the base of the incremental image that will follow. */
  private CompletionStage<Blob> bring(NodeName source, Blob older) {
    return CompletableFuture.runAsync(() -> look(older), blocking)
        .thenCompose(looked -> parts.source().fetch(List.of(source), older));
  }

  /**
   * Returns why an offer must be refused because the job's blobs are unavailable, or null. A
   * timeout is not a reason, since the blobs may still arrive in time.
   *
   * @param failure the failure of {@link #expect}, or null
   */
  String lacks(JobSpec spec, Throwable failure) {
    boolean comes = failure == null || cause(failure) instanceof TimeoutException;
    return comes || missing(spec).isEmpty()
        ? null
        : "the node cannot fetch the job's input files: " + ErrorMessages.of(cause(failure));
  }

  /** Discards the base images of tasks that are no longer expected. */
  void expectOnly(Predicate<ProcessId> coming) {
    bases.keepOnly(coming);
  }

  /** Fetches an incoming task's blobs and reserves a worker for it. */
  CompletionStage<Void> warm(ProcessId id, JobSpec spec) {
    List<Blob> missing = missing(spec);
    CompletableFuture<Void> here =
        missing.isEmpty()
            ? CompletableFuture.<Void>completedFuture(null)
            : fetchAll(id.home(), missing);
    return here.thenComposeAsync(done -> warmWorker(id, spec), blocking);
  }

  private CompletionStage<Void> warmWorker(ProcessId id, JobSpec spec) {
    boolean inWorker =
        switch (spec.kind()) {
          case JAVA -> !isTrusted(spec);
          case COMMAND, UNKNOWN -> false;
        };
    if (!inWorker) {
      return CompletableFuture.completedFuture(null);
    }
    try {
      return pool.promise(id, WorkerWorkload.kind(spec, environments.of(spec.env()), files));
    } catch (IOException e) {
      LOG.debug("event=no-idle-worker reason=\"{}\"", ErrorMessages.of(e));
      return CompletableFuture.completedFuture(null);
    }
  }

  /** Returns why the image cannot be restored on this machine, or null. */
  private String obstacle(Image image) {
    MachineCompatibility needs = MachineCompatibility.ofImage(image.format());
    return needs == null
        ? null
        : needs.obstacle(place.node().value(), LiveProbe.of(place.settings().live()).kind());
  }

  /**
   * Fetches an image into the blob store, and returns the result as an input for {@code
   * HostMachine}.
   */
  CompletionStage<HostInput> fetch(HostEffect.FetchImage wish) {
    Image image = wish.image();
    String obstacle = obstacle(image);
    if (obstacle != null) {
      return CompletableFuture.completedFuture(
          new HostInput.ImageFetchFailed(
              wish.id(), wish.incarnation(), RefusalCode.NOT_ABLE, obstacle));
    }
    return fetch(wish.id(), wish.from(), image, wish.inline())
        .handle(
            (done, failure) -> {
              if (failure != null) {
                WorkloadEvent.Refused refused = refusal(failure);
                return new HostInput.ImageFetchFailed(
                    wish.id(), wish.incarnation(), refused.code(), refused.why());
              }
              readAhead(wish.id(), image);
              return new HostInput.ImageFetched(
                  wish.id(),
                  wish.incarnation(),
                  new Image(
                      image.blob(),
                      image.format(),
                      place.node(),
                      image.stdout(),
                      image.stderr(),
                      image.takenAtMillis()));
            });
  }

  private CompletionStage<Blob> fetch(ProcessId id, NodeName from, Image image, byte[] inline) {
    if (inline == null) {
      boolean lay = parts.blobs().has(image.blob().sha256());
      BaseCopy base = bases.take(id);
      CompletionStage<Blob> brought =
          base == null
              ? parts.source().fetch(List.of(from), image.blob())
              : parts.source().fetch(List.of(from), image.blob(), base);
      return brought.thenApply(blob -> lay ? blob : noteBrought(blob));
    }
    return CompletableFuture.supplyAsync(
            () -> {
              Blob stored = parts.blobs().put(inline);
              if (stored.equals(image.blob())) {
                return noteBrought(stored);
              }
              throw new IllegalArgumentException(
                  "the received checkpoint does not match its checksum");
            },
            blocking)
        .thenCompose(stored -> parts.source().fetch(List.of(from), stored));
  }

  private Blob noteBrought(Blob blob) {
    if (brought.size() >= BROUGHT_MAX) {
      brought.clear();
    }
    brought.add(blob.sha256());
    return blob;
  }

  /** Lets the task's reserved worker read the image from which the task will probably resume. */
  CompletionStage<Void> readAhead(ProcessId id, Image image) {
    return pool.readAhead(id, image.blob());
  }

  /**
   * Converts a preparation failure. A full disk has its own code, so that the image is not blamed.
   */
  static WorkloadEvent.Refused refusal(Throwable failure) {
    Throwable cause = cause(failure);
    RefusalCode code = StoreException.isFull(cause) ? RefusalCode.NO_SPACE : RefusalCode.NO_IMAGE;
    return new WorkloadEvent.Refused(code, ErrorMessages.of(cause));
  }

  /** Removes the {@link CompletionException} wrapper, if any. */
  static Throwable cause(Throwable failure) {
    return failure instanceof CompletionException && failure.getCause() != null
        ? failure.getCause()
        : failure;
  }

  void close() {
    pool.close();
    steps.shutdown();
  }
}
