package dev.mosey.node.boot;

import com.fasterxml.jackson.databind.json.JsonMapper;
import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.cluster.Transport;
import dev.mosey.node.config.BootClock;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.node.config.ScheduleSettings;
import dev.mosey.node.config.UnsafeSettings;
import dev.mosey.node.files.daemon.FileService;
import dev.mosey.node.gateway.Gateway;
import dev.mosey.node.gateway.events.Events;
import dev.mosey.node.home.Home;
import dev.mosey.node.home.HomeDependencies;
import dev.mosey.node.host.GuestDirectories;
import dev.mosey.node.host.HostDependencies;
import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.host.state.DurableHostStateStore;
import dev.mosey.node.host.step.StepRelay;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.node.load.Calibration;
import dev.mosey.node.load.GpuMonitor;
import dev.mosey.node.load.LinuxMachine;
import dev.mosey.node.load.LoadMonitor;
import dev.mosey.node.load.LoadStateFiles;
import dev.mosey.node.load.UserActivityMonitor;
import dev.mosey.node.load.UserActivityProbe;
import dev.mosey.node.power.PowerState;
import dev.mosey.node.query.NodeActors;
import dev.mosey.node.schedule.HealthMonitor;
import dev.mosey.node.schedule.MigrationCostFile;
import dev.mosey.node.schedule.MoveLedger;
import dev.mosey.node.schedule.NodeModeFile;
import dev.mosey.node.schedule.Scheduler;
import dev.mosey.node.schedule.SchedulerDependencies;
import dev.mosey.node.software.SoftwareService;
import dev.mosey.node.software.TaskSoftware;
import dev.mosey.node.store.NodeStore;
import dev.mosey.node.store.blob.BlobReferences;
import dev.mosey.node.store.disk.DataDirectory;
import dev.mosey.node.stream.BlobFetcher;
import dev.mosey.node.stream.BlobServer;
import dev.mosey.node.stream.MemoryTransfers;
import dev.mosey.node.user.Users;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.host.Guests;
import dev.mosey.policy.membership.ClusterRecord;
import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.option.TimeFactor;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutorService;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.DispatcherSelector;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.AskPattern;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/** The root of a node's actor system. It starts the actors and connects them to each other. */
final class NodeGuardian {
  private static final Duration QUERY_TIMEOUT = TimeFactor.scale(Duration.ofSeconds(20));
  static final String DEVICES_SETTING = "mosd.guests.devices";
  private final Transport transport;
  private final CrashInjector crashInjector;
  private final CompletableFuture<ActorRef<LoadMonitor.Command>> loadMonitorFuture =
      new CompletableFuture<>();

  private final ActorContext<Void> context;
  private final Node.Dependencies dependencies;
  private final Services services;
  private final GpuMonitor gpuMonitor;
  private final ActorRef<Home.Command> home;
  private final ActorRef<ProcessHost.Command> host;
  private final ActorRef<Scheduler.Command> scheduler;
  private final ActorRef<LoadMonitor.Command> loadMonitor;

  /**
   * The parts of a node that are not actors.
   *
   * @param gateway completes after the actors have started, because the gateway needs them
   */
  record Services(
      Users users,
      Events events,
      BlobServer blobServer,
      BlobFetcher fetcher,
      BlobFetcher homeFetcher,
      FileService files,
      SoftwareService software,
      ExecutorService blockingExecutor,
      IdleMemoryTrimmer trimmer,
      PowerState power,
      CompletableFuture<Gateway> gateway,
      BooleanSupplier isLeaving,
      BooleanSupplier isShuttingDown) {}

  /** Creates the guardian, which completes {@code started} with the actors or with its failure. */
  static Behavior<Void> create(
      Node.Dependencies dependencies, Services services, CompletableFuture<NodeActors> started) {
    return Behaviors.setup(context -> {
      try {
        NodeGuardian node = new NodeGuardian(context, dependencies, services);
        started.complete(new NodeActors(node.home, node.scheduler, node.loadMonitor, node.host));
      } catch (RuntimeException | Error e) {
        started.completeExceptionally(e);
      }
      return Behaviors.empty();
    });
  }

  private NodeGuardian(
      ActorContext<Void> context, Node.Dependencies dependencies, Services services) {
    this.context = context;
    this.dependencies = dependencies;
    this.services = services;
    UnsafeSettings unsafe = dependencies.settings().unsafe();
    this.transport = FaultInjectingTransport.wrapIfEnabled(dependencies.transport(), unsafe);
    this.crashInjector = new CrashInjector(unsafe.haltAt(), unsafe.haltCount());
    this.gpuMonitor = createGpuMonitor();
    this.host = spawn(ProcessHost.create(hostDependencies()), "host");
    this.home = spawn(Home.create(homeDependencies()), "home");
    home.tell(new Home.Joined(/* hasJoined= */ false));
    this.scheduler = spawn(Scheduler.create(schedulerDependencies()), "scheduler");
    this.loadMonitor = spawn(LoadMonitor.create(loadMonitorDependencies()), "loads");
    loadMonitorFuture.complete(loadMonitor);
    startUserActivityMonitor();
    spawn(
        ActorWatchdog.create(
            essentialActors(), services.isShuttingDown(), dependencies.onFatalError()),
        "vitals");
    connectActors();
  }

  private <T> CompletableFuture<T> withGateway(Function<Gateway, CompletionStage<T>> request) {
    return services.gateway().thenCompose(request);
  }

  /** The actors do not share the threads of the HTTP API, whose requests may wait for a disk. */
  private <T> ActorRef<T> spawn(Behavior<T> behavior, String name) {
    return context.spawn(behavior, name, DispatcherSelector.fromConfig("mosd-urgent-dispatcher"));
  }

  /** Subscribes the actors to each other's updates. */
  private void connectActors() {
    Behavior<Guests> fanOut =
        Behaviors.receiveMessage(guests -> {
          scheduler.tell(new Scheduler.GuestsChanged(guests));
          services.software().pins().setGuests(guests.guests());
          loadMonitor.tell(new LoadMonitor.GuestsChanged(guests));
          services.trimmer().onTaskUpdates(guests.guests().size());
          gpuMonitor.setHasTasks(
              guests.guests().stream()
                  .anyMatch(guest ->
                      guest.spec().resources().get(Resources.GPU) > 0
                          || guest.spec().resources().exclusive()));
          services.power().setHasGuests(guests.usedSlots() > 0);
          return Behaviors.same();
        });
    host.tell(new ProcessHost.Watch(spawn(fanOut, "guests")));
    home.tell(
        new Home.SubscribeToEvents(batch -> {
          services.events().publish(batch);
          services.trimmer().onTaskUpdates(batch.size());
        }));
    dependencies.cluster().records().subscribe(this::onRecordChanged);
    // A deputy has the home's name but not its disks, so it cannot export files.
    if (!dependencies.deputy()) {
      home.tell(new Home.WatchPlacements(services.files().exports()));
      services.blobServer().serveFiles(services.files().exports()::serve);
      services
          .blobServer()
          .serveSnapshots((line, in, out, _) -> services.software().serve(line, in, out));
      services
          .software()
          .queue()
          .onChange(copies -> {
            loadMonitor.tell(new LoadMonitor.CopiesChanged(copies));
            services.trimmer().onTaskUpdates(copies.size());
          });
    }
  }

  /** Completes a {@code mosctl forget} that this node has missed. */
  private void onRecordChanged(ClusterRecord before, ClusterRecord after) {
    after
        .forgottenSince(before)
        .forEach((node, atMillis) -> {
          if (node.equals(dependencies.self().node())) {
            return;
          }
          host.tell(new ProcessHost.ForgetHome(node, context.getSystem().ignoreRef()));
          // A member is evidently running, and will rewrite its row.
          if (!dependencies.cluster().view().members().contains(node)) {
            home.tell(new Home.InternalCommand(new BooksCommand.ForgetNode(node, atMillis)));
          }
        });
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
              services.blockingExecutor(),
              this::onUserActivity),
          "keyboard");
    }
    ScheduleSettings.Health health = dependencies.settings().schedule().health();
    if (health.isEnabled()) {
      Thread monitor = new HealthMonitor(health).start(this::onHealthChanged);
      context.getSystem().getWhenTerminated().thenRun(monitor::interrupt);
    }
  }

  /** Returns the actors whose failure shuts the node down, by their user-facing names. */
  private Map<String, ActorRef<?>> essentialActors() {
    return Map.of("host", host, "home", home, "scheduler", scheduler, "load monitor", loadMonitor);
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
            services.homeFetcher(),
            id -> withGateway(gateway -> gateway.dependencyApi().fetchOutcome(id)),
            check -> withGateway(gateway -> gateway.dependencyApi().fetchClaims(check)),
            (id, user, after) ->
                withGateway(gateway -> gateway.fetchFinishedResults(id, user, after))),
        dependencies.settings().home(),
        new HomeDependencies.Rules(
            dependencies.settings().policy().books(),
            dependencies.settings().policy().lease(),
            dependencies.settings().unsafe().rules()),
        crashInjector,
        Clock.systemUTC(),
        BootClock.system(),
        dependencies.onFatalError(),
        services.users());
  }

  private String addressOf(NodeName name) {
    MembershipView.Node node = dependencies.cluster().view().nodes().get(name);
    return node == null ? null : NodeAddress.parse(node.address()).host();
  }

  private GpuMonitor createGpuMonitor() {
    NodeSettings settings = dependencies.settings();
    return new GpuMonitor(
        Path.of("/"),
        dependencies.deputy()
            ? List.of()
            : settings.machine().devices().getOrDefault(Resources.GPU, List.of()),
        HostSettings.from(settings.effectiveConfig()).gpus());
  }

  private HostDependencies hostDependencies() {
    NodeStore store = dependencies.store();
    StepRelay stepRelay = new StepRelay(services.fetcher()::open);
    services.blobServer().serveSteps((line, in, out, _) -> stepRelay.serve(line, in, out));
    MemoryTransfers memoryTransfers = new MemoryTransfers(services.fetcher()::open);
    services.blobServer().serveMemory(memoryTransfers::serve);
    return new HostDependencies(
        memoryTransfers,
        NodeCapacity::freeMemoryBytes,
        stepRelay,
        this::addressOf,
        gpuMonitor,
        dependencies.deputy() ? new MutedTransport(transport) : transport,
        store.directory().instanceId(),
        dependencies.keeper(),
        store.home().guestBlobs(),
        services.fetcher(),
        services.blobServer().attachments(),
        new DurableHostStateStore(
            store.spool(), store.directory().file("guests"), (JsonMapper) Json.MAPPER),
        BootClock.system(),
        Clock.systemUTC(),
        GuestDirectories.root(store.directory().path(), services.users()),
        NodeCapacity.from(dependencies.settings()),
        HostSettings.from(dependencies.settings().effectiveConfig()),
        dependencies.settings().policy().guests(),
        dependencies.settings().unsafe().rules(),
        crashInjector,
        dependencies.inheritedState(),
        dependencies.cluster()::otherNodes,
        services.users(),
        spec -> withGateway(gateway -> gateway.jobFiles().prepare(spec)),
        new TaskSoftware(
            dependencies.self().node(),
            services.software(),
            (node, difference) ->
                withGateway(gateway -> gateway.software().report(node, difference))),
        services.files().mounts(),
        resumption -> withGateway(gateway -> gateway.rollBack(resumption)));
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
            .observedBy(services.events()::publishMove),
        new NodeModeFile(directory.path()),
        new MigrationCostFile(directory.path()),
        BootClock.system(),
        Clock.systemUTC(),
        new SplittableRandom(),
        update -> home.tell(new Home.InternalCommand(update)),
        host::tell,
        (mode, reason) ->
            loadMonitorFuture.thenAccept(
                monitor -> monitor.tell(new LoadMonitor.ModeChanged(mode, reason))),
        next ->
            loadMonitorFuture.thenAccept(
                monitor -> monitor.tell(new LoadMonitor.NextJobChanged(next))),
        id -> withGateway(gateway -> gateway.findOutcome(id)),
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
        dependencies.cluster().records(),
        dependencies.settings().machine().speed(),
        Calibration::measure,
        BootClock.system(),
        Clock.systemUTC(),
        new SplittableRandom(),
        table -> scheduler.tell(new Scheduler.LoadsChanged(table)),
        tunes -> scheduler.tell(new Scheduler.TunesChanged(tunes)),
        (usage, userLoads) -> home.tell(new Home.SharesChanged(usage, userLoads)),
        dependencies.cluster()::setActiveUsers);
  }

  private BlobReferences guestBlobsInUse() {
    return AskPattern.<ProcessHost.Command, BlobReferences>ask(
            host, ProcessHost.BlobsInUse::new, QUERY_TIMEOUT, context.getSystem().scheduler())
        .toCompletableFuture()
        .join();
  }

  private void onUserActivity(long idleMillis) {
    if (!services.isLeaving().getAsBoolean()) {
      scheduler.tell(new Scheduler.IdleTimeSampled(idleMillis));
    }
  }

  private void onHealthChanged(String problem) {
    if (!services.isLeaving().getAsBoolean()) {
      scheduler.tell(new Scheduler.HealthChanged(problem));
    }
  }
}
