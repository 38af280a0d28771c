package dev.mosey.node.cluster;

import com.typesafe.config.Config;
import dev.mosey.node.config.NetworkSettings;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.node.stream.StreamEndpoint;
import dev.mosey.policy.balance.MachineCompatibility;
import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.Resources;
import java.net.BindException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Supplier;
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
 * system, which terminates when the other nodes remove this one. It then starts a new system and
 * rejoins; to the rest of the daemon, the peers merely appear unreachable for a while. Thread-safe.
 */
public final class ClusterLifecycle {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterLifecycle.class);

  /** The protocol capabilities that this version adds to those of the first release. */
  public static final Set<String> CAPABILITIES = Set.of(HelloExchange.ONE_PORT);

  private final Parts parts;
  private final ReachabilityProbe courier;
  private volatile MembershipView view;
  private volatile ActorSystem<Membership.Command> system;
  private volatile boolean leaving;
  private NodePort door;

  /**
   * The services and callbacks that the lifecycle needs.
   *
   * @param office the transport, whose endpoint runs in the cluster's actor system
   * @param file stores the known members
   * @param capabilities the protocol capabilities to advertise
   * @param changed called with every membership change, on this class's threads
   * @param refused called with the reason when this node cannot join
   */
  public record Parts(
      NodeSettings settings,
      ClusterKey key,
      ClusterTransport office,
      MemberFile file,
      Set<String> capabilities,
      Consumer<MembershipView> changed,
      Consumer<Reason> refused) {}

  /**
   * The identity and endpoints that this node advertises.
   *
   * @param books the id of its job records
   * @param httpUrl the URL of its HTTP API
   * @param streams serves a stream connection whose marker byte has been read; must not block
   * @param streamAddress opens the dedicated stream port for nodes of the first release, and
   *     returns its HOST:PORT
   */
  public record Presence(
      BooksId books, String httpUrl, Consumer<Socket> streams, Supplier<String> streamAddress) {}

  /**
   * Loads the members known from earlier sessions, without joining yet.
   *
   * @throws IllegalArgumentException if the member file cannot be parsed
   */
  public ClusterLifecycle(Parts parts) {
    this.parts = parts;
    this.courier = new ReachabilityProbe(() -> parts.key().sslContext());
    MemberRegistry met = new MemberRegistry(parts.settings().name(), parts.file().read());
    this.view = met.view(false, System.currentTimeMillis(), List.of());
  }

  /**
   * Opens the cluster port and starts looking for the cluster.
   *
   * @throws BindException if the port is in use
   */
  public void begin(Presence presence) throws BindException {
    if (door == null) {
      NetworkSettings network = parts.settings().network();
      Map<Byte, Consumer<Socket>> others =
          Map.of(StreamEndpoint.MARK, presence.streams(), ReachabilityProbe.MARK, courier::serve);
      door = NodePort.open(network.bindHost(), network.port(), others);
    }
    ActorSystem<Membership.Command> started = start(presence);
    system = started;
    door.serve(remotingPort(started));
    BoundedTermination.bound(started, this::hopeless);
    started
        .getWhenTerminated()
        .whenComplete(
            (done, failure) -> {
              if (!leaving) {
                new Thread(() -> again(presence), "mosd-reboot").start();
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
  public Resources has(NodeName name) {
    MembershipView.Node known = view.nodes().get(name);
    return name.equals(parts.settings().name())
        ? parts.settings().machine().has()
        : known == null ? Resources.NONE : known.has();
  }

  /**
   * Returns the migration compatibility of each other member, with null for a member that
   * advertises none.
   */
  public List<MachineCompatibility> otherKinds() {
    List<MachineCompatibility> kinds = new ArrayList<>();
    for (MembershipView.Node node : view.nodes().values()) {
      if (node.member() && !node.name().equals(view.self())) {
        kinds.add(MachineCompatibility.in(node.has()));
      }
    }
    return kinds;
  }

  /** Returns the internal port on which Pekko remoting listens behind the shared cluster port. */
  private static int remotingPort(ActorSystem<?> started) {
    RARP remoting = (RARP) RARP.get(started);
    ArteryTransport transport = (ArteryTransport) remoting.provider().transport();
    return (Integer) transport.bindAddress().address().port().get();
  }

  /** Returns the endpoint at which the node serves streams, or empty if unknown. */
  public Optional<StreamEndpoint> streamOf(NodeName name) {
    MembershipView.Node known = view.nodes().get(name);
    if (known == null || known.hello() == null) {
      return Optional.empty();
    }
    boolean shared = known.hello().capabilities().contains(HelloExchange.ONE_PORT);
    String address = shared ? known.address() : known.hello().streamAddress();
    int colon = address.lastIndexOf(':');
    if (colon < 0) {
      return Optional.empty();
    }
    int at = Integer.parseInt(address.substring(colon + 1));
    return Optional.of(
        new StreamEndpoint(new InetSocketAddress(address.substring(0, colon), at), shared));
  }

  /** Closes the cluster port. */
  public void close() {
    if (door != null) {
      door.close();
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
   * @param patience the time after which the future fails
   * @return true if the change is durable
   */
  public CompletableFuture<Boolean> forget(NodeName name, Duration patience) {
    ActorSystem<Membership.Command> present = system;
    if (present == null) {
      return CompletableFuture.completedFuture(false);
    }
    return AskPattern.<Membership.Command, Boolean>ask(
            present, replyTo -> new Membership.Forget(name, replyTo), patience, present.scheduler())
        .toCompletableFuture();
  }

  /**
   * Leaves the cluster gracefully within the timeout and terminates the actor system. Does not wait
   * if this node is not a member.
   */
  public void leave(Duration bound) {
    leave(bound, false);
  }

  /**
   * Leaves the cluster before an in-place restart. Waits only until this member is removed, because
   * {@code exec} discards the actor system anyway.
   */
  public void leaveToASuccessor(Duration bound) {
    leave(bound, true);
  }

  private void leave(Duration bound, boolean hurried) {
    leaving = true;
    ActorSystem<?> last = system;
    if (last == null) {
      return;
    }
    if (!view.member()) {
      last.terminate();
      return;
    }
    try {
      CompletableFuture<Object> gone = new CompletableFuture<>();
      if (hurried) {
        org.apache.pekko.cluster.Cluster.get(last)
            .registerOnMemberRemoved(() -> gone.complete(view));
      }
      CoordinatedShutdown.get(last)
          .runAll(CoordinatedShutdown.clusterLeavingReason())
          .whenComplete((done, failure) -> gone.complete(view));
      gone.get(bound.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException | ExecutionException late) {
      LOG.warn("event=left-without-notice: the other nodes will detect that this node has left");
      last.terminate();
    } catch (InterruptedException stopped) {
      Thread.currentThread().interrupt();
      last.terminate();
    }
  }

  private void hopeless() {
    if (!leaving) {
      parts.refused().accept(JoinReasons.STUCK);
    }
  }

  private void again(Presence presence) {
    LOG.warn("event=removed-from-cluster: joining again");
    changed(new MembershipView(parts.settings().name(), false, view.nodes()));
    if (!leaving) {
      try {
        begin(presence);
      } catch (BindException impossible) { // Not expected: the port is already bound.
        parts.refused().accept(new Reason(Cause.OTHER, String.valueOf(impossible.getMessage())));
      }
    }
  }

  private ActorSystem<Membership.Command> start(Presence presence) {
    Config config = PekkoConfig.cluster(parts.settings(), presence.books().storeId(), door.port());
    ActorSystemSetup setup =
        ActorSystemSetup.create(
            BootstrapSetup.create(config),
            SSLEngineProviderSetup.create(extended -> new ArteryTls(parts.key())));
    return ActorSystem.create(guardian(presence), PekkoConfig.CLUSTER_SYSTEM, setup);
  }

  private Behavior<Membership.Command> guardian(Presence presence) {
    return Behaviors.setup(
        context -> {
          String own = Cluster.get(context.getSystem()).selfMember().address().hostPort();
          context.spawn(
              parts.office().endpoint(own.substring(own.indexOf('@') + 1)),
              ClusterTransport.ENDPOINT,
              ClusterTransport.dispatcher());
          return Membership.create(
              new MembershipDependencies(
                  parts.settings().cluster(),
                  parts.settings().network().seeds(),
                  parts.office().self(),
                  presence.books(),
                  parts.capabilities(),
                  presence.httpUrl(),
                  presence.streamAddress(),
                  parts.office(),
                  courier,
                  parts.key(),
                  parts.file(),
                  this::changed,
                  parts.refused(),
                  this::giveWay));
        });
  }

  private void giveWay(String why) {
    LOG.warn("event=two-clusters: {}; joining it", why);
    ActorSystem<?> present = system;
    if (present != null) {
      CoordinatedShutdown.get(present).runAll(CoordinatedShutdown.clusterDowningReason());
    }
  }

  private void changed(MembershipView now) {
    view = now;
    parts.changed().accept(now);
  }
}
