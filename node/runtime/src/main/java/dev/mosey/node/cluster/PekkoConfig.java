package dev.mosey.node.cluster;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigValueFactory;
import dev.mosey.node.config.ClusterSettings;
import dev.mosey.node.config.NetworkSettings;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.protocol.job.Resources;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Pekko's configuration for one node. A daemon has two actor systems: one holds the cluster and
 * nothing else, the other all that works. So being removed from the cluster restarts the first
 * alone, while books, bodies and the HTTP interface live on; and nothing that works can hold up a
 * heartbeat.
 */
public final class PekkoConfig {
  /** Name of every node's actor system of the cluster. */
  static final String CLUSTER_SYSTEM = "mosey";

  /** Name of the actor system in which a node works. */
  public static final String WORK_SYSTEM = "node";

  /** Taking in who joins waits for no news: only the first member looks, and finds it at hand. */
  private static final Duration LEADER_TICK_MOST = Duration.ofMillis(250);

  private static final String REMOTE_DISPATCHER = "pekko.remote.default-remote-dispatcher";

  private static final String SERIALIZERS = "pekko.actor.serializers";
  private static final String BINDINGS = "pekko.actor.serialization-bindings";

  /** Of what no node sends or keeps. Pekko makes each that it is told of, at every start. */
  private static final Set<String> IDLE_SERIALIZERS =
      Set.of(
          "jackson-cbor",
          "jackson-cbor-264",
          "jackson-json",
          "pekko-cluster-client",
          "pekko-data-replication",
          "pekko-pubsub",
          "pekko-replicated-data",
          "pekko-sharding",
          "pekko-singleton",
          "pekko-stream-ref",
          "reliable-delivery",
          "replicated-event-sourcing");

  /** Of what passes between nodes: where there is no remoting, these have no use either. */
  private static final Set<String> REMOTE_SERIALIZERS =
      Set.of(
          "artery",
          "daemon-create",
          "pekko-cluster",
          "pekko-containers",
          "pekko-misc",
          "pekko-system-msg",
          "proto",
          "typed-cluster");

  private static final String NAME_ROLE = "name-";
  private static final String STORE_ROLE = "store-";
  private static final String HAS_ROLE = "has-";
  private static final Pattern HAS = Pattern.compile(HAS_ROLE + "(.+)=([0-9.]+(?:E[0-9]+)?)");

  private PekkoConfig() {}

  /** For the actor system in which a node works; it has no remoting. */
  public static Config work(NodeSettings settings) {
    return without(
        REMOTE_SERIALIZERS,
        layered(
            ConfigFactory.empty()
                .withValue("pekko.actor.provider", ConfigValueFactory.fromAnyRef("local")),
            settings));
  }

  /**
   * For the actor system of the cluster.
   *
   * @param settings of the node
   * @param storeId identity of its books
   * @param port between nodes, where {@link NodePort} listens
   */
  static Config cluster(NodeSettings settings, String storeId, int port) {
    Map<String, Object> own = new LinkedHashMap<>();
    NetworkSettings network = settings.network();
    own.put("pekko.remote.artery.canonical.hostname", network.host());
    own.put("pekko.remote.artery.canonical.port", port);
    own.put("pekko.remote.artery.bind.hostname", InetAddress.getLoopbackAddress().getHostAddress());
    own.put("pekko.remote.artery.bind.port", 0);
    ClusterSettings cluster = settings.cluster();
    String gossip = cluster.gossipInterval().toMillis() + "ms";
    own.put("pekko.cluster.gossip-interval", gossip);
    long leader = Math.min(cluster.gossipInterval().toMillis(), LEADER_TICK_MOST.toMillis());
    own.put("pekko.cluster.leader-actions-interval", leader + "ms");
    own.put("pekko.cluster.unreachable-nodes-reaper-interval", gossip);
    own.put(
        "pekko.cluster.failure-detector.heartbeat-interval",
        cluster.heartbeatInterval().toMillis() + "ms");
    own.put(
        "pekko.cluster.failure-detector.acceptable-heartbeat-pause",
        cluster.heartbeatPause().toMillis() + "ms");
    own.put(
        "pekko.cluster.split-brain-resolver.stable-after", cluster.stableAfter().toMillis() + "ms");
    own.put("pekko.cluster.roles", roles(settings, storeId));
    // What comes from the wire goes on in the thread that has read it.
    own.put("pekko.io.tcp.worker-dispatcher", REMOTE_DISPATCHER);
    own.put("pekko.io.tcp.management-dispatcher", REMOTE_DISPATCHER);
    Config config = ConfigFactory.empty();
    for (Map.Entry<String, Object> entry : own.entrySet()) {
      config = config.withValue(entry.getKey(), ConfigValueFactory.fromAnyRef(entry.getValue()));
    }
    return layered(config, settings);
  }

  private static Config layered(Config own, NodeSettings settings) {
    return without(
        IDLE_SERIALIZERS,
        own.withFallback(settings.given())
            .withFallback(ConfigFactory.parseResources("mosd-pekko.conf"))
            .withFallback(ConfigFactory.defaultReferenceUnresolved())
            .resolve());
  }

  /** Leaving their names out would not do: Pekko lays its defaults under whatever it is given. */
  private static Config without(Set<String> serializers, Config config) {
    ConfigObject named = config.getObject(SERIALIZERS);
    ConfigObject bound = config.getObject(BINDINGS);
    for (String type : List.copyOf(bound.keySet())) {
      if (serializers.contains(String.valueOf(bound.get(type).unwrapped()))) {
        bound = bound.withValue(type, ConfigValueFactory.fromAnyRef("none"));
      }
    }
    for (String name : serializers) {
      String idle = UnusedSerializer.class.getName();
      named = named.withValue(name, ConfigValueFactory.fromAnyRef(idle));
    }
    return config.withValue(SERIALIZERS, named).withValue(BINDINGS, bound);
  }

  /** With these every member knows from the membership alone who is who, and has what. */
  private static List<String> roles(NodeSettings settings, String storeId) {
    List<String> roles = new ArrayList<>(settings.roles());
    roles.add(NAME_ROLE + settings.name());
    roles.add(STORE_ROLE + storeId);
    settings
        .machine()
        .has()
        .amounts()
        .forEach((name, amount) -> roles.add(HAS_ROLE + name + "=" + amount));
    return roles;
  }

  /** What a member has for jobs that ask for it by name, by its roles. */
  static Resources hasIn(Set<String> roles) {
    Map<String, Double> has = new HashMap<>();
    for (String role : roles) {
      Matcher named = HAS.matcher(role);
      if (named.matches()) {
        has.put(named.group(1), Double.valueOf(named.group(2)));
      }
    }
    return Resources.of(has);
  }

  /** The name that a member bears, by its roles; null when it is none of our nodes. */
  static String nameIn(Set<String> roles) {
    return valueIn(roles, NAME_ROLE);
  }

  /** The identity of its books, by its roles. */
  static String storeIn(Set<String> roles) {
    return valueIn(roles, STORE_ROLE);
  }

  private static String valueIn(Set<String> roles, String prefix) {
    return roles.stream()
        .filter(role -> role.startsWith(prefix))
        .map(role -> role.substring(prefix.length()))
        .findFirst()
        .orElse(null);
  }
}
