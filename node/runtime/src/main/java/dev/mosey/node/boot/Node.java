package dev.mosey.node.boot;

import com.fasterxml.jackson.databind.json.JsonMapper;
import dev.mosey.node.cluster.ClusterKey;
import dev.mosey.node.cluster.ClusterLifecycle;
import dev.mosey.node.cluster.ClusterTransport;
import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.cluster.PekkoConfig;
import dev.mosey.node.cluster.Recipients;
import dev.mosey.node.cluster.Transport;
import dev.mosey.node.cluster.address.ListenAddress;
import dev.mosey.node.config.BootClock;
import dev.mosey.node.config.MultiUserSettings;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.node.config.UnsafeSettings;
import dev.mosey.node.files.JobFiles;
import dev.mosey.node.files.daemon.FileService;
import dev.mosey.node.gateway.Gateway;
import dev.mosey.node.gateway.events.Events;
import dev.mosey.node.gateway.nodes.DaemonControl;
import dev.mosey.node.gateway.query.NodeActors;
import dev.mosey.node.gateway.query.NodeBlobs;
import dev.mosey.node.home.Home;
import dev.mosey.node.home.HomeDependencies;
import dev.mosey.node.home.HomeView;
import dev.mosey.node.home.history.JobHistory;
import dev.mosey.node.host.GuestDirectories;
import dev.mosey.node.host.HostDependencies;
import dev.mosey.node.host.LinkProbe;
import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.host.state.DurableHostStateStore;
import dev.mosey.node.host.workload.HostHandoverState;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.load.Calibration;
import dev.mosey.node.load.LinuxMachine;
import dev.mosey.node.load.LoadMonitor;
import dev.mosey.node.load.LoadStateFiles;
import dev.mosey.node.load.UserActivityMonitor;
import dev.mosey.node.load.UserActivityProbe;
import dev.mosey.node.login.LocalLogin;
import dev.mosey.node.schedule.MigrationCostFile;
import dev.mosey.node.schedule.MoveLedger;
import dev.mosey.node.schedule.NodeModeFile;
import dev.mosey.node.schedule.Scheduler;
import dev.mosey.node.schedule.SchedulerDependencies;
import dev.mosey.node.store.NodeStore;
import dev.mosey.node.store.blob.BlobStore;
import dev.mosey.node.store.disk.DataDirectory;
import dev.mosey.node.store.journal.StoreSetup;
import dev.mosey.node.stream.AttachedStreams;
import dev.mosey.node.stream.Attachments;
import dev.mosey.node.stream.BlobFetcher;
import dev.mosey.node.stream.BlobServer;
import dev.mosey.node.stream.StreamSettings;
import dev.mosey.node.user.Users;
import dev.mosey.policy.host.Guests;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.UserName;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.apache.pekko.Done;
import org.apache.pekko.actor.BootstrapSetup;
import org.apache.pekko.actor.setup.ActorSystemSetup;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.DispatcherSelector;
import org.apache.pekko.actor.typed.javadsl.AskPattern;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import scala.concurrent.ExecutionContext;

/**
 * Creates this node's actors and connects them to each other. The daemon creates the node before
 * joining a cluster, so that the job records and ports are open by the time peers learn of it.
 */
final class Node {
  private static final Logger LOG = LoggerFactory.getLogger(Node.class);
  private static final Duration SHUTDOWN_TIMEOUT = Duration.ofSeconds(20);
  private static final Duration TASK_STOP_TIMEOUT = Duration.ofSeconds(10);
  private static final Duration OPEN_TIMEOUT = Duration.ofMinutes(5);
  private static final String DEVICES_SETTING = "mosd.guests.devices";
  private final Dependencies dependencies;
  private final Transport transport;
  private final Users users;
  private final CrashInjector crashInjector;
  private final Events events;
  private final ActorSystem<Void> system;
  private final ExecutorService blockingExecutor = Executors.newVirtualThreadPerTaskExecutor();
  private final BlobServer blobServer;
  private final BlobFetcher fetcher;
  private final BlobFetcher homeFetcher;
  private final ActorRef<Home.Command> home;
  private final ActorRef<ProcessHost.Command> host;
  private final ActorRef<Scheduler.Command> scheduler;
  private final ActorRef<LoadMonitor.Command> loadMonitor;
  private final CompletableFuture<ActorRef<LoadMonitor.Command>> loadMonitorFuture =
      new CompletableFuture<>();
  private final FileService files;
  private final CompletableFuture<JobFiles> jobFiles = new CompletableFuture<>();
  private final Gateway gateway;
  private final PlacementGate placementGate;
  private final HttpPort httpPort;
  private final Optional<LocalLogin> login;
  private final BooksId booksId;
  private MembershipView lastMembership;
  private boolean hasJoined;

  /** True once the actors are expected to stop, so that the watchdog ignores their termination. */
  private volatile boolean isShuttingDown;

  /**
   * True once a drain or handover has begun. Owner activity is then ignored, so that it cannot
   * reopen the node to guests.
   */
  private volatile boolean isLeaving;

  /**
   * The services and callbacks that a node needs.
   *
   * @param keeper supervises the node's workloads
   * @param address the address at startup
   * @param self this node's name and session
   * @param onFatalError receives a one-line message when the node must exit
   * @param stopRequested completes when the daemon is asked to stop or has failed
   * @param control the operations on the daemon that the HTTP API offers
   * @param inheritedState the state handed over by the previous daemon, or null
   * @param deputy true if this node stands in for an unreachable home under that home's name. A
   *     deputy runs no tasks and must not report on behalf of the host of that name
   */
  record Dependencies(
      NodeSettings settings,
      ClusterKey key,
      NodeStore store,
      Keeper keeper,
      ClusterTransport transport,
      ClusterLifecycle cluster,
      ListenAddress address,
      HostId self,
      Consumer<String> onFatalError,
      CompletableFuture<?> stopRequested,
      DaemonControl control,
      HostHandoverState inheritedState,
      boolean deputy) {}

  private Node(Dependencies dependencies) {
    this.dependencies = dependencies;
    UnsafeSettings unsafe = dependencies.settings().unsafe();
    this.users =
        NodeUsers.of(
            dependencies.settings().users(),
            dependencies.deputy() ? null : dependencies.store().directory().path());
    this.transport = FaultInjectingTransport.wrapIfEnabled(dependencies.transport(), unsafe);
    this.crashInjector = new CrashInjector(unsafe.haltAt(), unsafe.haltCount());
    this.lastMembership =
        new MembershipView(dependencies.self().node(), /* member= */ false, Map.of());
    this.events =
        new Events(
            dependencies.self(),
            dependencies.settings().gateway().eventLogCapacity(),
            Clock.systemUTC());
    NodeStore store = dependencies.store();
    this.system =
        ActorSystem.create(
            Behaviors.empty(),
            PekkoConfig.WORK_SYSTEM,
            ActorSystemSetup.create(
                BootstrapSetup.create(PekkoConfig.forWorkSystem(dependencies.settings())),
                new StoreSetup(store.books())));
    StreamSettings streams = StreamSettings.from(dependencies.settings().effectiveConfig());
    this.blobServer = createBlobServer(store, streams);
    this.fetcher = createFetcher(store.home().guestBlobs(), streams);
    this.homeFetcher = createFetcher(store.blobs(), streams);
    store
        .books()
        .fatalError()
        .thenAccept(error -> dependencies.onFatalError().accept(error.getMessage()));
    this.files = createFileService();
    this.host = spawn(ProcessHost.create(hostDependencies()), "host");
    this.home = spawn(Home.create(homeDependencies()), "home");
    home.tell(new Home.Joined(/* hasJoined= */ false));
    this.scheduler = spawn(Scheduler.create(schedulerDependencies()), "scheduler");
    this.loadMonitor = spawn(LoadMonitor.create(loadMonitorDependencies()), "loads");
    loadMonitorFuture.complete(loadMonitor);
    startUserActivityMonitor();
    if (!dependencies.deputy()) {
      new PowerEvents(scheduler, () -> isLeaving).start();
    }
    spawn(
        ActorWatchdog.create(essentialActors(), () -> isShuttingDown, dependencies.onFatalError()),
        "vitals");
    this.gateway = createGateway();
    jobFiles.complete(gateway.jobFiles());
    connectActors();
    this.placementGate =
        new PlacementGate(
            store.directory(), () -> home.tell(new Home.SubscribeToQueue(this::onQueueChanged)));
    this.booksId = awaitOpen();
    // The local host always accepts this node's current job records, even if the database was
    // recreated.
    host.tell(new ProcessHost.SupersedeBooks(booksId, system.ignoreRef()));
    this.httpPort =
        new HttpPort(
            gateway, dependencies.settings().network(), dependencies.address(), dependencies.key());
    this.login = openLocalLogin();
    gateway.onOpened(httpUrls().url(), booksId);
  }

  private BlobFetcher createFetcher(BlobStore blobs, StreamSettings streams) {
    return new BlobFetcher(
        dependencies.cluster()::streamEndpointOf, dependencies.key()::sslContext, blobs, streams);
  }

  private BlobServer createBlobServer(NodeStore store, StreamSettings streams) {
    return BlobServer.create(
        dependencies.key()::sslContext,
        store.home().guestBlobs(),
        streams,
        new Attachments(
            streams.attached(),
            dependencies.inheritedState() == null
                ? List.of()
                : dependencies.inheritedState().streams()));
  }

  private void startUserActivityMonitor() {
    if (!dependencies.settings().schedule().admission().isAlwaysOpen()) {
      UserActivityProbe activityProbe =
          new UserActivityProbe(
              Path.of(dependencies.settings().effectiveConfig().getString(DEVICES_SETTING)));
      boolean watchesInput = dependencies.settings().schedule().admission().idleMillis() > 0;
      spawn(
          UserActivityMonitor.create(
              watchesInput ? activityProbe::idleMillis : () -> Long.MAX_VALUE,
              blockingExecutor,
              this::onUserActivity),
          "keyboard");
    }
  }

  /**
   * Opens the login socket that identifies local users in a multi-user cluster. A deputy leaves
   * this to the machine's regular node.
   */
  private Optional<LocalLogin> openLocalLogin() {
    MultiUserSettings userSettings = dependencies.settings().users();
    if (!userSettings.shared() || dependencies.deputy()) {
      return Optional.empty();
    }
    try {
      return Optional.of(
          LocalLogin.open(
              userSettings.loginSocket(),
              new LocalLogin.Dependencies(
                  dependencies.key()::issuePersonalToken,
                  userSettings.administrators(),
                  dependencies.self().node().value(),
                  httpUrls().localUrl(),
                  Clock.systemUTC())));
    } catch (IOException e) {
      throw new DaemonException(
          DaemonException.REFUSED,
          e.getMessage(),
          "set mosd.users.login to another path for the login socket");
    }
  }

  /**
   * Starts the actors and returns once the job records and the HTTP port are open.
   *
   * @throws DaemonException with a user-facing message
   * @throws CancellationException if a stop was requested before the job records were open
   */
  static Node start(Dependencies dependencies) {
    return new Node(dependencies);
  }

  /** The actors do not share the threads of the HTTP API, whose requests may wait for a disk. */
  private <T> ActorRef<T> spawn(Behavior<T> behavior, String name) {
    return system.systemActorOf(
        behavior, name, DispatcherSelector.fromConfig("mosd-urgent-dispatcher"));
  }

  /** Returns the actors whose failure shuts the node down, by their user-facing names. */
  private Map<String, ActorRef<?>> essentialActors() {
    return Map.of("host", host, "home", home, "scheduler", scheduler, "load monitor", loadMonitor);
  }

  private FileService createFileService() {
    Path data = dependencies.store().directory().path();
    return new FileService(
        dependencies.self().node(),
        dependencies.settings().files(),
        users,
        users == Users.SINGLE_USER ? data : GuestDirectories.root(data, users),
        List.of(data, dependencies.settings().keyDirectory()),
        fetcher::open,
        blockingExecutor);
  }

  private HomeDependencies homeDependencies() {
    NodeStore store = dependencies.store();
    return new HomeDependencies(
        new FencedTransport(transport, store.books()),
        HomeDependencies.Storage.of(
            store,
            dependencies.settings().unsafe().truncateOutput()
                ? store.output()
                : new NonTruncatingOutputStore(store.output()),
            this::guestBlobsInUse),
        new HomeDependencies.Peers(
            homeFetcher,
            id -> this.gateway.dependencyApi().fetchOutcome(id),
            check -> this.gateway.dependencyApi().fetchClaims(check),
            (id, user, after) -> this.gateway.fetchFinishedResults(id, user, after)),
        dependencies.settings().home(),
        new HomeDependencies.Rules(
            dependencies.settings().policy().books(),
            dependencies.settings().policy().lease(),
            dependencies.settings().unsafe().rules()),
        crashInjector,
        Clock.systemUTC(),
        BootClock.system(),
        dependencies.onFatalError(),
        users);
  }

  private HostDependencies hostDependencies() {
    NodeStore store = dependencies.store();
    return new HostDependencies(
        dependencies.deputy() ? new MutedTransport(transport) : transport,
        store.directory().instanceId(),
        dependencies.keeper(),
        store.home().guestBlobs(),
        fetcher,
        blobServer.attachments(),
        new DurableHostStateStore(
            store.spool(), store.directory().file("guests"), (JsonMapper) Json.MAPPER),
        BootClock.system(),
        Clock.systemUTC(),
        GuestDirectories.root(store.directory().path(), users),
        NodeCapacity.from(dependencies.settings()),
        HostSettings.from(dependencies.settings().effectiveConfig()),
        dependencies.settings().policy().guests(),
        dependencies.settings().unsafe().rules(),
        crashInjector,
        dependencies.inheritedState(),
        dependencies.cluster()::peerCompatibilities,
        users,
        spec -> jobFiles.thenCompose(service -> service.prepare(spec)),
        files.mounts(),
        resumption -> this.gateway.rollBack(resumption));
  }

  private SchedulerDependencies schedulerDependencies() {
    DataDirectory directory = dependencies.store().directory();
    return new SchedulerDependencies(
        dependencies.settings().schedule(),
        transport,
        new MoveLedger(
                directory.path(),
                dependencies.settings().schedule().ledgerBytes(),
                dependencies.settings().schedule().ledgerLines())
            .observedBy(events::publishMove),
        new NodeModeFile(directory.path()),
        new MigrationCostFile(directory.path()),
        BootClock.system(),
        Clock.systemUTC(),
        new SplittableRandom(),
        update -> home.tell(new Home.InternalCommand(update)),
        host::tell,
        mode ->
            loadMonitorFuture.thenAccept(
                monitor -> monitor.tell(new LoadMonitor.ModeChanged(mode))),
        next ->
            loadMonitorFuture.thenAccept(
                monitor -> monitor.tell(new LoadMonitor.NextJobChanged(next))),
        id -> this.gateway.findOutcome(id),
        dependencies.cluster()::resourcesOf);
  }

  private LoadMonitor.Dependencies loadMonitorDependencies() {
    return new LoadMonitor.Dependencies(
        dependencies.settings().load(),
        transport,
        new LinuxMachine(),
        new LoadStateFiles(
            dependencies.store().directory().path(),
            dependencies.settings().keyDirectory(),
            LinuxMachine.hostName()),
        dependencies.settings().machine().speed(),
        Calibration::measure,
        BootClock.system(),
        Clock.systemUTC(),
        new SplittableRandom(),
        table -> scheduler.tell(new Scheduler.LoadsChanged(table)),
        tunes -> scheduler.tell(new Scheduler.TunesChanged(tunes)),
        (usage, userLoads) -> home.tell(new Home.SharesChanged(usage, userLoads)));
  }

  private Set<String> guestBlobsInUse() {
    return AskPattern.<ProcessHost.Command, Set<String>>ask(
            host, ProcessHost.BlobsInUse::new, SHUTDOWN_TIMEOUT, system.scheduler())
        .toCompletableFuture()
        .join();
  }

  /**
   * Subscribes the actors to each other's updates, and routes incoming messages to their
   * recipients.
   */
  private void connectActors() {
    IdleMemoryTrimmer trimmer = startMemoryTrimmer();
    Behavior<Guests> fanOut =
        Behaviors.receiveMessage(
            guests -> {
              scheduler.tell(new Scheduler.GuestsChanged(guests));
              loadMonitor.tell(new LoadMonitor.GuestsChanged(guests));
              trimmer.onTaskUpdates(guests.guests().size());
              return Behaviors.same();
            });
    host.tell(new ProcessHost.Watch(spawn(fanOut, "guests")));
    home.tell(
        new Home.SubscribeToEvents(
            batch -> {
              events.publish(batch);
              trimmer.onTaskUpdates(batch.size());
            }));
    // A deputy has the home's name but not its disks, so it cannot export files.
    if (!dependencies.deputy()) {
      home.tell(new Home.WatchPlacements(files.exports()));
      blobServer.serveFiles(files.exports()::serve);
    }
    dependencies
        .transport()
        .deliverTo(
            new Recipients(
                envelope -> home.tell(new Home.Received(envelope)),
                envelope -> {
                  if (!dependencies.deputy()) {
                    host.tell(new ProcessHost.Received(envelope));
                  }
                },
                envelope -> scheduler.tell(new Scheduler.Received(envelope)),
                envelope -> loadMonitor.tell(new LoadMonitor.Received(envelope)),
                envelope -> gateway.onMessage(envelope)));
  }

  private IdleMemoryTrimmer startMemoryTrimmer() {
    IdleMemoryTrimmer trimmer =
        new IdleMemoryTrimmer(
            this::countUnfinishedTasks,
            () -> {
              dependencies.store().releaseMemory();
              System.gc();
            });
    system
        .scheduler()
        .scheduleWithFixedDelay(
            IdleMemoryTrimmer.CHECK_INTERVAL,
            IdleMemoryTrimmer.CHECK_INTERVAL,
            () -> {
              if (!isShuttingDown) {
                trimmer.check();
              }
            },
            ExecutionContext.fromExecutor(blockingExecutor));
    return trimmer;
  }

  private long countUnfinishedTasks() {
    return AskPattern.<Home.Command, Long>ask(
            home,
            replyTo -> new Home.Read<>(HomeView::liveTaskCount, replyTo),
            OPEN_TIMEOUT,
            system.scheduler())
        .toCompletableFuture()
        .join();
  }

  private void onQueueChanged(Home.Queue queue) {
    scheduler.tell(
        new Scheduler.QueueChanged(queue.heads(), queue.waiting(), queue.unreachableHosts()));
    loadMonitor.tell(LoadMonitor.QueueChanged.of(queue));
    loadMonitor.tell(new LoadMonitor.UsageChanged(queue.usageByUser(), queue.loads()));
  }

  private BooksId awaitOpen() {
    LOG.info("event=books-opening");
    CompletableFuture<BooksId> openFuture =
        AskPattern.<Home.Command, BooksId>ask(
                home, Home.AwaitOpen::new, OPEN_TIMEOUT, system.scheduler())
            .toCompletableFuture();
    CompletableFuture.anyOf(openFuture, dependencies.stopRequested()).join();
    if (!openFuture.isDone()) {
      isShuttingDown = true;
      system.terminate();
      throw new CancellationException("the start was cancelled before the job records were open");
    }
    return openFuture.join();
  }

  HttpPort.Urls httpUrls() {
    return httpPort.urls();
  }

  /**
   * Moves the HTTP API to a new address, and makes streams reconnect from there.
   *
   * @throws DaemonException if the port cannot be bound
   */
  void moveTo(ListenAddress address) {
    httpPort.moveTo(address);
    gateway.onUrlChanged(httpUrls().url(), booksId);

    disconnectStreams(node -> true);
  }

  /** A connection to or from a vanished address would otherwise hang until its read timeout. */
  private void disconnectStreams(Predicate<NodeName> nodes) {
    fetcher.disconnect(nodes);
    homeFetcher.disconnect(nodes);
  }

  /** Returns the identity and endpoints that this node advertises to its peers. */
  ClusterLifecycle.LocalEndpoints localEndpoints() {
    return new ClusterLifecycle.LocalEndpoints(
        httpPort.address(),
        booksId,
        httpUrls().url(),
        blobServer::serve,
        this::openLegacyStreamPort);
  }

  /**
   * Opens the dedicated stream port that nodes of the first release need, and returns its
   * HOST:PORT.
   */
  private String openLegacyStreamPort() {
    ListenAddress address = httpPort.address();
    InetSocketAddress bindAddress = new InetSocketAddress(address.bindHost(), 0);
    return new NodeAddress(address.host(), blobServer.listen(bindAddress).getPort()).toString();
  }

  /** Forwards a membership change to the local actors. */
  void onMembershipChanged(MembershipView view) {
    home.tell(new Home.MembershipChanged(view));
    if (view.member() && !hasJoined) {
      hasJoined = true;
      home.tell(new Home.Joined(/* hasJoined= */ true));
    }
    placementGate.onMembershipChanged(view.member());
    disconnectStreams(node -> view.hasMovedSince(lastMembership, node));
    boolean unchanged =
        view.members().equals(lastMembership.members())
            && view.unreachable().equals(lastMembership.unreachable());
    lastMembership = view;
    if (unchanged) {
      return;
    }
    events.onMembershipChanged(view);
    LOG.info("event=membership members={} unreachable={}", view.members(), view.unreachable());
    scheduler.tell(new Scheduler.MembersChanged(view.members(), view.unreachable()));
    loadMonitor.tell(new LoadMonitor.MembersChanged(view.members(), view.unreachable()));
    view.nodes()
        .values()
        .forEach(node -> host.tell(new ProcessHost.MemberChanged(node.name(), node.reachable())));
  }

  private void onUserActivity(long idleMillis) {
    if (!isLeaving) {
      scheduler.tell(new Scheduler.IdleTimeSampled(idleMillis));
    }
  }

  /**
   * Migrates the local tasks away, then checkpoints and terminates those that remain.
   *
   * @param timeout the time allowed for migrations
   * @param shouldAbort returns true to stop waiting immediately
   */
  void drain(Duration timeout, BooleanSupplier shouldAbort) {
    isLeaving = true;
    host.tell(new ProcessHost.ModeChanged(Mode.DRAINING));
    loadMonitor.tell(new LoadMonitor.ModeChanged(Mode.DRAINING));
    long deadlineNanos = System.nanoTime() + timeout.toNanos();
    if (timeout.isPositive()) {
      ShutdownWaiter.waitFor(
          "migrating tasks away",
          AskPattern.<Scheduler.Command, Scheduler.EvacuationResult>ask(
              scheduler,
              replyTo -> new Scheduler.Evacuate("drain", id -> true, replyTo),
              timeout,
              system.scheduler()),
          timeout,
          shouldAbort);
    }
    Duration remaining = Duration.ofNanos(Math.max(0, deadlineNanos - System.nanoTime()));
    Duration stopTimeout =
        remaining.compareTo(TASK_STOP_TIMEOUT) > 0 ? remaining : TASK_STOP_TIMEOUT;
    ShutdownWaiter.waitFor(
        "terminating the remaining tasks",
        AskPattern.<ProcessHost.Command, Integer>ask(
            host, ProcessHost.ShutDown::new, stopTimeout, system.scheduler()),
        stopTimeout,
        shouldAbort);
    LOG.info("event=drained");
  }

  /**
   * Hands the running tasks over to the successor daemon.
   *
   * @return the state for the successor, or null if the handover is not possible
   */
  HostHandoverState handOver(Duration prepareTimeout, Duration successorTimeout) {
    isLeaving = true;
    loadMonitor.tell(new LoadMonitor.ModeChanged(Mode.DRAINING));
    try {
      ProcessHost.HandoverResult result =
          AskPattern.<ProcessHost.Command, ProcessHost.HandoverResult>ask(
                  host,
                  replyTo -> new ProcessHost.HandOver(prepareTimeout, successorTimeout, replyTo),
                  prepareTimeout.plus(TASK_STOP_TIMEOUT),
                  system.scheduler())
              .toCompletableFuture()
              .join();
      if (result.failure() == null) {
        return result.state();
      }
      LOG.warn("event=not-handed-over reason=\"{}\"", result.failure());
    } catch (CompletionException e) {
      LOG.warn("event=not-handed-over reason=\"{}\"", e.getCause().getMessage());
    }
    return null;
  }

  /** Closes the job records cleanly and stops the actors. */
  void stop() {
    isShuttingDown = true;
    login.ifPresent(LocalLogin::close);
    ShutdownWaiter.waitFor(
        "closing the job records",
        AskPattern.<Home.Command, Done>ask(
            home, Home.Stop::new, SHUTDOWN_TIMEOUT, system.scheduler()),
        SHUTDOWN_TIMEOUT);
    files.close();
    blobServer.close();
    fetcher.close();
    homeFetcher.close();
    system.terminate();
    ShutdownWaiter.waitFor("stopping the actors", system.getWhenTerminated(), SHUTDOWN_TIMEOUT);
    blockingExecutor.shutdownNow();
  }

  private Gateway createGateway() {
    Gateway.Dependencies gatewayDependencies =
        new Gateway.Dependencies(
            new NodeActors(home, scheduler, loadMonitor, host),
            dependencies.transport(),
            dependencies.cluster(),
            events,
            new NodeBlobs(
                dependencies.store().blobs(),
                homeFetcher,
                HostSettings.from(dependencies.settings().effectiveConfig()).checkpointBounds()),
            dependencies.store().output(),
            new JobHistory(dependencies.store().history(), dependencies.self().node()),
            dependencies.store().directory().space()::hadSpaceForNewWork,
            dependencies.settings().roles().contains(NodeSettings.HOME),
            NodeFeatures.of(
                dependencies.settings(), dependencies.keeper().cgroups(), System.getenv("PATH")),
            dependencies.key(),
            dependencies.settings().users(),
            UserName.ofThisProcess(),
            HttpPort.hostNames(dependencies.settings().network()),
            dependencies.settings().gateway(),
            Clock.systemUTC(),
            dependencies.control(),
            new LinkProbe(
                dependencies.store().home().guestBlobs(),
                fetcher,
                dependencies.keeper(),
                ThreadLocalRandom::current),
            new AttachedStreams(
                dependencies.self().node()::equals, blobServer.attachments(), fetcher),
            dependencies.store().directory().path(),
            users,
            dependencies.deputy(),
            files);
    return new Gateway(system, gatewayDependencies, blockingExecutor);
  }
}
