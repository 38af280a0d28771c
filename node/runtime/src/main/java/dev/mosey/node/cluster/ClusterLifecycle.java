package dev.mosey.node.cluster;

import com.typesafe.config.Config;
import dev.mosey.node.cluster.address.AddressMonitor;
import dev.mosey.node.cluster.address.ListenAddress;
import dev.mosey.node.cluster.address.PeerLocator;
import dev.mosey.node.config.BootClock;
import dev.mosey.node.config.NetworkSettings;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.policy.membership.RejoinBackoff;
import dev.mosey.policy.platform.Firewall;
import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.NodeRecord;
import dev.mosey.protocol.wire.RecordSync;
import dev.mosey.protocol.wire.RouteProbe;
import dev.mosey.protocol.wire.WakeTarget;
import dev.mosey.protocol.wire.WitnessRequest;
import java.net.BindException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.apache.pekko.actor.BootstrapSetup;
import org.apache.pekko.actor.CoordinatedShutdown;
import org.apache.pekko.actor.setup.ActorSystemSetup;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.AskPattern;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.cluster.typed.Cluster;
import org.apache.pekko.remote.RARP;
import org.apache.pekko.remote.artery.ArteryTransport;
import org.apache.pekko.remote.artery.tcp.SSLEngineProviderSetup;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages this node's cluster membership, from joining to leaving. It runs a dedicated actor
 * system, which terminates when the other nodes remove this one or its address changes. It then
 * starts a new system and rejoins; to the rest of the daemon, the peers merely appear unreachable
 * for a while. Thread-safe.
 */
public final class ClusterLifecycle {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterLifecycle.class);

  /** The capability to use and resolve assigned job numbers. */
  public static final String JOB_NUMBERS = "job-numbers";

  /** The capability to gossip per-user loads even if no user limits are set. */
  public static final String USER_LOADS = "user-loads";

  /** The protocol capabilities that this version adds to those of the first release. */
  public static final Set<String> CAPABILITIES =
      Set.of(
          HelloExchange.ONE_PORT,
          JOB_NUMBERS,
          USER_LOADS,
          WitnessRequest.CAPABILITY,
          RouteProbe.CAPABILITY,
          RecordSync.CAPABILITY);

  private final Dependencies dependencies;
  private final ReachabilityProbe probe;
  private volatile MembershipView view;
  private volatile ActorSystem<Membership.Command> system;
  private volatile boolean leaving;
  private volatile boolean hasBeenMember;
  private volatile Reason addressProblem;
  private final AtomicReference<LocalReports> reports = new AtomicReference<>(LocalReports.NONE);
  private final PeerLocator locator = new PeerLocator();
  private final String daemonId = UUID.randomUUID().toString();

  // Guarded by this.
  private NodePort nodePort;
  private LocalEndpoints endpoints;
  private int moves;
  private final RejoinBackoff backoff = new RejoinBackoff(new Random());

  /**
   * The services and callbacks that the lifecycle needs.
   *
   * @param transport the transport, whose endpoint runs in the cluster's actor system
   * @param records holds the known nodes and the tunes
   * @param capabilities the protocol capabilities to advertise
   * @param isRelocated true if the data directory was moved or copied
   * @param onChange called with every membership change, on this class's threads
   * @param onRefused called with the reason when this node cannot join
   */
  public record Dependencies(
      NodeSettings settings,
      ClusterKey key,
      ClusterTransport transport,
      RecordStore records,
      Set<String> capabilities,
      boolean isRelocated,
      Consumer<MembershipView> onChange,
      Consumer<Reason> onRefused) {}

  /**
   * The identity and endpoints that this node advertises.
   *
   * @param books the id of its job records
   * @param httpUrl the URL of its HTTP API
   * @param streamHandler serves a stream connection whose marker byte has been read; must not block
   * @param streamAddress opens the dedicated stream port for nodes of the first release, and
   *     returns its HOST:PORT
   */
  public record LocalEndpoints(
      ListenAddress address,
      BooksId books,
      String httpUrl,
      Consumer<Socket> streamHandler,
      Supplier<String> streamAddress) {}

  /** Lists the nodes known from earlier sessions, without joining yet. */
  public ClusterLifecycle(Dependencies dependencies) {
    this.dependencies = dependencies;
    this.probe = new ReachabilityProbe(() -> dependencies.key().sslContext());
    MemberRegistry registry =
        new MemberRegistry(dependencies.settings().name(), dependencies.records());
    this.view = registry.view(/* isMember= */ false, System.currentTimeMillis(), List.of());
  }

  /**
   * Opens the cluster port and starts looking for the cluster.
   *
   * @throws BindException if the port is in use
   */
  public synchronized void start(LocalEndpoints localEndpoints) throws BindException {
    nodePort = openPort(localEndpoints);
    endpoints = localEndpoints;
    startActorSystem(Duration.ZERO);
  }

  /**
   * Rejoins the cluster at another address. Pekko identifies a member by its address, so the actor
   * system is replaced.
   *
   * @throws BindException if the port is in use there; nothing has changed then
   */
  public synchronized void move(LocalEndpoints newEndpoints) throws BindException {
    if (!newEndpoints.address().bindHost().equals(endpoints.address().bindHost())) {
      NodePort newPort = openPort(newEndpoints);
      nodePort.close();
      nodePort = newPort;
    }
    endpoints = newEndpoints;
    moves++;
    abandon(system);
  }

  /** Terminates the system without the phases that would wait 15 s for the other members. */
  private static void abandon(ActorSystem<?> actorSystem) {
    CoordinatedShutdown.get(actorSystem)
        .run(
            CoordinatedShutdown.clusterDowningReason(),
            Optional.of(CoordinatedShutdown.PhaseBeforeActorSystemTerminate()));
  }

  /** Sets the reason why other nodes cannot reach this node's address; null clears it. */
  public void setAddressProblem(Reason problem) {
    addressProblem = problem;
    republish();
  }

  /** Reports the users with unfinished jobs at this node and at the other members. */
  public void setActiveUsers(Map<NodeName, Set<String>> users) {
    updateReports(current -> new LocalReports(users, current.wake()));
  }

  /** Publishes how to wake this machine; null withdraws that. */
  public void setWakeTarget(WakeTarget target) {
    updateReports(current -> new LocalReports(current.activeUsers(), target));
  }

  /** Announces that a machine that can be woken is going to sleep, or has woken up. */
  public void setAsleep(boolean isAsleep) {
    WakeTarget target = reports.get().wake();
    if (target != null) {
      setWakeTarget(new WakeTarget(target.mac(), target.broadcast(), target.memoryMb(), isAsleep));
    }
  }

  private void updateReports(UnaryOperator<LocalReports> change) {
    LocalReports before = reports.getAndUpdate(change);
    if (!before.equals(change.apply(before))) {
      republish();
    }
  }

  private void republish() {
    ActorSystem<Membership.Command> currentSystem = system;
    if (currentSystem != null) {
      currentSystem.tell(new Membership.PresenceChanged());
    }
  }

  public NodeSettings settings() {
    return dependencies.settings();
  }

  public RecordStore records() {
    return dependencies.records();
  }

  /** Returns the view of the cluster from which this node's address is selected. */
  public AddressMonitor.Peers peers() {
    return new AddressMonitor.Peers(
        () ->
            Stream.concat(
                    dependencies.settings().network().seeds().stream()
                        .map(seed -> new PeerLocator.Peer(seed, /* hostName= */ null)),
                    records().get().peersOf(view.self()).values().stream()
                        .map(MemberRegistry::toPeer))
                .toList(),
        this::reachesOtherMachine,
        probe::hasClusterKey,
        locator);
  }

  private boolean reachesOtherMachine() {
    return view.nodes().values().stream()
            .filter(MembershipView.Node::reachable)
            .map(node -> NodeAddress.parse(node.address()).host())
            .distinct()
            .limit(2)
            .count()
        > 1;
  }

  private NodePort openPort(LocalEndpoints localEndpoints) throws BindException {
    ListenAddress address = localEndpoints.address();
    return NodePort.open(
        address.bindHost(),
        address.bindPort(dependencies.settings().network().port()),
        Map.of(
            StreamEndpoint.MARK,
            localEndpoints.streamHandler(),
            ReachabilityProbe.MARKER,
            probe::serve));
  }

  private void startActorSystem(Duration rejoinDelay) {
    int movesAtStart = moves;
    ActorSystem<Membership.Command> actorSystem = createActorSystem(rejoinDelay);
    system = actorSystem;
    nodePort.serve(remotingPort(actorSystem));
    BoundedTermination.install(actorSystem, this::onTerminationStuck);
    actorSystem
        .getWhenTerminated()
        .whenComplete((done, failure) -> {
          if (!leaving) {
            new Thread(() -> rejoin(movesAtStart), "mosd-reboot").start();
          }
        });
  }

  /** Returns the current membership. */
  public MembershipView view() {
    return view;
  }

  /**
   * Returns a node's named resources and labels. Works for the local node even before it has
   * joined.
   */
  public Resources resourcesOf(NodeName name) {
    MembershipView.Node node = view.nodes().get(name);
    return name.equals(dependencies.settings().name())
        ? dependencies.settings().machine().namedResources()
        : node == null || !node.member() ? Resources.NONE : node.resources();
  }

  /** Returns all other known nodes, whether or not they are members now. */
  public List<MembershipView.Node> otherNodes() {
    MembershipView current = view;
    return current.nodes().values().stream()
        .filter(node -> !node.name().equals(current.self()))
        .toList();
  }

  /** Returns the internal port on which Pekko remoting listens behind the shared cluster port. */
  private static int remotingPort(ActorSystem<?> actorSystem) {
    RARP remoting = (RARP) RARP.get(actorSystem);
    ArteryTransport transport = (ArteryTransport) remoting.provider().transport();
    return (Integer) transport.bindAddress().address().port().get();
  }

  /** Returns the endpoint at which the node serves streams, or empty if unknown. */
  public Optional<StreamEndpoint> streamEndpointOf(NodeName name) {
    MembershipView.Node node = view.nodes().get(name);
    // A node mounts a copy from itself as other hosts do, and has no hello of its own.
    boolean isSelf = name.equals(view.self());
    if (node == null || (node.hello() == null && !isSelf)) {
      return Optional.empty();
    }
    boolean sharedPort = isSelf || node.hello().capabilities().contains(HelloExchange.ONE_PORT);
    String address = sharedPort ? node.address() : node.hello().streamAddress();
    int colon = address.lastIndexOf(':');
    if (colon < 0) {
      return Optional.empty();
    }
    int port = Integer.parseInt(address.substring(colon + 1));
    return Optional.of(
        new StreamEndpoint(new InetSocketAddress(address.substring(0, colon), port), sharedPort));
  }

  /** Closes the cluster port. */
  public synchronized void close() {
    if (nodePort != null) {
      nodePort.close();
    }
  }

  /**
   * Returns the cluster's actor system, which is replaced after each removal. Null before the
   * start.
   */
  public ActorSystem<?> system() {
    return system;
  }

  /**
   * Forgets a member that will not return, so that it is no longer contacted or waited for.
   *
   * @param timeout the time after which the future fails
   * @return true if the change is durable
   */
  public CompletableFuture<Boolean> forget(NodeName name, Duration timeout) {
    ActorSystem<Membership.Command> currentSystem = system;
    if (currentSystem == null) {
      return CompletableFuture.completedFuture(false);
    }
    return AskPattern.<Membership.Command, Boolean>ask(
            currentSystem,
            replyTo -> new Membership.Forget(name, replyTo),
            timeout,
            currentSystem.scheduler())
        .toCompletableFuture();
  }

  /**
   * Leaves the cluster gracefully within the timeout and terminates the actor system. Does not wait
   * if this node is not a member.
   */
  public void leave(Duration timeout) {
    leave(timeout, /* restarting= */ false);
  }

  /**
   * Leaves the cluster before an in-place restart. Waits only until this member is removed, because
   * {@code exec} discards the actor system anyway.
   */
  public void leaveForRestart(Duration timeout) {
    leave(timeout, /* restarting= */ true);
  }

  private void leave(Duration timeout, boolean restarting) {
    leaving = true;
    ActorSystem<?> currentSystem = system;
    if (currentSystem == null) {
      return;
    }
    if (!view.member()) {
      currentSystem.terminate();
      return;
    }
    try {
      CompletableFuture<Object> departure = new CompletableFuture<>();
      if (restarting) {
        org.apache.pekko.cluster.Cluster.get(currentSystem)
            .registerOnMemberRemoved(() -> departure.complete(view));
      }
      CoordinatedShutdown.get(currentSystem)
          .runAll(CoordinatedShutdown.clusterLeavingReason())
          .whenComplete((done, failure) -> departure.complete(view));
      departure.get(timeout.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException | ExecutionException e) {
      LOG.warn("event=left-without-notice: the other nodes will detect that this node has left");
      currentSystem.terminate();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      currentSystem.terminate();
    }
  }

  private void onTerminationStuck() {
    if (!leaving) {
      dependencies.onRefused().accept(JoinReasons.STUCK);
    }
  }

  private synchronized void rejoin(int movesAtStart) {
    if (moves == movesAtStart) {
      LOG.warn("event=removed-from-cluster: joining again");
    }
    updateView(new MembershipView(dependencies.settings().name(), false, view.nodes()));
    if (!leaving) {
      startActorSystem(
          moves == movesAtStart ? backoff.next(BootClock.system().millis()) : Duration.ZERO);
    }
  }

  /**
   * Returns the seeds, with the current address for those that denote other nodes on this machine.
   */
  private List<NodeAddress> seeds() {
    NetworkSettings network = dependencies.settings().network();
    return network.seeds().stream()
        .map(seed ->
            seed.host().equals(NodeAddress.AUTO)
                    || seed.host().equals(network.host()) && seed.port() != network.port()
                ? new NodeAddress(endpoints.address().host(), seed.port())
                : seed)
        .toList();
  }

  private ActorSystem<Membership.Command> createActorSystem(Duration rejoinDelay) {
    int configuredPort = dependencies.settings().network().port();
    NodeAddress address =
        new NodeAddress(
            endpoints.address().host(), configuredPort == 0 ? nodePort.port() : configuredPort);
    Config config =
        PekkoConfig.forClusterSystem(dependencies.settings(), endpoints.books().storeId(), address);
    ActorSystemSetup setup =
        ActorSystemSetup.create(
            BootstrapSetup.create(config),
            SSLEngineProviderSetup.create(extendedSystem -> new ArteryTls(dependencies.key())));
    return ActorSystem.create(guardian(endpoints, rejoinDelay), PekkoConfig.CLUSTER_SYSTEM, setup);
  }

  private Behavior<Membership.Command> guardian(LocalEndpoints endpoints, Duration rejoinDelay) {
    List<NodeAddress> seeds = seeds();
    MembershipDependencies.Presence presence =
        new MembershipDependencies.Presence(
            daemonId,
            moves,
            () -> addressProblem,
            locator,
            reports::get,
            this::firewallOf,
            rejoinDelay,
            dependencies.isRelocated() && !hasBeenMember);
    return Behaviors.setup(context -> {
      String selfAddress = Cluster.get(context.getSystem()).selfMember().address().hostPort();
      context.spawn(
          dependencies
              .transport()
              .endpointBehavior(selfAddress.substring(selfAddress.indexOf('@') + 1)),
          ClusterTransport.ENDPOINT_NAME,
          ClusterTransport.dispatcher());
      return Membership.create(
          new MembershipDependencies(
              dependencies.settings().cluster(),
              seeds,
              dependencies.transport().self(),
              endpoints.books(),
              dependencies.capabilities(),
              endpoints.httpUrl(),
              endpoints.streamAddress(),
              dependencies.transport(),
              probe,
              dependencies.key(),
              dependencies.records(),
              this::updateView,
              dependencies.onRefused(),
              this::yieldToOtherCluster,
              presence));
    });
  }

  private Firewall firewallOf(String name) {
    return Firewall.of(
        name.equals(view.self().value())
            ? resourcesOf(view.self())
            : records().get().rows().values().stream()
                .filter(row -> row.name().value().equals(name))
                .map(NodeRecord::resources)
                .findFirst()
                .orElse(Resources.NONE));
  }

  private void yieldToOtherCluster(String reason) {
    LOG.warn("event=two-clusters: {}; joining it", reason);
    ActorSystem<?> currentSystem = system;
    if (currentSystem != null) {
      abandon(currentSystem);
    }
  }

  private void updateView(MembershipView newView) {
    if (newView.member()) {
      hasBeenMember = true;
    }
    view = newView;
    dependencies.onChange().accept(newView);
  }
}
