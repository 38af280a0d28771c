package dev.mosey.node.cluster;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigValueFactory;
import dev.mosey.node.config.ClusterSettings;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.option.TimeFactor;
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
 * Builds a node's Pekko configuration. A daemon has two actor systems: one only for the cluster,
 * and one for everything else. Removal from the cluster therefore restarts only the first, while
 * the job records, workloads and HTTP API stay up, and other work cannot delay heartbeats.
 */
public final class PekkoConfig {
  /** The name of the cluster's actor system, which is the same on every node. */
  static final String CLUSTER_SYSTEM = "mosey";

  /** The name of the actor system that runs everything except the cluster. */
  public static final String WORK_SYSTEM = "node";

  /**
   * The maximum interval between leader actions, which admit joining nodes. They are cheap: only
   * the leader runs them, on local state.
   */
  private static final Duration LEADER_INTERVAL_MAX = Duration.ofMillis(250);

  private static final String REMOTE_DISPATCHER = "pekko.remote.default-remote-dispatcher";

  private static final String CONNECTION_SETUP_TIMEOUT = "2m";
  private static final String SERIALIZERS = "pekko.actor.serializers";
  private static final String BINDINGS = "pekko.actor.serialization-bindings";

  /**
   * Serializers for types that nodes never send or store. Pekko would instantiate each of them at
   * every start.
   */
  private static final Set<String> UNUSED_SERIALIZERS =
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

  /** Serializers that only remoting needs. */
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
  private static final String RESOURCE_ROLE = "has-";
  private static final Pattern RESOURCE_PATTERN =
      Pattern.compile(RESOURCE_ROLE + "(.+)=([0-9.]+(?:E[0-9]+)?)");

  private PekkoConfig() {}

  /** Returns the configuration of the work actor system, which has no remoting. */
  public static Config forWorkSystem(NodeSettings settings) {
    return disableSerializers(
        REMOTE_SERIALIZERS,
        withFallbacks(
            ConfigFactory.empty()
                .withValue("pekko.actor.provider", ConfigValueFactory.fromAnyRef("local")),
            settings));
  }

  /**
   * Returns the configuration of the cluster's actor system.
   *
   * @param storeId the id of the node's job records
   * @param address the advertised address, at which {@link NodePort} listens
   */
  static Config forClusterSystem(NodeSettings settings, String storeId, NodeAddress address) {
    Map<String, Object> overrides = new LinkedHashMap<>();

    overrides.put("pekko.remote.artery.canonical.hostname", address.host());
    overrides.put("pekko.remote.artery.canonical.port", address.port());
    overrides.put(
        "pekko.remote.artery.bind.hostname", InetAddress.getLoopbackAddress().getHostAddress());
    overrides.put("pekko.remote.artery.bind.port", 0);
    ClusterSettings cluster = settings.cluster();
    String gossipInterval = cluster.gossipInterval().toMillis() + "ms";
    overrides.put("pekko.cluster.gossip-interval", gossipInterval);
    long leaderIntervalMillis =
        Math.min(cluster.gossipInterval().toMillis(), LEADER_INTERVAL_MAX.toMillis());
    overrides.put("pekko.cluster.leader-actions-interval", leaderIntervalMillis + "ms");
    overrides.put("pekko.cluster.unreachable-nodes-reaper-interval", gossipInterval);
    overrides.put(
        "pekko.cluster.failure-detector.heartbeat-interval",
        cluster.heartbeatInterval().toMillis() + "ms");
    overrides.put(
        "pekko.cluster.failure-detector.acceptable-heartbeat-pause",
        cluster.heartbeatPause().toMillis() + "ms");

    overrides.put("pekko.cluster.roles", roles(settings, storeId));
    // After the default 5 s, an overloaded node would abandon a new connection and start again.
    overrides.put("pekko.io.tcp.register-timeout", CONNECTION_SETUP_TIMEOUT);
    overrides.put(
        "pekko.stream.materializer.subscription-timeout.timeout", CONNECTION_SETUP_TIMEOUT);
    // Process incoming data on the thread that read it.
    overrides.put("pekko.io.tcp.worker-dispatcher", REMOTE_DISPATCHER);
    overrides.put("pekko.io.tcp.management-dispatcher", REMOTE_DISPATCHER);
    Config config = ConfigFactory.empty();
    for (Map.Entry<String, Object> entry : overrides.entrySet()) {
      config = config.withValue(entry.getKey(), ConfigValueFactory.fromAnyRef(entry.getValue()));
    }
    return withFallbacks(config, settings);
  }

  /** Requests wait for migrations and checkpoints, whose timeouts follow the time factor. */
  private static Config defaults() {
    Config config = ConfigFactory.parseResources("mosd-pekko.conf");
    for (String name : List.of("request-timeout", "idle-timeout")) {
      String path = "pekko.http.server." + name;
      long millis = TimeFactor.scale(config.getDuration(path)).toMillis();
      config = config.withValue(path, ConfigValueFactory.fromAnyRef(millis + "ms"));
    }
    return config;
  }

  private static Config withFallbacks(Config overrides, NodeSettings settings) {
    return disableSerializers(
        UNUSED_SERIALIZERS,
        overrides
            .withFallback(settings.overrides())
            .withFallback(defaults())
            .withFallback(ConfigFactory.defaultReferenceUnresolved())
            .resolve());
  }

  /**
   * Replaces the serializers with stubs. Removing their entries would not work, because Pekko
   * merges its defaults back in.
   */
  private static Config disableSerializers(Set<String> serializers, Config config) {
    ConfigObject definitions = config.getObject(SERIALIZERS);
    ConfigObject bindings = config.getObject(BINDINGS);
    for (String type : List.copyOf(bindings.keySet())) {
      if (serializers.contains(String.valueOf(bindings.get(type).unwrapped()))) {
        bindings = bindings.withValue(type, ConfigValueFactory.fromAnyRef("none"));
      }
    }
    for (String name : serializers) {
      String stubClass = UnusedSerializer.class.getName();
      definitions = definitions.withValue(name, ConfigValueFactory.fromAnyRef(stubClass));
    }
    return config.withValue(SERIALIZERS, definitions).withValue(BINDINGS, bindings);
  }

  /**
   * Encodes the node's name, store id and resources as Pekko roles, so that peers learn them from
   * the membership alone.
   */
  private static List<String> roles(NodeSettings settings, String storeId) {
    List<String> roles = new ArrayList<>(settings.roles());
    roles.add(NAME_ROLE + settings.name());
    roles.add(STORE_ROLE + storeId);
    settings
        .machine()
        .namedResources()
        .amounts()
        .forEach((name, amount) -> roles.add(RESOURCE_ROLE + name + "=" + amount));
    return roles;
  }

  /** Decodes a member's named resources and labels from its roles. */
  static Resources parseResources(Set<String> roles) {
    Map<String, Double> amounts = new HashMap<>();
    for (String role : roles) {
      Matcher matcher = RESOURCE_PATTERN.matcher(role);
      if (matcher.matches()) {
        amounts.put(matcher.group(1), Double.valueOf(matcher.group(2)));
      }
    }
    return Resources.of(amounts);
  }

  /** Decodes a member's name from its roles. Returns null if it is not a Mosey node. */
  static String parseName(Set<String> roles) {
    return roleValue(roles, NAME_ROLE);
  }

  /** Decodes a member's store id from its roles. */
  static String parseStoreId(Set<String> roles) {
    return roleValue(roles, STORE_ROLE);
  }

  private static String roleValue(Set<String> roles, String prefix) {
    return roles.stream()
        .filter(role -> role.startsWith(prefix))
        .map(role -> role.substring(prefix.length()))
        .findFirst()
        .orElse(null);
  }
}
