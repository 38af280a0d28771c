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
 * This node's life in the cluster, from joining to leaving. It has an actor system of its own,
 * which ends when the others have removed this node, by mistake or not; then it starts another one
 * and joins again, and nothing else of the daemon notices more than that the others were away. Safe
 * for use by several threads.
 */
public final class ClusterLifecycle {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterLifecycle.class);

  /** What nodes of this version can do beside those of the first release. */
  public static final Set<String> CAPABILITIES = Set.of(HelloExchange.ONE_PORT);

  private final Parts parts;
  private final ReachabilityProbe courier;
  private volatile MembershipView view;
  private volatile ActorSystem<Membership.Command> system;
  private volatile boolean leaving;
  private NodePort door;

  /**
   * What it needs.
   *
   * @param settings of the node
   * @param key of the cluster
   * @param office the post, whose endpoint it runs
   * @param file the members remembered
   * @param capabilities what this node can do, by name
   * @param changed told of every change of the membership, by threads of this class
   * @param refused told, in one line, when this node is not let in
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
   * What this node says of itself.
   *
   * @param books identity of its books
   * @param httpUrl of its HTTP interface
   * @param streams serves a connection for streams, whose mark has been read; returns at once
   * @param streamAddress opens a port for streams alone, for nodes of the first release: HOST:PORT
   */
  public record Presence(
      BooksId books, String httpUrl, Consumer<Socket> streams, Supplier<String> streamAddress) {}

  /**
   * A life that has not begun; it knows whom it has met in earlier ones.
   *
   * @throws IllegalArgumentException when the members remembered can't be read
   */
  public ClusterLifecycle(Parts parts) {
    this.parts = parts;
    this.courier = new ReachabilityProbe(() -> parts.key().sslContext());
    MemberRegistry met = new MemberRegistry(parts.settings().name(), parts.file().read());
    this.view = met.view(false, System.currentTimeMillis(), List.of());
  }

  /**
   * Begins: opens the port between nodes and looks for the cluster.
   *
   * @throws BindException when the port is in use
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

  /** What is known of the others at this moment. */
  public MembershipView view() {
    return view;
  }

  /** What that node has for jobs that ask for it by name; of this one also while it is alone. */
  public Resources has(NodeName name) {
    MembershipView.Node known = view.nodes().get(name);
    return name.equals(parts.settings().name())
        ? parts.settings().machine().has()
        : known == null ? Resources.NONE : known.has();
  }

  /** Of which kinds the machines of the other members are; null among them of who does not say. */
  public List<MachineCompatibility> otherKinds() {
    List<MachineCompatibility> kinds = new ArrayList<>();
    for (MembershipView.Node node : view.nodes().values()) {
      if (node.member() && !node.name().equals(view.self())) {
        kinds.add(MachineCompatibility.in(node.has()));
      }
    }
    return kinds;
  }

  /** Where Pekko listens behind the door. */
  private static int remotingPort(ActorSystem<?> started) {
    RARP remoting = (RARP) RARP.get(started);
    ArteryTransport transport = (ArteryTransport) remoting.provider().transport();
    return (Integer) transport.bindAddress().address().port().get();
  }

  /** Where that node serves streams. */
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

  /** Gives the port between nodes back. */
  public void close() {
    if (door != null) {
      door.close();
    }
  }

  /** The actor system of the cluster, which is another one after every removal; null at first. */
  public ActorSystem<?> system() {
    return system;
  }

  /**
   * The member will not come back: it is neither asked for nor waited for any more.
   *
   * @param patience until the answer must be there; else the future fails
   * @return whether that is durable, so that no restart brings it back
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

  /** Leaves the cluster in order, within this bound, and ends; at once when it is no member. */
  public void leave(Duration bound) {
    leave(bound, false);
  }

  /**
   * Leaves the cluster for another daemon in this one's place: it is not waited for the end of what
   * this process leaves behind anyway.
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
      } catch (BindException impossible) { // the door stays open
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
