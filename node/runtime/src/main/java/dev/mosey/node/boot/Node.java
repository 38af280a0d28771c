package dev.mosey.node.boot;

import dev.mosey.node.cluster.ClusterKey;
import dev.mosey.node.cluster.ClusterLifecycle;
import dev.mosey.node.cluster.ClusterTransport;
import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.cluster.PekkoConfig;
import dev.mosey.node.cluster.Recipients;
import dev.mosey.node.cluster.address.ListenAddress;
import dev.mosey.node.config.MultiUserSettings;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.node.files.daemon.FileService;
import dev.mosey.node.gateway.Gateway;
import dev.mosey.node.gateway.events.Events;
import dev.mosey.node.gateway.nodes.DaemonControl;
import dev.mosey.node.home.Home;
import dev.mosey.node.home.HomeView;
import dev.mosey.node.home.history.JobHistory;
import dev.mosey.node.host.GuestDirectories;
import dev.mosey.node.host.LinkProbe;
import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.host.workload.HostHandoverState;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.load.LoadMonitor;
import dev.mosey.node.login.LocalLogin;
import dev.mosey.node.power.PowerState;
import dev.mosey.node.query.NodeActors;
import dev.mosey.node.query.NodeBlobs;
import dev.mosey.node.schedule.Scheduler;
import dev.mosey.node.software.SoftwareService;
import dev.mosey.node.store.NodeStore;
import dev.mosey.node.store.blob.BlobStore;
import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.node.store.journal.StoreSetup;
import dev.mosey.node.store.table.ReadTimeout;
import dev.mosey.node.stream.AttachedStreams;
import dev.mosey.node.stream.Attachments;
import dev.mosey.node.stream.BlobFetcher;
import dev.mosey.node.stream.BlobServer;
import dev.mosey.node.stream.StreamSettings;
import dev.mosey.node.user.Users;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.UserName;
import dev.mosey.protocol.option.TimeFactor;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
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
import org.apache.pekko.actor.typed.javadsl.AskPattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import scala.concurrent.ExecutionContext;

/**
 * Starts and stops this node's services, and its actors through {@link NodeGuardian}. The daemon
 * creates the node before joining a cluster, so that the job records and ports are open by the time
 * peers learn of it.
 */
final class Node {
  private static final Logger LOG = LoggerFactory.getLogger(Node.class);
  private static final Duration SHUTDOWN_TIMEOUT = TimeFactor.scale(Duration.ofSeconds(20));
  private static final Duration TASK_STOP_TIMEOUT = TimeFactor.scale(Duration.ofSeconds(10));
  private static final Duration OPEN_TIMEOUT = TimeFactor.scale(Duration.ofMinutes(5));
  private final Dependencies dependencies;
  private final Users users;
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
  private final FileService files;
  private final SoftwareService software;
  private final Gateway gateway;
  private final CompletableFuture<Gateway> gatewayFuture = new CompletableFuture<>();
  private final PlacementGate placementGate;
  private final PowerState power = new PowerState();
  private final PowerEvents powerEvents;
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

    this.users =
        NodeUsers.of(
            dependencies.settings().users(),
            dependencies.deputy() ? null : dependencies.store().directory().path());

    this.lastMembership =
        new MembershipView(dependencies.self().node(), /* member= */ false, Map.of());
    this.events =
        new Events(
            dependencies.self(),
            dependencies.settings().gateway().eventLogCapacity(),
            Clock.systemUTC());
    NodeStore store = dependencies.store();

    StreamSettings streams = StreamSettings.from(dependencies.settings().effectiveConfig());
    this.blobServer = createBlobServer(store, streams);
    this.fetcher = createFetcher(store.home().guestBlobs(), streams);
    this.homeFetcher = createFetcher(store.blobs(), streams);
    store
        .books()
        .fatalError()
        .thenAccept(error -> dependencies.onFatalError().accept(error.getMessage()));
    this.files = createFileService();
    this.software =
        new SoftwareService(
            dependencies.settings(), users, helperDirectory(), files, fetcher::open);
    IdleMemoryTrimmer trimmer = new IdleMemoryTrimmer(this::countUnfinishedTasks, this::freeMemory);
    CompletableFuture<NodeActors> started = new CompletableFuture<>();
    this.system = startGuardian(trimmer, started);
    NodeActors actors = awaitActors(started);
    this.host = actors.host();
    this.home = actors.home();
    this.scheduler = actors.scheduler();
    this.loadMonitor = actors.loadMonitor();

    this.gateway = createGateway(actors);
    gatewayFuture.complete(gateway);
    if (!dependencies.deputy()) {
      blobServer.serveCopies((_, in, out, socket) -> gateway.copies().serve(in, out, socket));
    }
    scheduleChecks(trimmer);
    routeMessages();
    this.placementGate =
        new PlacementGate(
            store.directory(), () -> home.tell(new Home.SubscribeToQueue(this::onQueueChanged)));
    this.booksId = awaitOpen();
    // The local host always accepts this node's current job records, even if the database was
    // recreated.
    host.tell(new ProcessHost.SupersedeBooks(booksId, system.ignoreRef()));
    this.httpPort =
        new HttpPort(
            gateway,
            dependencies.settings().network(),
            dependencies.address(),
            dependencies.key(),
            dependencies.store().directory().file("local-port"));
    this.login = openLocalLogin();
    this.powerEvents = startPowerEvents();
    gateway.onOpened(httpUrls().url(), booksId);
  }

  private PowerEvents startPowerEvents() {
    PowerEvents listener =
        new PowerEvents(
            scheduler,
            () -> isLeaving,
            power,
            dependencies.settings(),
            dependencies.cluster(),
            () -> httpPort.address().host());
    if (!dependencies.deputy()) {
      listener.start();
    }
    return listener;
  }

  private ActorSystem<Void> startGuardian(
      IdleMemoryTrimmer trimmer, CompletableFuture<NodeActors> started) {
    NodeGuardian.Services services =
        new NodeGuardian.Services(
            users,
            events,
            blobServer,
            fetcher,
            homeFetcher,
            files,
            software,
            blockingExecutor,
            trimmer,
            power,
            gatewayFuture,
            () -> isLeaving,
            () -> isShuttingDown);
    return ActorSystem.create(
        NodeGuardian.create(dependencies, services, started),
        PekkoConfig.WORK_SYSTEM,
        ActorSystemSetup.create(
            BootstrapSetup.create(PekkoConfig.forWorkSystem(dependencies.settings())),
            new StoreSetup(dependencies.store().books())));
  }

  /** Rethrows the guardian's failure as it is, because it may have a message for the user. */
  private static NodeActors awaitActors(CompletableFuture<NodeActors> started) {
    try {
      return started.join();
    } catch (CompletionException e) {
      throw e.getCause() instanceof RuntimeException cause ? cause : e;
    }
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

  /** Returns a directory that the users of all tasks can enter. */
  private Path helperDirectory() {
    Path data = dependencies.store().directory().path();
    return users == Users.SINGLE_USER ? data : GuestDirectories.root(data, users);
  }

  private FileService createFileService() {
    Path data = dependencies.store().directory().path();
    return new FileService(
        dependencies.self().node(),
        dependencies.settings().files(),
        users,
        helperDirectory(),
        List.of(data, dependencies.settings().keyDirectory()),
        2 * StoreSettings.from(dependencies.settings().effectiveConfig()).space().reserveBytes(),
        fetcher::open,
        blockingExecutor);
  }

  private void routeMessages() {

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

  private void freeMemory() {
    dependencies.store().releaseMemory();
    System.gc();
  }

  private void scheduleChecks(IdleMemoryTrimmer trimmer) {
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
    power.setQueue(
        queue.loads().values().stream().anyMatch(load -> load.running() > 0),
        !queue.heads().isEmpty());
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
    if (!dependencies.deputy()) {
      powerEvents.publishWakeTarget();
    }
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
        gateway.announceRestart(successorTimeout);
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
    software.close();
    gateway.software().close();
    blobServer.close();
    fetcher.close();
    homeFetcher.close();
    system.terminate();
    ShutdownWaiter.waitFor("stopping the actors", system.getWhenTerminated(), SHUTDOWN_TIMEOUT);
    blockingExecutor.shutdownNow();
  }

  private Gateway createGateway(NodeActors actors) {
    Gateway.Dependencies gatewayDependencies =
        new Gateway.Dependencies(
            actors,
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
            files,
            software,
            power);
    return new Gateway(system, gatewayDependencies, ReadTimeout.enableOn(blockingExecutor));
  }
}
