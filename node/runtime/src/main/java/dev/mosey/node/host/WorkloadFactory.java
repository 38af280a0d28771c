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

/** Makes the bodies of a node, once all that they need is here. */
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

  /** Images that were checked as they were written here a moment ago, and not read since. */
  private final Set<String> brought = ConcurrentHashMap.newKeySet();

  /** What jobs name and was found sound here, and when its file had last been changed then. */
  private final Map<String, FileTime> sound = new ConcurrentHashMap<>();

  /**
   * None is made yet.
   *
   * @param news run when something else is to be seen in {@link #view}; by any thread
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

  /** Nothing that earlier sessions left runs any more but what was handed over. */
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

  /** What others see of the guests. */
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

  /** Finds out whether there is room for what guests bring; a disk that hangs holds up nobody. */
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

  /** So many bodies run: those that ask for nothing share one control group. */
  void share(long bodies) {
    if (parts.keeper().groups().why() == null) {
      blocking.execute(() -> parts.keeper().groups().share(bodies));
    }
  }

  /** Why this node can't run such a job, or null: to be known before it moves to here. */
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
   * Brings what a body needs and tells the process, at once when all is here.
   *
   * @param tell gets {@link ProcessCommand.Ready}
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
   * What lies here and a body will read is read before, once, and again when its file has changed.
   * What is damaged is thrown away: its home may still have it.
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

  /** What lay here is read before anybody goes on from it; damaged it is no use. */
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

  /** The body of a guest whose blobs are all here, or why there is none. */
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
   * The same for one that runs on from the daemon before this one. That may have run all programs
   * as itself, or each as its user, where this one does not.
   *
   * @param kept what the previous daemon has left of the body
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

  /** Null when this user's jobs can run here. */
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

  /** What runs inside the daemon is nobody's but the daemon's. */
  private boolean isTrusted(JobSpec spec) {
    return parts.users() == Users.ONE && trusted.contains(spec.jar().sha256());
  }

  /**
   * A process is offered: what it needs is fetched, a worker for it started, and an older image
   * brought, which the worker reads: with all its code loaded and its memory taken, it reads the
   * one that counts ten times as fast. Complete when all of that is done, so that the process need
   * not stand still for it; also when something could not be had: the start will say so.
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

  /** The image that will come builds on this one. */
  private CompletionStage<Blob> bring(NodeName source, Blob older) {
    return CompletableFuture.runAsync(() -> look(older), blocking)
        .thenCompose(looked -> parts.source().fetch(List.of(source), older));
  }

  /**
   * Why a process must not come that was expected: what it needs can't be had; or null. What only
   * takes long may be here in time.
   *
   * @param failure of {@link #expect}, or null
   */
  String lacks(JobSpec spec, Throwable failure) {
    boolean comes = failure == null || cause(failure) instanceof TimeoutException;
    return comes || missing(spec).isEmpty()
        ? null
        : "the node cannot fetch the job's input files: " + ErrorMessages.of(cause(failure));
  }

  /** All others that were expected will not come. */
  void expectOnly(Predicate<ProcessId> coming) {
    bases.keepOnly(coming);
  }

  /** A program may come soon: what it needs is fetched, and a worker for it started. */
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

  /** Why this image can't be brought back on this machine, or null. */
  private String obstacle(Image image) {
    MachineCompatibility needs = MachineCompatibility.ofImage(image.format());
    return needs == null
        ? null
        : needs.obstacle(place.node().value(), LiveProbe.of(place.settings().live()).kind());
  }

  /** Brings an image into the store; what came of it is for the {@code HostMachine}. */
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

  /** The image is here, from which that one will probably go on; complete when it was read. */
  CompletionStage<Void> readAhead(ProcessId id, Image image) {
    return pool.readAhead(id, image.blob());
  }

  /** Why there is no body: where only the disk is full, its image and blobs are not to blame. */
  static WorkloadEvent.Refused refusal(Throwable failure) {
    Throwable cause = cause(failure);
    RefusalCode code = StoreException.isFull(cause) ? RefusalCode.NO_SPACE : RefusalCode.NO_IMAGE;
    return new WorkloadEvent.Refused(code, ErrorMessages.of(cause));
  }

  /** What failed, without the wrapping of futures. */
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
