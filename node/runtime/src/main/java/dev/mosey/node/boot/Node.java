package dev.mosey.node.boot;

import com.fasterxml.jackson.databind.json.JsonMapper;
import dev.mosey.node.cluster.ClusterKey;
import dev.mosey.node.cluster.ClusterLifecycle;
import dev.mosey.node.cluster.ClusterTransport;
import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.cluster.PekkoConfig;
import dev.mosey.node.cluster.Recipients;
import dev.mosey.node.cluster.Transport;
import dev.mosey.node.config.BootClock;
import dev.mosey.node.config.ConfigProblems;
import dev.mosey.node.config.MultiUserSettings;
import dev.mosey.node.config.NetworkSettings;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.node.config.UnsafeSettings;
import dev.mosey.node.files.JobFiles;
import dev.mosey.node.files.daemon.FileService;
import dev.mosey.node.gateway.Events;
import dev.mosey.node.gateway.Gateway;
import dev.mosey.node.home.Home;
import dev.mosey.node.home.HomeDependencies;
import dev.mosey.node.home.JobHistory;
import dev.mosey.node.host.DurableHostStateStore;
import dev.mosey.node.host.HostHandoverState;
import dev.mosey.node.host.HostSettings;
import dev.mosey.node.host.LinkProbe;
import dev.mosey.node.host.ProcessHost;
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
import dev.mosey.node.store.Backup;
import dev.mosey.node.store.DataDirectory;
import dev.mosey.node.store.NodeStore;
import dev.mosey.node.store.journal.StoreSetup;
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
import java.util.function.Function;
import org.apache.pekko.Done;
import org.apache.pekko.actor.BootstrapSetup;
import org.apache.pekko.actor.setup.ActorSystemSetup;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.Props;
import org.apache.pekko.actor.typed.javadsl.AskPattern;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates this node's actors and connects them to each other. The daemon creates the node before
 * joining a cluster, so that the job records and ports are open by the time peers learn of it.
 */
final class Node {
  private static final Logger LOG = LoggerFactory.getLogger(Node.class);
  private static final Duration END_PATIENCE = Duration.ofSeconds(20);
  private static final Duration STOP_PATIENCE = Duration.ofSeconds(10);
  private static final Duration OPEN_PATIENCE = Duration.ofMinutes(5);
  private static final String DEVICES = "mosd.guests.devices";
  private final Parts parts;
  private final Transport post;
  private final Users users;
  private final CrashInjector halt;
  private final Events events;
  private final ActorSystem<Void> system;
  private final ExecutorService blocking = Executors.newVirtualThreadPerTaskExecutor();
  private final BlobServer blobServer;
  private final BlobFetcher fetcher;
  private final BlobFetcher homeFetcher;
  private final ActorRef<Home.Command> home;
  private final ActorRef<ProcessHost.Command> host;
  private final ActorRef<Scheduler.Command> scheduler;
  private final ActorRef<LoadMonitor.Command> loads;
  private final CompletableFuture<ActorRef<LoadMonitor.Command>> loadsKnown =
      new CompletableFuture<>();
  private final FileService files;
  private final CompletableFuture<JobFiles> jobFiles = new CompletableFuture<>();
  private final Gateway gateway;
  private final PlacementGate gate;
  private final HttpPort.Urls http;
  private final Optional<LocalLogin> login;
  private final BooksId books;
  private MembershipView told;
  private boolean joined;
  private volatile boolean ending;

  /**
   * True once a drain or handover has begun. Owner activity is then ignored, so that it cannot
   * reopen the node to guests.
   */
  private volatile boolean leaving;

  /**
   * The services and callbacks that a node needs.
   *
   * @param keeper supervises the node's workloads
   * @param self this node's name and session
   * @param broken receives a one-line message when the node must exit
   * @param givenUp completes when the daemon is asked to stop or has failed
   * @param shutDown stops the daemon cleanly, with the given drain timeout or, if null, the
   *     configured one
   * @param restart restarts the daemon in place, with a new advertised address unless null
   * @param foresight predicts the configuration problems of a restarted daemon; see {@link
   *     Gateway.Daemon}
   * @param adoption opens the job records on a lost node's disk that was moved to this machine
   * @param carried the state handed over by the previous daemon, or null
   * @param deputy true if this node stands in for an unreachable home under that home's name. A
   *     deputy runs no tasks and must not report on behalf of the host of that name
   */
  record Parts(
      NodeSettings settings,
      ClusterKey key,
      NodeStore store,
      Keeper keeper,
      ClusterTransport office,
      ClusterLifecycle cluster,
      HostId self,
      Consumer<String> broken,
      CompletableFuture<?> givenUp,
      Consumer<Duration> shutDown,
      Consumer<String> restart,
      Function<String, Optional<ConfigProblems>> foresight,
      Gateway.Adoption adoption,
      HostHandoverState carried,
      boolean deputy) {}

  private Node(Parts parts) {
    this.parts = parts;
    UnsafeSettings unsafe = parts.settings().unsafe();
    this.users =
        NodeUsers.of(
            parts.settings().users(),
            parts.keeper().supervision(),
            parts.deputy() ? null : parts.store().directory().path());
    this.post = FaultInjectingTransport.over(parts.office(), unsafe);
    this.halt = new CrashInjector(unsafe.haltAt(), unsafe.haltCount());
    this.told = new MembershipView(parts.self().node(), false, Map.of());
    this.events =
        new Events(parts.self(), parts.settings().gateway().eventsKept(), Clock.systemUTC());
    NodeStore store = parts.store();
    this.system =
        ActorSystem.create(
            Behaviors.empty(),
            PekkoConfig.WORK_SYSTEM,
            ActorSystemSetup.create(
                BootstrapSetup.create(PekkoConfig.work(parts.settings())),
                new StoreSetup(store.books())));
    StreamSettings streams = StreamSettings.from(parts.settings().all());
    this.blobServer =
        BlobServer.create(
            parts.key()::sslContext,
            store.home().guestBlobs(),
            streams,
            new Attachments(
                streams.attached(),
                parts.carried() == null ? List.of() : parts.carried().streams()));
    this.fetcher =
        new BlobFetcher(
            parts.cluster()::streamOf, parts.key()::sslContext, store.home().guestBlobs(), streams);
    this.homeFetcher =
        new BlobFetcher(parts.cluster()::streamOf, parts.key()::sslContext, store.blobs(), streams);
    store.books().broken().thenAccept(why -> parts.broken().accept(why.getMessage()));
    this.files = fileService();
    this.host = spawn(ProcessHost.create(hostParts()), "host");
    this.home = spawn(Home.create(homeParts()), "home");
    home.tell(new Home.Joined(false));
    this.scheduler = spawn(Scheduler.create(schedulerParts()), "scheduler");
    this.loads = spawn(LoadMonitor.create(loadParts()), "loads");
    loadsKnown.complete(loads);
    if (!parts.settings().schedule().door().none()) {
      UserActivityProbe keyboard =
          new UserActivityProbe(Path.of(parts.settings().all().getString(DEVICES)));
      spawn(
          UserActivityMonitor.create(keyboard::idleMillis, blocking, this::keyboardSeen),
          "keyboard");
    }
    spawn(ActorWatchdog.create(vital(), () -> ending, parts.broken()), "vitals");
    this.gateway = gateway();
    jobFiles.complete(gateway.jobFiles());
    wire();
    this.gate =
        new PlacementGate(store.directory(), () -> home.tell(new Home.Observe(this::queueChanged)));
    this.books = awaitOpen();
    // The local host always accepts this node's current job records, even if the database was
    // recreated.
    host.tell(new ProcessHost.Succeed(books, system.ignoreRef()));
    this.http = HttpPort.open(gateway, parts.settings().network(), parts.key());
    this.login = login();
    gateway.opened(http.url(), books);
  }

  /**
   * Opens the login socket that identifies local users in a multi-user cluster. A deputy leaves
   * this to the machine's regular node.
   */
  private Optional<LocalLogin> login() {
    MultiUserSettings users = parts.settings().users();
    if (!users.shared() || parts.deputy()) {
      return Optional.empty();
    }
    try {
      return Optional.of(
          LocalLogin.open(
              users.login(),
              new LocalLogin.Parts(
                  parts.key()::personalToken,
                  users.administrators(),
                  parts.self().node().value(),
                  http.here(),
                  Clock.systemUTC())));
    } catch (IOException refused) {
      throw new DaemonException(
          DaemonException.REFUSED,
          refused.getMessage(),
          "set mosd.users.login to another path for the login socket");
    }
  }

  /**
   * Starts the actors and returns once the job records and the HTTP port are open.
   *
   * @throws DaemonException with a user-facing message
   * @throws CancellationException if a stop was requested before the job records were open
   */
  static Node start(Parts parts) {
    return new Node(parts);
  }

  private <T> ActorRef<T> spawn(Behavior<T> behavior, String name) {
    return system.systemActorOf(behavior, name, Props.empty());
  }

  /** Returns the actors whose failure shuts the node down, by their user-facing names. */
  private Map<String, ActorRef<?>> vital() {
    return Map.of("host", host, "home", home, "scheduler", scheduler, "load monitor", loads);
  }

  private FileService fileService() {
    Path data = parts.store().directory().path();
    return new FileService(
        parts.self().node(),
        parts.settings().files(),
        users,
        users == Users.ONE ? data : ProcessHost.directory(data, users),
        List.of(data, parts.settings().keyDirectory()),
        fetcher::open,
        blocking);
  }

  private HomeDependencies homeParts() {
    NodeStore store = parts.store();
    return new HomeDependencies(
        new FencedTransport(post, store.books()),
        store.home(),
        "mosey.journal",
        "mosey.snapshots",
        parts.settings().unsafe().cutBack()
            ? store.output()
            : new NonTruncatingOutputStore(store.output()),
        store::historyAgain,
        store.directory().space(),
        homeFetcher,
        id -> this.gateway.dependency(id),
        (id, user, after) -> this.gateway.finished(id, user, after),
        this::blobsOfGuests,
        parts.settings().home(),
        parts.settings().policy().books(),
        parts.settings().policy().lease(),
        parts.settings().unsafe().rules(),
        halt,
        Clock.systemUTC(),
        BootClock.system(),
        parts.broken(),
        users);
  }

  private ProcessHost.Parts hostParts() {
    NodeStore store = parts.store();
    return new ProcessHost.Parts(
        parts.deputy() ? new MutedTransport(post) : post,
        store.directory().mark(),
        parts.keeper(),
        store.home().guestBlobs(),
        fetcher,
        blobServer.attachments(),
        new DurableHostStateStore(
            store.spool(), store.directory().file("guests"), (JsonMapper) Json.MAPPER),
        BootClock.system(),
        Clock.systemUTC(),
        ProcessHost.directory(store.directory().path(), users),
        NodeCapacity.by(parts.settings()),
        HostSettings.from(parts.settings().all()),
        parts.settings().policy().guests(),
        parts.settings().unsafe().rules(),
        halt,
        parts.carried(),
        parts.cluster()::otherKinds,
        users,
        spec -> jobFiles.thenCompose(known -> known.prepare(spec)),
        files.mounts(),
        resumption -> this.gateway.rollBack(resumption));
  }

  private SchedulerDependencies schedulerParts() {
    DataDirectory directory = parts.store().directory();
    return new SchedulerDependencies(
        parts.settings().schedule(),
        post,
        new MoveLedger(
                directory.path(),
                parts.settings().schedule().ledgerBytes(),
                parts.settings().schedule().ledgerLines())
            .observedBy(events::moved),
        new NodeModeFile(directory.path()),
        new MigrationCostFile(directory.path()),
        BootClock.system(),
        Clock.systemUTC(),
        new SplittableRandom(),
        learnt -> home.tell(new Home.Learnt(learnt)),
        host::tell,
        mode -> loadsKnown.thenAccept(known -> known.tell(new LoadMonitor.ModeChanged(mode))),
        next -> loadsKnown.thenAccept(known -> known.tell(new LoadMonitor.NextChanged(next))),
        id -> this.gateway.fate(id),
        parts.cluster()::has);
  }

  private LoadMonitor.Parts loadParts() {
    return new LoadMonitor.Parts(
        parts.settings().load(),
        post,
        new LinuxMachine(),
        new LoadStateFiles(
            parts.store().directory().path(),
            parts.settings().keyDirectory(),
            LinuxMachine.hostName()),
        parts.settings().machine().speed(),
        Calibration::measure,
        BootClock.system(),
        Clock.systemUTC(),
        new SplittableRandom(),
        table -> scheduler.tell(new Scheduler.LoadsChanged(table)),
        tunes -> scheduler.tell(new Scheduler.TunesChanged(tunes)),
        (used, has) -> home.tell(new Home.SharesChanged(used, has)));
  }

  private Set<String> blobsOfGuests() {
    return AskPattern.<ProcessHost.Command, Set<String>>ask(
            host, ProcessHost.BlobsInUse::new, END_PATIENCE, system.scheduler())
        .toCompletableFuture()
        .join();
  }

  /**
   * Subscribes the actors to each other's updates, and routes incoming messages to their
   * recipients.
   */
  private void wire() {
    Behavior<ProcessHost.Guests> fanOut =
        Behaviors.receiveMessage(
            guests -> {
              scheduler.tell(new Scheduler.GuestsChanged(guests));
              loads.tell(new LoadMonitor.GuestsChanged(guests));
              return Behaviors.same();
            });
    host.tell(new ProcessHost.Watch(spawn(fanOut, "guests")));
    home.tell(new Home.Follow(events::told));
    // A deputy has the home's name but not its disks, so it cannot export files.
    if (!parts.deputy()) {
      home.tell(new Home.WatchPlacements(files.exports()));
      blobServer.serveFiles(files.exports()::serve);
    }
    parts
        .office()
        .deliverTo(
            new Recipients(
                envelope -> home.tell(new Home.Received(envelope)),
                envelope -> {
                  if (!parts.deputy()) {
                    host.tell(new ProcessHost.Received(envelope));
                  }
                },
                envelope -> scheduler.tell(new Scheduler.Received(envelope)),
                envelope -> loads.tell(new LoadMonitor.Received(envelope)),
                envelope -> gateway.received(envelope)));
  }

  private void queueChanged(Home.Queue queue) {
    scheduler.tell(new Scheduler.QueueChanged(queue.heads(), queue.waiting(), queue.silent()));
    loads.tell(LoadMonitor.QueueChanged.of(queue));
    loads.tell(new LoadMonitor.UseChanged(queue.used(), queue.loads()));
  }

  private BooksId awaitOpen() {
    LOG.info("event=books-opening");
    CompletableFuture<BooksId> open =
        AskPattern.<Home.Command, BooksId>ask(
                home, Home.WhenOpen::new, OPEN_PATIENCE, system.scheduler())
            .toCompletableFuture();
    CompletableFuture.anyOf(open, parts.givenUp()).join();
    if (!open.isDone()) {
      ending = true;
      system.terminate();
      throw new CancellationException("the start was cancelled before the job records were open");
    }
    return open.join();
  }

  /** Returns the API URL for tools on this machine. */
  String httpHere() {
    return http.here();
  }

  /** Returns the identity and endpoints that this node advertises to its peers. */
  ClusterLifecycle.Presence presence() {
    return new ClusterLifecycle.Presence(books, http.url(), blobServer::serve, this::streamsAlone);
  }

  /**
   * Opens the dedicated stream port that nodes of the first release need, and returns its
   * HOST:PORT.
   */
  private String streamsAlone() {
    NetworkSettings network = parts.settings().network();
    InetSocketAddress any = new InetSocketAddress(network.bindHost(), 0);
    return new NodeAddress(network.host(), blobServer.listen(any).getPort()).toString();
  }

  /** Forwards a membership change to the local actors. */
  void membership(MembershipView view) {
    if (view.member() && !joined) {
      joined = true;
      home.tell(new Home.Joined(true));
    }
    gate.membership(view.member());
    boolean same =
        view.members().equals(told.members()) && view.unreachable().equals(told.unreachable());
    told = view;
    if (same) {
      return;
    }
    events.membership(view);
    LOG.info("event=membership members={} unreachable={}", view.members(), view.unreachable());
    scheduler.tell(new Scheduler.MembersChanged(view.members(), view.unreachable()));
    loads.tell(new LoadMonitor.MembersChanged(view.members(), view.unreachable()));
    view.nodes()
        .values()
        .forEach(node -> host.tell(new ProcessHost.MemberChanged(node.name(), node.reachable())));
  }

  private void keyboardSeen(long idleMillis) {
    if (!leaving) {
      scheduler.tell(new Scheduler.KeyboardSeen(idleMillis));
    }
  }

  /**
   * Migrates the local tasks away, then checkpoints and terminates those that remain.
   *
   * @param bound the time allowed for migrations
   * @param impatient returns true to stop waiting immediately
   */
  void drain(Duration bound, BooleanSupplier impatient) {
    leaving = true;
    host.tell(new ProcessHost.ModeChanged(Mode.DRAINING));
    loads.tell(new LoadMonitor.ModeChanged(Mode.DRAINING));
    long until = System.nanoTime() + bound.toNanos();
    if (bound.isPositive()) {
      ShutdownWaiter.waitFor(
          "migrating tasks away",
          AskPattern.<Scheduler.Command, Scheduler.Evacuated>ask(
              scheduler,
              replyTo -> new Scheduler.Evacuate("drain", id -> true, replyTo),
              bound,
              system.scheduler()),
          bound,
          impatient);
    }
    Duration left = Duration.ofNanos(Math.max(0, until - System.nanoTime()));
    Duration stopping = left.compareTo(STOP_PATIENCE) > 0 ? left : STOP_PATIENCE;
    ShutdownWaiter.waitFor(
        "terminating the remaining tasks",
        AskPattern.<ProcessHost.Command, Integer>ask(
            host, ProcessHost.ShutDown::new, stopping, system.scheduler()),
        stopping,
        impatient);
    LOG.info("event=drained");
  }

  /**
   * Hands the running tasks over to the successor daemon.
   *
   * @return the state for the successor, or null if the handover is not possible
   */
  HostHandoverState handOver(Duration ready, Duration patience) {
    leaving = true;
    loads.tell(new LoadMonitor.ModeChanged(Mode.DRAINING));
    try {
      ProcessHost.Handing answer =
          AskPattern.<ProcessHost.Command, ProcessHost.Handing>ask(
                  host,
                  replyTo -> new ProcessHost.HandOver(ready, patience, replyTo),
                  ready.plus(STOP_PATIENCE),
                  system.scheduler())
              .toCompletableFuture()
              .join();
      if (answer.refused() == null) {
        return answer.over();
      }
      LOG.warn("event=not-handed-over reason=\"{}\"", answer.refused());
    } catch (CompletionException failed) {
      LOG.warn("event=not-handed-over reason=\"{}\"", failed.getCause().getMessage());
    }
    return null;
  }

  /** Closes the job records cleanly and stops the actors. */
  void end() {
    ending = true;
    login.ifPresent(LocalLogin::close);
    ShutdownWaiter.waitFor(
        "closing the job records",
        AskPattern.<Home.Command, Done>ask(home, Home.Stop::new, END_PATIENCE, system.scheduler()),
        END_PATIENCE);
    files.close();
    blobServer.close();
    fetcher.close();
    homeFetcher.close();
    system.terminate();
    ShutdownWaiter.waitFor("stopping the actors", system.getWhenTerminated(), END_PATIENCE);
    blocking.shutdownNow();
  }

  private Gateway gateway() {
    Gateway.Parts wanted =
        new Gateway.Parts(
            new Gateway.Actors(home, scheduler, loads, host),
            parts.office(),
            parts.cluster(),
            events,
            new Gateway.Blobs(
                parts.store().blobs(),
                homeFetcher,
                HostSettings.from(parts.settings().all()).checkpointBounds()),
            parts.store().output(),
            new JobHistory(parts.store().history(), parts.self().node()),
            parts.store().directory().space()::admitsNewWork,
            parts.settings().roles().contains(NodeSettings.HOME),
            NodeFeatures.of(
                parts.settings(),
                parts.keeper().supervision(),
                parts.keeper().groups(),
                System.getenv("PATH")),
            parts.key(),
            parts.settings().users(),
            UserName.ofThisProcess(),
            HttpPort.hostNames(parts.settings().network()),
            parts.settings().gateway(),
            Clock.systemUTC(),
            new Gateway.Daemon(
                parts.shutDown(),
                parts.restart(),
                parts.foresight(),
                directory -> Backup.create(parts.store(), directory),
                parts.adoption()),
            new LinkProbe(
                parts.store().home().guestBlobs(),
                fetcher,
                parts.keeper(),
                ThreadLocalRandom::current),
            new AttachedStreams(parts.self().node()::equals, blobServer.attachments(), fetcher),
            parts.store().directory().path(),
            users,
            parts.deputy(),
            files);
    return new Gateway(system, wanted, blocking);
  }
}
