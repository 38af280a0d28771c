package dev.mosey.node.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import dev.mosey.node.files.daemon.FilesSettings;
import dev.mosey.node.gateway.GatewaySettings;
import dev.mosey.node.keeper.KeeperSettings;
import dev.mosey.node.load.LoadSettings;
import dev.mosey.node.schedule.ScheduleSettings;
import dev.mosey.node.store.SharedSettings;
import dev.mosey.protocol.id.NodeName;
import java.nio.file.Path;
import java.util.Set;
import java.util.TreeSet;

/**
 * The validated settings of a node. Most subsystems have a component here; {@link #read} shows the
 * section of {@code reference.conf} for each. {@code HostSettings}, {@code StreamSettings} and
 * {@code StoreSettings} are read separately from {@link #all}.
 *
 * @param name the node name
 * @param data the data directory
 * @param keyDirectory holds the cluster key and the files through which tools find running nodes
 * @param roles {@code home}, {@code host} or both
 * @param network addresses and seeds
 * @param machine capacity, resources and labels
 * @param cluster membership and failure detection
 * @param shutdown shutdown timeouts
 * @param policy parameters of the policy module
 * @param keeper workload supervision
 * @param home limits of the home
 * @param load load sampling and gossip
 * @param schedule placement and migration
 * @param gateway HTTP API limits and submit defaults
 * @param files how the files of jobs are exported and mounted
 * @param sharing where the home's job records are stored
 * @param users multi-user mode and user roles
 * @param unsafe switches that disable guarantees, for fault-injection tests
 * @param given everything set outside {@code reference.conf}, including Pekko's keys
 */
public record NodeSettings(
    NodeName name,
    Path data,
    Path keyDirectory,
    Set<String> roles,
    NetworkSettings network,
    MachineSettings machine,
    ClusterSettings cluster,
    ShutdownSettings shutdown,
    PolicySettings policy,
    KeeperSettings keeper,
    HomeSettings home,
    LoadSettings load,
    ScheduleSettings schedule,
    GatewaySettings gateway,
    FilesSettings files,
    SharedSettings sharing,
    MultiUserSettings users,
    UnsafeSettings unsafe,
    Config given) {
  /** The role of a node that stores and manages the jobs submitted to it. */
  public static final String HOME = "home";

  /** The role of a node that runs tasks. */
  public static final String HOST = "host";

  private static final Set<String> ROLES = Set.of(HOME, HOST);

  /** Returns the effective value of every key, including Pekko's. */
  public Config all() {
    return given.withFallback(ConfigFactory.defaultReference());
  }

  public NodeSettings on(MachineSettings machine) {
    return new NodeSettings(
        name,
        data,
        keyDirectory,
        roles,
        network,
        machine,
        cluster,
        shutdown,
        policy,
        keeper,
        home,
        load,
        schedule,
        gateway,
        files,
        sharing,
        users,
        unsafe,
        given);
  }

  static NodeSettings read(ConfigSection mosd, DefaultPaths places, Config given) {
    NodeName name =
        mosd.isAuto("name")
            ? mosd.parsed("name", auto -> NodeName.of(places.shortHostName()))
            : mosd.parsed("name", NodeName::of);
    Set<String> roles = new TreeSet<>(mosd.list("role"));
    if (roles.isEmpty() || !ROLES.containsAll(roles)) {
      mosd.refuse(
          "role",
          "invalid value '" + String.join(",", roles) + "' for mosd.role",
          "use home, host or both");
    }
    MultiUserSettings users = MultiUserSettings.read(mosd.in("users"));
    return new NodeSettings(
        name,
        mosd.isAuto("data")
            ? places.dataDirectory(name == null ? "nameless" : name.value())
            : places.absolute(mosd.text("data")),
        mosd.isAuto("key-dir") ? places.keyDirectory() : places.absolute(mosd.text("key-dir")),
        Set.copyOf(roles),
        NetworkSettings.read(mosd),
        MachineSettings.read(mosd),
        ClusterSettings.read(mosd.in("cluster"), users.shared()),
        ShutdownSettings.read(mosd.in("shutdown")),
        PolicySettings.read(mosd),
        KeeperSettings.read(mosd.in("keeper")),
        HomeSettings.read(mosd.in("home")),
        LoadSettings.read(mosd.in("load")),
        ScheduleSettings.read(mosd.in("schedule"), mosd.in("guests")),
        GatewaySettings.read(mosd.in("gateway")),
        FilesSettings.read(mosd.in("files")),
        SharedSettings.read(mosd.in("store")),
        users,
        UnsafeSettings.read(mosd.in("unsafe")),
        given);
  }
}
